package paged

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"time"
	"unsafe"
)

// The encoding follows the layout of Go types, so only the build that wrote it can read it. Unlike gob
// and JSON, it has unexported fields, tells nil from empty, and keeps shared pointers and maps shared.
// Both directions panic on failure; see catch.

var timeType = reflect.TypeFor[time.Time]()

// A pointer or a map starts with one of these markers.
const (
	markNil = iota
	markNew
	markSeen // plus the number of the earlier pointer or map
)

type reference struct {
	to unsafe.Pointer
	as reflect.Type
}

type encoder struct {
	data []byte
	seen map[reference]uint64
}

func newEncoder() *encoder { return &encoder{seen: map[reference]uint64{}} }

// openField returns a field of an addressable struct so that it can be read and set, even if it is unexported.
func openField(v reflect.Value, i int) reflect.Value {
	f := v.Field(i)
	if f.CanSet() {
		return f
	}
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}

// write appends the value that p points to.
func (e *encoder) write(p any) { e.writeValue(reflect.ValueOf(p).Elem()) }

func (e *encoder) writeNumber(n uint64) { e.data = binary.AppendUvarint(e.data, n) }

// hasWritten reports whether the data contains the pointer v.
func (e *encoder) hasWritten(v reflect.Value) bool {
	_, ok := e.seen[reference{v.UnsafePointer(), v.Type()}]
	return ok
}

// writeMarker begins a pointer or a map, and reports whether its contents must follow.
func (e *encoder) writeMarker(v reflect.Value) bool {
	ref := reference{v.UnsafePointer(), v.Type()}
	if v.IsNil() || v.Type().Implements(unsavedType) {
		e.writeNumber(markNil)
		return false
	}
	if n, ok := e.seen[ref]; ok {
		e.writeNumber(markSeen + n)
		return false
	}
	e.seen[ref] = uint64(len(e.seen))
	e.writeNumber(markNew)
	return true
}

func (e *encoder) writeValue(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Bool && v.Bool():
		e.writeNumber(1)
	case kind == reflect.Bool, kind == reflect.Slice && v.IsNil():
		e.writeNumber(0)
	case v.CanInt():
		e.writeNumber(uint64(v.Int()))
	case v.CanUint():
		e.writeNumber(v.Uint())
	case v.CanFloat():
		e.writeNumber(math.Float64bits(v.Float()))
	case kind == reflect.String:
		e.writeNumber(uint64(v.Len()))
		e.data = append(e.data, v.String()...)
	case kind == reflect.Slice, kind == reflect.Array:
		e.writeNumber(uint64(v.Len()) + 1)
		if v.Type().Elem().Kind() == reflect.Uint8 {
			e.data = append(e.data, v.Bytes()...)
			return
		}
		for i := range v.Len() {
			e.writeValue(v.Index(i))
		}
	case kind == reflect.Pointer:
		if e.writeMarker(v) {
			e.writeValue(v.Elem())
		}
	case kind == reflect.Map:
		if e.writeMarker(v) {
			e.writeMap(v)
		}
	case v.Type() == timeType:
		e.writeTime(*v.Addr().Interface().(*time.Time))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if !v.Field(i).IsZero() {
				e.writeNumber(uint64(i) + 1)
				e.writeValue(openField(v, i))
			}
		}
		e.writeNumber(0)
	default:
		panic(fmt.Errorf("a value of type %s cannot be saved", v.Type()))
	}
}

func (e *encoder) writeMap(v reflect.Value) {
	e.writeNumber(uint64(v.Len()))
	key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
	for it := v.MapRange(); it.Next(); {
		key.SetIterKey(it)
		value.SetIterValue(it)
		e.writeValue(key)
		e.writeValue(value)
	}
}

// writeTime keeps the instant and the zone's offset, which is all that JSON keeps.
func (e *encoder) writeTime(t time.Time) {
	_, offset := t.Zone()
	e.writeNumber(uint64(t.Unix()))
	e.writeNumber(uint64(t.Nanosecond()))
	e.writeNumber(uint64(offset))
}

// decoder reads data whose checksum was verified.
type decoder struct {
	data      []byte
	seen      []reflect.Value
	allocated int // about how many bytes of memory the values take
}

// read fills the zero value that p points to.
func (d *decoder) read(p any) { d.readValue(reflect.ValueOf(p).Elem()) }

func (d *decoder) readNumber() uint64 {
	n, size := binary.Uvarint(d.data)
	if size <= 0 {
		panic("a saved value is incomplete")
	}
	d.data = d.data[size:]
	return n
}

func (d *decoder) readBytes(n int) []byte {
	b := d.data[:n]
	d.data = d.data[n:]
	return b
}

func (d *decoder) readValue(v reflect.Value) {
	switch kind, n := v.Kind(), d.readNumber(); {
	case v.Type() == timeType:
		t := time.Unix(int64(n), int64(d.readNumber())).UTC()
		if offset := int(d.readNumber()); offset != 0 {
			t = t.In(time.FixedZone("", offset))
		}
		*v.Addr().Interface().(*time.Time) = t
	case n == 0: // the zero value of every other type
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(n))
	case v.CanUint():
		v.SetUint(n)
	case v.CanFloat():
		v.SetFloat(math.Float64frombits(n))
	case kind == reflect.String:
		v.SetString(string(d.readBytes(int(n))))
		d.allocated += int(n)
	case kind == reflect.Slice, kind == reflect.Array:
		d.readElements(v, int(n-1))
	case kind == reflect.Struct:
		for ; n > 0; n = d.readNumber() {
			d.readValue(openField(v, int(n-1)))
		}
	case n >= markSeen:
		v.Set(d.seen[n-markSeen])
	case kind == reflect.Pointer:
		p := reflect.New(v.Type().Elem())
		d.seen = append(d.seen, p)
		d.allocated += int(v.Type().Elem().Size())
		v.Set(p)
		d.readValue(p.Elem())
	default:
		d.readMap(v)
	}
}

func (d *decoder) readElements(v reflect.Value, n int) {
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		d.allocated += n * int(v.Type().Elem().Size())
	}
	if v.Type().Elem().Kind() == reflect.Uint8 {
		copy(v.Bytes(), d.readBytes(n))
		return
	}
	for i := range n {
		d.readValue(v.Index(i))
	}
}

func (d *decoder) readMap(v reflect.Value) {
	n := int(d.readNumber())
	m := reflect.MakeMapWithSize(v.Type(), n)
	d.seen = append(d.seen, m)
	v.Set(m)
	key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
	d.allocated += max(2*n, 8) * int(key.Type().Size()+value.Type().Size()) // A map has spare slots, and at least eight.
	for range n {
		key.SetZero()
		value.SetZero()
		d.readValue(key)
		d.readValue(value)
		m.SetMapIndex(key, value)
	}
}

// catch, if it is deferred, turns a panic into an error.
func catch(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%v", p)
	}
}
