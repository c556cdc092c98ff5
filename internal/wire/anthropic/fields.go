package anthropic

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Fields reads members of a Messages request that another API passes to the model beside its own.
type Fields struct{ r reader }

// NewFields returns a reader that records what it finds in e.
func NewFields(s *scan.Scanner, e *wire.Envelope) Fields { return Fields{reader{s: s, e: e}} }

// Read reads the value of a member. index is the number of members before it in its object.
func (f *Fields) Read(name []byte, index int) { f.r.member(name, index) }

// ForbidsParallelCalls reports whether the members so far allow at most one tool call in a turn.
func (f *Fields) ForbidsParallelCalls() bool { return f.r.serial }

// CallFeatures returns the features of a call of the named tool. onServer means that the provider runs it.
func CallFeatures(name string, onServer bool) correction.Features {
	if onServer {
		return toolOf("server_tool_use", name)
	}
	return toolOf("tool_use", name)
}
