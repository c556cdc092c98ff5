// Package lastprompt remembers the prompt of a check, so that a guard model gets it with a later check that has only
// the response. Agents' hooks and LiteLLM's guardrail send the two separately.
//
// Guarantees:
//   - A prompt is returned only for the key under which it was stored.
//   - Prompts stay in memory. A Table has at most 2,048, and a new one replaces an old one.
//   - No method takes a lock.
package lastprompt

import (
	"hash/maphash"
	"sync/atomic"

	"andon/internal/lib/detect"
)

const (
	buckets    = 256
	bucketSize = 8
)

// Key says whose prompt it is. It has either a session or a request.
type Key struct{ Org, APIKey, User, Session, Request string }

type entry struct {
	key    Key
	dialog *detect.Dialog
	number uint64 // a later entry has a higher one
}

// Table is safe for concurrent use. A nil Table remembers nothing.
type Table struct {
	seed    maphash.Seed
	stored  atomic.Uint64
	entries [buckets][bucketSize]atomic.Pointer[entry]
}

// New returns an empty table.
func New() *Table { return &Table{seed: maphash.MakeSeed()} }

func (t *Table) findBucket(key Key) []atomic.Pointer[entry] {
	return t.entries[maphash.Comparable(t.seed, key)%buckets][:]
}

// Store remembers a prompt instead of the key's earlier one. The key's strings must not change afterwards.
func (t *Table) Store(key Key, dialog *detect.Dialog) {
	if t == nil {
		return
	}
	next := &entry{key: key, dialog: dialog, number: t.stored.Add(1)}
	for {
		place, old := choosePlace(t.findBucket(key), key)
		if place.CompareAndSwap(old, next) {
			return
		}
	}
}

// choosePlace returns the place that has the key, or else an empty or the oldest one. Buckets fill from the front.
func choosePlace(bucket []atomic.Pointer[entry], key Key) (place *atomic.Pointer[entry], old *entry) {
	for i := range bucket {
		e := bucket[i].Load()
		if e == nil || e.key == key {
			return &bucket[i], e
		}
		if old == nil || e.number < old.number {
			place = &bucket[i]
			old = e
		}
	}
	return place, old
}

// Find returns the key's last prompt, or nil.
func (t *Table) Find(key Key) *detect.Dialog {
	if t == nil {
		return nil
	}
	_, e := choosePlace(t.findBucket(key), key)
	if e == nil || e.key != key {
		return nil
	}
	return e.dialog
}
