package declinedprompt

import "math"

const (
	minOthers       = 10      // A text is compared with at least this many other requests.
	minRate         = 0.25    // At least this share of a campaign is declined.
	minBorrowedRate = 2.0 / 3 // It replaces minRate if only other applications can be compared.
	minFactor       = 2       // A campaign is declined this many times as often as other prompts.
	maxUserRequests = 10      // A user's further requests add no evidence, because retries get the same answer.

	// Evidence is the logarithm of a likelihood ratio. Many texts are tested, so chance must be very unlikely.
	minEvidence       = 14 // about one in a million, if the usual rate is known
	minMutualEvidence = 9  // about one in 10,000, allowing for an error in the usual rate
)

// tally counts requests, which may have weights.
type tally struct{ declined, total float64 }

// addRequest counts a request.
func (t *tally) addRequest(r *Request, weight float64) {
	t.total += weight
	if r.IsDeclined {
		t.declined += weight
	}
}

// measureEvidence returns how strongly the tally speaks against a rate between 0 and 1.
func (t tally) measureEvidence(rate float64) float64 {
	weigh := func(seen, expected float64) float64 {
		if seen <= 0 {
			return 0
		}
		return seen * math.Log(seen/expected)
	}
	return weigh(t.declined, t.total*rate) + weigh(t.total-t.declined, t.total*(1-rate))
}

// estimateRate returns the declined share of the traffic that some sampled requests stand for.
func estimateRate(requests []*Request) float64 {
	var all tally
	for _, r := range requests {
		all.addRequest(r, float64(uint64(1)<<r.level))
	}
	return all.declined / max(all.total, 1)
}

// isDeclinedMoreOften reports whether the holders' rate is high enough for a campaign.
func (v *division) isDeclinedMoreOften() bool {
	rate := estimateRate(v.holders)
	if len(v.others) < minOthers || rate < minRate || v.isBorrowed && rate < minBorrowedRate {
		return false
	}
	return rate >= minFactor*estimateRate(v.others)
}

// isRiseSignificant reports whether the holders' rate is high enough, and chance cannot explain it. Sampling treats
// holders and others alike, so the test counts only the requests that were kept.
func (v *division) isRiseSignificant() bool {
	if !v.isDeclinedMoreOften() {
		return false
	}
	var held, others tally
	othersOf := map[App]tally{}
	for _, r := range v.others {
		others.addRequest(r, 1)
		own := othersOf[r.App]
		own.addRequest(r, 1)
		othersOf[r.App] = own
	}
	// Each holder is compared with its own application, because some applications decline much more than others.
	overallRate := (others.declined + 0.5) / (others.total + 1)
	expected := 0.0
	requestsOf := countByCaller(v.holders)
	for _, r := range v.holders {
		weight := min(1, maxUserRequests/float64(requestsOf[r.Caller]))
		held.addRequest(r, weight)
		own := othersOf[r.App]
		expected += weight * (own.declined + minOthers*overallRate) / (own.total + minOthers)
	}
	if held.declined <= expected || held.measureEvidence(expected/held.total) < minEvidence {
		return false
	}
	commonRate := (held.declined + others.declined) / (held.total + others.total)
	return held.measureEvidence(commonRate)+others.measureEvidence(commonRate) >= minMutualEvidence
}
