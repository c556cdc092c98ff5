package console

import (
	"slices"

	"andon/api"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

func incidentRoutes() []route {
	return []route{
		{"GET /incidents/{id}", (*visit).incident},
	}
}

// maxIncidentCorrections is how many corrections the summary of an incident reads in full.
const maxIncidentCorrections = 12

// incidentPage is what the summary and the details of an incident have in common.
type incidentPage struct {
	api.Incident
	Runs []*runData
	Form incidentForm
}

func (v *visit) readIncidentPage(form incidentForm) (d incidentPage, err error) {
	d.Form = form
	d.Incident, err = fetch(v, ops.Call(ops.GetIncident, v.r.PathValue("id")).WithFlag("affected", true))
	if err != nil {
		return d, err
	}
	d.Runs, err = runsOf(v, d.ID)
	return d, err
}

// Unended returns the incident's corrections that are active or scheduled.
func (d *incidentPage) Unended() []api.IncidentCorrection {
	return slices.DeleteFunc(slices.Clone(d.Corrections), func(c api.IncidentCorrection) bool { return c.Status.Ended() })
}

// incidentData is the summary of an incident.
type incidentData struct {
	incidentPage
	Applied        *appliedBanner // the correction that the reader has just applied
	Figures        []incidentFigure
	Chart          *timeChart // nil without traffic data
	MissingTraffic []api.MissingRecord
	Recommended    *nextStep     // the one next action; nil if nothing is left to do
	Pending        incidentSteps // what else needs attention
	Milestones     incidentSteps
	Timeline       incidentTimeline
	Decisions      []api.DecisionLine // without the choices of playbooks, which are shown with their runs
	Suggested      []offer

	loaded      []api.Correction // at most maxIncidentCorrections, oldest first
	firstCase   *api.TriageCase
	evals       []api.EvaluationView
	restoration *api.Restoration // nil unless one is under way
}

func (v *visit) incident() error { return showIncident(v, incidentForm{}) }

func showIncident(v *visit, form incidentForm) error {
	common, err := v.readIncidentPage(form)
	if err != nil {
		return err
	}
	d := &incidentData{incidentPage: common}
	for _, read := range []func(*visit) error{d.readCorrections, d.readRecords, d.readTimeline, d.readSteps} {
		if err := read(v); err != nil {
			return err
		}
	}
	d.readImpact(v)
	return v.showIncidentTab("incident", "summary", &d.Incident, d)
}

// readCorrections reads the newest corrections, preferring those that have not ended, and their restoration.
func (d *incidentData) readCorrections(v *visit) error {
	ended := slices.DeleteFunc(slices.Clone(d.Corrections), func(c api.IncidentCorrection) bool { return !c.Status.Ended() })
	all := append(ended, d.Unended()...)
	seen := map[string]bool{"": true}
	for _, line := range all[max(0, len(all)-maxIncidentCorrections):] {
		c, err := fetch(v, ops.Call(ops.GetCorrection, line.ID))
		if err != nil {
			return err
		}
		d.loaded = append(d.loaded, c)
		if c.ID == v.r.URL.Query().Get("applied") {
			d.Applied = &appliedBanner{Correction: c}
		}
		if c.CurrentStatus.Ended() || seen[c.Restoration] || d.restoration != nil {
			continue
		}
		seen[c.Restoration] = true
		r, err := fetch(v, ops.Call(ops.GetRestoration, c.Restoration))
		if err != nil {
			return err
		}
		if r.Live() {
			d.restoration = &r
		}
	}
	slices.SortStableFunc(d.loaded, func(a, b api.Correction) int { return a.AppliedAt.Compare(b.AppliedAt) })
	return nil
}

// readRecords reads the incident's first case, evals, decisions and suggested playbooks.
func (d *incidentData) readRecords(v *visit) (err error) {
	if len(d.Cases) > 0 {
		d.firstCase, err = fetchPointer(v, ops.Call(ops.GetTriageCase, d.Cases[0]))
		if err != nil {
			return err
		}
	}
	evals, err := fetch(v, ops.Call(ops.ListEvaluations).With("limit", "500").With("incident", d.ID))
	if err != nil {
		return err
	}
	d.evals = evals.Evaluations
	decisions, err := fetch(v, ops.Call(ops.ListDecisions).With("incident", d.ID))
	if d.Decisions = decisions.Decisions; err != nil || d.Status.Contained() {
		return err
	}
	d.Suggested, _, err = v.offers(&d.Incident, d.Runs)
	return err
}

// CorrectionRows returns the rows of the table of active corrections.
func (d *incidentData) CorrectionRows() []api.Correction {
	return slices.DeleteFunc(stoprows.Merge(d.loaded), func(c api.Correction) bool { return c.CurrentStatus.Ended() })
}

// CountActiveRows counts the corrections that have not ended. A stop and its copies count once.
func (d *incidentPage) CountActiveRows() int { return len(stoprows.MergeInIncident(d.Unended())) }

// NeedsOwner reports whether a correction is left, other than the stops that a restoration has kept.
func (d *incidentPage) NeedsOwner() bool {
	return slices.ContainsFunc(d.Unended(), func(c api.IncidentCorrection) bool { return c.KeptBy == "" })
}

// NeedsRestoration is NeedsOwner without the pin of a fix, which is meant to stay.
func (d *incidentPage) NeedsRestoration() bool {
	return slices.ContainsFunc(d.Unended(), func(c api.IncidentCorrection) bool { return c.KeptBy == "" && !c.ServesFix })
}

// CanRestore reports whether a restoration can begin.
func (d *incidentData) CanRestore() bool {
	return d.Kind != incident.Exercise && d.Status.Contained() && d.restoration == nil &&
		slices.ContainsFunc(d.Corrections, func(c api.IncidentCorrection) bool { return c.Status.Enforced() && c.KeptBy == "" && !c.ServesFix })
}

// countPassedEvals returns how many of the incident's evals would pass a gate now.
func (d *incidentData) countPassedEvals() (n int) {
	for i := range d.evals {
		if d.evals[i].Holds == "yes" {
			n++
		}
	}
	return n
}
