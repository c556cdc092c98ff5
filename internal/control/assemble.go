package control

import (
	"cmp"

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
	"andon/internal/control/monitoring/subjects"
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
	"andon/internal/domain/monitoring/triage"
)

// assemble creates the services of a control plane, before the ledger is read. Each gets
// the services that it uses.
func assemble(cfg core.Config) (*Control, error) {
	cfg.Hearing = cmp.Or(cfg.Hearing, reconcile.HearingTime)
	k, err := core.New(cfg)
	if err != nil {
		return nil, err
	}
	c := &Control{Core: k}
	c.operators = operators.New(k)
	c.audit = audit.New(k)
	c.registry = registry.New(k)
	c.fleet = fleet.New(k, c.audit, c.registry)
	c.fleet.LoadHits()
	c.failovers = failovers.New(k, c.fleet, c.registry)
	c.failovers.TakeSnapshot = preview.Snapshot
	c.savedCounts = savedcounts.New(k, c.registry)
	c.requestStore = requeststore.New(k, c.registry)
	c.signals = signallog.New(k, c.registry)
	c.usage = usage.New(k, c.fleet, c.registry, c.signals)
	c.traffic = traffic.New(k, c.fleet, c.registry, c.requestStore)
	c.namedlist = namedlist.New(k, c.fleet, c.registry, c.traffic)
	c.trust = trust.New(k, c.fleet, c.registry, c.operators)
	c.sessions = sessions.New(k)
	c.sessions.Traffic = c.traffic
	c.sessions.ListDisconnected = c.registry.ListDisconnected
	c.sessions.ListRecording = c.registry.ListRecording
	c.transcripts = transcripts.New(k, c.registry, c.sessions)
	c.monitors = monitors.New(k, c.registry)
	c.preview = preview.New(k, c.fleet, c.registry, c.namedlist, c.sessions, c.usage, c.requestStore)
	c.preview.Failovers = c.failovers
	c.callers = callers.New(k, c.fleet, c.registry, c.preview, c.usage)
	c.holds = holds.New(k, c.registry)
	c.holds.Reach = c.sessions.Reach
	c.limits = limits.New(k, c.registry, c.savedCounts, c.usage)
	c.correct = correct.New(k, c.callers, c.fleet, c.registry, c.holds, c.namedlist, c.preview, c.limits)
	c.correct.WarnOfEarlierSpend = c.traffic.WarnOfEarlierSpend
	c.checkIns = checkins.New(k, c.correct, c.fleet, c.registry, c.namedlist, c.trust)
	c.trust.ExplainWithheld = c.checkIns.ExplainWithheld
	c.changes = changes.New(k, c.fleet, c.registry, c.signals, c.traffic)
	c.related = related.New(k, c.fleet, c.registry, c.traffic, c.namedlist, c.signals)
	c.related.RequestStore = c.requestStore
	c.correct.FindSharedUsers = c.related.FindNamesakes
	c.correct.FindSharedSessions = c.sessions.FindNamesakes
	c.correct.FindPrompt = c.related.FindPrompt
	c.actuators = actuators.New(k, c.correct, c.fleet, c.registry)
	c.readiness = readiness.New(k, c.fleet, c.registry, c.trust)
	c.casework = casework.New(k, c.fleet, c.registry, c.operators, c.signals)
	c.casework.Sessions = c.sessions
	c.casework.Failovers = c.failovers
	c.containment = containment.New(k, c.registry, c.related, subjects.Reader{Core: k, Signals: c.signals}, c.fleet.Explain)
	c.casework.Containments = c.containment
	c.related.ChooseStepAfterSearch = c.casework.ChooseStepAfterSearch
	c.caseEvidence = &caseevidence.Service{Core: k, Changes: c.changes, Failovers: c.failovers, Fleet: c.fleet, Registry: c.registry, Signals: c.signals, Transcripts: c.transcripts}
	c.casework.DescribeEvidence = c.caseEvidence.DescribeEvidence
	c.changes.Inbox = c.casework.Inbox
	c.intake = intake.New(k, c.casework, c.registry, c.operators)
	c.reports = reports.New(k, c.registry, c.casework.Inbox)
	c.appeals = appeals.New(k, c.fleet, c.registry, c.namedlist)
	c.statusPages = statuspages.New(k, c.callers, c.fleet, c.preview)
	c.measures = measures.New(k, c.fleet, c.traffic)
	c.probes = probes.New(k, c.fleet, c.registry, c.namedlist, c.preview)
	c.responses = responses.New(k, c.fleet, c.registry, c.signals)
	c.drills = drills.New(k, c.fleet, c.registry, c.probes, c.preview, c.casework.Inbox)
	c.evaluations = evaluations.New(k, c.correct, c.fleet, c.registry, c.probes, c.casework, c.transcripts)
	c.casework.AuthorizeDownload = c.evaluations.AuthorizeDownload
	c.runs = runs.New(k, c.correct, c.fleet, c.registry, c.preview, c.trust)
	c.triggers = triggers.New(k, c.registry, c.runs, c.signals)
	c.detection = detection.New(k, c.fleet, c.registry, c.sessions, c.signals, c.triggers, c.casework.Inbox)
	c.ratings = ratings.New(k, c.registry, c.signals, c.traffic)
	c.traffic.ListRatedBad = c.ratings.ListRatedBad
	c.traffic.CompareMarks = c.ratings.CompareChange
	c.casework.Rises = c.ratings
	c.detection.ListProblems = c.ratings.ListProblems
	c.detection.Failovers = c.failovers
	c.detection.Limits = c.limits
	c.failovers.FindLastStopped = c.detection.FindLastStopped
	c.failovers.ReadRecoveryProgress = c.detection.ReadRecoveryProgress
	c.detection.CheckModel = c.probes.CheckModel
	c.correct.FindServedModel = c.probes.FindServedModel
	c.detection.BlameChange = c.changes.BlameChange
	c.sources = sources.New(k, c.fleet, c.registry, c.casework.Inbox)
	c.decide = decide.New(k, c.correct, c.fleet, c.registry, c.preview, c.runs)
	c.sealing = sealing.New(k, c.registry, c.preview, c.trust)
	c.evidence = evidence.New(k, c.fleet, c.registry, c.trust, c.transcripts)
	c.transcripts.OpenSnapshot = c.evidence.OpenTranscripts
	c.retention = retention.New(k, c.casework, c.evidence, c.requestStore)
	c.reconcile = reconcile.New(k, c.audit, c.casework, c.correct, c.fleet, c.registry, c.namedlist, c.retention, c.trust)
	c.reviews = afteractions.New(k, c.casework, c.fleet, c.registry, c.traffic, c.usage)
	c.reviews.Subjects = subjects.Reader{Core: k, Signals: c.signals}
	c.reviews.CountMatching = c.containment.CountServed
	c.measures.CountMatching = c.containment.CountServed
	c.approvals = approvals.New(k, c.correct, c.fleet, c.registry, c.namedlist, c.preview, c.retention)
	c.filings = filings.New(k, c.fleet, c.evidence, c.reviews)
	c.approvals.AddDocument = c.filings.AddDocument
	c.restorations = restorations.New(k, c.fleet, c.registry, c.correct, c.signals, c.approvals)
	c.peers = peers.New(k, c.correct, c.casework.Inbox)
	c.approvals.AddBundle = c.peers.AddBundle
	c.restorations.Eval = c.evaluations.Gate
	c.restorations.ReadJudge = c.evaluations.ReadJudge
	c.correct.EvalGate, c.approvals.AddStageTraffic = c.evaluations.GateOf, c.restorations.AddStageTraffic
	c.restorations.Current = c.casework.Inbox.Counts.Current
	c.alerts = alerts.New(k, c.fleet, c.registry, c.operators)
	c.alerts.Failovers = c.failovers
	c.failovers.IsRecoveryAnnounced = c.alerts.IsRecoveryAnnounced
	c.notices = notices.New(k, c.alerts, c.fleet, c.registry, c.preview)
	c.alerts.SummarizeCase = func(id string) (triage.Summary, bool) {
		c.triggers.AwaitFiring(id)
		return c.casework.SummarizeCase(id)
	}
	c.alerts.AwaitTriggers = c.triggers.Sync
	c.alerts.ListUnreachable = c.notices.ListUnreachable
	c.readiness.ObservePaging = c.alerts.ObservePaging
	c.notices.PageURL, c.notices.AppealURL = c.statusPages.PageURL, c.statusPages.AppealURL
	c.reviews.Silent, c.reviews.NoContact = c.notices.Silent, c.notices.NoContact
	c.casework.AddSteps = append(c.casework.AddSteps, c.notices.AddSteps, c.filings.AddSteps, c.reviews.AddAffected)
	c.casework.AddSteps = append(c.casework.AddSteps, c.fleet.AddExposed, c.fleet.AddReach, c.notices.AddTold, c.filings.AddTold, c.peers.AddTold)
	c.casework.AwaitDrafts = c.notices.AwaitDrafts
	c.correct.AwaitDrafts = c.notices.AwaitDrafts
	c.correct.ForecastNotices = c.notices.ForecastNotices
	c.intake.AwaitTriggers = c.triggers.Sync
	c.correct.RestrictedAgain = c.appeals.RestrictedAgain
	c.paging = paging.New(k, c.casework.Inbox.Counts)
	if err := c.connectFleet(); err != nil {
		return nil, err
	}
	return c, nil
}

// connectFleet gives package fleet what it needs from the services above it.
func (c *Control) connectFleet() error {
	return c.fleet.Connect(fleet.Dependencies{
		Probes:              c.probes,
		UsageSources:        c.sources,
		Responses:           c.responses,
		Outages:             c.failovers,
		Results:             c.detection.Results(),
		SharedJobs:          c.callers.SharedJobs(),
		OrderKey:            c.trust.OrderKey,
		TakeSnapshot:        preview.Snapshot,
		ReadStages:          c.restorations.ReadStages,
		ListUnwatchedStages: c.restorations.ListUnwatchedStages,
		ListLostCounts:      c.savedCounts.ListLostCounts,
		CountDisplaced:      c.related.CountDisplaced,
		CountServed:         c.usage.CountServed,
		FindHolds:           c.holds.ListOfRequest,
		FindRequestID:       c.traffic.FindRequestID,
		FindStored:          c.traffic.FindStored,
	})
}
