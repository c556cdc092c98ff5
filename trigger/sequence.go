package trigger

import (
	"cmp"
	"math"
	"slices"
)

// sequenceTimes is how many moments of a subject a sequence keeps completely. Of older ones, it keeps
// those that can still become part of a sequence.
const sequenceTimes = 2048

// stepBits is how many bits of a moment's n say which step of a sequence it is.
const stepBits = 3

// stepMoment returns the n of a moment of a sequence.
func stepMoment(step int, n int64) int64 { return n<<stepBits | int64(step) }

func (m moment) step() (step int, n int64) { return int(m.n & (1<<stepBits - 1)), m.n >> stepBits }

// insertStep inserts a moment before index i, which is the first of a later time. Moments of equal times
// are in the order of their steps.
func (t *table) insertStep(p *place, i int, m moment) {
	step, n := m.step()
	p.total |= 1 << step
	for ; i > 0 && p.moments[i-1].at == m.at; i-- {
		other, had := p.moments[i-1].step()
		if other == step {
			p.moments[i-1].n = stepMoment(step, min(had+n, t.most))
			return
		}
		if other < step {
			break
		}
	}
	p.moments = slices.Insert(p.moments, i, m)
}

// askSequence reports the table's rule if it is reached at a moment.
func (t *table) askSequence(a *asked) {
	r, p, m, now := &t.rules[0], a.p, a.m, a.now
	if m.at < p.looked {
		t.late.note(t.e, a.who, m.at, math.MaxInt64, now)
	}
	if p.total == 1<<(t.then+1)-1 && now-m.at <= r.window && now >= r.since && t.inOrder(p.moments, m.at) {
		t.reached(a, 0, r.count)
	}
}

// inOrder reports whether a period that holds a time also holds the whole sequence.
func (t *table) inOrder(all []moment, at int64) bool {
	all = all[from(all, at-t.longest):from(all, at+t.longest+1)]
	const never = math.MinInt64
	var begins [MaxThen + 1]int64 // for each step: the latest beginning of a sequence that has come so far
	for i := range begins {
		begins[i] = never
	}
	oldest, have := 0, int64(0) // the newest moments of the first step that are enough begin at oldest
	for _, m := range all {
		step, n := m.step()
		if step > 0 {
			if begins[step] = begins[step-1]; step == t.then && begins[step] >= m.at-t.longest && begins[step] != never {
				return true // it is no longer than a window, and neither end is more than a window from the time
			}
			continue
		}
		for have += n; have >= t.most; oldest++ {
			if step, n := all[oldest].step(); step == 0 {
				if have-n < t.most {
					begins[0] = all[oldest].at
					break
				}
				have -= n
			}
		}
	}
	return false
}

// trimSequence keeps the newest moments, and of those before them the latest that make each beginning of
// the sequence. A period that reaches into the newest ones holds a sequence of these if it holds any.
func (t *table) trimSequence(p *place, all []moment) []moment {
	times := cmp.Or(t.e.cfg.times, sequenceTimes)
	if p.pooled() {
		times = min(times, poolTimes)
	}
	if len(all) > times {
		p.looked = max(p.looked, all[len(all)-times].at)
		old := from(all, p.looked)
		keep := make([]bool, old)
		for last := range t.then + 1 {
			want, missing := last, t.most
			for i := old - 1; i >= 0 && missing > 0; i-- {
				if step, n := all[i].step(); step == want {
					if keep[i] = true; want > 0 {
						want--
					} else {
						missing -= n
					}
				}
			}
		}
		i := 0
		all = slices.DeleteFunc(all, func(moment) bool { i++; return i <= old && !keep[i-1] })
	}
	p.total = 0
	for _, m := range all {
		step, _ := m.step()
		p.total |= 1 << step
	}
	return all
}
