package plan

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"andon/internal/lib/yamlfile"
	"andon/playbook"
)

// fileNames maps the stored name of a field to the name that plan files should use. Files may use either name.
// The stored plan and the API keep the stored name, because it is part of the plan's digest.
var fileNames = map[string]string{"stop_gap": "containment", "way_back": "staged_restoration", "hold_down": "fallback_first"}

// renamedTypes lists the types that have a field in fileNames.
var renamedTypes = []reflect.Type{
	reflect.TypeFor[Plan](), reflect.TypeFor[Trigger](), reflect.TypeFor[Dependant](), reflect.TypeFor[playbook.Playbook](),
}

// RespellField converts a stored field, such as "stop_gap.for" in a [Change], to the spelling of plan files.
func RespellField(field string) string {
	first, _, _ := strings.Cut(field, ".")
	if name, renamed := fileNames[first]; renamed {
		return name + field[len(first):]
	}
	return field
}

// respellPath converts a stored path to the spelling that this plan's files use.
func (p *Plan) respellPath(path string) string {
	for stored, name := range fileNames {
		if before, after, found := strings.Cut(path, stored); found {
			if _, written := p.places[before+name]; written {
				return before + name + after
			}
		}
	}
	return path
}

// makeFileType returns the type into which files are decoded: t with a second field for each renamed field.
func makeFileType(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Slice {
		return reflect.SliceOf(makeFileType(t.Elem()))
	}
	if !slices.Contains(renamedTypes, t) {
		return t
	}
	var fields []reflect.StructField
	for f := range t.Fields() {
		if f.IsExported() {
			fields = append(fields, reflect.StructField{Name: f.Name, Type: makeFileType(f.Type), Tag: f.Tag})
		}
		if name, renamed := fileNames[yamlfile.FieldName(f, "json")]; renamed {
			fields = append(fields, reflect.StructField{Name: "Renamed" + f.Name, Type: f.Type, Tag: reflect.StructTag(`json:"` + name + `"`)})
		}
	}
	return reflect.StructOf(fields)
}

// mergeSpellings copies a value of a type from makeFileType to the original type.
func mergeSpellings(to, from reflect.Value, path string, r *yamlfile.Reader) {
	switch {
	case to.Type() == from.Type():
		to.Set(from)
	case to.Kind() == reflect.Struct:
		for f := range to.Type().Fields() {
			if stored := yamlfile.FieldName(f, "json"); stored != "" {
				mergeSpellings(to.FieldByIndex(f.Index), from.FieldByName(chooseField(f, path, r)), yamlfile.Join(path, stored), r)
			}
		}
	case !from.IsNil():
		to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
		for i := range from.Len() {
			mergeSpellings(to.Index(i), from.Index(i), at(path, i, ""), r)
		}
	}
}

// chooseField returns the name of the decoded field that holds the value of f. It adds a fault to r if the files
// give both spellings.
func chooseField(f reflect.StructField, path string, r *yamlfile.Reader) string {
	stored := yamlfile.FieldName(f, "json")
	name, renamed := fileNames[stored]
	if !renamed {
		return f.Name
	}
	place, written := r.Places[yamlfile.Join(path, name)]
	if !written {
		return f.Name
	}
	if old, both := r.Places[yamlfile.Join(path, stored)]; both {
		r.Add(yamlfile.Fault{Position: old.Position, Path: yamlfile.Join(path, stored),
			Detail: fmt.Sprintf("%s is the older name of %s, which is also set at %s; keep only %[2]s", stored, name, place.Position)})
	}
	return "Renamed" + f.Name
}
