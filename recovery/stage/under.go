package stage

import "math"

// certainty is the confidence with which Under bounds a rate.
const certainty = 0.95

// Under reports whether k finds in n calls show that their rate is below p, with 95 % confidence: at
// the rate p, so few finds would be seen in at most 5 % of all trials (the one-sided Clopper-Pearson bound).
// The answer is No if k/n is not below p, and Unknown while there are too few calls to tell.
func Under(k, n int64, p float64) Truth {
	switch {
	case k < 0 || n <= 0 || !(p > 0 && p < 1):
		return Unknown
	case float64(k) >= p*float64(n):
		return No
	case atMost(float64(k), float64(n), p) <= 1-certainty:
		return Yes
	}
	return Unknown
}

// atMost returns the binomial probability of at most k successes in n trials, for k below n·p. The terms
// then shrink from k downwards, so the sum can stop early.
func atMost(k, n, p float64) float64 {
	lgamma := func(x float64) float64 { v, _ := math.Lgamma(x); return v }
	term := math.Exp(lgamma(n+1) - lgamma(k+1) - lgamma(n-k+1) + k*math.Log(p) + (n-k)*math.Log1p(-p))
	sum := term
	for i := k; i > 0 && term > sum*1e-12; i-- {
		term *= i * (1 - p) / ((n - i + 1) * p)
		sum += term
	}
	return sum
}

// Enough returns the fewest calls with which Under(k, calls, p) is Yes; 0 if there is no such number.
func Enough(k int64, p float64) int64 {
	low, high := int64(0), int64(1)
	for ; Under(k, high, p) != Yes; low, high = high, 2*high {
		if high > 1<<40 {
			return 0
		}
	}
	for high-low > 1 {
		if middle := low + (high-low)/2; Under(k, middle, p) == Yes {
			high = middle
		} else {
			low = middle
		}
	}
	return high
}
