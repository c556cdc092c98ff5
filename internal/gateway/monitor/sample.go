package monitor

import (
	"errors"
	"slices"
	"strings"
	"sync"

	"andon/internal/gateway/filter"
	"andon/internal/lib/detect"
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
	dialog   *detect.Dialog // see NoteRequest
}

// NewSample begins the sample of a call. about has what findings say about the call.
func NewSample(drawn []*Monitor, about order.GatewaySignal, w wire.Wire, rt wire.Route) *Sample {
	return &Sample{monitors: drawn, about: about, wire: w, route: rt}
}

// Answers reports whether a monitor scores the call's answer.
func (s *Sample) Answers() bool {
	return slices.ContainsFunc(s.monitors, func(m *Monitor) bool { return m.scores(Output) })
}

// Prompt queues a copy of the request's body. A worker reads it.
func (s *Sample) Prompt(body []byte) {
	w, route := s.wire, s.route
	s.offer(Input, len(body), func() *source {
		own := slices.Clone(body)
		return &source{
			all:        readLater(text{}, w.AppendInputs, route, own),
			latest:     readLater(text{onlyLatest: true}, w.AppendInputs, route, own),
			findDialog: func() *detect.Dialog { return filter.ReadDialog(w, route, own) },
		}
	})
}

// NoteRequest keeps the conversation of the request, or of a realtime session's event, if a guard model will get it
// with the response.
func (s *Sample) NoteRequest(body []byte) {
	needsDialog := func(m *Monitor) bool { return m.scores(Output) && filter.IsGuardModel(m.Scorer) }
	if !slices.ContainsFunc(s.monitors, needsDialog) {
		return
	}
	if dialog := filter.ReadDialog(s.wire, s.route, body); s.dialog == nil || dialog.HasPrompt() {
		s.dialog = dialog
	}
}

// Answer queues a copy of the body of a whole answer.
func (s *Sample) Answer(body []byte) {
	s.offerAnswer(len(body), func() lazyText { return readLater(text{}, s.wire.AppendPieces, s.route, slices.Clone(body)) })
}

// Event adds the data of one event of a streamed answer.
func (s *Sample) Event(data []byte) { s.streamed.add(s.wire.AppendPieces, s.route, data) }

// End queues what a stream has said, also if it was broken off.
func (s *Sample) End() {
	if t := s.streamed; len(t.bytes) > 0 {
		s.streamed, t.pieces, t.scratch = text{}, nil, nil
		s.offerAnswer(len(t.bytes), func() lazyText { return sync.OnceValue(t.finish) })
	}
}

func (s *Sample) offerAnswer(size int, keep func() lazyText) {
	dialog := s.dialog
	s.offer(Output, size+dialog.Size(), func() *source {
		return &source{all: keep(), findDialog: func() *detect.Dialog { return dialog }}
	})
}

// offer offers one source to all monitors. keep is called once if any of them has room.
func (s *Sample) offer(direction string, size int, keep func() *source) {
	var shared *source
	for _, m := range s.monitors {
		if m.scores(direction) {
			m.offer(s, direction, size, func() *source {
				if shared == nil {
					shared = keep()
					shared.size = size
				}
				return shared
			})
		}
	}
}

// source is a request or a response that several monitors share.
type source struct {
	size       int
	all        lazyText
	latest     lazyText // of a request: its newest turn
	findDialog func() *detect.Dialog
}

func (s *source) read(onlyLatest bool) (_ string, shortened bool, _ error) {
	read := s.all
	if onlyLatest {
		read = s.latest
	}
	result := read()
	return result.text, result.shortened, result.err
}

// lazyText reads a text when the first monitor needs it.
type lazyText func() finishedText

type finishedText struct {
	text      string
	shortened bool
	err       error
}

func readLater(t text, pieces reader, rt wire.Route, body []byte) lazyText {
	return sync.OnceValue(func() finishedText {
		t.add(pieces, rt, body)
		return t.finish()
	})
}

// reader is one of the methods of wire.Texts.
type reader func(dst []wire.Piece, rt wire.Route, data []byte, scratch *[]byte) []wire.Piece

var errUnreadable = errors.New("the text of the request or response cannot be read")

// text joins the pieces of a prompt or an answer, within a bound.
type text struct {
	bytes      []byte
	last       wire.Channel
	whole      bool // it is never shortened
	onlyLatest bool // it has only the newest turn of a request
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
		if p.Kind >= wire.PieceToolName || p.Spelled || len(p.Text) == 0 || t.onlyLatest && !p.IsLatest() {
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

func (t *text) finish() finishedText {
	if len(t.bytes) == 0 && t.unreadable {
		return finishedText{err: errUnreadable}
	}
	if len(t.bytes) > headBytes+tailBytes {
		t.shorten()
	}
	return finishedText{text: strings.ToValidUTF8(string(t.bytes), ""), shortened: t.shortened}
}
