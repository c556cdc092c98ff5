package guardrail

import (
	"hash/maphash"
	"sync"
	"time"
)

const (
	// Retention is how long a request is remembered after its last check.
	Retention = 10 * time.Minute

	// MaxRequests is how many requests a Table holds. The half that was checked most recently is always kept.
	MaxRequests = 1 << 16

	shards = 64
)

// Table remembers a value for each request, so that the checks of its response can be decided like the request.
// The zero value is empty, and it is safe for concurrent use.
type Table[V any] struct{ shards [shards]shard[V] }

// requestKey includes the caller, because a client can send the call ID of another one's request.
type requestKey struct{ callID, org, key string }

// A shard forgets its older generation whenever the newer one is full or as old as Retention.
type shard[V any] struct {
	mu           sync.Mutex
	newer, older map[requestKey]entry[V]
	since        time.Time // when newer was created
}

type entry[V any] struct {
	value   V
	checked time.Time
}

var seed = maphash.MakeSeed()

func (t *Table[V]) locate(c *Check) (*shard[V], requestKey) {
	key := requestKey{c.CallID, c.Caller.Org(), c.Caller.Key()}
	return &t.shards[maphash.Comparable(seed, key)%shards], key
}

// Put remembers the value for the request of a check, unless the check has no call ID.
func (t *Table[V]) Put(c *Check, value V, now time.Time) {
	if c.CallID == "" {
		return
	}
	s, key := t.locate(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.newer) >= MaxRequests/shards/2 || now.Sub(s.since) >= Retention {
		s.older, s.newer, s.since = s.newer, map[requestKey]entry[V]{}, now
	}
	s.newer[key] = entry[V]{value, now}
}

// Get returns the value that was last put for the request of a check.
func (t *Table[V]) Get(c *Check, now time.Time) (value V, ok bool) {
	s, key := t.locate(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.newer[key]
	if !ok {
		e, ok = s.older[key]
	}
	if !ok || now.Sub(e.checked) >= Retention {
		return value, false
	}
	return e.value, true
}
