package trigger

import "slices"

// preloader brings what signals are about to change into the processor's cache. With a million subjects, waiting for
// memory takes longer than counting; loads that follow each other directly wait at the same time.
type preloader struct {
	wanted []wanted
	sum    uint64 // of what was loaded, so that the compiler keeps the loads
}

type wanted struct {
	sh   *shard
	id   uint64
	from int // index into slots, and then into records
}

// slotsPerLine is how many slots a cache line holds.
const slotsPerLine = 64 / slotBytes

// preload loads the slots, and then the records, of the first subject of each signal in the tables that it matches.
func (e *Engine) preload(signals []taken) {
	all, sum := e.preloader.wanted[:0], uint64(0)
	for i := range signals {
		x := &signals[i]
		for _, r := range x.matched {
			t, ok := r.to.(*table)
			if !ok || t.bytes < cached {
				continue
			}
			if ids := e.subjects(x, t.per).ids; len(ids) > 0 {
				all = append(all, wanted{sh: &t.shards[ids[0]%shards], id: ids[0]})
			}
		}
	}
	all = slices.DeleteFunc(all, func(w wanted) bool { return len(w.sh.slots) == 0 })
	for i, w := range all {
		all[i].from = w.sh.home(w.id)
	}
	for _, w := range all {
		sum += w.sh.slots[w.from].word + w.sh.slots[min(w.from+slotsPerLine, len(w.sh.slots)-1)].word
	}
	records := all[:0]
	for _, w := range all {
		if s := w.sh.find(w.id); s.form() == formRecord {
			records = append(records, wanted{w.sh, w.id, s.value() * recordUnit})
		}
	}
	for _, w := range records {
		sum += uint64(w.sh.records[w.from]) + uint64(w.sh.records[min(w.from+63, len(w.sh.records)-1)])
	}
	e.preloader = preloader{all, sum}
}

// cached is the size of a table up to which preloading gains nothing.
const cached = 16 << 10
