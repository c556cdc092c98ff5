package state

import (
	"slices"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/ledger"
	"andon/plan"
)

func evaluationEvent[B interface {
	Text() string
	Incidents() []string
}](kind string, fold func(*evaluation.Book, ledger.Entry, B) (func(), error)) declared {
	return &Event[B]{Type: kind, Text: B.Text, Fold: into(func(s *State) *evaluation.Book { return &s.Evaluations }, fold),
		About: func(b B) Subject { return Subject{Incidents: b.Incidents()} }}
}

var evaluationEvents = []declared{
	evaluationEvent(evaluation.TypeAdded, (*evaluation.Book).Add), evaluationEvent(evaluation.TypeRequested, (*evaluation.Book).Request),
	evaluationEvent(evaluation.TypeStarted, (*evaluation.Book).Start), evaluationEvent(evaluation.TypeFinished, (*evaluation.Book).Finish),
	evaluationEvent(evaluation.TypeStopped, (*evaluation.Book).Stop), evaluationEvent(evaluation.TypeFixFailed, (*evaluation.Book).FailFix),
}

// PlannedFailureRate returns the failure rate that the plan demands of an incident's fix, or 0 if it demands none.
// The highest severity that the incident has had counts, so that lowering it does not weaken the test.
func (s *State) PlannedFailureRate(incidentID string) plan.FailureRate {
	in := s.Book().Root(incidentID)
	severity := in.Severity
	if in.Lowered.Worse(severity) {
		severity = in.Lowered
	}
	return s.Plan.Current.MaxFailureRate(slices.Index(incident.Severities, severity) + 1)
}
