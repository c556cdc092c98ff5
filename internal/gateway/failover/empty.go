package failover

import (
	"cmp"
	"sync/atomic"
	"time"
)

// This file notices a provider whose responses are nearly all empty. As with a common error, such requests never skip
// the model: each one moves only after its own response was empty.

const (
	// emptyResponse stands for an empty response among the hashes of errors.
	emptyResponse = 1

	activeFor = time.Minute // after its last response, for a caller
)

// callerState is what a model has last done for a caller. It fits into one word, so that requests take no lock. From the
// highest bit, it has a part of the caller's hash, the Unix time, and whether the last two responses were empty.
type callerState uint64

const (
	lastWasEmpty     callerState = 1 << 0
	previousWasEmpty callerState = 1 << 1 // It is also set if there was no recent one.

	timeShift   = 2
	callerShift = 36
)

func (s callerState) readCaller() uint64 { return uint64(s) >> callerShift }

func (s callerState) isActive(now time.Time) bool {
	second := int64(s) & (1<<callerShift - 1) >> timeShift
	return now.Sub(time.Unix(second, 0)).Abs() <= activeFor
}

// isSuffering excuses a single empty response, which can be genuine.
func (s callerState) isSuffering() bool { return s&lastWasEmpty != 0 && s&previousWasEmpty != 0 }

// activeCallers has the model's callers, or a sample if they are many.
type activeCallers struct {
	slots [64]atomic.Uint64 // of callerState
}

// findSlot returns a caller's slot. A new caller gets a free one nearby, or else replaces another caller.
func (a *activeCallers) findSlot(now time.Time, caller uint64) *atomic.Uint64 {
	const nearby = 8
	var free *atomic.Uint64
	for i := range uint64(nearby) {
		slot := &a.slots[(caller+i)%uint64(len(a.slots))]
		state := callerState(slot.Load())
		if state.readCaller() == caller {
			return slot
		}
		if free == nil && !state.isActive(now) {
			free = slot
		}
	}
	return cmp.Or(free, &a.slots[caller%uint64(len(a.slots))])
}

func (a *activeCallers) note(now time.Time, source Source, isEmpty bool) {
	const spreader = 0x9e3779b97f4a7c15 // The hashes of similar names differ mostly in their lowest bits.
	caller := (source[0] + source[1]*spreader) * spreader >> callerShift
	slot := a.findSlot(now, caller)
	old := callerState(slot.Load())
	next := callerState(caller<<callerShift | uint64(now.Unix())<<timeShift)
	if isEmpty {
		next |= lastWasEmpty
	}
	if old.readCaller() != caller || !old.isActive(now) || old&lastWasEmpty != 0 {
		next |= previousWasEmpty
	}
	if next != old { // Most requests need not write to memory that processors share.
		slot.Store(uint64(next))
	}
}

// areMostSuffering reports whether most of the active callers get empty responses.
func (a *activeCallers) areMostSuffering(now time.Time) bool {
	var active, suffering int
	for i := range a.slots {
		state := callerState(a.slots[i].Load())
		if !state.isActive(now) {
			continue
		}
		active++
		if state.isSuffering() {
			suffering++
		}
	}
	return 2*suffering > active
}

// CountEmpty notes an empty response. It reports whether that is the provider's fault, because nine in ten of the
// route's latest responses are empty, and most active callers get them.
func (t *Tracker) CountEmpty(now time.Time, route string, source Source) bool {
	t.callers.note(now, source, true)
	latest := t.addResponse(route, response{err: emptyResponse})
	return latest.count(emptyResponse).isNearlyAll() && t.callers.areMostSuffering(now)
}
