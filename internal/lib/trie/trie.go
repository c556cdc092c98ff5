// Package trie has an immutable map whose versions share their unchanged parts.
//
// Guarantees:
//   - A Map never changes, so any number of goroutines can read it without a lock.
//   - An update copies a few small nodes for each changed key, however many keys the map has.
//   - Comparing a map with one that was derived from it visits only those nodes.
package trie

import (
	"cmp"
	"iter"
	"slices"
)

// Key is a key of a Map.
type Key interface {
	comparable

	// Position returns the number by which keys are sorted, such as a hash. Few keys should share one.
	Position() uint64
}

const (
	digitBits = 4              // how many bits of a position choose a child
	fanout    = 1 << digitBits // how many children a branch has
	maxDepth  = 64 / digitBits // the depth at which all bits are used
	leafSize  = 8              // how many entries a leaf has before it is split
)

// Map maps keys to values. A key whose value is zero is absent. The zero Map is empty.
type Map[K Key, V comparable] struct {
	root *node[K, V]
}

// node is a branch or a leaf. An empty node is nil.
type node[K Key, V comparable] struct {
	children *[fanout]*node[K, V] // nil in a leaf
	entries  []entry[K, V]        // of a leaf, sorted by position
	size     int                  // the number of entries in and below the node
}

// entry is a key with its value.
type entry[K Key, V comparable] struct {
	position uint64
	key      K
	value    V
}

// chooseChild returns the child that has a position, in a branch at this depth.
func chooseChild(position uint64, depth int) int {
	return int(position << (depth * digitBits) >> (64 - digitBits))
}

// Len returns the number of keys.
func (m Map[K, V]) Len() int { return m.root.countEntries() }

// Get returns the value of a key, or zero.
func (m Map[K, V]) Get(key K) (value V) {
	position := key.Position()
	n := m.root
	for depth := 0; n != nil && n.children != nil; depth++ {
		n = n.children[chooseChild(position, depth)]
	}
	if n == nil {
		return value
	}
	for i := range n.entries {
		if e := &n.entries[i]; e.position == position && e.key == key {
			return e.value
		}
	}
	return value
}

// From iterates over the keys at or after a position, in ascending order. From(0) yields all keys.
func (m Map[K, V]) From(position uint64) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { m.root.visit(position, 0, yield) }
}

// Update returns a map with these changes. A zero value removes its key.
func (m Map[K, V]) Update(changes map[K]V) Map[K, V] {
	sorted := make([]entry[K, V], 0, len(changes))
	for key, value := range changes {
		sorted = append(sorted, entry[K, V]{key.Position(), key, value})
	}
	sortEntries(sorted)
	return Map[K, V]{m.root.update(sorted, 0)}
}

// VisitChanges calls visit for each key that has another value in an earlier map. A zero value means an absent key.
func (m Map[K, V]) VisitChanges(earlier Map[K, V], visit func(before, after V)) {
	var absent V
	visitUnshared(earlier.root, m.root, func(old, current *node[K, V]) {
		old.visit(0, 0, func(key K, before V) bool {
			if after := m.Get(key); after != before {
				visit(before, after)
			}
			return true
		})
		current.visit(0, 0, func(key K, after V) bool {
			if earlier.Get(key) == absent {
				visit(absent, after)
			}
			return true
		})
	})
}

// visitUnshared calls visit for the smallest pairs of nodes that differ between two trees.
func visitUnshared[K Key, V comparable](a, b *node[K, V], visit func(a, b *node[K, V])) {
	switch {
	case a == b:
	case a == nil || b == nil || a.children == nil || b.children == nil:
		visit(a, b)
	default:
		for i := range fanout {
			visitUnshared(a.children[i], b.children[i], visit)
		}
	}
}

// sortEntries sorts entries by their position.
func sortEntries[K Key, V comparable](entries []entry[K, V]) {
	slices.SortFunc(entries, func(a, b entry[K, V]) int { return cmp.Compare(a.position, b.position) })
}

// countEntries returns the size of a node that may be nil.
func (n *node[K, V]) countEntries() int {
	if n == nil {
		return 0
	}
	return n.size
}

// visit yields the entries at or after a position. It returns false as soon as yield does.
func (n *node[K, V]) visit(from uint64, depth int, yield func(K, V) bool) bool {
	if n == nil {
		return true
	}
	if n.children != nil {
		for _, child := range n.children[chooseChild(from, depth):] {
			if !child.visit(from, depth+1, yield) {
				return false
			}
			from = 0 // All entries of the later children come after the position.
		}
	}
	for _, e := range n.entries {
		if e.position >= from && !yield(e.key, e.value) {
			return false
		}
	}
	return true
}

// update returns a copy of the node with changes, which are sorted by position.
func (n *node[K, V]) update(changes []entry[K, V], depth int) *node[K, V] {
	if len(changes) == 0 {
		return n
	}
	if n != nil && n.children != nil {
		return newBranch(*n.children, n.size, changes, depth)
	}
	entries := n.mergeEntries(changes)
	switch {
	case len(entries) == 0:
		return nil
	case len(entries) > leafSize && depth < maxDepth:
		return newBranch([fanout]*node[K, V]{}, 0, entries, depth)
	}
	return &node[K, V]{entries: slices.Clone(entries), size: len(entries)}
}

// mergeEntries returns the sorted entries of a leaf after changes. It may overwrite changes, and return a part of it.
func (n *node[K, V]) mergeEntries(changes []entry[K, V]) []entry[K, V] {
	entries := changes
	if n != nil {
		entries = slices.Grow(slices.Clip(changes), len(n.entries))
		for _, old := range n.entries {
			if !slices.ContainsFunc(changes, func(e entry[K, V]) bool { return e.key == old.key }) {
				entries = append(entries, old)
			}
		}
		sortEntries(entries)
	}
	var absent V
	return slices.DeleteFunc(entries, func(e entry[K, V]) bool { return e.value == absent })
}

// newBranch returns a branch whose children have got their part of the changes. size counts their entries before that.
func newBranch[K Key, V comparable](children [fanout]*node[K, V], size int, changes []entry[K, V], depth int) *node[K, V] {
	for len(changes) > 0 {
		i := chooseChild(changes[0].position, depth)
		end := 1
		for end < len(changes) && chooseChild(changes[end].position, depth) == i {
			end++
		}
		size -= children[i].countEntries()
		children[i] = children[i].update(changes[:end], depth+1)
		size += children[i].countEntries()
		changes = changes[end:]
	}
	if size == 0 {
		return nil
	}
	return &node[K, V]{children: &children, size: size}
}
