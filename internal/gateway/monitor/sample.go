package monitor

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"andon/internal/wire"
	"andon/order"
)

// Of a longer text, the first headBytes and the last tailBytes are scored: the instructions, and the
// latest turns.
const (
	headBytes = 16 << 10
	tailBytes = 48 << 10
)

// Sample is a call that monitors have drawn. It is not safe for concurrent use.
type Sample struct {
	Listener Listener // gets the scores, in place of the pool's report and counts; may be nil

	monitors []*Monitor
	about    order.GatewaySignal
	wire     wire.Wire
	route    wire.Route
	streamed text
}

// NewSample begins the sample of a call. about has what findings say about the call.
func NewSample(drawn []*Monitor, about order.GatewaySignal, w wire.Wire, rt wire.Route) *Sample {
	return &Sample{monitors: drawn, about: about, wire: w, route: rt}
}

// Answers reports whether a monitor scores the call's answer.
func (s *Sample) Answers() bool {
	return slices.ContainsFunc(s.monitors, func(m *Monitor) bool { return m.scores(Output) })
}

// Prompt queues the body of the request.
func (s *Sample) Prompt(body []byte) { s.body(Input, body, s.wire.AppendInputs) }

// Answer queues the body of a whole answer.
func (s *Sample) Answer(body []byte) { s.body(Output, body, s.wire.AppendPieces) }

// Event adds the data of one event of a streamed answer.
func (s *Sample) Event(data []byte) { s.streamed.add(s.wire.AppendPieces, s.route, data) }

// End queues what a stream has said, also if it was broken off.
func (s *Sample) End() {
	if t := s.streamed; len(t.bytes) > 0 {
		s.streamed, t.pieces, t.scratch = text{}, nil, nil
		s.offer(Output, len(t.bytes), func() {}, t.result)
	}
}

// body queues a copy of a body. A worker reads it.
func (s *Sample) body(direction string, body []byte, pieces reader) {
	var own []byte
	route := s.route
	s.offer(direction, len(body), func() { own = slices.Clone(body) }, func() (string, bool, error) {
		var t text
		t.add(pieces, route, own)
		return t.result()
	})
}

// offer offers one source to all monitors. keep is called once if any of them has room.
func (s *Sample) offer(direction string, size int, keep func(), read func() (string, bool, error)) {
	var shared *source
	for _, m := range s.monitors {
		if m.scores(direction) {
			m.offer(s, direction, size, func() *source {
				if shared == nil {
					keep()
					shared = &source{size: size, reader: read}
				}
				return shared
			})
		}
	}
}

// source is a text that several monitors share. The first one that needs it reads it.
type source struct {
	size   int
	reader func() (string, bool, error)

	once      sync.Once
	text      string
	shortened bool
	err       error
}

func (s *source) read() (string, bool, error) {
	s.once.Do(func() { s.text, s.shortened, s.err = s.reader() })
	return s.text, s.shortened, s.err
}

// reader is one of the methods of wire.Texts.
type reader func(dst []wire.Piece, rt wire.Route, data []byte, scratch *[]byte) []wire.Piece

var errUnreadable = errors.New("the text of the request or response cannot be read")

// text joins the pieces of a prompt or an answer, within a bound.
type text struct {
	bytes      []byte
	last       wire.Channel
	whole      bool // it is never shortened
	shortened  bool
	unreadable bool
	pieces     []wire.Piece
	scratch    []byte
}

func (t *text) add(read reader, rt wire.Route, data []byte) {
	t.pieces = read(t.pieces[:0], rt, data, &t.scratch)
	for i := range t.pieces {
		p := &t.pieces[i]
		t.unreadable = t.unreadable || p.Kind == wire.PieceUnreadable
		if p.Kind >= wire.PieceToolName || p.Spelled || len(p.Text) == 0 {
			continue
		}
		if len(t.bytes) > 0 && (p.Whole() || p.Channel != t.last) {
			t.bytes = append(t.bytes, '\n')
		}
		t.bytes, t.last = append(t.bytes, p.Text...), p.Channel
		if !t.whole && len(t.bytes) > headBytes+2*tailBytes {
			t.shorten()
		}
	}
}

func (t *text) shorten() {
	t.bytes = append(append(t.bytes[:headBytes-1], '\n'), t.bytes[len(t.bytes)-tailBytes:]...)
	t.shortened = true
}

func (t *text) result() (string, bool, error) {
	if len(t.bytes) == 0 && t.unreadable {
		return "", false, errUnreadable
	}
	if len(t.bytes) > headBytes+tailBytes {
		t.shorten()
	}
	return strings.ToValidUTF8(string(t.bytes), ""), t.shortened, nil
}
