package correct

import (
	"andon/internal/control/state"
	"andon/internal/domain/recovery/evaluation"
)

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
