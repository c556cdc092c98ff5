package trigger

import (
	"math"
	"slices"
)

// tracker holds the samples of a subject that is close to a threshold or has too many samples to pack. A pool is a
// tracker that several subjects share when memory is full.
type tracker struct {
	samples []sample      // The samples are sorted by time.
	firings []firingState // The firings are in the order of table.rules.

	// total is an upper bound for the count in any window. For a sequence, it has a bit for each step that may be
	// among the samples.
	total int64
	// slack is how much more must be counted before a sample at or after evaluatedFrom can reach a threshold.
	slack int64
	// evaluatedFrom is the time from which slack is valid. For a sequence, the samples before it are incomplete.
	evaluatedFrom int64

	// Until sharedUntil, the samples may include those of other subjects.
	sharedUntil int64
	// Until inexactUntil, some samples are merged, and so have a later time than their signals.
	inexactUntil int64
	// hidden is set for exercises and marked signals.
	hidden bool
}

const (
	trackerBytes = 128 // trackerBytes includes the pointer to the tracker.
	sampleBytes  = 16
)

func (tr *tracker) isPool() bool { return tr.sharedUntil == math.MaxInt64 }

func (tr *tracker) countBytes() int64 {
	n := trackerBytes + int64(cap(tr.samples))*sampleBytes + int64(cap(tr.firings))*firingBytes
	for i := range tr.firings {
		n += int64(len(tr.firings[i].values)) * valueBytes
	}
	return n
}

// computeCutoff returns the time before which no sample can count again. trimSamples explains why.
func (t *table) computeCutoff(now int64) int64 { return now - 2*t.maxWindow }

// countSample counts a sample for a subject, and reports the rules whose threshold it reaches.
//
// When memory is full, a subject that is new or needs more memory moves into a pool. Once there is room again, the
// subject starts with everything that the pool has counted, so that it cannot fire too late.
func (t *table) countSample(eval *evaluation) {
	if eval.now-eval.sample.at > t.minWindow {
		t.late.addSignal(t.engine, eval.subject, eval.sample.at, eval.now-eval.sample.at, eval.now)
	}
	if eval.sample.at < t.computeCutoff(eval.now) {
		return
	}
	sh := &t.shards[eval.id%shardCount]
	sl := sh.findSlot(eval.id)
	tr := &t.engine.unpacked
	tr.samples = tr.samples[:0]
	switch {
	case sl != nil && sl.form() == formTracker:
		tr = sh.trackers[sl.value()]
		before := t.bytes
		t.insertWithTrim(tr, eval.sample, eval.now)
		t.evaluateIfNeeded(tr, eval)
		if t.bytes > before && !t.hasRoom(0, growthShare) {
			t.evictToPool(sh, sl, eval)
		}
		return
	case sl != nil && sl.form() != formNone:
		tr.samples = sh.unpackSamples(tr.samples, sl, t.computeCutoff(eval.now))
	case !t.hasRoom(0, newSubjectShare):
		t.evaluateIfNeeded(t.addToPool(eval, eval.sample), eval)
		return
	case len(t.pools) > 0 && t.pools[t.findPoolID(eval)] != nil:
		t.inheritFromPool(sh, eval)
		return
	}
	t.insertSample(tr, eval.sample)
	if t.isNearThreshold(tr.samples, eval.sample.at) || !t.packSamples(sh, sl, eval, tr.samples) {
		t.promoteToTracker(sh, eval, tr.samples, 0)
	}
}

// isNearThreshold reports whether the samples might reach a threshold at the time at. If it returns false, they
// certainly reach none.
func (t *table) isNearThreshold(samples []sample, at int64) bool {
	total := int64(0)
	steps := 1
	for i := len(samples) - 1; i >= 0 && samples[i].at >= at-t.maxWindow; i-- {
		n := samples[i].n
		if t.distinct != "" {
			n = 1
		} else if t.laterSteps > 0 {
			var step int
			step, n = samples[i].decodeStep()
			if step > 0 {
				steps = steps | 1<<step
				n = 0
			}
		}
		total = addSaturating(total, n)
	}
	return total >= t.minCount && steps == 1<<(t.laterSteps+1)-1
}

// packSamples stores all samples of a subject in its slot or in a record. sl is the result of findSlot. It returns
// false if the samples are too many for a record, or if memory is full.
func (t *table) packSamples(sh *shard, sl *slot, eval *evaluation, samples []sample) bool {
	newest := samples[len(samples)-1].at
	var r []byte
	if !fitsInSlot(samples) {
		r = appendRecord(t.engine.record[:0], samples)
		t.engine.record = r
		if len(r) > maxRecordBytes {
			return false
		}
		if sl != nil && sl.form() == formRecord && len(r) <= len(sh.readRecord(sl)) {
			copy(sh.readRecord(sl), r)
			sl.setWord(newest, formRecord, sl.value())
			return true
		}
	}
	sl = t.claimSlot(sh, sl, eval, len(r))
	if sl == nil {
		return false
	}
	if r == nil {
		sl.setWord(newest, formSingle, int(samples[0].n))
	} else {
		sl.setWord(newest, formRecord, len(sh.records)/recordUnit)
		sh.records = append(sh.records, r...)
	}
	return true
}

// claimSlot returns the slot of a subject, after it has made room in the shard for a record of the given size. sl is
// the result of findSlot. It returns nil if memory is full.
func (t *table) claimSlot(sh *shard, sl *slot, eval *evaluation, record int) *slot {
	if (sl == nil || sl.word == 0) && sh.isCrowded() || len(sh.records)+record > cap(sh.records) {
		if !t.hasRoom(sh.countBytes()*5/8+2*maxRecordBytes, growthShare) || len(sh.records) > maxShardRecordBytes {
			return nil
		}
		t.rebuildShard(sh, eval.now, true, record)
		sl = sh.findSlot(eval.id)
	}
	sh.occupySlot(sl, eval.id)
	return sl
}

// promoteToTracker gives a subject a tracker with these samples, and evaluates the rules. If memory is full, it moves
// the samples into a pool instead.
func (t *table) promoteToTracker(sh *shard, eval *evaluation, samples []sample, sharedUntil int64) {
	sl := sh.findSlot(eval.id)
	if t.hasRoom(trackerBytes+2*int64(len(samples))*sampleBytes, growthShare) && len(sh.trackers) <= maxValue {
		if own := t.claimSlot(sh, sl, eval, 0); own != nil {
			tr := &tracker{
				samples:     slices.Grow([]sample(nil), len(samples)+1),
				sharedUntil: sharedUntil,
				hidden:      isHidden(eval.id),
			}
			for _, s := range samples {
				t.insertSample(tr, s)
			}
			own.setWord(0, formTracker, len(sh.trackers))
			sh.trackers = append(sh.trackers, tr)
			t.addBytes(tr.countBytes())
			t.evaluateIfNeeded(tr, eval)
			if !t.hasRoom(0, growthShare) {
				t.evictToPool(sh, own, eval)
			}
			return
		}
	}
	if sl != nil && sl.form() != formNone {
		sh.vacateSlot(sl)
	}
	if sharedUntil > 0 { // The other samples came from the pool, so it already has them.
		samples = []sample{eval.sample}
	}
	t.evaluateIfNeeded(t.addToPool(eval, samples...), eval)
}

// inheritFromPool gives a new subject a tracker that starts with the samples of its pool.
func (t *table) inheritFromPool(sh *shard, eval *evaluation) {
	tr := &t.engine.unpacked
	tr.samples = append(tr.samples, t.pools[t.findPoolID(eval)].samples...)
	t.insertSample(tr, eval.sample)
	t.promoteToTracker(sh, eval, tr.samples, eval.now+2*t.maxWindow)
}

// evictToPool moves the samples of a subject from its tracker into a pool.
func (t *table) evictToPool(sh *shard, sl *slot, eval *evaluation) {
	tr := sh.trackers[sl.value()]
	sh.vacateSlot(sl)
	t.addBytes(-tr.countBytes())
	t.addToPool(eval, tr.samples...)
}

// findPoolID returns the ID of a subject's pool. Exercises and each marking have a separate pool.
func (t *table) findPoolID(eval *evaluation) uint64 {
	if isHidden(eval.id) {
		return t.engine.hashSubject(eval.subject.Unnamed())
	}
	return eval.id & t.poolMask
}

// addToPool adds samples to the pool of a subject, and returns the pool. It returns nil if the subject needs a new
// hidden pool and there are already too many.
func (t *table) addToPool(eval *evaluation, samples ...sample) *tracker {
	t.lastPooled = max(t.lastPooled, eval.now)
	id := t.findPoolID(eval)
	tr := t.pools[id]
	if tr == nil {
		if isHidden(id) {
			if t.hiddenPools == maxHiddenPools {
				return nil
			}
			t.hiddenPools++
		}
		tr = &tracker{sharedUntil: math.MaxInt64, hidden: isHidden(id)}
		if t.pools == nil {
			t.pools = map[uint64]*tracker{}
		}
		t.pools[id] = tr
		t.addBytes(trackerBytes)
	}
	for _, s := range samples {
		t.insertWithTrim(tr, s, eval.now)
	}
	return tr
}

// insertWithTrim adds a sample to a tracker, and accounts for the memory. It trims a full tracker first.
func (t *table) insertWithTrim(tr *tracker, s sample, now int64) {
	before := cap(tr.samples)
	if len(tr.samples) == before && before > 0 {
		t.trimSamples(tr, now)
	}
	t.insertSample(tr, s)
	t.addBytes(int64(cap(tr.samples)-before) * sampleBytes)
}

// insertSample adds a sample to a tracker in the order of time, and updates the tracker's total and slack.
func (t *table) insertSample(tr *tracker, s sample) {
	i := len(tr.samples)
	if i > 0 && s.at < tr.samples[i-1].at {
		i = searchSamples(tr.samples, s.at+1)
	}
	switch {
	case t.laterSteps > 0:
		t.insertStep(tr, i, s)
	case t.distinct != "":
		tr.total++
		tr.slack = max(tr.slack, 0) - 1
		tr.samples = slices.Insert(tr.samples, i, s)
	default:
		tr.total = addSaturating(tr.total, s.n)
		tr.slack = max(tr.slack, 0) - s.n
		switch {
		case i > 0 && tr.samples[i-1].at == s.at:
			tr.samples[i-1].n = addSaturating(tr.samples[i-1].n, s.n)
		case i == len(tr.samples):
			tr.samples = append(tr.samples, s)
		default:
			tr.samples = slices.Insert(tr.samples, i, s)
		}
	}
}
