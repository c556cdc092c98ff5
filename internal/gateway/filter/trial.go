package filter

import (
	"context"

	"andon/internal/wire"
)

// Trial runs a guard of patterns on one answer only to learn whether it matches, as a filter in
// shadow mode does. It changes and delays nothing.
type Trial struct {
	Guard  *Guard
	stream *Stream
	over   bool
	unread bool
}

// Finds reports whether a whole request or answer has a match of a pattern.
func (g *Guard) Finds(w wire.Wire, rt wire.Route, input bool, body []byte) bool {
	found, _ := g.Try(w, rt, input, body)
	return found
}

// Try is Finds, and also reports whether the body could be read.
func (g *Guard) Try(w wire.Wire, rt wire.Route, input bool, body []byte) (found, read bool) {
	_, hit, redacted := g.all(context.Background(), w, rt, input, body)
	return hit.Matched() || len(redacted) > 0, hit == nil || hit.Matched()
}

// Unread reports whether the trial has ended at an event that it could not check.
func (t *Trial) Unread() bool { return t.unread }

// Event looks at one whole event of a stream, or with nil at its end. It returns true once, at the first match.
func (t *Trial) Event(w wire.Wire, rt wire.Route, event []byte) bool {
	if t.over || t.stream == nil && event == nil {
		return false
	}
	if t.stream == nil {
		t.stream = t.Guard.Stream(w, rt)
	}
	var hit *Hit
	if event == nil {
		_, hit = t.stream.End()
	} else {
		_, hit = t.stream.Write(event)
	}
	matched := hit.Matched() || len(t.stream.Redacted()) > 0
	t.over, t.unread = matched || hit != nil, hit != nil && !matched
	return matched
}

// Matched reports whether a detector has found something, as opposed to a text that could not be
// checked, or a forbidden tool. It is false for nil.
func (h *Hit) Matched() bool { return h != nil && (h.Cause == Pattern || h.Cause == Score) }
