package trigger

import (
	"math"
	"math/bits"
	"slices"
)

// place has what was counted for one subject.
type place struct {
	id      uint64
	moments []moment // by time; empty: the place is not used
	newest  int64    // the time of the last of them, so that a sweep need not read them
	total   int64    // at least what any period can hold. Of a sequence: a bit for each step that it may have
	slack   int64    // no rule is reached at a moment from looked on, until so much more is counted
	looked  int64    // of a sequence: the moments before this time are not complete
	mixed   int64    // until then, the moments may include those of other subjects
	rough   int64    // until then, some moments are later than what they count
}

const (
	placeBytes  = 128 // a place with its part of the index
	momentBytes = 16
)

// sharedMask returns one less than the number of counts that subjects without room share, in a table
// with this much memory: at most 65,536, and few enough to fit in what is left for them.
func sharedMask(memory int64) uint64 {
	return 1<<min(bits.Len64(uint64(memory>>15)), 16) - 1
}

// place returns the place of a subject. If the memory is used up, a new subject gets one that it
// shares with others of the same marking. Once there is room again, it begins with what was
// counted there, so that it cannot fire too late.
func (t *table) place(who Subject, id uint64, now int64) *place {
	if p := t.index.find(t.places, id); p != nil {
		return p
	}
	full := t.full()
	if !full && (t.shared == 0 || now > t.shared+2*t.longest) {
		return t.open(id)
	}
	group := t.e.id(Subject{Key: "\x00shared", Exercise: who.Exercise, Marking: who.Marking})&^t.sharedMask | id&t.sharedMask
	shared := t.index.find(t.places, group)
	if full {
		t.shared = max(t.shared, now)
	}
	switch {
	case full && shared == nil:
		p := t.open(group)
		p.mixed = math.MaxInt64
		return p
	case full:
		return shared
	case shared == nil:
		return t.open(id)
	}
	had := *shared // before open moves the places
	p := t.open(id)
	*p = had
	p.id, p.moments, p.mixed = id, slices.Clone(p.moments), now+2*t.longest
	t.grow(int64(cap(p.moments)) * momentBytes)
	return p
}

func (t *table) open(id uint64) *place {
	var i uint32
	if n := len(t.free); n > 0 {
		i, t.free = t.free[n-1], t.free[:n-1]
	} else {
		i = uint32(len(t.places))
		t.places = append(t.places, place{})
	}
	t.places[i] = place{id: id}
	t.index.add(id, i)
	t.hidden += int(id >> 63)
	t.grow(placeBytes)
	return &t.places[i]
}

func (t *table) insert(p *place, m moment, now int64) {
	before := cap(p.moments)
	if len(p.moments) == before && before > 0 {
		t.trim(p, now)
	}
	i := len(p.moments)
	if m.at < p.newest {
		i = from(p.moments, m.at+1)
	}
	switch {
	case t.then > 0:
		t.insertStep(p, i, m)
	case t.distinct != "":
		p.total, p.slack = p.total+1, max(p.slack, 0)-1
		p.moments = slices.Insert(p.moments, i, m)
	default:
		p.total, p.slack = plus(p.total, m.n), max(p.slack, 0)-m.n
		if i > 0 && p.moments[i-1].at == m.at {
			p.moments[i-1].n = plus(p.moments[i-1].n, m.n)
		} else {
			p.moments = slices.Insert(p.moments, i, m)
		}
	}
	p.newest = max(p.newest, m.at)
	t.grow(int64(cap(p.moments)-before) * momentBytes)
}

// sweep empties the next place if nothing in it can count again.
func (t *table) sweep(now int64) {
	if t.next >= len(t.places) {
		if t.next = 0; t.index.len == 0 {
			t.places, t.free, t.index = nil, nil, index{}
			return
		}
	}
	p := &t.places[t.next]
	if len(p.moments) > 0 && p.newest < now-2*t.longest {
		for _, k := range t.fired[p.id] {
			t.grow(-markBytes - int64(len(k.values))*valueBytes)
		}
		t.hidden -= int(p.id >> 63)
		t.index.remove(p.id, uint32(t.next))
		delete(t.fired, p.id)
		t.free = append(t.free, uint32(t.next))
		t.grow(-placeBytes - int64(cap(p.moments))*momentBytes)
		*p = place{}
	}
	t.next++
}
