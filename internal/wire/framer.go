package wire

import (
	"bytes"

	"andon/internal/wire/eventstream"
	"andon/internal/wire/sse"
)

// Framer splits the body of a streamed answer into events without changing a byte, and knows
// how the stream can be ended at its current position. It is not safe for concurrent use, and
// does not allocate.
type Framer struct {
	json   bool
	lines  bool
	binary bool
	begun  bool
	sse    sse.Framer
	array  array
	frames eventstream.Framer
}

// NewFramer returns a Framer for a stream of this route.
func NewFramer(rt Route) Framer {
	return Framer{json: !rt.SSE && !rt.Lines && !rt.Frames, lines: rt.Lines, binary: rt.Frames}
}

// Frame takes the next bytes of the stream and returns how many of them complete the current
// event, or 0 if the event continues after b. After n > 0, call it again with b[n:]; after 0,
// with the next bytes of the stream. In a JSON array, an event is an element with the
// punctuation before it, and the closing bracket is an event of its own.
func (f *Framer) Frame(b []byte) (n int) {
	switch {
	case f.json:
		n = f.array.frame(b)
	case f.lines:
		n = bytes.IndexByte(b, '\n') + 1
	case f.binary:
		n = f.frames.Frame(b)
	default:
		n = f.sse.Frame(b)
	}
	f.begun = f.begun || n > 0
	return n
}

// Data returns the data of an event, usually JSON. It is part of event, or built in dst if the
// event has several data lines or is in Base64. ok is false for an event without data, such as a comment that
// keeps a connection alive.
func (f *Framer) Data(event, dst []byte) (data []byte, ok bool) {
	if f.json {
		return element(event)
	}
	if f.lines {
		data = bytes.TrimSpace(event)
		return data, len(data) > 0
	}
	if f.binary {
		return readFrameData(event, dst)
	}
	return sse.Data(event, dst)
}

// AppendEnd appends the events that end the stream with p, after the last complete event: the
// result of w's AppendStreamEnd, adapted to what was sent. For a JSON array that is already
// complete it appends nothing.
func (f *Framer) AppendEnd(dst []byte, w Wire, rt Route, p *Problem) []byte {
	if !f.json || f.begun && !f.array.closed {
		return w.AppendStreamEnd(dst, rt, p)
	}
	if f.array.closed {
		return dst
	}
	// Nothing was sent: replace the leading comma by the opening bracket.
	from := len(dst)
	dst = w.AppendStreamEnd(dst, rt, p)
	if len(dst) > from && dst[from] == ',' {
		dst[from] = '['
	}
	return dst
}

// array finds the ends of the elements of a top-level JSON array. It does not validate the
// JSON; invalid JSON only gives wrong boundaries.
type array struct {
	depth   int
	quoted  bool
	escaped bool
	closed  bool // the array is complete
}

func (a *array) frame(b []byte) int {
	for i, c := range b {
		switch {
		case a.quoted:
			switch {
			case a.escaped:
				a.escaped = false
			case c == '\\':
				a.escaped = true
			case c == '"':
				a.quoted = false
			}
		case c == '"':
			a.quoted = true
		case c == '{', c == '[':
			a.depth++
		case c == '}', c == ']':
			a.depth--
			if a.depth <= 0 {
				a.closed = true
			}
			if a.depth <= 1 {
				return i + 1
			}
		}
	}
	return 0
}

// element removes the punctuation around the element in an event of a JSON array.
func element(event []byte) (data []byte, ok bool) {
	bracket := false
	for i, c := range event {
		switch c {
		case ' ', '\t', '\r', '\n', ',':
			continue
		case '[':
			if !bracket {
				bracket = true
				continue
			}
		case ']':
			return nil, false
		}
		return event[i:], true
	}
	return nil, false
}
