package order

import (
	"fmt"
	"hash/maphash"
	"iter"
	"reflect"
	"slices"
	"strings"

	"andon/internal/lib/trie"
)

// APIKeys is an immutable set of callers' keys. The sets of consecutive revisions share their unchanged parts, so the
// cost of an order does not depend on the number of keys. The zero value is empty. The keys in it are read-only.
type APIKeys struct {
	byID trie.Map[apiKeyID, *Key]
}

// apiKeyID is the ID under which a set has a key.
type apiKeyID string

// apiKeySeed is the same for all sets, so that they can be compared.
var apiKeySeed = maphash.MakeSeed()

// Position implements trie.Key.
func (id apiKeyID) Position() uint64 { return maphash.String(apiKeySeed, string(id)) }

// NewAPIKeys returns a set with these keys.
func NewAPIKeys(keys []Key) APIKeys { return APIKeys{}.replace(keys) }

// Len returns the number of keys.
func (s APIKeys) Len() int { return s.byID.Len() }

// All iterates over the keys in no particular order.
func (s APIKeys) All() iter.Seq[*Key] {
	return func(yield func(*Key) bool) {
		s.byID.From(0)(func(_ apiKeyID, key *Key) bool { return yield(key) })
	}
}

// List returns a copy of all keys, sorted by ID.
func (s APIKeys) List() []Key {
	keys := slices.Grow([]Key(nil), s.Len())
	for _, key := range slices.SortedFunc(s.All(), func(a, b *Key) int { return strings.Compare(a.ID, b.ID) }) {
		keys = append(keys, *key)
	}
	return keys
}

// VisitChanges calls visit for each key that was added, replaced or removed since an earlier set. before is nil for
// an added key, and after is nil for a removed one.
func (s APIKeys) VisitChanges(earlier APIKeys, visit func(before, after *Key)) {
	s.byID.VisitChanges(earlier.byID, visit)
}

// Apply returns the set with the order's PutKeys and DropKeys. It returns [ErrMalformed] and [ErrMismatch] as
// [State.Apply] does.
func (s APIKeys) Apply(o *Order) (APIKeys, error) {
	puts, err := indexChanges(o.PutKeys, o.DropKeys, func(k *Key) string { return k.ID })
	if err != nil {
		return s, err
	}
	changes := make(map[apiKeyID]*Key, len(puts))
	for id, key := range puts {
		if key != nil {
			key = new(*key)
		} else if s.byID.Get(apiKeyID(id)) == nil {
			return s, errDropsUnknown
		}
		changes[apiKeyID(id)] = key
	}
	return APIKeys{s.byID.Update(changes)}, nil
}

// replace returns a set with exactly these keys, which shares the unchanged ones with s.
func (s APIKeys) replace(keys []Key) APIKeys {
	changes := map[apiKeyID]*Key{}
	listed := make(map[apiKeyID]bool, len(keys))
	for i := range keys {
		id := apiKeyID(keys[i].ID)
		for listed[id] { // A restored control plane can reuse the ID of a key that the gateway has kept.
			id += "\x00"
		}
		listed[id] = true
		if !reflect.DeepEqual(s.byID.Get(id), &keys[i]) {
			changes[id] = new(keys[i])
		}
	}
	for id := range s.byID.From(0) {
		if !listed[id] {
			changes[id] = nil
		}
	}
	return APIKeys{s.byID.Update(changes)}
}

// splitState is a State whose API keys are in a set instead of in State.Keys. It never changes.
type splitState struct {
	*State
	keys APIKeys
}

// splitKeys moves a state's keys to a set, which shares the unchanged ones with an earlier set.
func splitKeys(s State, earlier APIKeys) splitState {
	keys := earlier.replace(s.Keys)
	s.Keys = nil
	return splitState{&s, keys}
}

// joinKeys returns the state with its keys.
func (s splitState) joinKeys() *State {
	whole := *s.State
	whole.Keys = s.keys.List()
	return &whole
}

// applyOrder returns the state after an order. Its errors are those of [State.Apply].
func (s splitState) applyOrder(o *Order, head Hash) (splitState, error) {
	rest := *o
	rest.PutKeys = nil
	rest.DropKeys = nil
	next := *s.State
	if err := next.Apply(&rest, head); err != nil {
		return s, err
	}
	keys, err := s.keys.Apply(o)
	if err != nil {
		return s, fmt.Errorf("cannot apply the API keys in policy revision %d: %w", o.Revision, err)
	}
	return splitState{&next, keys}, nil
}
