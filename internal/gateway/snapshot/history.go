package snapshot

import (
	"slices"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/gateway/ruleset"
	"andon/order"
)

// Limits of a History. One command can change the policy hundreds of times.
const (
	maxCaptures          = 256
	captureLifetime      = 10 * time.Minute
	maxCopiedCorrections = 1 << 21 // 16 MiB of pointers
)

// History has the gateway's state from immediately before each of its recent policies became active. That costs an
// order no time, because the policy before it shares its memory with the next one, and the sweep visits the running
// requests anyway. The zero value is empty. It is safe for concurrent use.
type History struct {
	mu        sync.Mutex // No request takes it.
	lastSweep capture    // not complete yet
	captures  []capture  // oldest first
}

// capture is the state at one change of the policy.
type capture struct {
	at          time.Time   // when the sweep began
	before      *policyView // nil: there was no policy
	revision    uint64      // after the change
	emergencies int         // after the change
	isStale     bool
	flight      []flightRow
}

// NoteSweep stores the requests that a sweep has counted before it ended any, and forgets old captures.
func (h *History) NoteSweep(began time.Time, flight Flight) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastSweep = capture{at: began, flight: flight.listRows()}
	expired := 0
	for expired < len(h.captures) && began.Sub(h.captures[expired].at) > captureLifetime {
		expired++
	}
	h.captures = slices.Delete(h.captures, 0, expired)
}

// NoteChange stores that the last sweep was for a new ruleset. before may be nil. isStale says that the gateway had no lease.
func (h *History) NoteChange(before, after *ruleset.Ruleset, isStale bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.lastSweep
	c.before = newPolicyView(before)
	c.revision = after.Revision
	c.emergencies = after.Emergencies
	c.isStale = isStale
	h.captures = append(h.captures, c)

	copied := 0
	oldest := len(h.captures)
	for oldest > 0 && len(h.captures)-oldest < maxCaptures && copied <= maxCopiedCorrections {
		oldest--
		if view := h.captures[oldest].before; view != nil {
			copied += len(view.copied)
		}
	}
	h.captures = slices.Delete(h.captures, 0, oldest)
}

// find returns the capture of the first ruleset that included a revision. It reports false if that is no longer stored,
// or if the revision has not arrived yet.
func (h *History) find(revision uint64) (capture, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.captures {
		if (c.before == nil || c.before.revision < revision) && c.revision >= revision {
			return c, true
		}
	}
	return capture{}, false
}

// policyView is what evidence needs of a ruleset. It has no keys, because there may be a million, and no compiled
// filters, because each takes 150 KB or more. It has no named lists either, because a replaced list must not be stored.
type policyView struct {
	revision     uint64
	head         order.Hash
	issuedAt     time.Time
	emergencies  int
	filterErrors map[*correction.Correction]error

	policy *correction.Policy       // nil if it would refer to named lists
	copied []*correction.Correction // its corrections in that case
}

// newPolicyView returns nil for nil.
func newPolicyView(r *ruleset.Ruleset) *policyView {
	if r == nil {
		return nil
	}
	v := &policyView{
		revision:     r.Revision,
		head:         r.Head,
		issuedAt:     r.IssuedAt,
		emergencies:  r.Emergencies,
		filterErrors: r.ListFilterErrors(),
		policy:       r.Policy,
	}
	if len(r.Lists) > 0 {
		v.copied = slices.AppendSeq(make([]*correction.Correction, 0, r.Policy.Len()), v.corrections)
		v.policy = nil
	}
	return v
}

// corrections yields the corrections, the most severe first.
func (v *policyView) corrections(yield func(*correction.Correction) bool) {
	if v.policy == nil {
		slices.Values(v.copied)(yield)
		return
	}
	v.policy.Each(func(r *correction.Rule) bool { return yield(r.Correction) })
}
