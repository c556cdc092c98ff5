package trigger

import (
	"math"
	"math/bits"
	"slices"
)

// trimSamples drops the samples that cannot change whether a rule reaches its threshold.
//
// Rules are evaluated only for signals that are at most one window old. A sample that is older than two windows
// cannot share a window with such a signal.
//
// Of the remaining samples, it is enough to keep the newest ones that add up to twice the largest threshold. To see
// why, take a signal at time t that is at most one window old, and a dropped sample d in a window around t. All kept
// samples are between d and now. If half of them are between d and t, the window that ends at t contains that half.
// Otherwise, half of them are after t, and the window that starts at t contains that half. In both cases, the rule
// reaches its threshold without d.
//
// If a table of distinct values has three samples with the same value within its shortest window, the middle one is
// dropped, because any window that contains it also contains one of the others. The windows of such a table differ by
// less than a factor of two, so only a few samples of each value remain.
func (t *table) trimSamples(tr *tracker, now int64) {
	samples := t.listLiveSamples(tr, now)
	if t.laterSteps > 0 {
		samples = t.trimSequence(tr, samples)
	} else {
		samples = t.keepNewest(tr, samples)
	}
	limit := maxSamples
	periods := int64(maxSamples / 4)
	if tr.isPool() {
		limit = 2 * poolPeriods
		periods = poolPeriods
	}
	if t.laterSteps == 0 && t.distinct == "" && len(samples) > limit {
		samples = mergeSamples(samples, t.maxWindow/periods+1)
		tr.inexactUntil = now + 2*t.maxWindow
		tr.slack = 0
	}
	crowded := len(samples) > cap(tr.samples)*7/8 || len(samples) == cap(tr.samples)
	// The spare room lets the next signals in without another trim.
	if room := len(samples) + len(samples)/4 + 2; crowded || room < cap(tr.samples)/2 {
		tr.samples = slices.Grow([]sample(nil), room)
	}
	tr.samples = append(tr.samples[:0], samples...)
}

// maxSamples is how many samples of counts or amounts a subject may have before adjacent ones are merged.
const maxSamples = 1 << 16

// keepNewest returns the newest samples that add up to twice the largest threshold, and updates the tracker's total.
func (t *table) keepNewest(tr *tracker, samples []sample) []sample {
	if t.distinct != "" {
		samples = t.dropRedundantValues(samples)
	}
	t.tally.reset()
	keep := len(samples)
	for keep > 0 && t.tally.total() < 2*t.maxCount {
		keep--
		t.tally.addValue(samples[keep].n)
	}
	tr.total = t.tally.total()
	return samples[keep:]
}

// dropRedundantValues drops each sample that lies between two others with the same value within the shortest window.
func (t *table) dropRedundantValues(samples []sample) []sample {
	const none = -1
	kept := map[int64][2]int{} // This has the indexes of the last two kept samples of each value.
	drop := make([]bool, len(samples))
	for i, s := range samples {
		two, seen := kept[s.n]
		switch {
		case !seen:
			two[1] = none
		case two[0] != none && s.at-samples[two[0]].at <= t.minWindow:
			drop[two[1]] = true
			two[1] = two[0]
		}
		kept[s.n] = [2]int{two[1], i}
	}
	i := 0
	return slices.DeleteFunc(samples, func(sample) bool {
		i++
		return drop[i-1]
	})
}

// mergeSamples merges the samples in each period of the given length into one, which has the time of the last of
// them.
func mergeSamples(samples []sample, period int64) []sample {
	out := samples[:1]
	for _, s := range samples[1:] {
		if last := &out[len(out)-1]; last.at/period == s.at/period {
			*last = sample{s.at, addSaturating(last.n, s.n)}
		} else {
			out = append(out, s)
		}
	}
	return out
}

// tally computes the sum of samples, or the number of their distinct values.
type tally struct {
	high, low uint64        // The sum has 128 bits, because it can exceed an int64.
	seen      map[int64]int // seen counts the samples of each value. It is nil for a sum.
}

// total returns the result, or the largest int64 if the result is higher.
func (t *tally) total() int64 {
	switch {
	case t.seen != nil:
		return int64(len(t.seen))
	case t.high > 0:
		return math.MaxInt64
	}
	return int64(min(t.low, math.MaxInt64))
}

func (t *tally) addValue(n int64) {
	if t.seen != nil {
		t.seen[n]++
		return
	}
	var carry uint64
	t.low, carry = bits.Add64(t.low, uint64(n), 0)
	t.high += carry
}

func (t *tally) removeValue(n int64) {
	if t.seen == nil {
		var borrow uint64
		t.low, borrow = bits.Sub64(t.low, uint64(n), 0)
		t.high -= borrow
		return
	}
	t.seen[n]--
	if t.seen[n] == 0 {
		delete(t.seen, n)
	}
}

func (t *tally) reset() {
	t.high = 0
	t.low = 0
	clear(t.seen)
}
