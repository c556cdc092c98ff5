package yamlfile

import (
	"reflect"
	"strings"
)

// Field is a field of a struct that files can set.
type Field struct {
	Name   string       // its name in files
	GoName string       // its name in the code
	Owner  reflect.Type // the struct that declares it
	Value  reflect.Value
}

// ListFields returns the fields of a struct that have a name in files. tag is the struct tag that holds the names.
// The fields of an embedded struct whose tag is ",inline" are listed as if the outer struct declared them.
func ListFields(v reflect.Value, tag string) []Field {
	var fields []Field
	for field, value := range v.Fields() {
		if field.Anonymous && field.Tag.Get(tag) == ",inline" {
			fields = append(fields, ListFields(value, tag)...)
			continue
		}
		if name := FieldName(field, tag); name != "" {
			fields = append(fields, Field{Name: name, GoName: field.Name, Owner: v.Type(), Value: value})
		}
	}
	return fields
}

// FieldNames returns the names that [ListFields] finds in a struct type.
func FieldNames(t reflect.Type, tag string) []string {
	var names []string
	for _, field := range ListFields(reflect.Zero(t), tag) {
		names = append(names, field.Name)
	}
	return names
}

// FieldName returns the name that a field has in files, or "" if it has none.
func FieldName(f reflect.StructField, tag string) string {
	name, _, _ := strings.Cut(f.Tag.Get(tag), ",")
	if !f.IsExported() || name == "-" {
		return ""
	}
	return name
}
