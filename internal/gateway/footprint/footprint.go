// Package footprint says how much memory parsed JSON takes, so that the budget for buffered bytes can count it. Before
// parsing, it gives an estimate from the number of values. Afterward, it measures the lists of the result.
//
// Neither depends on the names or the shape of the values, and neither allocates memory.
package footprint

import (
	"bytes"
	"reflect"
	"unsafe"
)

// fewValues is how many values are parsed so quickly that a gateway's goroutines do not pile up in the middle of it.
const fewValues = 16 << 10

// Estimate returns bytesPerValue for each value in data, apart from numbers in lists, which no reader keeps. It
// returns 0 if there are few values, because it is then enough to measure the result.
func Estimate(data []byte, bytesPerValue int) int {
	if len(data) <= 2*fewValues {
		return 0
	}
	// This is many times as fast as countValues, and enough for an agent's usual request.
	if bytes.Count(data, []byte(","))+bytes.Count(data, []byte("{")) <= fewValues {
		return 0
	}
	values := countValues(data)
	if values <= fewValues {
		return 0
	}
	return values * bytesPerValue
}

// countValues counts the commas and the opening braces outside of strings, except for commas before a number.
func countValues(data []byte) int {
	values := 0
	previous := byte(0) // the last byte that is not white space
	for i := 0; i < len(data); i++ {
		c := data[i]
		switch {
		case c <= ' ':
			continue
		case c == ',' || c == '{':
			values++
		case c == '"':
			i = skipString(data, i)
		case previous == ',' && (c == '-' || '0' <= c && c <= '9'):
			values--
		}
		previous = c
	}
	return values
}

// skipString returns the offset of the quote that ends the string at data[open], or len(data) if there is none.
func skipString(data []byte, open int) int {
	for at := open + 1; ; at++ {
		distance := bytes.IndexByte(data[at:], '"')
		if distance < 0 {
			return len(data)
		}
		at += distance
		backslashes := at - len(bytes.TrimRight(data[:at], `\`))
		if backslashes%2 == 0 {
			return at
		}
	}
}

// Lists measures all slices in a struct of type T, so that a new field counts without a change here. It leaves out
// slices of bytes, which usually point into the parsed data, and whatever is behind a pointer.
type Lists[T any] struct{ fields []listField }

// listField is one slice in a struct.
type listField struct {
	offset      uintptr
	elementSize int
}

// FindLists finds the slices in T and in the structs that it contains. Call it once for each type.
func FindLists[T any]() Lists[T] {
	return Lists[T]{appendListFields(nil, reflect.TypeFor[T](), 0)}
}

func appendListFields(fields []listField, of reflect.Type, offset uintptr) []listField {
	switch of.Kind() {
	case reflect.Struct:
		for field := range of.Fields() {
			field := field
			fields = appendListFields(fields, field.Type, offset+field.Offset)
		}
	case reflect.Slice:
		if of.Elem().Kind() != reflect.Uint8 {
			fields = append(fields, listField{offset, int(of.Elem().Size())})
		}
	}
	return fields
}

// Measure returns the bytes that the slices of value have allocated.
func (l Lists[T]) Measure(value *T) int {
	size := 0
	for _, field := range l.fields {
		list := (*[]struct{})(unsafe.Add(unsafe.Pointer(value), field.offset)) // All slices have the same header.
		size += cap(*list) * field.elementSize
	}
	return size
}
