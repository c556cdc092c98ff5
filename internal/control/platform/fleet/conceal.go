package fleet

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// concealView removes from the view of a correction what belongs to its incident.
func concealView(v *api.Correction) {
	v.Correction, v.Linked, v.Warnings = state.Conceal(v.Correction), nil, HiddenWarnings(v.Warnings)
	if v.Hits != nil { // The rules would show what the filter looks for.
		hits := *v.Hits
		hits.Rules = nil
		v.Hits = &hits
	}
	v.Context.ReadyMade = false
	v.Criteria = nil
	v.RevocableKeys = nil
	v.OtherTraffic = ""
	v.OutcomesSay = ""
	v.PausedSessions = nil
	v.History = state.ConcealHistory(v.History)
	v.Assessment = concealAssessment(v.Assessment)
	ConcealVerdict(v.ID, v.Verified)
}

// concealAssessment returns an assessment with only the kind of each doubt, because texts and actions can quote the
// correction's values. a may be nil.
func concealAssessment(a *api.Assessment) *api.Assessment {
	if a == nil {
		return nil
	}
	concealed := &api.Assessment{Verdict: a.Verdict, Doubts: []api.Doubt{}, Limits: a.Limits}
	for _, d := range a.Doubts {
		doubt := api.Doubt{Code: d.Code, Text: "The correction may not work, because " + d.Code.Summary() + ". The details are need-to-know."}
		concealed.Doubts = slicesx.AppendUnique(concealed.Doubts, doubt)
	}
	return concealed
}

// ConcealWarnings hides the details of a correction's warnings if it is hidden from an operator. Call it after adding a
// warning to a view. The caller holds no lock.
func (c *Service) ConcealWarnings(op *state.Operator, v *api.Correction) {
	c.View(func(s *state.State) {
		if s.HiddenFrom(op, v.ID) {
			v.Warnings = HiddenWarnings(v.Warnings)
		}
	})
}

// HiddenWarnings returns warnings with only their codes, because the details quote values.
func HiddenWarnings(all []api.Warning) []api.Warning {
	return slicesx.Map(all, func(w api.Warning) api.Warning {
		return api.Warning{Code: w.Code, Detail: w.Code + ": " + state.HiddenText}
	})
}

// ConcealVerdict removes the texts of a verdict that can name the callers of a correction. v may be nil.
func ConcealVerdict(id string, v *api.Verified) {
	if v == nil {
		return
	}
	if v.Warning = state.ConcealText(v.Warning); v.Next != nil {
		v.Next = HiddenProbeStep(id)
	}
}

// HiddenProbeStep is the next step after a failed probe, for a reader from whom the correction's callers are hidden.
func HiddenProbeStep(id string) *api.ProbeStep {
	show := words.ShowCorrection.On(id)
	return &api.ProbeStep{Says: "tell the operator who applied the correction", Command: show.Command(), Action: show}
}

// ConcealChanges hides the details of changes from an operator who may not see the incident of their subject, or of
// the records with these IDs. It reports whether it has hidden any.
func ConcealChanges(s *state.State, op *state.Operator, changes []api.ActChange, ids ...string) (hidden bool) {
	all := s.HiddenFrom(op, ids...)
	for i, change := range changes {
		if !all && !s.HiddenFrom(op, change.Subject) {
			continue
		}
		shown := api.ActChange{What: change.What, Then: state.ConcealText(change.Then), Still: change.Still, Unmet: change.Unmet}
		if r := s.Correction(change.Subject); r != nil {
			shown.Subject, shown.Now = r.ID, new(state.Conceal(r.Correction)).Title()
		}
		changes[i], hidden = shown, true
	}
	return hidden || all
}
