// Package pagedtest checks values that package paged saves.
package pagedtest

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"andon/internal/lib/paged"
)

var timeType = reflect.TypeFor[time.Time]()

func isUnsaved(t reflect.Type) bool {
	f, ok := t.FieldByName("Unsaved")
	return ok && f.Anonymous
}

// FindUnsavable returns the fields below a type that package paged cannot save.
func FindUnsavable(root reflect.Type) (fields []string) {
	seen := map[reflect.Type]bool{timeType: true}
	var visit func(t reflect.Type, field string)
	visit = func(t reflect.Type, field string) {
		switch t.Kind() {
		case reflect.Func, reflect.Interface, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr, reflect.Complex64, reflect.Complex128:
			fields = append(fields, field)
		case reflect.Map:
			visit(t.Key(), field)
			visit(t.Elem(), field)
		case reflect.Pointer, reflect.Slice, reflect.Array:
			visit(t.Elem(), field)
		case reflect.Struct:
			if !seen[t] && !isUnsaved(t) {
				seen[t] = true
				for f := range t.Fields() {
					visit(f.Type, t.String()+"."+f.Name)
				}
			}
		}
	}
	visit(root, "")
	return fields
}

// Diff describes the first difference between a root without a Pager and another root; "" if there is none.
// It compares all fields, and reads every value that the first root has in a Map.
func Diff[T any](plain, other *T) string {
	return compared{}.diff(reflect.ValueOf(plain), reflect.ValueOf(other))
}

// compared has the pairs of pointers that were visited.
type compared map[[2]any]bool

func openField(v reflect.Value, i int) reflect.Value {
	if !v.CanAddr() {
		addressable := reflect.New(v.Type()).Elem()
		addressable.Set(v)
		v = addressable
	}
	return reflect.NewAt(v.Field(i).Type(), unsafe.Pointer(v.Field(i).UnsafeAddr())).Elem()
}

func (c compared) diff(a, b reflect.Value) string {
	switch t, kind := a.Type(), a.Kind(); {
	case !b.IsValid():
		return " is missing"
	case a.IsZero() && b.IsZero(), kind == reflect.Pointer && t.Elem().Kind() == reflect.Struct && isUnsaved(t.Elem()):
	case t == timeType:
		return c.diff(reflect.ValueOf(a.Interface().(time.Time).Format(time.RFC3339Nano)), reflect.ValueOf(b.Interface().(time.Time).Format(time.RFC3339Nano)))
	case paged.IsMap(t):
		return c.diffMap(openField(a, 0), func(key reflect.Value) reflect.Value { return paged.GetByReflection(b, key) })
	case kind == reflect.Struct:
		for i := range a.NumField() {
			if d := c.diff(openField(a, i), openField(b, i)); d != "" {
				return "." + t.Field(i).Name + d
			}
		}
	case a.IsZero() != b.IsZero(), (kind == reflect.Slice || kind == reflect.Map) && a.Len() != b.Len():
		return fmt.Sprintf(" is %#v, want %#v", b, a)
	case kind == reflect.Pointer:
		if pair := [2]any{a.Interface(), b.Interface()}; !c[pair] {
			c[pair] = true
			return c.diff(a.Elem(), b.Elem())
		}
	case kind == reflect.Map:
		return c.diffMap(a, b.MapIndex)
	case kind == reflect.Slice, kind == reflect.Array:
		for i := range a.Len() {
			if d := c.diff(a.Index(i), b.Index(i)); d != "" {
				return fmt.Sprintf("[%d]%s", i, d)
			}
		}
	case !a.Equal(b):
		return fmt.Sprintf(" is %#v, want %#v", b, a)
	}
	return ""
}

func (c compared) diffMap(a reflect.Value, getOther func(key reflect.Value) reflect.Value) string {
	for key, value := range a.Seq2() {
		if d := c.diff(value, getOther(key)); d != "" {
			return fmt.Sprintf("[%v]%s", key, d)
		}
	}
	return ""
}
