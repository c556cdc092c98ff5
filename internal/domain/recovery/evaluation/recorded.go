package evaluation

import (
	"slices"

	"andon/api"
	"andon/plan"
)

// RecordedGate is Gate for the setup that the case was last tested with. It depends on the ledger alone, so it does
// not notice that gateways now serve something else.
func (c *Case) RecordedGate(lifts []string, planned plan.FailureRate) (holds, why string) {
	var tested api.EvaluationSetup
	for _, r := range c.Results {
		if r.Gateway != "" && r != c.Open() {
			tested = r.Setup
		}
	}
	return c.Gate(tested, lifts, planned)
}

// FindLast returns the newest result with a state, or nil.
func (c *Case) FindLast(state string) *api.EvaluationResult {
	for _, r := range slices.Backward(c.Results) {
		if r.State == state {
			return r
		}
	}
	return nil
}

// Failures returns the number of setups with which the case has failed.
func (c *Case) Failures() int { return len(c.failed) }

// FailedLast reports whether the case has failed, and has not passed since.
func (c *Case) FailedLast() bool {
	for _, r := range slices.Backward(c.Results) {
		if r.State == Passed || r.State == Failed {
			return r.State == Failed
		}
	}
	return c.Failures() > 0
}
