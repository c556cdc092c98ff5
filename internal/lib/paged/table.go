package paged

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"sync"
	"unsafe"
	"weak"
)

// bytesPerMissingKey is how many of the Pager's RecentBytes let each table remember one key without a value. Such a
// key takes about 64 bytes, and a root has dozens of tables.
const bytesPerMissingKey = 2 << 10

// table holds the contents of a Map that has a Pager. Its keys come from encodeKey.
type table struct {
	Unsaved
	pager  *Pager
	prefix string       // of its row keys
	elem   reflect.Type // what the values point to

	mu       sync.Mutex
	resident map[string]resident           // values that may differ from their rows
	lent     map[string]weak.Pointer[byte] // other values that someone may still hold
	sweepAt  int                           // the size of lent at which freed values are removed from it
	missing  map[string]bool               // some keys that have no value
	lastRow  string                        // no evicted value has a greater row key, so looking up a new ID reads nothing
}

type resident struct {
	value unsafe.Pointer
	step  uint64 // the last one that used the value
}

// newTable returns a table with the contents of a map from a Key to pointers.
func newTable(p *Pager, prefix string, contents reflect.Value) *table {
	t := &table{
		pager: p, prefix: prefix, elem: contents.Type().Elem().Elem(),
		resident: map[string]resident{}, lent: map[string]weak.Pointer[byte]{}, missing: map[string]bool{},
	}
	for it := contents.MapRange(); it.Next(); {
		t.resident[encodeKey(it.Key().Interface())] = resident{value: it.Value().UnsafePointer()}
	}
	return t
}

func (t *table) set(key string, value unsafe.Pointer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.missing, key)
	t.use(key, value, t.pager.step.Load())
}

// use keeps a value that a step may change in memory until it is saved.
func (t *table) use(key string, value unsafe.Pointer, step uint64) {
	t.resident[key] = resident{value, step}
	t.pager.noteUse(key, step)
}

// decodeValue reads a pointer to one of the table's values.
func (t *table) decodeValue(d *decoder) unsafe.Pointer {
	value := reflect.New(reflect.PointerTo(t.elem)).Elem()
	d.readValue(value)
	return value.UnsafePointer()
}

// makeRowKey returns a key that sorts "c-9" before "c-10".
func (t *table) makeRowKey(key string) string {
	return string(binary.BigEndian.AppendUint16([]byte(t.prefix), uint16(len(key)))) + key
}

func (t *table) get(key string) unsafe.Pointer {
	t.mu.Lock()
	defer t.mu.Unlock()
	value := t.resident[key].value
	if value == nil {
		value = unsafe.Pointer(t.lent[key].Value())
	}
	if value == nil && !t.missing[key] {
		value = t.readRow(key)
	}
	if step := t.pager.step.Load(); value != nil && step != 0 {
		t.use(key, value, step)
	}
	return value
}

func (t *table) readRow(key string) unsafe.Pointer {
	row := t.makeRowKey(key)
	if row > t.lastRow {
		return nil
	}
	data, err := t.pager.Read(row)
	if err != nil {
		panic(err)
	}
	if data == nil {
		if len(t.missing) >= t.pager.RecentBytes/bytesPerMissingKey {
			clear(t.missing)
		}
		t.missing[key] = true
		return nil
	}
	d := &decoder{data: data}
	value := t.decodeValue(d)
	t.pager.recent.add(value, d.allocated, t.pager.RecentBytes)
	t.lend(key, value)
	return value
}

func (t *table) lend(key string, value unsafe.Pointer) {
	if len(t.lent) >= t.sweepAt {
		t.sweep()
	}
	t.lent[key] = weak.Make((*byte)(value))
}

// sweep removes freed values from lent. It makes a new map, so that one long report does not leave a large one behind.
func (t *table) sweep() {
	held := map[string]weak.Pointer[byte]{}
	for key, p := range t.lent {
		if p.Value() != nil {
			held[key] = p
		}
	}
	t.lent, t.sweepAt = held, len(held)*3/2+128
}

// savedTable is a table's part of the snapshot. The values of the pinned keys follow it.
type savedTable struct {
	pinned  []string
	lastRow string
}

func (t *table) save(snapshot *encoder, to *Image) {
	saved := savedTable{lastRow: t.lastRow}
	e := newEncoder()
	for key, r := range t.resident {
		row := t.makeRowKey(key)
		value := reflect.NewAt(t.elem, r.value)
		if snapshot.hasWritten(value) {
			saved.pinned, to.pinned[row] = append(saved.pinned, key), true
			continue
		}
		e.data = e.data[:0]
		clear(e.seen)
		e.writeValue(value)
		to.Rows[row] = bytes.Clone(e.data)
		saved.lastRow = max(saved.lastRow, row)
	}
	snapshot.write(&saved)
	for _, key := range saved.pinned {
		snapshot.writeValue(reflect.NewAt(t.elem, t.resident[key].value))
	}
}

func (t *table) restore(snapshot *decoder) {
	var saved savedTable
	snapshot.read(&saved)
	t.lastRow = saved.lastRow
	for _, key := range saved.pinned {
		t.resident[key] = resident{value: t.decodeValue(snapshot)}
	}
}

// evict frees the values that an image has. mayBeHeld says whether someone may still have a pointer to one of them.
func (t *table) evict(stored *Image, mayBeHeld bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep()
	kept := map[string]resident{} // a new map, because maps never shrink
	for key, r := range t.resident {
		row := t.makeRowKey(key)
		if r.step > stored.step || stored.pinned[row] {
			kept[key] = r
			continue
		}
		t.lastRow = max(t.lastRow, row)
		if mayBeHeld {
			t.lend(key, r.value)
		} else {
			delete(t.lent, key) // It may be an older value.
		}
	}
	t.resident = kept
}
