// Package calledtools finds out which tools a response has called, and which built-in rules their arguments match.
//
// A request only copies the parts of its response that have tool calls into a Capture. Reading and matching them is
// left to a worker.
//
// Guarantees:
//   - Arguments stay in memory, and only until the capture is released. No result contains or points into them.
//   - Memory is bounded for each response, for each caller and in total, and so is the work for one response. A call
//     beyond a bound is marked as unchecked, and a list that lacks a call is marked as incomplete.
package calledtools

import (
	"bytes"
	"crypto/sha256"
	"hash/maphash"
	"strings"
	"sync/atomic"

	"andon/internal/wire/toolcall"
	"andon/order"
)

// Sizes in bytes.
const (
	maxTotal    = 64 << 20 // of all captures
	maxResponse = 8 << 20  // of one capture
	reserveStep = 4 << 10  // how much of the budget is taken at a time
	maxOverflow = 16 << 10 // that a capture may take beyond its budget, for events with the names of tools
	maxFolder   = 4 << 10  // of a folder's path; a longer one counts as unknown
)

// Caller is whose tool calls are checked. It has no user or session, because a client can invent any number of those.
type Caller struct{ Org, Key string }

// shareFactor is how many times the free memory one caller may hold. A lone caller thus leaves a quarter for others.
const shareFactor = 3

// Budget counts the memory of a gateway's captures. The zero value is ready, and safe for concurrent use.
type Budget struct {
	used   atomic.Int64
	shares [4096]atomic.Int64 // the same by a hash of the caller, which needs no lock
}

// Capture is a copy of a response from its first tool call on. It is not safe for concurrent use.
type Capture struct {
	budget   *Budget
	reserved int
	share    *atomic.Int64 // what its caller holds; nil if it has none

	data []byte
	ends []int // where each event ends in data

	lacksArguments bool
	lacksCalls     bool

	folders       toolcall.Folders
	results       map[[sha256.Size]byte]string // by the digest of a call
	isRefused     bool
	isLastRefused bool
}

// NewCapture returns an empty capture, which has to be released.
func NewCapture(budget *Budget) *Capture { return &Capture{budget: budget} }

// SetCaller limits the capture to a caller's share of the budget. Call it before Add.
func (c *Capture) SetCaller(caller Caller) {
	shares := &c.budget.shares
	c.share = &shares[maphash.Comparable(seed, caller)%uint64(len(shares))]
}

// MayBeginCall reports whether a response or an event may name a tool that it calls. Some built-in tools have only a type.
func MayBeginCall(data []byte) bool {
	return bytes.Contains(data, []byte(`"name"`)) || bytes.Contains(data, []byte(`_call"`))
}

// Add copies a whole response, or the data of one event.
func (c *Capture) Add(data []byte) {
	size := len(c.data) + len(data)
	if c.lacksArguments || !c.reserve(size) {
		c.lacksArguments = true
		if !MayBeginCall(data) {
			return
		}
		if size > c.reserved+maxOverflow {
			c.lacksCalls = true
			return
		}
	}
	c.data = append(c.data, data...)
	c.ends = append(c.ends, len(c.data))
}

// MarkUnread notes that the response may have tool calls that were not added.
func (c *Capture) MarkUnread() { c.lacksCalls = true }

// SetFolders notes where the agent would run the calls.
func (c *Capture) SetFolders(folders toolcall.Folders) {
	if max(len(folders.Working), len(folders.Start)) <= maxFolder {
		c.folders.Working = strings.Clone(folders.Working)
		c.folders.Start = strings.Clone(folders.Start)
	}
}

// SetResult notes what Andon did about one call, such as order.CallHeld. A call that was held stays held when its
// response is refused.
func (c *Capture) SetResult(call *toolcall.Call, result string) {
	if c.results == nil {
		c.results = map[[sha256.Size]byte]string{}
	}
	digest := call.Digest()
	if result != order.CallRefused || c.results[digest] != order.CallHeld {
		c.results[digest] = result
	}
}

// MarkRefused notes that the client got none of the calls.
func (c *Capture) MarkRefused() { c.isRefused = true }

// MarkLastRefused notes that the client did not get the whole last call.
func (c *Capture) MarkLastRefused() { c.isLastRefused = true }

// findResult returns what Andon did about the call with a digest, or "".
func (c *Capture) findResult(digest [sha256.Size]byte) string {
	result := c.results[digest]
	if c.isRefused && result != order.CallHeld {
		return order.CallRefused
	}
	return result
}

// reserve reports whether the capture may grow to a size.
func (c *Capture) reserve(size int) bool {
	if size <= c.reserved {
		return true
	}
	more := max(size-c.reserved, reserveStep)
	if size > maxResponse {
		return false
	}
	if !c.countBytes(more) {
		c.countBytes(-more)
		return false
	}
	return true
}

// countBytes changes the capture's reservation, and reports whether the budget and the caller's share have room for it.
func (c *Capture) countBytes(change int) bool {
	c.reserved += change
	free := maxTotal - c.budget.used.Add(int64(change))
	if c.share == nil {
		return free >= 0
	}
	return c.share.Add(int64(change)) <= shareFactor*free
}

// Release drops the copy and returns its memory to the budget. c may be nil.
func (c *Capture) Release() {
	if c != nil {
		c.countBytes(-c.reserved)
		*c = Capture{budget: c.budget}
	}
}

// events yields what was added.
func (c *Capture) events(yield func([]byte) bool) {
	start := 0
	for _, end := range c.ends {
		if !yield(c.data[start:end:end]) {
			return
		}
		start = end
	}
}
