package fleet

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/refusing"
	"andon/internal/lib/slicesx"
)

// addRefusalDoubts adds a doubt for each reason why a correction refuses requests that it was probably not meant to. The
// caller holds mu.
func (c *Service) addRefusalDoubts(s *state.State, found *Findings, r *state.Record) {
	var problems []refusing.Problem
	for _, record := range s.Alert.Refusals {
		if record.Correction == r.ID && record.IsOpen() {
			problems = append(problems, record.Problem)
		}
	}
	if r.Params.Filter != nil && c.above.Results.IsClassifierFailing(r.ID) {
		problems = slicesx.AppendUnique(problems, refusing.Problem{Cause: outcomes.CauseClassifierFailed, Correction: r.ID})
	}
	slices.SortFunc(problems, func(a, b refusing.Problem) int { return cmp.Compare(a.Cause, b.Cause) })
	for _, problem := range problems {
		found.Add(api.DoubtRefusingTraffic, problem.Explain(), problem.SuggestFix().Action)
	}
}
