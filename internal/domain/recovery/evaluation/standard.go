package evaluation

import (
	"cmp"
	"fmt"
	"math"

	"andon/api"
	"andon/plan"
)

// MaxErrors is how many runs without a verdict are repeated, for each version.
const MaxErrors = 3

// Standard is what the runs of a fix must show.
type Standard struct {
	Rate plan.FailureRate
	// IsRequired is set if the plan, the file or the operator has chosen Rate. Otherwise it is the default, and a
	// fix may pass with fewer runs and a weaker bound if the budget is too small.
	IsRequired bool
}

// Standard returns the standard of a run. The rate that the operator has asked for replaces that of the file, and
// neither can be looser than the plan's. A rate that is not set is 0.
func (c *Case) Standard(asked, planned plan.FailureRate) Standard {
	rate := cmp.Or(asked, plan.FailureRate(c.MaxFailureRate), planned)
	switch {
	case rate == 0:
		return Standard{Rate: plan.DefaultFailureRate}
	case planned > 0:
		rate = min(rate, planned)
	}
	return Standard{Rate: rate, IsRequired: true}
}

// Needed returns how many runs show that a version is better than an old one that has failed k of n, with k > 0. A
// version that fails as often as the old one passes so many with a probability below 5%.
func Needed(k, n int) int { return (3*n + k - 1) / k }

// FixRuns returns the number of runs that the fix gets if the old version has failed k of n, and the budget suffices.
func (s Standard) FixRuns(k, n int) int { return max(Needed(k, n), s.Rate.Runs()) }

// LeastRuns returns the fewest runs with which the fix can pass if the old version has failed k of n.
func (s Standard) LeastRuns(k, n int) int {
	if s.IsRequired {
		return s.FixRuns(k, n)
	}
	return Needed(k, n)
}

// LeastCalls returns the calls of the shortest run that an operator can ask for and that passes.
func (c *Case) LeastCalls(s Standard) int { return (c.Runs + s.LeastRuns(c.Runs, c.Runs)) * c.Requests }

// ReusesBaseline reports whether a run that an operator asks for leaves out the old version. It does if it names the fix,
// and the old version has already reproduced the incident.
func (c *Case) ReusesBaseline(fixVersion string) bool {
	return fixVersion != "" && c.Baseline.Failed > 0
}

// LeastCallsOf is LeastCalls for a run that may name the fix's version.
func (c *Case) LeastCallsOf(s Standard, fixVersion string) int {
	if c.ReusesBaseline(fixVersion) {
		return s.LeastRuns(c.Baseline.Failed, c.Baseline.Runs) * c.Requests
	}
	return c.LeastCalls(s)
}

// DefaultCalls returns the request limit that applies if nobody has set one. Up to plan.MaxEvalCalls, it covers a run
// and one automatic rerun with their repeated errors, even if the old version fails only once.
func (c *Case) DefaultCalls(s Standard) int {
	old := c.Runs + MaxErrors
	fixAndFallback := s.FixRuns(1, c.Runs) + Needed(1, c.Runs) + 2*MaxErrors
	return min((old+2*fixAndFallback)*c.Requests, plan.MaxEvalCalls)
}

// Proves reports whether a result has passed with enough runs for the plan's rate, which is 0 if it has none.
func Proves(r *api.EvaluationResult, planned plan.FailureRate) bool {
	return r.State == Passed && (planned == 0 || r.Fix.Runs >= planned.Runs())
}

// RoundUpBound returns the bound of runs without a failure, with two significant digits. It never understates it.
func RoundUpBound(runs int) plan.FailureRate {
	bound := float64(plan.FailureBound(runs))
	scale := math.Pow(10, 1-math.Floor(math.Log10(bound)))
	return plan.FailureRate(math.Ceil(bound*scale) / scale)
}

// describeBound says what the runs of a fix that has passed show. It continues the sentence about those runs.
func describeBound(k *api.EvaluationCounts) string {
	bound := RoundUpBound(k.Fix.Runs)
	rate := cmp.Or(plan.FailureRate(k.MaxFailureRate), plan.DefaultFailureRate)
	if k.Fix.Runs < rate.Runs() {
		return fmt.Sprintf("so it may still fail up to %s of the time (95%% confidence)", bound)
	}
	return fmt.Sprintf("so it fails less than %s of the time (95%% confidence)", min(bound, rate))
}
