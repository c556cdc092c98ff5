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
	hit    *Hit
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

// FindInAnswer returns the first match in a whole answer, or nil.
func (g *Guard) FindInAnswer(w wire.Wire, rt wire.Route, body []byte) *Hit {
	_, hit, redacted := g.all(context.Background(), w, rt, false, body)
	return chooseMatch(hit, redacted)
}

// chooseMatch returns a hit for whatever a detector has found, or nil. A redaction has no hit of its own.
func chooseMatch(hit *Hit, redacted []string) *Hit {
	switch {
	case hit.Matched():
		return hit
	case len(redacted) > 0:
		return &Hit{Cause: Pattern}
	}
	return nil
}

// Match returns what Event has found, or nil.
func (t *Trial) Match() *Hit { return t.hit }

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
	t.hit = chooseMatch(hit, t.stream.Redacted())
	matched := t.hit != nil
	t.over, t.unread = matched || hit != nil, hit != nil && !matched
	return matched
}

// Matched reports whether a detector has found something, as opposed to a text that could not be
// checked, or a forbidden tool. It is false for nil.
func (h *Hit) Matched() bool { return h != nil && (h.Cause == Pattern || h.Cause == Score) }
