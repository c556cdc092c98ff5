// Package hold keeps the calls that a filter holds until a person decides on them, and the texts
// that a person has let pass.
//
// Both are in memory and bounded. Beyond a bound, a call is refused or a person is asked again:
// nothing passes without a decision.
package hold

import (
	"strconv"
	"sync"
)

const (
	mostCalls = 1000     // that wait at once
	mostBytes = 16 << 20 // of their tool arguments
	maxEnded  = 4096     // calls whose last report is kept
)

// Calls are the calls that wait for a person. The zero value is ready, and safe for concurrent use.
type Calls struct {
	mu      sync.Mutex
	n       uint64
	bytes   int
	waiting map[string]*Call

	lastReports map[string][]byte // of the calls that have left, by ID
	left        []string          // their IDs, oldest first
}

// Call is one waiting call.
type Call struct {
	ID      string
	Decided chan bool     // receives the one decision: whether the call may pass
	Changed chan struct{} // the active policy has changed since the call last checked
	settled bool
	size    int
}

// Enter adds a call, which has to Leave later. It returns nil if too many calls or bytes wait already.
func (h *Calls) Enter(requestID string, size int) *Call {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.waiting) >= mostCalls || h.bytes+size > mostBytes {
		return nil
	}
	if h.waiting == nil {
		h.waiting = map[string]*Call{}
	}
	h.n++
	c := &Call{"h-" + requestID + "-" + strconv.FormatUint(h.n, 36), make(chan bool, 1), make(chan struct{}, 1), false, size}
	h.bytes += size
	h.waiting[c.ID] = c
	return c
}

// Leave removes a call, whether or not it was decided, and keeps its last report for Settle.
func (h *Calls) Leave(c *Call, lastReport []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.bytes -= c.size
	delete(h.waiting, c.ID)
	if h.lastReports == nil {
		h.lastReports = map[string][]byte{}
	}
	if len(h.left) == maxEnded {
		delete(h.lastReports, h.left[0])
		h.left = h.left[1:]
	}
	h.lastReports[c.ID] = lastReport
	h.left = append(h.left, c.ID)
}

// Settle passes a person's decision to the call with this id. Only the first decision counts. If the call has left
// already, Settle returns its last report, which the sender of the decision has evidently missed.
func (h *Calls) Settle(id string, let bool) (lastReport []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c := h.waiting[id]; c != nil && !c.settled {
		c.settled = true
		c.Decided <- let
	}
	return h.lastReports[id]
}

// Recheck tells every waiting call to check whether the correction that holds it is still in
// force. It does not wait for them.
func (h *Calls) Recheck() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.waiting {
		select {
		case c.Changed <- struct{}{}:
		default: // it has been told already
		}
	}
}

// Count returns how many calls wait now, and how many have ever entered.
func (h *Calls) Count() (waiting int, ever uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.waiting), h.n
}
