package state

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

const (
	maxCleared = 10_000 // hashes of removed entries stored per list
)

// clearing records when an entry was removed by hand, and by whom.
type clearing struct {
	At      time.Time
	By      string
	StayOff bool // later uploads do not add it again
}

// clearedBy returns the removed entries to remember after a change of the list.
func (l *ListRecord) clearedBy(b *entry.ListBody, at time.Time, by string) map[uint64]clearing {
	if l == nil || !b.Compared { // another hash key makes the hashes useless
		return nil
	}
	if len(b.ByHand) == 0 {
		return l.Cleared
	}
	next := maps.Clone(l.Cleared)
	if next == nil {
		next = map[uint64]clearing{}
	}
	for _, text := range b.ByHand {
		raw, err := hex.DecodeString(text)
		if err != nil || len(raw) != 8 {
			continue
		}
		h := binary.BigEndian.Uint64(raw)
		if delete(next, h); b.Action == "removed" && len(next) < maxCleared {
			next[h] = clearing{at, by, b.StayOff}
		}
	}
	return next
}

// Clears reports whether that many more entries can be kept off the list for good.
func (l *ListRecord) Clears(more int) bool { return len(l.Cleared)+more <= maxCleared }

// ClearedHashes returns the entries that were removed by hand; the value is true if later
// uploads do not add them again.
func (l *ListRecord) ClearedHashes() map[uint64]bool {
	out := make(map[uint64]bool, len(l.Cleared))
	for h, c := range l.Cleared {
		out[h] = c.StayOff
	}
	return out
}

// ListRecord is the current version of a named list.
type ListRecord struct {
	order.ListRef
	Body     entry.ListBody // of its last entry
	Since    time.Time
	By       string
	Entry    uint64
	Revision uint64
	Cleared  map[uint64]clearing // by hash; a map is never changed after it is set

	// AddedByHand has the hashes of the entries that a load keeps, each with the hash of its canonical spelling.
	// The map is never changed after it is set.
	AddedByHand map[uint64]uint64
}

// Names returns the number of entries as users see them.
func (l *ListRecord) Names() int64 { return cmp.Or(l.Body.Names, l.Entries) }

// maxOrgsInTitle is the most organizations whose users a title counts separately.
const maxOrgsInTitle = 4

// measureFor returns the size of the list in a scope with these organizations.
func (l *ListRecord) measureFor(orgs []string) correction.ListSize {
	size := correction.ListSize{Dimension: l.Dimension, Entries: l.Names()}
	users := l.Body.UsersByOrg
	if slices.ContainsFunc(orgs, func(org string) bool { return users[org] == 0 }) {
		return size
	}
	var parts []string
	largestFirst := func(a, b string) int { return cmp.Compare(users[b], users[a]) }
	for _, org := range slices.SortedStableFunc(slices.Values(orgs), largestFirst) {
		size.InScope += users[org]
		parts = append(parts, words.Number(users[org])+" at "+org)
	}
	if len(parts) > 1 && len(parts) <= maxOrgsInTitle {
		size.ByOrg = strings.Join(parts, ", ")
	}
	return size
}

var listEvents = []declared{
	&Event[entry.ListBody]{Type: entry.TypeListPut, Fold: foldList,
		Mentions: func(b entry.ListBody) mention.Refs { return mention.Refs{Lists: []string{b.List.Name}} },
		Tell: func(_ *State, b entry.ListBody) incident.Told {
			did := " was " + b.Action
			if b.Action != "loaded" {
				did = " had " + words.Plural(b.Changed, "entry") + " " + b.Action
			}
			return incident.Told{Text: fmt.Sprintf("list %s%s and then had %s (%s)", b.List.Name, did, words.Plural(cmp.Or(b.Names, int64(b.List.Entries)), "entry"), b.List.Dimension) + because(b.Reason)}
		}},
	&Event[entry.ListRemovedBody]{Type: entry.TypeListRemoved, Fold: foldListRemoved,
		Mentions: func(b entry.ListRemovedBody) mention.Refs { return mention.Refs{Lists: []string{b.Name}} },
		Text:     func(b entry.ListRemovedBody) string { return "list " + b.Name + " was deleted" + because(b.Reason) }},
}

func foldList(s *State, e ledger.Entry, b entry.ListBody, o *order.Order) (func(), error) {
	old := s.Lists[b.List.Name]
	switch {
	case b.List.Name == "" || b.List.Dimension == "" || b.List.Digest.IsZero() || b.List.Entries < 1 || b.List.Bytes < 1:
		return nil, fmt.Errorf("list %q is incomplete: %w", b.List.Name, api.ErrInconsistent)
	case old != nil && old.Dimension != b.List.Dimension:
		return nil, fmt.Errorf("list %q contains %s and cannot change its type: %w", b.List.Name, old.Dimension, api.ErrInconsistent)
	}
	o.PutLists = []order.ListRef{b.List}
	return func() {
		if old != nil {
			s.Weight -= EncodedSize(old.ListRef)
		}
		s.Lists[b.List.Name] = &ListRecord{ListRef: b.List, Body: b, Since: e.At.UTC(), By: e.Actor, Entry: e.Seq, Revision: s.Revision,
			Cleared: old.clearedBy(&b, e.At.UTC(), e.Actor), AddedByHand: old.addedByHandAfter(&b)}
		s.Weight += EncodedSize(b.List)
	}, nil
}

func foldListRemoved(s *State, e ledger.Entry, b entry.ListRemovedBody, o *order.Order) (func(), error) {
	old := s.Lists[b.Name]
	if old == nil {
		return nil, fmt.Errorf("there is no list %q: %w", b.Name, api.ErrInconsistent)
	}
	o.DropLists = []string{b.Name}
	return func() {
		delete(s.Lists, b.Name)
		s.Weight -= EncodedSize(old.ListRef)
	}, nil
}

// ListRefs returns the lists in force, by name.
func (s *State) ListRefs() []order.ListRef {
	var out []order.ListRef
	for _, l := range s.Lists {
		out = append(out, l.ListRef)
	}
	slices.SortFunc(out, func(a, b order.ListRef) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// ListsPseudonyms reports whether a list may hold pseudonyms.
func (s *State) ListsPseudonyms(name string) bool {
	return s.Lists[name] != nil && s.Lists[name].Pseudonyms
}

// ListNames returns the lists that a correction uses.
func ListNames(c *correction.Correction) []string { return effect.ListNames(c) }
