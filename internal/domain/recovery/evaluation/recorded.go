package evaluation

import (
	"slices"

	"andon/api"
	"andon/plan"
)

// FindLastSetup returns the setup of the newest run that has sent requests and ended.
func (c *Case) FindLastSetup() api.EvaluationSetup {
	if r := c.findEnded(hasStarted); r != nil {
		return r.Setup
	}
	return api.EvaluationSetup{Version: c.Served}
}

// findRecordedSetup returns the setup with which a version was last tested, as if callers got that version.
func (c *Case) findRecordedSetup(version string) api.EvaluationSetup {
	setup := c.FindLastSetup()
	if r := c.FindResult(version); r != nil {
		setup = r.Setup
	}
	setup.Version = version
	setup.MovedTo = ""
	return setup
}

// RecordedGateFor is Gate for a version, with the setup that it was last tested with. It depends on the ledger alone,
// so it does not notice that the setup has changed since.
func (c *Case) RecordedGateFor(version string, lifts []string, planned plan.FailureRate) (holds, why string) {
	return c.Gate(c.findRecordedSetup(version), lifts, planned)
}

// HasFailed reports whether a failure of a version stands in the setup that it was last tested with.
func (c *Case) HasFailed(version string) bool {
	_, hasFailed := c.explainFailure(version, c.findRecordedSetup(version))
	last := c.FindResult(version)
	return hasFailed || last != nil && last.State == Failed && last.Fix.FailedAs == ""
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
