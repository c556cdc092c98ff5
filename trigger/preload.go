package trigger

import "slices"

// preloader loads the counts that the next signals will change into the processor's cache. With a million subjects,
// waiting for memory takes longer than counting. The processor overlaps the waits of loads that directly follow each
// other.
type preloader struct {
	targets []preloadTarget
	sum     uint64 // The loaded values are added up, so that the compiler keeps the loads.
}

type preloadTarget struct {
	shard  *shard
	id     uint64
	offset int // offset is first an index into slots, and later into records.
}

// slotsPerLine is how many slots a cache line holds.
const slotsPerLine = 64 / slotBytes

// preloadCounts loads the slot, and then the record, of each signal's first subject in every table that the signal
// matches.
func (e *Engine) preloadCounts(signals []pendingSignal) {
	all := e.preloader.targets[:0]
	sum := uint64(0)
	for i := range signals {
		pending := &signals[i]
		for _, r := range pending.matched {
			t, ok := r.counter.(*table)
			if !ok || t.bytes < minPreloadBytes {
				continue
			}
			if ids := e.resolveSubjects(pending, t.grouping).ids; len(ids) > 0 {
				all = append(all, preloadTarget{shard: &t.shards[ids[0]%shardCount], id: ids[0]})
			}
		}
	}
	all = slices.DeleteFunc(all, func(target preloadTarget) bool { return len(target.shard.slots) == 0 })
	for i, target := range all {
		all[i].offset = target.shard.findHomeIndex(target.id)
	}
	for _, target := range all {
		sum += target.shard.slots[target.offset].word + target.shard.slots[min(target.offset+slotsPerLine,
			len(target.shard.slots)-1)].word
	}
	records := all[:0]
	for _, target := range all {
		if sl := target.shard.findSlot(target.id); sl.form() == formRecord {
			records = append(records, preloadTarget{target.shard, target.id, sl.value() * recordUnit})
		}
	}
	for _, target := range records {
		sum += uint64(target.shard.records[target.offset]) + uint64(target.shard.records[min(target.offset+63,
			len(target.shard.records)-1)])
	}
	e.preloader = preloader{all, sum}
}

// minPreloadBytes is the size of a table below which preloading gains nothing.
const minPreloadBytes = 16 << 10
