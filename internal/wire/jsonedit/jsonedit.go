// Package jsonedit changes parts of a valid JSON text, and leaves all other bytes as they are. Its functions never
// modify their arguments. Each one scans its argument again, so it is for the few requests that have to be changed.
package jsonedit

import (
	"bytes"
	"slices"

	"andon/internal/wire/scan"
)

// ReadKind returns the first byte of a JSON value. A missing value counts as null.
func ReadKind(value []byte) byte {
	if value = bytes.TrimSpace(value); len(value) > 0 {
		return value[0]
	}
	return 'n'
}

// FindMember returns the position of a member's value, or zero if there is none.
func FindMember(object []byte, name string) (at scan.Span) {
	s := scan.New(object)
	defer s.Free()
	s.Loose()
	s.Field(name, func() { at = s.Skip() })
	return at
}

// ListElements returns the positions of the elements of a list.
func ListElements(list []byte) (all []scan.Span) {
	s := scan.New(list)
	defer s.Free()
	s.Loose()
	s.Elements(func() { all = append(all, s.Skip()) })
	return all
}

// ReadText returns the value of a member if it is a string.
func ReadText(object []byte, name string) string {
	if at := FindMember(object, name); ReadKind(object[at.Start:at.End]) == '"' {
		return string(scan.AppendText(nil, object[at.Start:at.End]))
	}
	return ""
}

// EditMember changes or adds a member. edit gets an empty value if the member is missing.
func EditMember(object []byte, name string, edit func([]byte) []byte) []byte {
	if name == "" || ReadKind(object) != '{' {
		return object
	}
	at := FindMember(object, name)
	value := edit(object[at.Start:at.End])
	switch {
	case bytes.Equal(value, object[at.Start:at.End]):
		return object
	case at.End == 0:
		return AppendItem(object, append([]byte(`"`+name+`":`), value...))
	}
	return slices.Concat(object[:at.Start], value, object[at.End:])
}

// EditElements changes each element of a list, and removes those for which edit returns nil.
func EditElements(list []byte, edit func([]byte) []byte) []byte {
	var out []byte
	all, end := ListElements(list), 0
	for _, at := range all {
		before := list[end:at.Start]
		if end = at.End; out == nil {
			before = list[:all[0].Start]
		}
		if value := edit(list[at.Start:at.End]); value != nil {
			out = append(append(out, before...), value...)
		}
	}
	if out == nil && all != nil {
		return []byte("[]")
	}
	return append(out, list[end:]...)
}

// AppendItem adds a last element to a list, or a last member to an object.
func AppendItem(container, item []byte) []byte {
	end, comma := bytes.LastIndexAny(container, "]}"), []byte{','}
	if len(bytes.TrimSpace(container[:end])) == 1 {
		comma = nil
	}
	return slices.Concat(container[:end], comma, item, container[end:])
}

// ReadMember returns the value at a path of member names, or nothing if there is none.
func ReadMember(value []byte, path ...string) []byte {
	for _, name := range path {
		at := FindMember(value, name)
		value = value[at.Start:at.End]
	}
	return value
}

// RemoveMember returns an object without a member.
func RemoveMember(object []byte, name string) []byte {
	s := scan.New(object)
	defer s.Free()
	s.Loose()
	var member scan.Span
	s.Field(name, func() {
		member.Start = s.NameAt()
		member.End = s.Skip().End
	})
	if member.End == 0 {
		return object
	}
	const space = " \t\r\n"
	before := bytes.TrimRight(object[:member.Start], space)
	after := bytes.TrimLeft(object[member.End:], space)
	if rest, hasNext := bytes.CutPrefix(after, []byte(",")); hasNext {
		return slices.Concat(before, rest)
	}
	return slices.Concat(bytes.TrimSuffix(before, []byte(",")), after)
}
