package correct

import (
	"slices"

	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
)

// ListEvals returns the evals that gate the end of some corrections: those of their incidents, and those of
// otherIncident if it is not "".
func ListEvals(s *state.State, corrections []string, otherIncident string) (evals []*evaluation.Case) {
	incidents := s.IncidentsWith(corrections...)
	if in := s.Book().Root(otherIncident); in != nil {
		incidents = append(incidents, in.ID)
	}
	for _, eval := range s.Evaluations.All() {
		if eval.ReplacedBy != "" || !slices.Contains(incidents, s.Book().Root(eval.Incident).ID) {
			continue
		}
		// Removing the file retires an eval, but must not be a way around its failure.
		if EvalFile(s, eval).RemovedAt.IsZero() || eval.FailedLast() {
			evals = append(evals, eval)
		}
	}
	return evals
}

// MustKeepEvalFile reports whether Andon may not yet delete an eval's file by itself. Deleting the file retires the eval,
// which must not open the gate of a restoration. A legal hold keeps the file too, and a merged incident cannot change.
func MustKeepEvalFile(s *state.State, eval *evaluation.Case) bool {
	hold := s.ActiveLegalHolds().Find(state.Deletable{Class: "incidents", Incident: eval.Incident})
	if hold != nil || s.Book().Incident(eval.Incident).MergedInto != "" {
		return true
	}
	return eval.ReplacedBy == "" && hasOpenCorrections(s, eval.Incident)
}

// hasOpenCorrections reports whether an incident, or one that was merged into it, has a correction that has not ended.
func hasOpenCorrections(s *state.State, incidentID string) bool {
	for _, in := range s.Book().Family(incidentID) {
		for _, link := range in.Corrections {
			r := s.Correction(link.ID)
			if r != nil && !r.EndRecorded() {
				return true
			}
		}
	}
	return false
}
