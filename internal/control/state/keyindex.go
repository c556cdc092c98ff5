package state

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// KeyField is a property by which API keys can be looked up.
type KeyField int

// These are the fields of an API key. A key without a user, a tier or a surface has the value "" there.
const (
	KeyID KeyField = iota
	KeyOrg
	KeyUser // in the form of correction.FoldUser
	KeyTier
	KeySurface
	KeyAttribute     // such as "app=support-bot"
	KeyAttributeName // such as "app"
	keyFieldCount
)

// KeyExamples is how many values KeyIndex.ListExamples returns at most.
const KeyExamples = 6

// listValues returns a key's values in the field.
func (f KeyField) listValues(k *order.Key) []string {
	switch f {
	case KeyID:
		return []string{k.ID}
	case KeyOrg:
		return []string{k.Org}
	case KeyUser:
		return []string{correction.FoldUser(k.User)}
	case KeyTier:
		return []string{k.Tier}
	case KeySurface:
		return []string{k.Surface}
	case KeyAttribute:
		return k.Attributes
	}
	var names []string
	for _, attribute := range k.Attributes {
		name, _, _ := strings.Cut(attribute, "=")
		names = slicesx.AppendUnique(names, name)
	}
	return names
}

// KeyFilter selects the API keys that have, in each field, one of the given values. A field without values is ignored.
type KeyFilter [keyFieldCount][]string

// NewKeyFilter returns the filter for a scope's API keys, organizations, users, tiers, surfaces and attributes.
func NewKeyFilter(scope correction.Scope) KeyFilter {
	return KeyFilter{
		KeyID:        scope.Keys,
		KeyOrg:       scope.Orgs,
		KeyUser:      slicesx.Map(scope.Users, correction.FoldUser),
		KeyTier:      scope.Tiers,
		KeySurface:   scope.Surfaces,
		KeyAttribute: scope.Attributes,
	}
}

// Matches reports whether the filter selects a key.
func (f KeyFilter) Matches(k *order.Key) bool { return f.matchWith(k, slices.Contains) }

// matchWith is Matches with the function that searches the values of a condition.
func (f *KeyFilter) matchWith(k *order.Key, contains func(wanted []string, value string) bool) bool {
	for field, wanted := range f {
		isWanted := func(value string) bool { return contains(wanted, value) }
		if len(wanted) > 0 && !slices.ContainsFunc(KeyField(field).listValues(k), isWanted) {
			return false
		}
	}
	return true
}

// KeyIndex finds API keys by their values, including revoked keys, without reading the other keys.
//
// It has a lock of its own, so you can keep it and use it without the state's lock. Do that for work that reads many
// keys, because a stop would wait for it. You then see each key as it is when you reach it.
type KeyIndex struct {
	paged.Unsaved
	mu        sync.RWMutex
	keys      []*KeyRecord // by position
	unrevoked int
	fields    [keyFieldCount]fieldIndex
}

// fieldIndex has the values of one field.
type fieldIndex struct {
	groups    map[string]keyGroup
	values    []string            // only grows
	spellings map[string]string   // the values with capital letters, by their lower case
	examples  map[string][]string // the first values in sorted order, by findExampleTopic
}

// keyGroup has the keys that share a value.
type keyGroup struct {
	positions []int32 // only grows
	unrevoked int
}

// newKeyIndex returns the index of a state's KeyList.
func newKeyIndex(keys []*KeyRecord) *KeyIndex {
	x := &KeyIndex{}
	for i := range x.fields {
		x.fields[i] = fieldIndex{groups: map[string]keyGroup{}, spellings: map[string]string{}, examples: map[string][]string{}}
	}
	for _, k := range keys {
		x.put(k)
	}
	return x
}

// put adds the next key, or replaces the record of an earlier one.
func (x *KeyIndex) put(k *KeyRecord) {
	x.mu.Lock()
	defer x.mu.Unlock()
	gain := 0
	if k.RevokedAt.IsZero() {
		gain++
	}
	isNew := k.position == len(x.keys)
	if isNew {
		x.keys = append(x.keys, nil)
	} else if x.keys[k.position].RevokedAt.IsZero() {
		gain--
	}
	x.keys[k.position] = k
	x.unrevoked += gain
	for field := range keyFieldCount {
		index := &x.fields[field]
		for _, value := range field.listValues(&k.Key) {
			group, exists := index.groups[value]
			if !exists {
				index.addValue(value)
			}
			if isNew {
				group.positions = append(group.positions, int32(k.position))
			}
			group.unrevoked += gain
			index.groups[value] = group
		}
	}
}

// addValue records a value that no earlier key has.
func (f *fieldIndex) addValue(value string) {
	if value == "" {
		return
	}
	f.values = append(f.values, value)
	if lower := strings.ToLower(value); lower != value {
		f.spellings[lower] = value
	}
	for _, topic := range []string{"", findExampleTopic(value)} {
		examples := f.examples[topic]
		at, exists := slices.BinarySearch(examples, value)
		if !exists && at < KeyExamples {
			examples = slices.Insert(examples, at, value)
			f.examples[topic] = examples[:min(len(examples), KeyExamples)]
		}
	}
}

// findExampleTopic returns "app=" for the attribute "App=support-bot", and "" for a value that is no attribute.
func findExampleTopic(value string) string {
	return strings.ToLower(value[:strings.IndexByte(value, '=')+1])
}

// findGroup returns the keys that have a value now.
func (x *KeyIndex) findGroup(field KeyField, value string) keyGroup {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.fields[field].groups[value]
}

// findAt returns the key at a position, or nil after the last one.
func (x *KeyIndex) findAt(position int) *KeyRecord {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if position == len(x.keys) {
		return nil
	}
	return x.keys[position]
}

// Has reports whether a key with a value was ever issued.
func (x *KeyIndex) Has(field KeyField, value string) bool {
	return len(x.findGroup(field, value).positions) > 0
}

// CountUnrevoked returns how many keys have a value and are not revoked. They may have expired.
func (x *KeyIndex) CountUnrevoked(field KeyField, value string) int {
	return x.findGroup(field, value).unrevoked
}

// CountAllUnrevoked returns how many keys are not revoked.
func (x *KeyIndex) CountAllUnrevoked() int {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.unrevoked
}

// ListValues returns each value that a key has in a field, except "", oldest first. The list is read-only.
func (x *KeyIndex) ListValues(field KeyField) []string {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return slices.Clip(x.fields[field].values)
}

// FindSpelling returns a key's value that differs from the given one at most in case, or "".
func (x *KeyIndex) FindSpelling(field KeyField, value string) string {
	lower := strings.ToLower(value)
	if x.Has(field, lower) {
		return lower
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.fields[field].spellings[lower]
}

// ListExamples returns the first values of a field in sorted order. If like is an attribute, they have its name.
func (x *KeyIndex) ListExamples(field KeyField, like string) []string {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return slices.Clone(x.fields[field].examples[findExampleTopic(like)])
}

// All yields every key, oldest first. Avoid it while you hold the state's lock.
func (x *KeyIndex) All() iter.Seq[*KeyRecord] {
	return func(yield func(*KeyRecord) bool) {
		for k := x.findAt(0); k != nil && yield(k); k = x.findAt(k.position + 1) {
		}
	}
}

// scan yields the keys that a filter selects, in any order and possibly twice. It reads only those that pass the
// filter's narrowest condition.
func (x *KeyIndex) scan(filter KeyFilter) iter.Seq[*KeyRecord] {
	narrowest, exists := x.findNarrowest(filter)
	if !exists {
		return x.All()
	}
	values := filter[narrowest]
	filter[narrowest] = nil
	for field := range filter { // A scope can have thousands of values.
		filter[field] = slicesx.Union(filter[field])
	}
	contains := func(sorted []string, value string) bool {
		_, found := slices.BinarySearch(sorted, value)
		return found
	}
	return func(yield func(*KeyRecord) bool) {
		for _, value := range values {
			for _, position := range x.findGroup(narrowest, value).positions {
				k := x.findAt(int(position))
				if filter.matchWith(&k.Key, contains) && !yield(k) {
					return
				}
			}
		}
	}
}

// findNarrowest returns the field whose condition the fewest keys pass. An empty filter has none.
func (x *KeyIndex) findNarrowest(filter KeyFilter) (narrowest KeyField, exists bool) {
	fewest := 0
	for field := range keyFieldCount {
		count := 0
		for _, value := range filter[field] {
			count += len(x.findGroup(field, value).positions)
		}
		if len(filter[field]) > 0 && (!exists || count < fewest) {
			narrowest = field
			fewest = count
			exists = true
		}
	}
	return narrowest, exists
}

// List returns the keys that any of the filters selects, oldest first.
func (x *KeyIndex) List(filters ...KeyFilter) []*KeyRecord {
	var keys []*KeyRecord
	for _, filter := range filters {
		keys = slices.AppendSeq(keys, x.scan(filter))
	}
	slices.SortFunc(keys, func(a, b *KeyRecord) int { return a.position - b.position })
	return slices.CompactFunc(keys, func(a, b *KeyRecord) bool { return a.position == b.position })
}

// Any reports whether a filter selects a key that passes a test. It stops at the first one.
func (x *KeyIndex) Any(filter KeyFilter, passes func(*KeyRecord) bool) bool {
	for k := range x.scan(filter) {
		if passes(k) {
			return true
		}
	}
	return false
}

// AnyValid reports whether a filter selects a key that is neither revoked nor expired.
func (x *KeyIndex) AnyValid(filter KeyFilter, now time.Time) bool {
	return x.Any(filter, func(k *KeyRecord) bool { return k.IsValid(now) })
}
