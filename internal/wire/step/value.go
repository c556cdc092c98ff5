package step

import (
	"slices"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

const (
	maxDepth = 24 // Deeper values stay unparsed.

	// maxNumbers is how many numbers in lists become values of their own. No limit on requests counts them, because
	// token IDs are numbers.
	maxNumbers = 100_000
)

// value is a parsed JSON value. A nil *value stands for a missing one, and all methods that read accept it.
type value struct {
	name     string // in the object that contains it
	raw      []byte // as it was sent
	isParsed bool   // it is an object or a list, and children has its content
	children []*value
}

// parseJSON parses a body or an event. The result aliases data.
func parseJSON(data []byte) (*value, error) {
	s := scan.New(data)
	defer s.Free()
	s.Loose()
	p := parser{scanner: s}
	v := p.parseValue("", 0)
	if err := s.End(); err != nil {
		return nil, wire.BadBody(err)
	}
	return v, nil
}

type parser struct {
	scanner *scan.Scanner
	numbers int // in lists, so far
}

func (p *parser) parseValue(name string, depth int) *value {
	s := p.scanner
	kind := s.Kind()
	start := s.Offset()
	v := &value{name: name}
	v.isParsed = (kind == '{' || kind == '[') && depth < maxDepth && !isFreeForm(name, depth)
	switch {
	case !v.isParsed:
		s.Skip()
	case kind == '{':
		s.Members(func(name []byte) { v.children = append(v.children, p.parseValue(string(name), depth+1)) })
	default:
		v.children = p.parseElements(depth + 1)
	}
	if s.Err() == nil {
		v.raw = s.Bytes(scan.Span{Start: start, End: s.Offset()})
	}
	return v
}

// parseElements parses a list. Beyond maxNumbers, numbers that follow each other share one value, whose raw text has
// the commas between them.
func (p *parser) parseElements(depth int) (elements []*value) {
	s := p.scanner
	runStart := -1 // of the last element, if it is a number
	s.Elements(func() {
		isNumber := s.Kind() == 0
		if isNumber {
			p.numbers++
		}
		if isNumber && runStart >= 0 && p.numbers > maxNumbers {
			end := max(s.Skip().End, runStart) // The end is 0 after an error.
			elements[len(elements)-1].raw = s.Bytes(scan.Span{Start: runStart, End: end})
			return
		}
		runStart = -1
		if isNumber {
			runStart = s.Offset()
		}
		elements = append(elements, p.parseValue("", depth))
	})
	return elements
}

// isFreeForm reports whether a member holds the arguments or the schema of a tool, or its result as JSON. Names in
// there mean nothing to the API, so nothing in there may be removed.
func isFreeForm(name string, depth int) bool {
	switch name {
	case "args", "arguments", "action", "json", "schema", "parameters", "parametersJsonSchema", "input_schema", "inputSchema":
		return true
	case "input", "response": // At the top, they are a request's messages and an event's response.
		return depth > 1
	}
	return false
}

func (v *value) startsWith(first byte) bool { return v != nil && len(v.raw) > 0 && v.raw[0] == first }
func (v *value) isObject() bool             { return v.startsWith('{') }
func (v *value) isList() bool               { return v.startsWith('[') }
func (v *value) isString() bool             { return v.startsWith('"') }

// find returns the first of these members that is present and not null. Of duplicates, the last one counts.
func (v *value) find(names ...string) *value {
	if !v.isObject() {
		return nil
	}
	for _, name := range names {
		for _, member := range slices.Backward(v.children) {
			if member.name == name && !member.startsWith('n') {
				return member
			}
		}
	}
	return nil
}

// text returns the content of a string, and the JSON of any other value.
func (v *value) text() string {
	switch {
	case v == nil:
		return ""
	case v.isString():
		return string(scan.AppendText(nil, v.raw))
	}
	return string(v.appendJSON(nil))
}

func (v *value) findText(names ...string) string { return v.find(names...).text() }

// elements returns the elements of a list. Any other value counts as a list of one.
func (v *value) elements() []*value {
	switch {
	case v == nil:
		return nil
	case v.isList() && v.isParsed:
		return v.children
	}
	return []*value{v}
}

func (v *value) removeMembers(names ...string) {
	v.children = slices.DeleteFunc(v.children, func(member *value) bool { return slices.Contains(names, member.name) })
}

// replaceWith makes v a value that is written as it is.
func (v *value) replaceWith(raw []byte) { *v = value{name: v.name, raw: raw} }

// appendJSON appends v with all changes that were made to it.
func (v *value) appendJSON(dst []byte) []byte {
	if !v.isParsed {
		return append(dst, v.raw...)
	}
	dst = append(dst, v.raw[0])
	for i, child := range v.children {
		if i > 0 {
			dst = append(dst, ',')
		}
		if v.isObject() {
			dst = append(wire.AppendString(dst, child.name), ':')
		}
		dst = child.appendJSON(dst)
	}
	return append(dst, v.raw[len(v.raw)-1])
}

// encode returns v as JSON in memory of its own.
func (v *value) encode() []byte { return v.appendJSON(make([]byte, 0, len(v.raw))) }
