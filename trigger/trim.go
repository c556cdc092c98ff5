package trigger

import (
	"math"
	"math/bits"
	"slices"
)

// trim drops what cannot change whether a rule is reached.
//
// What is older than two windows is in no period around a signal that is asked about: such a signal
// is at most one window old.
//
// Of the rest, the newest that make twice the largest count are enough. Take a signal at t, at most
// one window old, and something dropped, d, in a period around it. What was kept is newer than d and
// not newer than now. Either half of it lies between d and t, and the period that ends at t holds
// it; or half of it lies after t, and the period that begins at t holds it. So the rule is reached
// without d.
//
// Where different values are counted, of three moments with the same value within the shortest
// window the middle one is dropped: a period that holds it holds one of the others. The windows of
// such a table differ by less than a factor of two, so that a value keeps a few moments only.
func (t *table) trim(p *place, now int64) {
	all := t.live(p, now)
	if t.then > 0 {
		all = t.trimSequence(p, all)
	} else {
		all = t.newest(p, all)
	}
	most, periods := maxMoments, int64(maxMoments/4)
	if p.pooled() {
		most, periods = 2*poolPeriods, poolPeriods
	}
	if t.then == 0 && t.distinct == "" && len(all) > most {
		all, p.rough, p.slack = merged(all, t.longest/periods+1), now+2*t.longest, 0
	}
	crowded := len(all) > cap(p.moments)*7/8 || len(all) == cap(p.moments)
	if room := len(all) + len(all)/4 + 2; crowded || room < cap(p.moments)/2 { // so that the next signals need no trimming
		p.moments = slices.Grow([]moment(nil), room)
	}
	p.moments = append(p.moments[:0], all...)
}

// maxMoments is how many moments of signals or amounts a subject has before neighbours are merged.
const maxMoments = 1 << 16

// newest returns the newest moments that make twice the largest count.
func (t *table) newest(p *place, all []moment) []moment {
	if t.distinct != "" {
		all = t.thin(all)
	}
	t.tally.reset()
	keep := len(all)
	for keep > 0 && t.tally.total() < 2*t.most {
		keep--
		t.tally.add(all[keep].n)
	}
	p.total = t.tally.total()
	return all[keep:]
}

// thin drops each moment between two others of the same value within the shortest window.
func (t *table) thin(all []moment) []moment {
	const none = -1
	kept := map[int64][2]int{} // the last two of each value that are kept
	drop := make([]bool, len(all))
	for i, m := range all {
		two, seen := kept[m.n]
		switch {
		case !seen:
			two[1] = none
		case two[0] != none && m.at-all[two[0]].at <= t.shortest:
			drop[two[1]] = true
			two[1] = two[0]
		}
		kept[m.n] = [2]int{two[1], i}
	}
	i := 0
	return slices.DeleteFunc(all, func(moment) bool { i++; return drop[i-1] })
}

// merged joins the moments of each period of this length at the time of its last.
func merged(all []moment, period int64) []moment {
	out := all[:1]
	for _, m := range all[1:] {
		if last := &out[len(out)-1]; last.at/period == m.at/period {
			*last = moment{m.at, plus(last.n, m.n)}
		} else {
			out = append(out, m)
		}
	}
	return out
}

// tally adds up moments: their sum, or the number of their different values.
type tally struct {
	high, low uint64        // the sum, which can be beyond an int64
	seen      map[int64]int // nil: sums
}

// total returns the result, up to the largest int64.
func (t *tally) total() int64 {
	switch {
	case t.seen != nil:
		return int64(len(t.seen))
	case t.high > 0:
		return math.MaxInt64
	}
	return int64(min(t.low, math.MaxInt64))
}

func (t *tally) add(n int64) {
	if t.seen != nil {
		t.seen[n]++
		return
	}
	var carry uint64
	t.low, carry = bits.Add64(t.low, uint64(n), 0)
	t.high += carry
}

func (t *tally) drop(n int64) {
	if t.seen == nil {
		var borrow uint64
		t.low, borrow = bits.Sub64(t.low, uint64(n), 0)
		t.high -= borrow
	} else if t.seen[n]--; t.seen[n] == 0 {
		delete(t.seen, n)
	}
}

func (t *tally) reset() {
	t.high, t.low = 0, 0
	clear(t.seen)
}
