package trigger

import (
	"math"
	"slices"
)

// place has what was counted for a subject that is near a count or has many moments. A pool is a place that subjects
// without room share.
type place struct {
	moments []moment // by time
	marks   []mark   // in the order of rules
	total   int64    // at least what any period can hold. Of a sequence: a bit for each step that it may have
	slack   int64    // no rule is reached at a moment from looked on, until so much more is counted
	looked  int64    // of a sequence: the moments before this time are not complete
	mixed   int64    // until then, the moments may include those of other subjects
	rough   int64    // until then, some moments are later than what they count
	hidden  bool     // it is of an exercise or of marked signals
}

const (
	placeBytes  = 128 // a place and what points to it
	momentBytes = 16
)

func (p *place) pooled() bool { return p.mixed == math.MaxInt64 }

func (p *place) bytes() int64 {
	n := placeBytes + int64(cap(p.moments))*momentBytes + int64(cap(p.marks))*markBytes
	for i := range p.marks {
		n += int64(len(p.marks[i].values)) * valueBytes
	}
	return n
}

// oldest returns the time before which nothing can count again; see trim.
func (t *table) oldest(now int64) int64 { return now - 2*t.longest }

// count counts a moment for a subject, and reports the rules that are reached at it.
//
// If the memory is used up, a subject that is new or needs more of it moves into a pool. Once there is room again,
// it begins with what was counted there, so that it cannot fire too late.
func (t *table) count(a *asked) {
	if a.now-a.m.at > t.shortest {
		t.late.note(t.e, a.who, a.m.at, a.now-a.m.at, a.now)
	}
	if a.m.at < t.oldest(a.now) {
		return
	}
	sh := &t.shards[a.id%shards]
	s := sh.find(a.id)
	p := &t.e.unpacked
	p.moments = p.moments[:0]
	switch {
	case s != nil && s.form() == formPlace:
		p = sh.places[s.value()]
		before := t.bytes
		t.insert(p, a.m, a.now)
		if t.look(p, a); t.bytes > before && !t.fits(0, forGrowth) {
			t.evict(sh, s, a)
		}
		return
	case s != nil && s.form() != formNone:
		p.moments = sh.unpack(p.moments, s, t.oldest(a.now))
	case !t.fits(0, forNew):
		t.look(t.pool(a, a.m), a)
		return
	case len(t.pools) > 0 && t.pools[t.poolID(a)] != nil:
		t.inherit(sh, a)
		return
	}
	t.put(p, a.m)
	if t.near(p.moments, a.m.at) || !t.pack(sh, s, a, p.moments) {
		t.promote(sh, a, p.moments, 0)
	}
}

// near reports whether a rule may be reached at a time. If not, none is.
func (t *table) near(all []moment, at int64) bool {
	total, steps := int64(0), 1
	for i := len(all) - 1; i >= 0 && all[i].at >= at-t.longest; i-- {
		n := all[i].n
		if t.distinct != "" {
			n = 1
		} else if t.then > 0 {
			var step int
			if step, n = all[i].step(); step > 0 {
				steps, n = steps|1<<step, 0
			}
		}
		total = plus(total, n)
	}
	return total >= t.least && steps == 1<<(t.then+1)-1
}

// pack stores all moments of a subject, given what find has returned for it. It reports false if they are too many
// for a record, or if there is no room.
func (t *table) pack(sh *shard, s *slot, a *asked, all []moment) bool {
	newest := all[len(all)-1].at
	var r []byte
	if !single(all) {
		r = appendRecord(t.e.record[:0], all)
		if t.e.record = r; len(r) > maxRecord {
			return false
		}
		if s != nil && s.form() == formRecord && len(r) <= len(sh.record(s)) {
			copy(sh.record(s), r)
			s.set(newest, formRecord, s.value())
			return true
		}
	}
	if s = t.claim(sh, s, a, len(r)); s == nil {
		return false
	}
	if r == nil {
		s.set(newest, formSingle, int(all[0].n))
	} else {
		s.set(newest, formRecord, len(sh.records)/recordUnit)
		sh.records = append(sh.records, r...)
	}
	return true
}

// claim returns the slot of a subject, given what find has returned for it, once the shard has room for a record of
// this size; nil if there is no memory for that.
func (t *table) claim(sh *shard, s *slot, a *asked, record int) *slot {
	if (s == nil || s.word == 0) && sh.crowded() || len(sh.records)+record > cap(sh.records) {
		if !t.fits(sh.bytes()*5/8+2*maxRecord, forGrowth) || len(sh.records) > maxRecords {
			return nil
		}
		t.rebuild(sh, a.now, true, record)
		s = sh.find(a.id)
	}
	sh.claim(s, a.id)
	return s
}

// promote gives a subject a place with these moments, or else moves them into a pool, and asks the rules.
func (t *table) promote(sh *shard, a *asked, all []moment, mixed int64) {
	s := sh.find(a.id)
	if t.fits(placeBytes+2*int64(len(all))*momentBytes, forGrowth) && len(sh.places) <= maxValue {
		if own := t.claim(sh, s, a, 0); own != nil {
			p := &place{moments: slices.Grow([]moment(nil), len(all)+1), mixed: mixed, hidden: hidden(a.id)}
			for _, m := range all {
				t.put(p, m)
			}
			own.set(0, formPlace, len(sh.places))
			sh.places = append(sh.places, p)
			t.grow(p.bytes())
			if t.look(p, a); !t.fits(0, forGrowth) {
				t.evict(sh, own, a)
			}
			return
		}
	}
	if s != nil && s.form() != formNone {
		sh.vacate(s)
	}
	if mixed > 0 { // the others are from the pool
		all = []moment{a.m}
	}
	t.look(t.pool(a, all...), a)
}

// inherit gives a new subject a place with what its pool holds.
func (t *table) inherit(sh *shard, a *asked) {
	p := &t.e.unpacked
	p.moments = append(p.moments, t.pools[t.poolID(a)].moments...)
	t.put(p, a.m)
	t.promote(sh, a, p.moments, a.now+2*t.longest)
}

// evict moves a subject from its place into a pool.
func (t *table) evict(sh *shard, s *slot, a *asked) {
	p := sh.places[s.value()]
	sh.vacate(s)
	t.grow(-p.bytes())
	t.pool(a, p.moments...)
}

// poolID identifies the pool of a subject. Exercises and each marking have one of their own.
func (t *table) poolID(a *asked) uint64 {
	if hidden(a.id) {
		return t.e.id(a.who.Unnamed())
	}
	return a.id & t.sharedMask
}

// pool adds moments to the pool of a subject, and returns it; nil if too many markings have one.
func (t *table) pool(a *asked, all ...moment) *place {
	t.shared = max(t.shared, a.now)
	id := t.poolID(a)
	p := t.pools[id]
	if p == nil {
		if hidden(id) {
			if t.hiddenPools == hiddenPools {
				return nil
			}
			t.hiddenPools++
		}
		if p = (&place{mixed: math.MaxInt64, hidden: hidden(id)}); t.pools == nil {
			t.pools = map[uint64]*place{}
		}
		t.pools[id] = p
		t.grow(placeBytes)
	}
	for _, m := range all {
		t.insert(p, m, a.now)
	}
	return p
}

// insert adds a moment to a place, which is trimmed if it is full.
func (t *table) insert(p *place, m moment, now int64) {
	before := cap(p.moments)
	if len(p.moments) == before && before > 0 {
		t.trim(p, now)
	}
	t.put(p, m)
	t.grow(int64(cap(p.moments)-before) * momentBytes)
}

func (t *table) put(p *place, m moment) {
	i := len(p.moments)
	if i > 0 && m.at < p.moments[i-1].at {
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
		switch {
		case i > 0 && p.moments[i-1].at == m.at:
			p.moments[i-1].n = plus(p.moments[i-1].n, m.n)
		case i == len(p.moments):
			p.moments = append(p.moments, m)
		default:
			p.moments = slices.Insert(p.moments, i, m)
		}
	}
}
