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
	"encoding/binary"
	"maps"
	"sync"
	"weak"
)

// Key is the key of a Map.
type Key interface{ string | uint64 }

// Map is a map from which nothing is deleted. The zero value is empty. It can be read concurrently, but
// not during a step.
type Map[K Key, T any] struct {
	plain map[K]*T // used without a Pager
	table *table[K, T]
}

// Get returns the value of a key, or nil if there is none. As long as anyone holds the pointer, Get returns
// the same one. Get panics if the value's row cannot be read, so that a failure never looks like a missing key.
func (m *Map[K, T]) Get(key K) *T {
	if m.table != nil {
		return m.table.get(key)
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
	switch t := m.table; {
	case t != nil:
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.missing, key)
		t.resident[key] = resident[T]{value, t.pager.step.Load()}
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
	t := &table[K, T]{pager: p, prefix: prefix, resident: map[K]resident[T]{}, lent: map[K]weak.Pointer[T]{}, missing: map[K]bool{}}
	for key, value := range m.plain {
		t.resident[key] = resident[T]{value: value}
	}
	m.plain, m.table = nil, t
	return t
}

// table holds the contents of a Map that has a Pager.
type table[K Key, T any] struct {
	Unsaved
	pager  *Pager
	prefix string // of its row keys

	mu       sync.Mutex
	resident map[K]resident[T]     // values that may differ from their rows
	lent     map[K]weak.Pointer[T] // other values that someone may still hold
	sweepAt  int                   // the size of lent at which freed values are removed from it
	recent   recentValues[T]
	missing  map[K]bool // some keys that have no value
	lastRow  string     // no evicted value has a greater row key, so looking up a new ID reads nothing
}

type resident[T any] struct {
	value *T
	step  uint64 // the last one that used the value
}

// makeRowKey returns a key that sorts "c-9" before "c-10".
func (t *table[K, T]) makeRowKey(key K) string {
	if text, ok := any(key).(string); ok {
		return string(binary.BigEndian.AppendUint16([]byte(t.prefix), uint16(len(text)))) + text
	}
	return string(binary.BigEndian.AppendUint64([]byte(t.prefix), any(key).(uint64)))
}

func (t *table[K, T]) get(key K) *T {
	t.mu.Lock()
	defer t.mu.Unlock()
	value := t.resident[key].value
	if value == nil {
		value = t.lent[key].Value()
	}
	if value == nil && !t.missing[key] {
		value = t.readRow(key)
	}
	if step := t.pager.step.Load(); value != nil && step != 0 {
		t.resident[key] = resident[T]{value, step}
	}
	return value
}

func (t *table[K, T]) readRow(key K) (value *T) {
	row := t.makeRowKey(key)
	if row > t.lastRow {
		return nil
	}
	data, err := t.pager.Read(row)
	if err != nil {
		panic(err)
	}
	if data == nil {
		if len(t.missing) == missingKeys {
			clear(t.missing)
		}
		t.missing[key] = true
		return nil
	}
	(&decoder{data: data}).read(&value)
	t.recent.add(value, len(data))
	t.lend(key, value)
	return value
}

func (t *table[K, T]) lend(key K, value *T) {
	if len(t.lent) >= t.sweepAt {
		maps.DeleteFunc(t.lent, func(_ K, p weak.Pointer[T]) bool { return p.Value() == nil })
		t.sweepAt = len(t.lent)*3/2 + 128
	}
	t.lent[key] = weak.Make(value)
}

// savedTable is a table's part of the snapshot.
type savedTable[K Key, T any] struct {
	pinned  map[K]*T
	lastRow string
}

func (t *table[K, T]) save(snapshot *encoder, to *Image) {
	saved := savedTable[K, T]{map[K]*T{}, t.lastRow}
	e := newEncoder()
	for key, r := range t.resident {
		row := t.makeRowKey(key)
		if snapshot.hasWritten(r.value) {
			saved.pinned[key], to.pinned[row] = r.value, true
			continue
		}
		e.data = nil
		clear(e.seen)
		e.write(&r.value)
		to.Rows[row], saved.lastRow = e.data, max(saved.lastRow, row)
	}
	snapshot.write(&saved)
}

func (t *table[K, T]) restore(snapshot *decoder) {
	var saved savedTable[K, T]
	snapshot.read(&saved)
	t.lastRow = saved.lastRow
	for key, value := range saved.pinned {
		t.resident[key] = resident[T]{value: value}
	}
}

func (t *table[K, T]) evict(stored *Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	kept := map[K]resident[T]{} // a new map, because maps never shrink
	for key, r := range t.resident {
		if row := t.makeRowKey(key); r.step > stored.step || stored.pinned[row] {
			kept[key] = r
		} else {
			t.lastRow = max(t.lastRow, row)
			t.lend(key, r.value)
		}
	}
	t.resident = kept
}
