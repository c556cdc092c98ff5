package instruct

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// readKind returns the first byte of a JSON value. A missing value counts as null.
func readKind(value []byte) byte {
	if value = bytes.TrimSpace(value); len(value) > 0 {
		return value[0]
	}
	return 'n'
}

// findMember returns the position of a member's value, or zero if there is none.
func findMember(object []byte, name string) (at scan.Span) {
	s := scan.New(object)
	defer s.Free()
	s.Loose()
	s.Field(name, func() { at = s.Skip() })
	return at
}

func listElements(list []byte) (all []scan.Span) {
	s := scan.New(list)
	defer s.Free()
	s.Loose()
	s.Elements(func() { all = append(all, s.Skip()) })
	return all
}

// readText returns the value of a member if it is a string.
func readText(object []byte, name string) string {
	if at := findMember(object, name); readKind(object[at.Start:at.End]) == '"' {
		return string(scan.AppendText(nil, object[at.Start:at.End]))
	}
	return ""
}

// editMember changes or adds a member. edit gets an empty value if the member is missing.
func editMember(object []byte, name string, edit func([]byte) []byte) []byte {
	if name == "" || readKind(object) != '{' {
		return object
	}
	at := findMember(object, name)
	value := edit(object[at.Start:at.End])
	switch {
	case bytes.Equal(value, object[at.Start:at.End]):
		return object
	case at.End == 0:
		return appendItem(object, append([]byte(`"`+name+`":`), value...))
	}
	return slices.Concat(object[:at.Start], value, object[at.End:])
}

// editElements changes each element of a list, and removes those for which edit returns nil.
func editElements(list []byte, edit func([]byte) []byte) []byte {
	var out []byte
	all, end := listElements(list), 0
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

// appendItem adds a last element to a list, or a last member to an object.
func appendItem(container, item []byte) []byte {
	end, comma := bytes.LastIndexAny(container, "]}"), []byte{','}
	if len(bytes.TrimSpace(container[:end])) == 1 {
		comma = nil
	}
	return slices.Concat(container[:end], comma, item, container[end:])
}

// escapeText returns a text as a JSON string without its quotes.
func escapeText(text string) []byte {
	quoted := wire.AppendString(nil, text)
	return quoted[1 : len(quoted)-1]
}

// measureEncoded returns how many bytes at the start of raw, which is inside a JSON string, encode text.
func measureEncoded(raw []byte, text string) (n int) {
	for _, r := range text {
		switch {
		case raw[n] != '\\':
			n += utf8.RuneLen(r)
		case raw[n+1] != 'u':
			n += len(`\n`)
		case r > 0xffff:
			n += 2 * len(`\uXXXX`)
		default:
			n += len(`\uXXXX`)
		}
	}
	return n
}
