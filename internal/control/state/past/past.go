// Package past remembers each version of what orders carry, so that an earlier state is known at
// once, without reading the ledger again. It is computed from the ledger like the rest of the state,
// and takes 8 bytes for each entry and a copy of each changed correction. It does no I/O.
package past

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/order"
)

// Versions has the changes of all entries so far. The zero value is that of an empty ledger.
//
// A size is a number of entries: the state at size n is the one before entry n.
type Versions struct {
	times       []int64 // of each entry, in Unix nanoseconds
	revisions   history[uint64]
	corrections map[string]history[*correction.Correction] // nil: it has ended
	keys        map[string]history[bool]                   // whether it is valid
	lists       map[string]history[order.Hash]             // zero: it was removed
}

// history has the values of one thing, oldest first.
type history[T any] []version[T]

type version[T any] struct {
	entry uint64
	value T
}

// at returns the value at a size; the zero value if there was none yet.
func (h history[T]) at(size uint64) (value T) {
	n, _ := slices.BinarySearchFunc(h, size, func(v version[T], size uint64) int { return cmp.Compare(v.entry, size) })
	if n > 0 {
		value = h[n-1].value
	}
	return value
}

func set[T any](v *Versions, all *map[string]history[T], name string, value T) {
	if *all == nil {
		*all = map[string]history[T]{}
	}
	(*all)[name] = append((*all)[name], version[T]{v.size() - 1, value})
}

func (v *Versions) size() uint64 { return uint64(len(v.times)) }

// Next begins the next entry, after which the state has this revision. The Set methods then record
// what it has changed.
func (v *Versions) Next(at time.Time, revision uint64) {
	if n := len(v.revisions); revision > 0 && (n == 0 || v.revisions[n-1].value != revision) {
		v.revisions = append(v.revisions, version[uint64]{v.size(), revision})
	}
	v.times = append(v.times, at.UnixNano())
}

// SetCorrection records a correction; nil if it has ended. c must not be changed afterwards.
func (v *Versions) SetCorrection(id string, c *correction.Correction) { set(v, &v.corrections, id, c) }

// First returns the first version of a correction, which must not be changed; nil if there is none.
func (v *Versions) First(id string) *correction.Correction {
	if h := v.corrections[id]; len(h) > 0 {
		return h[0].value
	}
	return nil
}

// Version is a correction from a time on.
type Version struct {
	At         time.Time
	Correction *correction.Correction // must not be changed; nil: it has ended
}

// Of returns the versions of a correction, oldest first.
func (v *Versions) Of(id string) (out []Version) {
	for _, x := range v.corrections[id] {
		out = append(out, Version{time.Unix(0, v.times[x.entry]).UTC(), x.value})
	}
	return out
}

// ListChanges returns when a named list was loaded, changed or removed.
func (v *Versions) ListChanges(name string) (out []time.Time) {
	for _, x := range v.lists[name] {
		out = append(out, time.Unix(0, v.times[x.entry]).UTC())
	}
	return out
}

// SetKey records whether a caller's key is valid.
func (v *Versions) SetKey(id string, valid bool) { set(v, &v.keys, id, valid) }

// SetList records the digest of a named list; zero if it was removed.
func (v *Versions) SetList(name string, digest order.Hash) { set(v, &v.lists, name, digest) }

// SizeOf returns the size at which a revision was made. ok is false if the ledger does not have it.
func (v *Versions) SizeOf(revision uint64) (size uint64, ok bool) {
	i, ok := slices.BinarySearchFunc(v.revisions, revision, func(v version[uint64], n uint64) int { return cmp.Compare(v.value, n) })
	if !ok {
		return 0, revision == 0
	}
	return v.revisions[i].entry + 1, true
}

// SizeAt returns the size before the first entry that is later than t.
func (v *Versions) SizeAt(t time.Time) uint64 {
	// No binary search: the clock may have been set back.
	if i := slices.IndexFunc(v.times, func(at int64) bool { return time.Unix(0, at).After(t) }); i >= 0 {
		return uint64(i)
	}
	return v.size()
}

// State is an earlier state, as far as a restore compares it with the present.
type State struct {
	Size, Revision uint64
	Corrections    map[string]correction.Correction // those that were active or scheduled, by id
	Keys           map[string]bool                  // ids of those that were not revoked
	Lists          map[string]order.Hash            // digests, by name
}

// At returns the state at a size, which must not be larger than the ledger.
func (v *Versions) At(size uint64) *State {
	s := &State{Size: size, Revision: v.revisions.at(size), Corrections: map[string]correction.Correction{}, Keys: map[string]bool{}, Lists: map[string]order.Hash{}}
	for id, h := range v.corrections {
		if c := h.at(size); c != nil && (c.ExpiresAt.IsZero() || time.Unix(0, v.times[size-1]).Before(c.ExpiresAt)) {
			s.Corrections[id] = *c
		}
	}
	for id, h := range v.keys {
		if h.at(size) {
			s.Keys[id] = true
		}
	}
	for name, h := range v.lists {
		if digest := h.at(size); !digest.IsZero() {
			s.Lists[name] = digest
		}
	}
	return s
}
