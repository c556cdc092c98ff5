package control

import (
	"cmp"

	"andon/control/afteractions"
	"andon/control/alerts"
	"andon/control/appeals"
	"andon/control/approvals"
	"andon/control/audit"
	"andon/control/callers"
	"andon/control/casework"
	"andon/control/core"
	"andon/control/correct"
	"andon/control/decide"
	"andon/control/drills"
	"andon/control/evaluations"
	"andon/control/evidence"
	"andon/control/fleet"
	"andon/control/intake"
	"andon/control/measures"
	"andon/control/monitors"
	"andon/control/namedlist"
	"andon/control/notices"
	"andon/control/operators"
	"andon/control/paging"
	"andon/control/preview"
	"andon/control/probes"
	"andon/control/readiness"
	"andon/control/reconcile"
	"andon/control/reports"
	"andon/control/restorations"
	"andon/control/retention"
	"andon/control/runs"
	"andon/control/sealing"
	"andon/control/sessions"
	"andon/control/signallog"
	"andon/control/statuspages"
	"andon/control/traffic"
	"andon/control/triggers"
	"andon/control/trust"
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
	c.fleet = fleet.New(k, c.audit)
	c.signals = signallog.New(k, c.fleet)
	c.traffic = traffic.New(k, c.fleet)
	c.namedlist = namedlist.New(k, c.fleet, c.traffic)
	c.trust = trust.New(k, c.fleet, c.operators)
	c.fleet.OrderKey = c.trust.OrderKey
	c.sessions = sessions.New(k)
	c.monitors = monitors.New(k, c.fleet)
	c.preview = preview.New(k, c.fleet, c.namedlist, c.sessions)
	c.callers = callers.New(k, c.fleet, c.preview)
	c.correct = correct.New(k, c.callers, c.fleet, c.namedlist, c.preview)
	c.readiness = readiness.New(k, c.fleet, c.trust)
	c.casework = casework.New(k, c.fleet, c.operators, c.signals)
	c.intake = intake.New(k, c.casework, c.operators)
	c.reports = reports.New(k, c.fleet, c.casework.Inbox)
	c.appeals = appeals.New(k, c.fleet, c.namedlist)
	c.statusPages = statuspages.New(k, c.callers, c.preview)
	c.measures = measures.New(k, c.traffic)
	c.probes = probes.New(k, c.fleet)
	c.drills = drills.New(k, c.fleet, c.probes, c.preview, c.casework.Inbox)
	c.evaluations = evaluations.New(k, c.fleet, c.probes, c.casework)
	c.runs = runs.New(k, c.correct, c.fleet, c.preview, c.trust)
	c.triggers = triggers.New(k, c.fleet, c.runs, c.signals)
	c.decide = decide.New(k, c.correct, c.fleet, c.preview, c.runs)
	c.sealing = sealing.New(k, c.fleet, c.preview, c.trust)
	c.evidence = evidence.New(k, c.fleet, c.trust)
	c.retention = retention.New(k, c.casework, c.evidence)
	c.reconcile = reconcile.New(k, c.casework, c.correct, c.fleet, c.namedlist, c.retention, c.trust)
	c.reviews = afteractions.New(k, c.casework)
	c.approvals = approvals.New(k, c.fleet, c.namedlist, c.preview, c.retention)
	c.restorations = restorations.New(k, c.fleet, c.correct, c.signals, c.approvals)
	c.restorations.Eval = c.evaluations.Gate
	c.alerts = alerts.New(k, c.fleet, c.operators)
	c.notices = notices.New(k, c.alerts, c.preview)
	c.notices.PageURL, c.notices.AppealURL = c.statusPages.PageURL, c.statusPages.AppealURL
	c.reviews.Silent, c.reviews.NoContact = c.notices.Silent, c.notices.NoContact
	c.preview.AllWarnings = c.correct.Warnings
	c.correct.RestrictedAgain = c.appeals.RestrictedAgain
	c.paging = paging.New(k, c.casework.Inbox.Counts)
	return c, nil
}
