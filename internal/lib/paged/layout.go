package paged

import (
	"bytes"
	"reflect"
	"sync"
	"time"
	"unsafe"
)

// layout is what the encoder and the decoder need to know about a type. It is computed once, because asking
// package reflect for each field of each value costs more than the encoding itself.
type layout struct {
	typ       reflect.Type
	form      form
	size      int
	unsaved   bool    // see Unsaved
	key, elem *layout // as in reflect.Type
	fields    []field
}

type field struct {
	offset uintptr
	layout *layout
}

// form says how a type is encoded.
type form uint8

const (
	formUnsupported form = iota
	formNumber           // also booleans
	formString
	formSlice
	formArray
	formPointer
	formMap
	formTime
	formStruct
)

var (
	layoutsMu sync.Mutex
	layouts   = map[reflect.Type]*layout{}
)

// layoutOf always returns the same layout for a type.
func layoutOf(t reflect.Type) *layout {
	layoutsMu.Lock()
	defer layoutsMu.Unlock()
	return buildLayout(t)
}

func buildLayout(t reflect.Type) *layout {
	if l := layouts[t]; l != nil {
		return l
	}
	l := &layout{typ: t, size: int(t.Size()), unsaved: t.Implements(unsavedType)}
	layouts[t] = l // before its parts, which may refer to it
	switch kind := t.Kind(); {
	case kind >= reflect.Bool && kind <= reflect.Float64:
		l.form = formNumber
	case kind == reflect.String:
		l.form = formString
	case kind == reflect.Slice:
		l.form = formSlice
		l.elem = buildLayout(t.Elem())
	case kind == reflect.Array:
		l.form = formArray
		l.elem = buildLayout(t.Elem())
	case kind == reflect.Pointer:
		l.form = formPointer
		l.elem = buildLayout(t.Elem())
	case kind == reflect.Map:
		l.form = formMap
		l.key = buildLayout(t.Key())
		l.elem = buildLayout(t.Elem())
	case t == reflect.TypeFor[time.Time]():
		l.form = formTime
	case kind == reflect.Struct:
		l.form = formStruct
		for i := range t.NumField() {
			f := t.Field(i)
			l.fields = append(l.fields, field{f.Offset, buildLayout(f.Type)})
		}
	}
	return l
}

func (l *layout) isByte() bool { return l.form == formNumber && l.size == 1 }

// loadNumber returns the bits of a number of size bytes.
func loadNumber(at unsafe.Pointer, size int) uint64 {
	switch size {
	case 1:
		return uint64(*(*uint8)(at))
	case 2:
		return uint64(*(*uint16)(at))
	case 4:
		return uint64(*(*uint32)(at))
	}
	return *(*uint64)(at)
}

// storeNumber is the reverse of loadNumber.
func storeNumber(at unsafe.Pointer, size int, bits uint64) {
	switch size {
	case 1:
		*(*uint8)(at) = uint8(bits)
	case 2:
		*(*uint16)(at) = uint16(bits)
	case 4:
		*(*uint32)(at) = uint32(bits)
	default:
		*(*uint64)(at) = bits
	}
}

var zeros [1024]byte

// isZero reports whether size bytes of memory are all zero.
func isZero(at unsafe.Pointer, size int) bool {
	for memory := unsafe.Slice((*byte)(at), size); len(memory) > 0; {
		n := min(len(memory), len(zeros))
		if !bytes.Equal(memory[:n], zeros[:n]) {
			return false
		}
		memory = memory[n:]
	}
	return true
}

// openField returns a field of an addressable struct so that it can be read and set, even if it is unexported.
func openField(v reflect.Value, i int) reflect.Value {
	f := v.Field(i)
	if f.CanSet() {
		return f
	}
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}
