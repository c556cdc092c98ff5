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
//
// # Why Map and List have no methods
//
// You write paged.Get(&s.corrections, id) instead of s.corrections.Get(id). Go compiles all methods of a generic
// type again, for each type argument, in every package that can reach that type. Nearly every package of the control
// plane can reach the dozens of Maps and Lists in its state. A generic function is compiled only where it is called.
// For the same reason, the code that pages values in and out has no type parameters.
package paged

import (
	"encoding/binary"
	"reflect"
	"unsafe"
)

// Key is the key of a Map.
type Key interface{ string | uint64 }

// Map is a map from which nothing is deleted. The zero value is empty. It can be read concurrently, but
// not during a step.
type Map[K Key, T any] struct {
	plain map[K]*T // used without a Pager
	table *table
}

// Positions of the fields of a Map, for reflection.
const (
	plainField = iota
	tableField
)

// Get returns the value of a key, or nil if there is none. As long as anyone holds the pointer, Get returns
// the same one. Get panics if the value's row cannot be read, so that a failure never looks like a missing key.
func Get[K Key, T any](m *Map[K, T], key K) *T {
	if m.table != nil {
		return (*T)(m.table.get(encodeKey(key)))
	}
	return m.plain[key]
}

// Value returns a copy of the value of a key, or the zero value if there is none.
func Value[K Key, T any](m *Map[K, T], key K) (value T) {
	if p := Get(m, key); p != nil {
		value = *p
	}
	return value
}

// Set adds or replaces a value, which must not be nil.
func Set[K Key, T any](m *Map[K, T], key K, value *T) {
	switch {
	case m.table != nil:
		m.table.set(encodeKey(key), unsafe.Pointer(value))
	case m.plain == nil:
		m.plain = map[K]*T{key: value}
	default:
		m.plain[key] = value
	}
}

// AppendTo adds an element to the slice that a Map has for a key.
func AppendTo[K Key, S ~[]E, E any](m *Map[K, S], key K, element E) {
	Set(m, key, new(append(Value(m, key), element)))
}

// IsMap reports whether a type is a Map, with any type arguments.
func IsMap(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() == tableField+1 && t.Field(tableField).Type == reflect.TypeFor[*table]()
}

// GetByReflection is Get for an addressable Map whose type arguments the caller does not know.
func GetByReflection(m, key reflect.Value) reflect.Value {
	t := openField(m, tableField).Interface().(*table)
	if t == nil {
		return openField(m, plainField).MapIndex(key)
	}
	return reflect.NewAt(t.elem, t.get(encodeKey(key.Interface())))
}

// encodeKey returns the form in which a table holds a Key. Numbers keep their order.
func encodeKey(key any) string {
	if text, ok := key.(string); ok {
		return text
	}
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], key.(uint64))
	return string(number[:])
}
