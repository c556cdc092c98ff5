// Package storedid finds the IDs of the objects that a provider stores for a response, such as the response itself,
// its items, and a container with its files.
//
// In a response, only known places count, because an application must get its own IDs and those of its tool calls
// unchanged. In a request, every field that is named like an ID counts, so that a provider's new fields work too.
package storedid

import (
	"bytes"
	"slices"
	"strings"

	"andon/internal/wire/scan"
)

// Kind says what an ID names. Sealed IDs contain these numbers, so they must not change.
type Kind uint8

// The kinds of objects.
const (
	Response      Kind = 1 // a response or an interaction, which a later request can continue
	Item          Kind = 2 // a part of a stored response
	Container     Kind = 3 // a sandbox in which the model runs code
	ContainerFile Kind = 4 // a file that is reached through its container
	File          Kind = 5 // a generated file that is reached by its own ID
	Audio         Kind = 6 // a spoken response, which a later request can repeat
)

// Kinds is a set of kinds.
type Kinds uint8

// The sets of kinds that a request can make a provider store.
const (
	History Kinds = 1<<Response | 1<<Item
	Sandbox Kinds = 1<<Container | 1<<ContainerFile | 1<<File
	Speech  Kinds = 1 << Audio
)

// Has reports whether the set includes a kind.
func (set Kinds) Has(kind Kind) bool { return set&(1<<kind) != 0 }

// Found is an ID in a JSON text. Its strings are valid only as long as that text.
type Found struct {
	ID    string
	Field string    // the name of its member, or of the list that has it
	Kind  Kind      // 0 in a request
	At    scan.Span // with the quotes
}

// Layout says where a JSON value has IDs. The layout of a list also applies to its elements.
type Layout struct {
	kind    Kind // of the value if it is a string; 0: that is no ID
	members map[string]*Layout

	// unlessType is the type of an object whose IDs name something that the response has not made.
	unlessType string
}

// Visit calls visit for each ID in a response or in the data of an event, in their order. It stops at the first error
// in the JSON. A nil Layout has no IDs.
func (l *Layout) Visit(data []byte, visit func(Found)) {
	if l == nil {
		return
	}
	s := scan.New(data)
	defer s.Free()
	l.walk(s, "", visit)
}

func (l *Layout) walk(s *scan.Scanner, field string, visit func(Found)) {
	switch kind := s.Kind(); {
	case kind == '"' && l.kind != 0:
		if id, at, ok := s.Text(); ok {
			visit(Found{ID: id, Field: field, Kind: l.kind, At: at})
		}
	case kind == '[':
		s.Elements(func() { l.walk(s, field, visit) })
	case l.unlessType != "" && hasType(s.Rest(), l.unlessType):
		s.Skip()
	default:
		s.Members(func(name []byte) {
			if inner := l.members[string(name)]; inner != nil {
				inner.walk(s, string(name), visit)
			} else {
				s.Skip()
			}
		})
	}
}

// hasType reports whether a text begins with an object of a type.
func hasType(text []byte, want string) (has bool) {
	s := scan.New(text)
	defer s.Free()
	s.Field("type", func() { has = s.Word() == want })
	return has
}

// IsDelta reports whether a server-sent event is named as one that only adds text to an item. Such an event has no
// other ID than that of its item.
func IsDelta(event []byte) bool {
	name, _, _ := bytes.Cut(event, []byte("\n"))
	return bytes.HasPrefix(name, []byte("event: response.")) && bytes.HasSuffix(name, []byte(".delta"))
}

// applicationFields have values whose names the application chooses.
var applicationFields = []string{"metadata", "arguments", "args", "parameters", "input_schema", "schema", "labels", "variables"}

// VisitRequest calls visit for each string of a JSON request that may be the ID of a stored object, in their order.
func VisitRequest(body []byte, visit func(Found)) {
	s := scan.New(body)
	defer s.Free()
	walkRequest(s, "", visit)
}

func walkRequest(s *scan.Scanner, field string, visit func(Found)) {
	switch kind := s.Kind(); {
	case kind == '"' && isIDField(field):
		if id, at, ok := s.Text(); ok {
			visit(Found{ID: id, Field: field, At: at})
		}
	case kind == '[':
		s.Elements(func() { walkRequest(s, field, visit) })
	case slices.Contains(applicationFields, field):
		s.Skip()
	default:
		s.Members(func(name []byte) {
			if string(name) == "input" && field == "content" { // These are the arguments of Claude's tool call.
				s.Skip()
			} else {
				walkRequest(s, string(name), visit)
			}
		})
	}
}

func isIDField(name string) bool {
	switch name {
	case "id", "container", "environment", "previousInteractionId", "environmentId":
		return true
	}
	return strings.HasSuffix(name, "_id") || strings.HasSuffix(name, "_ids")
}
