package record

import (
	"slices"
	"time"

	"andon/order"
)

// The ways in which a call can end: indexes in order.Outcomes.
const (
	kindServed = iota
	kindChanged
	kindFallback
	kindRefused
	kindCut
	kindFailed
	kindGone
	kinds
)

// kindOf returns how a call ended. corrected says that a correction affected it.
func kindOf(o Outcome, corrected bool) int {
	switch o {
	case Fallback:
		return kindFallback
	case Refused, Limited:
		return kindRefused
	case Cut:
		return kindCut
	case Failed:
		return kindFailed
	case Broken:
		return kindGone
	}
	if corrected {
		return kindChanged
	}
	return kindServed
}

// isTraffic reports whether charts count a call. With evaluations, a stopped model would seem to serve callers, and a
// hook's check calls no model.
func isTraffic(org, hook string) bool { return org != order.EvalOrg && hook == "" }

// ended counts the calls that have ended, by model, kind and time: in slots of 10 seconds for
// the last hour, and of a minute for as long as calls are stored.
type ended struct {
	fine, coarse series
	kept         time.Time // when coarse was last written to disk
	until        int64     // calls that ended before, Unix ns, are in the counts that were read from disk
}

// Bounds of the counts, each of 48 bytes. There is one for each model in each slot in which calls
// for it have ended.
const (
	mostFine   = 1 << 16
	mostCoarse = 1 << 17
)

func newEnded(now time.Time, keep time.Duration) ended {
	return ended{fine: series{width: int64(10 * time.Second), keep: int64(70 * time.Minute), most: mostFine, from: now.UnixNano()},
		coarse: series{width: int64(time.Minute), keep: int64(keep), most: mostCoarse, from: now.UnixNano()}}
}

func (t *ended) add(model string, kind int, at time.Time) {
	if model == "" {
		return
	}
	t.fine.add(model, kind, at.UnixNano())
	t.coarse.add(model, kind, at.UnixNano())
}

// series is a sequence of slots of one width. Times are in Unix ns, lengths in ns.
type series struct {
	width, keep int64
	most        int
	from        int64 // since when all calls are counted
	deleted     bool  // earlier counts were deleted
	slots       []slot
	cells       int
}

// slot has the counts of the calls that ended in it.
type slot struct {
	at     int64
	models []cell
}

type cell struct {
	model string
	n     [kinds]uint32
}

func (s *series) add(model string, kind int, at int64) {
	at -= at % s.width
	i := len(s.slots)
	for i > 0 && s.slots[i-1].at > at { // calls arrive nearly in the order in which they end
		i--
	}
	if i == 0 || s.slots[i-1].at != at {
		s.slots = slices.Insert(s.slots, i, slot{at: at})
		if i > 0 {
			s.slots[i-1].models = slices.Clone(s.slots[i-1].models) // gives back what was reserved to grow
		}
		i = s.expire(at, i) + 1
	}
	models := &s.slots[i-1].models
	j := slices.IndexFunc(*models, func(c cell) bool { return c.model == model })
	if j < 0 {
		j = len(*models)
		*models = append(*models, cell{model: model})
		s.cells++
	}
	(*models)[j].n[kind]++
}

// expire deletes the oldest slots if they are too many or too old. It returns the new index of
// slot i, which stays.
func (s *series) expire(now int64, i int) int {
	for i > 0 && (s.cells >= s.most || s.slots[0].at < now-s.keep) {
		s.cells -= len(s.slots[0].models)
		s.from, s.deleted = s.slots[0].at+s.width, true
		s.slots = s.slots[1:]
		i--
	}
	return i
}

// Traffic returns how many calls have ended.
func (r *Recorder) Traffic(q *order.TrafficAsk) *order.Traffic {
	out := &order.Traffic{Models: []order.ModelTraffic{}}
	if r == nil {
		out.Why = unrecorded
		return out
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drainLocked()
	s := &r.traffic.coarse
	if q.Slot%60 != 0 {
		s = &r.traffic.fine
	}
	out.Since, out.Deleted, out.Lost = time.Unix(0, s.from).UTC(), s.deleted, r.lost.Load()
	slots, since, width := min(q.Slots, order.MaxTrafficSlots), q.Since.UnixNano(), int64(q.Slot)*int64(time.Second)
	if slots < 1 || width < 1 {
		return out
	}
	by := map[string]*order.ModelTraffic{}
	for _, x := range s.slots {
		i := (x.at - since) / width
		if x.at < since || i >= int64(slots) {
			continue
		}
		for _, c := range x.models {
			if q.Model != "" && c.model != q.Model {
				continue
			}
			m := by[c.model]
			if m == nil {
				m = &order.ModelTraffic{Model: c.model}
				by[c.model] = m
			}
			for kind, n := range c.n {
				if n > 0 {
					m.Add(order.Outcomes[kind], slots, int(i), int64(n))
				}
			}
		}
	}
	for _, m := range by {
		out.Models = append(out.Models, *m)
	}
	return out
}
