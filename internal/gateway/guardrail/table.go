package guardrail

import (
	"container/list"
	"hash/maphash"
	"sync"
	"time"
)

const (
	// Retention is how long a request is remembered after its last check.
	Retention = 10 * time.Minute

	// MaxRequests is how many requests a Table holds. Those that were checked longest ago are forgotten first.
	MaxRequests = 1 << 16

	shards = 64
)

// Table remembers a value for each request, so that the checks of its response can be decided like the request.
// The zero value is empty, and it is safe for concurrent use.
type Table[V any] struct{ shards [shards]shard }

// requestKey includes the caller, because a client can send the call ID of another one's request.
type requestKey struct{ callID, org, key string }

type shard struct {
	mu      sync.Mutex
	byKey   map[requestKey]*list.Element
	entries list.List // of entry[V], in the order of their last checks
}

type entry[V any] struct {
	key     requestKey
	value   V
	checked time.Time
}

var seed = maphash.MakeSeed()

func (t *Table[V]) locate(c *Check) (*shard, requestKey) {
	key := requestKey{c.CallID, c.Caller.Org(), c.Caller.Key()}
	return &t.shards[maphash.Comparable(seed, key)%shards], key
}

// Put remembers the value for the request of a check, unless the check has no call ID. It also frees expired requests.
func (t *Table[V]) Put(c *Check, value V, now time.Time) {
	if c.CallID == "" {
		return
	}
	s, key := t.locate(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[requestKey]*list.Element{}
	}
	if earlier := s.byKey[key]; earlier != nil {
		s.entries.Remove(earlier)
	}
	s.byKey[key] = s.entries.PushBack(entry[V]{key, value, now})
	for {
		oldest := s.entries.Front().Value.(entry[V])
		if s.entries.Len() <= MaxRequests/shards && now.Sub(oldest.checked) < Retention {
			return
		}
		s.entries.Remove(s.entries.Front())
		delete(s.byKey, oldest.key)
	}
}

// Get returns the value that was last put for the request of a check.
func (t *Table[V]) Get(c *Check, now time.Time) (value V, ok bool) {
	s, key := t.locate(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.byKey[key]; found != nil {
		if e := found.Value.(entry[V]); now.Sub(e.checked) < Retention {
			return e.value, true
		}
	}
	return value, false
}
