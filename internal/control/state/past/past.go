// Package past remembers each version of what orders carry, so that an earlier state is known at
// once, without reading the ledger again. It is computed from the ledger like the rest of the state.
package past

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/lib/paged"
	"andon/order"
)

// Versions has the changes of all entries so far. The zero value is that of an empty ledger.
//
// A size is a number of entries: the state at size n is the one before entry n.
type Versions struct {
	times       paged.List[moment] // of each entry
	revisions   paged.List[version[uint64]]
	corrections paged.Map[string, history[*correction.Correction]] // nil: it has ended
	unended     map[string]uint64                                  // the entry since which each correction has not ended
	ended       paged.List[span]                                   // in the order of their ends
	keys        map[string]history[bool]                           // whether it is valid
	lists       map[string]history[order.Hash]                     // zero: it was removed
}

// moment is the time of an entry, in Unix nanoseconds.
type moment struct {
	latest int64 // of this entry and all before it, so that the list is sorted
	behind int64 // by how much the entry is earlier, if the clock was set back
}

// span has the entries that began and ended a correction.
type span struct {
	id          string
	from, until uint64
}

// history has the values of one thing, oldest first.
type history[T any] []version[T]

type version[T any] struct {
	entry uint64
	value T
}

// valueAt returns the value at a size; the zero value if there was none yet.
func valueAt[T any](h history[T], size uint64) (value T) {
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

func (v *Versions) size() uint64 { return uint64(paged.Len(&v.times)) }

func (v *Versions) timeOf(entry uint64) time.Time {
	m := paged.At(&v.times, int(entry))
	return time.Unix(0, m.latest-m.behind).UTC()
}

// Next begins the next entry, after which the state has this revision. The Set methods then record
// what it has changed.
func (v *Versions) Next(at time.Time, revision uint64) {
	if n := paged.Len(&v.revisions); revision > 0 && (n == 0 || paged.At(&v.revisions, n-1).value != revision) {
		paged.Append(&v.revisions, version[uint64]{v.size(), revision})
	}
	latest := at.UnixNano()
	if n := paged.Len(&v.times); n > 0 {
		latest = max(latest, paged.At(&v.times, n-1).latest)
	}
	paged.Append(&v.times, moment{latest, latest - at.UnixNano()})
}

// SetCorrection records a correction; nil if it has ended. c must not be changed afterwards.
func (v *Versions) SetCorrection(id string, c *correction.Correction) {
	entry := v.size() - 1
	paged.AppendTo(&v.corrections, id, version[*correction.Correction]{entry, c})
	if v.unended == nil {
		v.unended = map[string]uint64{}
	}
	switch from, begun := v.unended[id]; {
	case c != nil && !begun:
		v.unended[id] = entry
	case c == nil && begun:
		delete(v.unended, id)
		paged.Append(&v.ended, span{id, from, entry})
	}
}

// First returns the first version of a correction, which must not be changed; nil if there is none.
func (v *Versions) First(id string) *correction.Correction {
	if h := paged.Value(&v.corrections, id); len(h) > 0 {
		return h[0].value
	}
	return nil
}

// CorrectionAt returns a correction at a size, which must not be changed; nil if it was not in the policy then.
func (v *Versions) CorrectionAt(id string, size uint64) *correction.Correction {
	return valueAt(paged.Value(&v.corrections, id), size)
}

// Version is a correction from a time on.
type Version struct {
	At         time.Time
	Correction *correction.Correction // must not be changed; nil: it has ended
}

// Of returns the versions of a correction, oldest first.
func (v *Versions) Of(id string) (out []Version) {
	for _, x := range paged.Value(&v.corrections, id) {
		out = append(out, Version{v.timeOf(x.entry), x.value})
	}
	return out
}

// ListChanges returns when a named list was loaded, changed or removed.
func (v *Versions) ListChanges(name string) (out []time.Time) {
	for _, x := range v.lists[name] {
		out = append(out, v.timeOf(x.entry))
	}
	return out
}

// SetKey records whether a caller's key is valid.
func (v *Versions) SetKey(id string, valid bool) { set(v, &v.keys, id, valid) }

// HadKey reports whether an API key was issued and not revoked at a size.
func (v *Versions) HadKey(id string, size uint64) bool { return valueAt(v.keys[id], size) }

// SetList records the digest of a named list; zero if it was removed.
func (v *Versions) SetList(name string, digest order.Hash) { set(v, &v.lists, name, digest) }

// SizeOf returns the size at which a revision was made. ok is false if the ledger does not have it.
func (v *Versions) SizeOf(revision uint64) (size uint64, ok bool) {
	i := paged.Search(&v.revisions, func(r version[uint64]) bool { return r.value >= revision })
	if i == paged.Len(&v.revisions) || paged.At(&v.revisions, i).value != revision {
		return 0, revision == 0
	}
	return paged.At(&v.revisions, i).entry + 1, true
}

// SizeAt returns the size before the first entry that is later than t.
func (v *Versions) SizeAt(t time.Time) uint64 {
	return uint64(paged.Search(&v.times, func(m moment) bool { return time.Unix(0, m.latest).After(t) }))
}

// State is an earlier state, as far as a restore compares it with the present.
type State struct {
	Size, Revision uint64
	Corrections    map[string]correction.Correction // those that were active or scheduled, by id
	Lists          map[string]order.Hash            // digests, by name
}

// At returns the state at a size, which must not be larger than the ledger.
func (v *Versions) At(size uint64) *State {
	s := &State{Size: size, Corrections: map[string]correction.Correction{}, Lists: map[string]order.Hash{}}
	if n := paged.Search(&v.revisions, func(r version[uint64]) bool { return r.entry >= size }); n > 0 {
		s.Revision = paged.At(&v.revisions, n-1).value
	}
	ids := slices.Collect(maps.Keys(v.unended))
	for i := paged.Search(&v.ended, func(e span) bool { return e.until >= size }); i < paged.Len(&v.ended); i++ {
		if e := paged.At(&v.ended, i); e.from < size {
			ids = append(ids, e.id)
		}
	}
	for _, id := range ids {
		if c := valueAt(paged.Value(&v.corrections, id), size); c != nil && (c.ExpiresAt.IsZero() || v.timeOf(size-1).Before(c.ExpiresAt)) {
			s.Corrections[id] = *c
		}
	}
	for name, h := range v.lists {
		if digest := valueAt(h, size); !digest.IsZero() {
			s.Lists[name] = digest
		}
	}
	return s
}
