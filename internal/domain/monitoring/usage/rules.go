package usage

import (
	"slices"

	"andon/internal/lib/slicesx"
)

// The rules.
const (
	Sustained = "sustained"
	Burst     = "burst"
	Runaway   = "runaway"
)

// The factors were chosen with the traces of TestServeGen, so measure there after a change.
const (
	hourFactor     = 2
	longFactor     = 2.5
	minBurstFactor = 5
	maxBurstFactor = 10

	// newCallerFactor times the median is the baseline of a new caller, because half of all callers are above the median.
	newCallerFactor = 10
)

// applyRules returns the first metric for which a rule holds.
//
// An hour is compared with the peak, because a caller that has had a short peak often has a longer one later. A
// lower level is unusual only once it has lasted much longer than a batch job typically does.
func applyRules(now, usual levels, unevenness [len(metrics)]float64) (f Finding, unusual bool) {
	for m, name := range metrics {
		describe := func(rule string, used, baseline int64) Finding {
			return Finding{Metric: name, Rule: rule, Used: float64(used) / units[m], Usual: float64(baseline) / units[m]}
		}
		peak := float64(max(usual.Peak[m], minimum[m]))
		switch {
		case now.Sustained[m] > max(hourFactor*usual.Peak[m], minimum[m]):
			return describe(Sustained, now.Sustained[m], usual.Peak[m]), true
		case now.Long[m] > max(int64(longFactor*float64(usual.Long[m])), usual.Sustained[m], minimum[m]):
			return describe(Sustained, now.Long[m], usual.Long[m]), true
		case float64(now.Peak[m]) > chooseBurstFactor(unevenness[m])*peak:
			return describe(Burst, now.Peak[m], usual.Peak[m]), true
		}
	}
	return f, false
}

// chooseBurstFactor gives more room to a caller whose peak differs from day to day.
func chooseBurstFactor(unevenness float64) float64 {
	return min(minBurstFactor*unevenness*unevenness, maxBurstFactor)
}

// peerLevels summarizes the baselines of established callers.
type peerLevels struct{ typical, highest levels }

func summarizePeers(baselines []levels) (peers peerLevels) {
	findTypical := func(pick func(levels) int64) int64 {
		values := slicesx.Map(baselines, pick)
		slices.Sort(values)
		return newCallerFactor * values[(len(values)-1)/2] // Of two callers, the smaller one counts.
	}
	for m := range metrics {
		peers.typical.Peak[m] = findTypical(func(l levels) int64 { return l.Peak[m] })
		peers.typical.Sustained[m] = findTypical(func(l levels) int64 { return l.Sustained[m] })
		peers.typical.Long[m] = findTypical(func(l levels) int64 { return l.Long[m] })
	}
	for _, usual := range baselines {
		peers.highest = peers.highest.raise(usual)
	}
	return peers
}
