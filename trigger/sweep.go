package trigger

import "slices"

// sweep rebuilds the shards whose turn has come, so that each is rebuilt about once in the longest window.
func (t *table) sweep(now int64) {
	if now < t.sweepAt {
		return
	}
	every := max(t.longest/shards, 1)
	due := (now-t.sweepAt)/every + 1
	t.sweepAt += due * every
	for range min(due, shards) {
		if sh := &t.shards[t.next]; len(sh.slots) > 0 {
			t.rebuild(sh, now, false, 0)
		}
		if t.next = (t.next + 1) % shards; t.next == 0 {
			t.sweepPools(now)
		}
	}
}

func (t *table) sweepPools(now int64) {
	for id, p := range t.pools {
		if len(t.live(p, now)) > 0 {
			continue
		}
		if delete(t.pools, id); hidden(id) {
			t.hiddenPools--
		}
		t.grow(-p.bytes())
	}
	if len(t.pools) == 0 {
		t.pools = nil
	}
}

// live returns the moments of a place that can still count.
func (t *table) live(p *place, now int64) []moment { return p.moments[from(p.moments, t.oldest(now)):] }

// rebuild drops the subjects of a shard for which nothing can count again, and packs those that no longer need a
// place. For mayGrow and next, see shard.refill.
func (t *table) rebuild(sh *shard, now int64, mayGrow bool, next int) {
	slots, records, oldest := t.e.slots[:0], t.e.records[:0], t.oldest(now)
	var places []*place
	for _, s := range sh.slots {
		switch form := s.form(); {
		case form == formPlace:
			p := sh.places[s.value()]
			all := t.live(p, now)
			if len(all) > 0 && (t.needsPlace(p, all, now) || len(records) > maxRecords) {
				s.set(0, formPlace, len(places))
				places = append(places, p)
				break
			}
			if t.grow(-p.bytes()); len(all) == 0 {
				continue
			}
			s.set(all[len(all)-1].at, formRecord, len(records)/recordUnit)
			records = appendRecord(records, all)
		case form == formNone || s.newest() < oldest:
			continue
		case form == formRecord:
			r := sh.record(&s)
			s.set(s.newest(), formRecord, len(records)/recordUnit)
			records = append(records, r...)
		}
		slots = append(slots, s)
	}
	before := sh.bytes()
	sh.places, t.e.slots, t.e.records = places, slots, records
	sh.refill(slots, records, mayGrow, next)
	t.grow(sh.bytes() - before)
}

// fewMoments is how many moments fit in a record whatever they are.
const fewMoments = 16

// needsPlace reports whether there is more to know of a subject than a record of its live moments holds.
func (t *table) needsPlace(p *place, live []moment, now int64) bool {
	return len(live) > fewMoments || now <= max(p.mixed, p.rough) || t.then > 0 && p.looked > t.oldest(now) ||
		slices.ContainsFunc(p.marks, func(k mark) bool { return k.last >= t.oldest(now) })
}
