// Package control is the control plane: it accepts commands from operators, writes them to
// the ledger, sends orders to the gateways, and tracks what each gateway enforces. This
// package assembles the packages below it.
//
// What it guarantees:
//
//   - A command that was answered with success is durable in the ledger. One that was answered
//     with an error has changed nothing, unless the error says that its outcome is unknown.
//   - Its state is computed from the ledger and nothing else.
//   - Revisions only increase. If gateways enforce something that the ledger has lost, because it
//     was restored from a backup, there is an alarm and it is recovered; gateways never go back.
//   - A correction only counts as enforced at a gateway once that gateway reports it.
//
// Only one control plane may write to a ledger. Gateways continue without it: if it fails,
// everything that they enforce stays in force.
package control

import (
	"net/http"
	"sync"

	"andon/internal/control/core"
	"andon/internal/control/execution/actuators"
	"andon/internal/control/execution/approvals"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/decide"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/execution/filings"
	"andon/internal/control/execution/holds"
	"andon/internal/control/execution/limits"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/notices"
	"andon/internal/control/execution/preview"
	"andon/internal/control/execution/probes"
	"andon/internal/control/execution/responses"
	"andon/internal/control/execution/runs"
	"andon/internal/control/execution/sealing"
	"andon/internal/control/execution/sessions"
	"andon/internal/control/execution/statuspages"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/control/monitoring/caseevidence"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/changes"
	"andon/internal/control/monitoring/containment"
	"andon/internal/control/monitoring/detection"
	"andon/internal/control/monitoring/intake"
	"andon/internal/control/monitoring/monitors"
	"andon/internal/control/monitoring/paging"
	"andon/internal/control/monitoring/peers"
	"andon/internal/control/monitoring/ratings"
	"andon/internal/control/monitoring/related"
	"andon/internal/control/monitoring/reports"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/monitoring/sources"
	"andon/internal/control/monitoring/triggers"
	"andon/internal/control/platform/audit"
	"andon/internal/control/platform/checkins"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/control/platform/registry"
	"andon/internal/control/platform/savedcounts"
	"andon/internal/control/platform/traffic"
	"andon/internal/control/platform/trust"
	"andon/internal/control/preparation/drills"
	"andon/internal/control/preparation/readiness"
	"andon/internal/control/records/evidence"
	"andon/internal/control/records/reconcile"
	"andon/internal/control/records/requeststore"
	"andon/internal/control/records/retention"
	"andon/internal/control/records/transcripts"
	"andon/internal/control/records/usage"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/recovery/appeals"
	"andon/internal/control/recovery/evaluations"
	"andon/internal/control/recovery/measures"
	"andon/internal/control/recovery/restorations"
	"andon/internal/lib/syncx"
)

// Control is a control plane.
type Control struct {
	*core.Core
	alerts       *alerts.Service
	notices      *notices.Service
	paging       *paging.Service
	approvals    *approvals.Service
	audit        *audit.Service
	callers      *callers.Service
	checkIns     *checkins.Service
	holds        *holds.Service
	casework     *casework.Service
	correct      *correct.Service
	decide       *decide.Service
	evidence     *evidence.Service
	transcripts  *transcripts.Service
	caseEvidence *caseevidence.Service
	registry     *registry.Service
	fleet        *fleet.Service
	traffic      *traffic.Service
	changes      *changes.Service
	monitors     *monitors.Service
	savedCounts  *savedcounts.Service
	limits       *limits.Service
	sessions     *sessions.Service
	namedlist    *namedlist.Service
	operators    *operators.Service
	preview      *preview.Service
	readiness    *readiness.Service
	reconcile    *reconcile.Service
	restorations *restorations.Service
	retention    *retention.Service
	runs         *runs.Service
	triggers     *triggers.Service
	detection    *detection.Service
	ratings      *ratings.Service
	sources      *sources.Service
	related      *related.Service
	containment  *containment.Service
	intake       *intake.Service
	reports      *reports.Service
	peers        *peers.Service
	appeals      *appeals.Service
	statusPages  *statuspages.Service
	measures     *measures.Service
	probes       *probes.Service
	responses    *responses.Service
	filings      *filings.Service
	reviews      *afteractions.Service
	failovers    *failovers.Service
	drills       *drills.Service
	evaluations  *evaluations.Service
	actuators    *actuators.Service
	sealing      *sealing.Service
	signals      *signallog.Service
	usage        *usage.Service
	requestStore *requeststore.Service
	trust        *trust.Service
	handler      http.Handler
	pages        http.Handler // of every path that is not the API's; nil: none
	server       *http.Server
	stops        []func() // of bus subscriptions
	stopOnce     sync.Once
	recording    syncx.LongMutex // held during a round of recordInBackground
	modules      []core.Module
	described    func() []byte // returns the OpenAPI document, which is generated once
}
