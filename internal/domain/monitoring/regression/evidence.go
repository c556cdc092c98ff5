package regression

import "math"

// A rise is large if it passes all of these.
const (
	minEvents     = 10
	minDifference = 0.05
	minOddsRatio  = 2.5 // such as from 10% to 22%, or from 33% to 56%
)

// Evidence is measured in standard deviations.
const (
	overwhelmingEvidence = 6.0  // Chance reaches it in about one test in a billion, so it suits tests that never end.
	strongEvidence       = 4.75 // Chance reaches it in about one test in a million.
	someEvidence         = 2.75
)

// evidence is the result of weigh.
type evidence struct {
	Rise       // of the strata that have requests on both sides
	isLarge    bool
	deviations float64
}

// shows reports whether there is a large rise with at least so much evidence.
func (e evidence) shows(deviations float64) bool { return e.isLarge && e.deviations >= deviations }

// weigh tests whether the rate has risen within the strata. It uses the Cochran-Mantel-Haenszel test and estimates.
// That test overstates the evidence of rare events, so a likelihood-ratio test of the pooled rates has to agree.
func weigh(strata []Rise) (e evidence) {
	var rising, falling, weight, variance float64
	for _, s := range strata {
		if s.Before.Trials <= 0 || s.After.Trials <= 0 {
			continue
		}
		e.Rise = Rise{Measure: s.Measure, Before: e.Before.plus(s.Before), After: e.After.plus(s.After)}
		both := s.Before.plus(s.After)
		n := float64(both.Trials)
		w := float64(s.Before.Trials) * float64(s.After.Trials) / n
		weight += w
		rising += w * s.After.share() * (1 - s.Before.share())
		falling += w * s.Before.share() * (1 - s.After.share())
		variance += w * both.share() * (1 - both.share()) * n / (n - 1)
	}
	excess := rising - falling // the events after the change, less those that chance would put there
	if excess <= 0 || e.After.share() <= e.Before.share() {
		return e
	}
	e.isLarge = excess >= minDifference*weight && rising >= minOddsRatio*falling
	logRatio := computeLogLikelihood(e.Before) + computeLogLikelihood(e.After) - computeLogLikelihood(e.Before.plus(e.After))
	e.deviations = min(excess/math.Sqrt(variance), math.Sqrt(2*max(logRatio, 0)))
	return e
}

// computeLogLikelihood returns how well a rate's own share explains its events.
func computeLogLikelihood(r Rate) float64 {
	if r.Events <= 0 || r.Events >= r.Trials {
		return 0
	}
	return float64(r.Events)*math.Log(r.share()) + float64(r.Trials-r.Events)*math.Log(1-r.share())
}
