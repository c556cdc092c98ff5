// Package paged keeps most of a large, growing value out of memory. The value, called the root, holds
// its history in fields of type Map and List. These are plain memory until the root is given to a Pager,
// which turns their contents into rows, and the rest of the root into one snapshot.
//
// The root changes in numbered steps, and must follow these rules:
//
//   - It holds no functions, interfaces or channels.
//   - Two pointers or maps may be equal. Memory that is shared in another way, such as by a pointer to a
//     field or by two values of a Map, is restored as separate copies, so it must not change.
//   - A value of a Map changes only during a step. It stays in memory while the rest of the root points to it.
//
// The package does no I/O. Package rowfile stores the rows.
package paged

import (
	"reflect"
	"unsafe"
)

// Key is the key of a Map.
type Key interface{ string | uint64 }

// Map is a map from which nothing is deleted. The zero value is empty. It can be read concurrently, but
// not during a step.
type Map[K Key, T any] struct {
	plain map[K]*T // used without a Pager
	table *table[K]
}

// Get returns the value of a key, or nil if there is none. As long as anyone holds the pointer, Get returns
// the same one. Get panics if the value's row cannot be read, so that a failure never looks like a missing key.
func (m *Map[K, T]) Get(key K) *T {
	if m.table != nil {
		return (*T)(m.table.get(key))
	}
	return m.plain[key]
}

// Value returns a copy of the value of a key, or the zero value if there is none.
func (m *Map[K, T]) Value(key K) (value T) {
	if p := m.Get(key); p != nil {
		value = *p
	}
	return value
}

// Set adds or replaces a value, which must not be nil.
func (m *Map[K, T]) Set(key K, value *T) {
	switch {
	case m.table != nil:
		m.table.set(key, unsafe.Pointer(value))
	case m.plain == nil:
		m.plain = map[K]*T{key: value}
	default:
		m.plain[key] = value
	}
}

// Append adds an element to the slice that a Map has for a key.
func Append[K Key, S ~[]E, E any](m *Map[K, S], key K, element E) {
	m.Set(key, new(append(m.Value(key), element)))
}

func (m *Map[K, T]) attach(p *Pager, prefix string) anyTable {
	m.plain, m.table = nil, newTable[K](p, prefix, reflect.ValueOf(m.plain))
	return m.table
}
