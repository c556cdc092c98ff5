package trigger

import "slices"

// sweepShards rebuilds the shards that are due, so that each shard is rebuilt about once in the longest window.
func (t *table) sweepShards(now int64) {
	if now < t.sweepAt {
		return
	}
	every := max(t.maxWindow/shardCount, 1)
	due := (now-t.sweepAt)/every + 1
	t.sweepAt += due * every
	for range min(due, shardCount) {
		if sh := &t.shards[t.nextSweep]; len(sh.slots) > 0 {
			t.rebuildShard(sh, now, false, 0)
		}
		t.nextSweep = (t.nextSweep + 1) % shardCount
		if t.nextSweep == 0 {
			t.sweepPools(now)
		}
	}
}

// sweepPools removes the pools whose samples have all expired.
func (t *table) sweepPools(now int64) {
	for id, tr := range t.pools {
		if len(t.listLiveSamples(tr, now)) > 0 {
			continue
		}
		delete(t.pools, id)
		if isHidden(id) {
			t.hiddenPools--
		}
		t.addBytes(-tr.countBytes())
	}
	if len(t.pools) == 0 {
		t.pools = nil
	}
}

// listLiveSamples returns the samples of a tracker that can still count.
func (t *table) listLiveSamples(tr *tracker, now int64) []sample {
	return tr.samples[searchSamples(tr.samples, t.computeCutoff(now)):]
}

// rebuildShard drops the subjects whose samples have all expired, and packs those that no longer need a tracker.
// shard.replaceContents describes the last two parameters.
func (t *table) rebuildShard(sh *shard, now int64, mayGrow bool, nextRecordBytes int) {
	slots := t.engine.slots[:0]
	records := t.engine.records[:0]
	oldest := t.computeCutoff(now)
	var trackers []*tracker
	for _, sl := range sh.slots {
		form := sl.form()
		switch {
		case form == formTracker:
			tr := sh.trackers[sl.value()]
			samples := t.listLiveSamples(tr, now)
			if len(samples) > 0 && (t.needsTracker(tr, samples, now) || len(records) > maxShardRecordBytes) {
				sl.setWord(0, formTracker, len(trackers))
				trackers = append(trackers, tr)
				break
			}
			t.addBytes(-tr.countBytes())
			if len(samples) == 0 {
				continue
			}
			sl.setWord(samples[len(samples)-1].at, formRecord, len(records)/recordUnit)
			records = appendRecord(records, samples)
		case form == formNone || sl.newest() < oldest:
			continue
		case form == formRecord:
			r := sh.readRecord(&sl)
			sl.setWord(sl.newest(), formRecord, len(records)/recordUnit)
			records = append(records, r...)
		}
		slots = append(slots, sl)
	}
	before := sh.countBytes()
	sh.trackers = trackers
	t.engine.slots = slots
	t.engine.records = records
	sh.replaceContents(slots, records, mayGrow, nextRecordBytes)
	t.addBytes(sh.countBytes() - before)
}

// maxPackedSamples is how many samples always fit into a record, whatever their values.
const maxPackedSamples = 16

// needsTracker reports whether a subject has state that a record of its live samples cannot hold.
func (t *table) needsTracker(tr *tracker, live []sample, now int64) bool {
	return len(live) > maxPackedSamples || now <= max(tr.sharedUntil, tr.inexactUntil) ||
		t.laterSteps > 0 && tr.evaluatedFrom > t.computeCutoff(now) ||
		slices.ContainsFunc(tr.firings, func(state firingState) bool { return state.lastReached >= t.computeCutoff(now) })
}
