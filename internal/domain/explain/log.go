// Package explain keeps a gateway's recent decisions for `andon explain`, and describes its error codes for operators.
//
// A decision holds no prompt and no name of an end user. The memory for decisions is fixed, and requests add them
// without a lock.
package explain

import (
	"sync/atomic"
	"time"

	"andon/order"
)

// Log has the last 16,384 decisions in which a correction affected a request. The zero value is empty.
type Log struct {
	added atomic.Uint64
	ring  [1 << 14]atomic.Pointer[order.Decision]
}

// Add stores a decision in place of the oldest one. The decision must not be changed afterwards.
func (l *Log) Add(d *order.Decision) Entry {
	slot := &l.ring[(l.added.Add(1)-1)%uint64(len(l.ring))]
	slot.Store(d)
	return Entry{slot: slot, decision: d}
}

// Count returns how many decisions were ever added.
func (l *Log) Count() uint64 { return l.added.Load() }

// all yields the decisions, newest first.
func (l *Log) all(yield func(*order.Decision) bool) {
	added := l.Count()
	size := uint64(len(l.ring))
	for age := range min(added, size) {
		d := l.ring[(added-1-age)%size].Load()
		if d != nil && !yield(d) {
			return
		}
	}
}

// Find returns the newest decision on a request, or nil. A request can have several, for example if it was first
// clamped and then ended.
func (l *Log) Find(requestID string) *order.Decision {
	for d := range l.all {
		if d.RequestID == requestID {
			return d
		}
	}
	return nil
}

// ListUntil returns at most limit decisions on the wanted models up to a time, newest first.
func (l *Log) ListUntil(until time.Time, limit int, isWanted func(model string) bool) []order.Decision {
	found := []order.Decision{}
	for d := range l.all {
		if len(found) >= limit {
			break
		}
		if !d.At.After(until) && (isWanted(d.Model) || isWanted(d.ServedBy)) {
			found = append(found, *d)
		}
	}
	return found
}

// Entry is a decision in a Log. Its methods do nothing if it is zero, or if a newer decision has taken its place.
type Entry struct {
	slot     *atomic.Pointer[order.Decision]
	decision *order.Decision
}

// FillStatus adds the response's status to a decision that was made before the status was known.
func (e Entry) FillStatus(status int) {
	if e.decision != nil && e.decision.Status == 0 {
		complete := *e.decision
		complete.Status = status
		e.slot.CompareAndSwap(e.decision, &complete)
	}
}

// RetractFallback removes the decision if it says that a fallback serves the request.
func (e Entry) RetractFallback() {
	if e.decision != nil && e.decision.Action == order.ActionFallback {
		e.slot.CompareAndSwap(e.decision, nil)
	}
}
