package filter

import "andon/internal/wire"

// A stream holds its events back until no match can include them. This file decides when they may go.

// release returns what may be sent. event is the current one, nil if there is none.
func (s *Stream) release(event []byte) (out []byte, hit *Hit) {
	if s.due != nil {
		// The answer ends here, and all its texts with it.
		for _, c := range s.channels {
			if c.open {
				s.pause(c)
			}
		}
	}
	for s.first < len(s.events) && s.may(&s.events[s.first]) {
		e := &s.events[s.first]
		s.emit(e, s.held[s.head:s.head+e.size])
		s.head += e.size
		s.first++
	}
	if s.first == len(s.events) {
		s.events, s.first = s.events[:0], 0
		s.held, s.head = s.held[:0], 0
		if event != nil && s.may(&s.current) {
			if len(s.out) == 0 && !s.redacts(&s.current) && !s.revealsRedacted(&s.current) {
				s.forget(&s.current)
				s.tidy()
				return event, nil
			}
			s.emit(&s.current, event)
			event = nil
		}
	}
	if event != nil && s.due == nil {
		s.hold(event)
	}
	if s.due != nil {
		s.hit = s.due
		s.held, s.events, s.recs, s.channels, s.open, s.free = nil, nil, nil, nil, nil, nil
		return s.out, s.hit
	}
	s.tidy()
	return s.out, nil
}

// may reports whether an event may be sent.
func (s *Stream) may(e *waiting) bool {
	if s.due != nil && e.number >= s.stop || s.callsFrom > 0 && e.number >= s.callsFrom {
		return false
	}
	judges := len(s.g.judges) > 0
	for _, r := range s.recs[s.rec : s.rec+e.recs] {
		if r.end > r.c.clear(judges) {
			return false
		}
	}
	return true
}

// emit adds an event to the output, redacted if necessary. If that is impossible, it records a
// hit.
func (s *Stream) emit(e *waiting, event []byte) {
	if s.revealsRedacted(e) {
		s.forbid(s.g.hit(s.lastRedaction, Pattern, wire.PieceText), e.number)
		return
	}
	if !s.redacts(e) {
		s.out = s.appendEvent(s.out, event)
	} else if rule, kind := s.rewrite(e, event); rule >= 0 {
		s.forbid(s.g.hit(rule, Pattern, kind), e.number)
		return
	}
	s.forget(e)
}

// forget removes the pieces of an event that was sent.
func (s *Stream) forget(e *waiting) {
	for _, r := range s.recs[s.rec : s.rec+e.recs] {
		r.c.recs--
		r.c.floor = r.end
		if r.c.last == nil { // Otherwise an event may still repeat the text.
			r.c.redactions.dropBefore(r.end)
		}
	}
	s.rec += e.recs
	if s.rec == len(s.recs) {
		s.recs, s.rec = s.recs[:0], 0
	}
}

// hold holds the current event back.
func (s *Stream) hold(event []byte) {
	limit := maxHeld
	if s.g.calls != nil || s.callsFrom > 0 {
		limit = maxHeldForCalls
	}
	if len(s.held)-s.head+len(event) > limit && !s.whole {
		s.forbid(s.g.hit(0, TooMuch, 0), 0)
		return
	}
	// Remove what was sent from the buffers when it is the larger part.
	if s.head > len(s.held)/2 && s.head > 1<<10 {
		s.held, s.head = s.held[:copy(s.held, s.held[s.head:])], 0
	}
	if s.first > 16 && s.first > len(s.events)/2 {
		s.events, s.first = s.events[:copy(s.events, s.events[s.first:])], 0
	}
	if s.rec > 16 && s.rec > len(s.recs)/2 {
		s.recs, s.rec = s.recs[:copy(s.recs, s.recs[s.rec:])], 0
	}
	s.held = s.appendEvent(s.held, event)
	s.events = append(s.events, s.current)
}

// tidy limits the memory of the stream.
func (s *Stream) tidy() {
	s.spare = nil // sweep may free it
	s.sweep()
	if cap(s.scratch) > roomy {
		s.scratch = nil
	}
}
