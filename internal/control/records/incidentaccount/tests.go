package incidentaccount

import (
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
)

// ReadTests returns only the tests of an incident's fixes, which is cheaper than its whole account.
func ReadTests(s *state.State, incidentID string) account.Tests {
	root := s.Book().Root(incidentID)
	if root == nil {
		return nil
	}
	return readTests(s, nil, root.ID)
}

// readTests returns the results of an incident's evals, as far as an operator may see them.
func readTests(s *state.State, op *state.Operator, rootID string) (tests account.Tests) {
	for _, eval := range s.Evaluations.All() {
		if s.Book().Root(eval.Incident).ID == rootID && !s.HiddenFrom(op, eval.ID) {
			tests = append(tests, readEval(s, op, eval)...)
		}
	}
	slices.SortStableFunc(tests, func(a, b account.Test) int { return a.At.Compare(b.At) })
	return tests
}

// readEval returns a test for each fix that an eval has judged. If its prompts or judge were replaced, only its
// failures remain.
func readEval(s *state.State, op *state.Operator, eval *evaluation.Case) (tests account.Tests) {
	current := s.ListVersionResults(eval.Model)
	old := api.EvaluationCount{Version: eval.IncidentVersion}
	for _, result := range eval.ListVersionResults() {
		if result.Outcome == evaluation.CausedIncident {
			old = api.EvaluationCount{Version: result.Version, Runs: result.Runs, Failed: result.Failed}
			continue
		}
		t := account.Test{
			Model:         result.Model,
			Version:       result.Version,
			At:            result.At,
			HasPassed:     !result.HasFailed(),
			Runs:          result.Runs,
			Failures:      result.Failed,
			Old:           old,
			HasSafeguards: len(result.Keep) > 0,
			IsReplaced:    !slices.Contains(current, result),
			IsRestricted:  isRestricted(s, eval),
		}
		if t.HasPassed && t.IsReplaced {
			continue
		}
		if t.HasPassed {
			fault := s.FindFault(result.Model, result.Version, nil)
			t.IsOverturned = fault != nil && !s.HiddenFrom(op, fault.Eval)
		}
		tests = append(tests, t)
	}
	return tests
}

// isRestricted reports whether an eval's file has a need-to-know list of its own.
func isRestricted(s *state.State, eval *evaluation.Case) bool {
	in := s.Book().Incident(eval.Incident)
	return !in.Reads(outsider, in.Attachment(eval.Attachment).Entry)
}

// ConcealVersions returns what a document may say of exposed versions. That leaves out their names if only the readers
// of an eval's file may know them.
func ConcealVersions(s *state.State, exposed []api.ExposedVersion) []api.ExposedVersion {
	return slicesx.Map(exposed, func(x api.ExposedVersion) api.ExposedVersion {
		if isRestricted(s, s.Evaluations.Get(x.Eval)) {
			return api.ExposedVersion{Model: x.Model, Route: x.Route, Eval: x.Eval, Incident: x.Incident}
		}
		return x
	})
}
