package filter

import (
	"bytes"
	"hash/maphash"
	"slices"
	"unicode/utf8"

	"andon/internal/lib/detect"
	"andon/internal/wire"
	"andon/internal/wire/sse"
	"andon/internal/wire/toolcall"
	"andon/internal/wire/wires"
)

// Stream filters one streamed answer. It is not safe for concurrent use.
type Stream struct {
	g  *Guard
	w  wire.Wire
	rt wire.Route

	framer  wire.Framer
	whole   bool // the only event is a complete body
	inputs  bool // the body is a request
	hit     *Hit
	due     *Hit  // the earliest hit so far
	stop    int64 // number of its event
	number  int64 // number of the last event
	pieces  []wire.Piece
	scratch []byte
	lines   []byte // buffer for data of several lines
	side    []byte // the last event without its data
	text    []byte // buffer for texts that are redacted

	tracksParts   bool // see repeats.go
	lastRedaction int  // the rule by which an event was last redacted, or -1

	redacted []string // see Redacted
	out      []byte

	channels []*channel
	open     []*channel // those of channels that are open; a request can have very many others
	free     []*channel
	spare    *channel         // a text of a request that has ended, whose buffers the next one takes
	bare     []detect.Scanner // for complete texts
	means    []meaning        // likewise
	groups   []uint32         // groups of the running texts in the current event

	held    []byte // held events, from head on
	head    int
	events  []waiting
	first   int // the first held one in events
	recs    []rec
	rec     int // the first one of a held event
	current waiting

	calls     toolcall.Reader
	callsFrom int64 // number of the first event of the buffered tool calls; 0 if there are none

	seed   maphash.Seed
	seen   map[uint64]struct{} // hashes of texts that were judged
	joined []byte              // complete texts of the current event that have to be judged
	last   wire.Channel        // of the last text in joined

	dialog *detect.Dialog // of a request, if a guard model judges it
	latest string         // the newest turn of a request, if a classifier sees only that

	room      Room // of a whole body; nil: its memory is not counted
	reserved  int  // bytes that room was asked for
	recycleAt int  // the number of recs beyond minRecycled at which recycleTexts runs next
}

// waiting is an event that is held back.
type waiting struct {
	number  int64
	size    int
	recs    int
	spelled bool // it has texts that would reveal what is redacted

	hasTokenIDs bool // these may stand for the text of earlier events too
}

// rec is a piece of a text in a held event.
type rec struct {
	c          *channel
	start, end int64 // offsets in the text
	event      int64
	at         wire.Region
	fixed      bool
	coded      bool
	signed     wire.Region // see wire.Piece
	instead    string
}

// Stream returns a filter for one streamed answer on this route.
func (g *Guard) Stream(w wire.Wire, rt wire.Route) *Stream {
	s := &Stream{w: w, rt: rt, framer: wire.NewFramer(rt)}
	s.set(g)
	return s
}

func (s *Stream) set(g *Guard) {
	s.g, s.bare, s.side = g, nil, nil
	s.lastRedaction = -1
	s.calls, s.callsFrom = toolcall.Reader{}, 0
	if g == nil {
		return
	}
	s.bare = make([]detect.Scanner, len(g.sets))
	s.tracksParts = wires.RepeatsParts(s.rt) && slices.ContainsFunc(g.rules, func(r Rule) bool { return r.Action == Redact })
	if len(g.judges) > 0 && s.seen == nil {
		s.seed, s.seen = maphash.MakeSeed(), map[uint64]struct{}{}
	}
}

// Write takes the next complete event of the stream. It returns the bytes that may be sent
// now: none, or complete events in order. After a hit, nothing but out may be sent, and every
// later call returns the same hit and no bytes. An incomplete event at the end of the body is
// written in the same way.
func (s *Stream) Write(event []byte) (out []byte, hit *Hit) {
	if s.hit != nil {
		return nil, s.hit
	}
	if s.g == nil {
		return event, nil
	}
	s.out = s.out[:0]
	return s.write(event)
}

func (s *Stream) write(event []byte) (out []byte, hit *Hit) {
	s.number++
	s.current = waiting{number: s.number, size: len(event)}
	if data, ok := s.data(event); ok {
		s.take(data)
	}
	if s.rt.SSE && !s.whole {
		s.beside(event)
	}
	if s.inputs { // Nothing follows a request's body, so it does not have to be copied and held back.
		s.ended(wire.Channel{Group: wire.EveryGroup})
	}
	return s.release(event)
}

// data returns the data of the event.
func (s *Stream) data(event []byte) (data []byte, ok bool) {
	if s.whole {
		return event, true
	}
	data, ok = s.framer.Data(event, s.lines[:0])
	if cap(data) > cap(s.lines) && !within(data, event) {
		s.lines = data
	}
	return data, ok
}

// take processes the data of one event.
func (s *Stream) take(data []byte) {
	estimate, hasRoom := s.reserveReading(data)
	if !hasRoom {
		return
	}
	var pieces []wire.Piece
	if s.inputs {
		texts := readRequestTexts(s.w, s.rt, data)
		defer texts.free()
		pieces = texts.pieces
	} else {
		s.pieces = s.w.AppendPieces(s.pieces[:0], s.rt, data, &s.scratch)
		pieces = s.pieces
	}
	if !s.countPieces(pieces, estimate) || !s.reserveJudging(pieces) {
		return
	}
	if s.inputs {
		s.noteTurns(pieces)
	}
	s.groups, s.joined, s.last = s.groups[:0], s.joined[:0], wire.Channel{}
	for i := 0; i < len(pieces) && !s.isRefused(); i++ {
		if s.inputs && len(s.recs) >= minRecycled+s.recycleAt {
			s.recycleTexts()
		}
		p := &pieces[i]
		s.current.spelled = s.current.spelled || p.Spelled
		switch {
		case p.Kind == wire.PieceUnreadable:
			s.forbid(s.g.hit(0, Unreadable, 0), s.number)
		case p.Kind == wire.PieceEnd:
			s.ended(p.Channel)
		case p.Kind == wire.PieceTool:
			if rule, _ := s.g.denied(p, nil); rule >= 0 {
				s.forbid(s.g.hit(rule, Tool, p.Kind), s.number)
			}
		case p.IsTokenIDs():
			s.current.hasTokenIDs = true
		case p.Whole():
			if !s.repeatPart(p) {
				s.bareText(p)
			}
		default:
			s.running(p)
		}
	}
	s.others()
	if (s.g.calls != nil || s.g.scripts != nil) && !s.inputs {
		s.bufferCalls(data)
	}
	if len(s.joined) > 0 {
		c := s.newChannel(0)
		c.total = int64(len(s.joined))
		c.settled, c.cut = c.total, c.total
		c.tail, s.joined = s.joined, c.tail
		s.record(c, &wire.Piece{Fixed: true}, 0)
	}
}

// beside checks the parts of an event outside its data: its name and id, comments and unknown
// fields. They reach the client, too.
func (s *Stream) beside(event []byte) {
	from := len(s.side)
	s.side = sse.Beside(event, s.side)
	fresh := s.side[from:]
	same := bytes.Equal(fresh, s.side[:from]) // most events have the same name as the one before
	s.side = s.side[:copy(s.side, fresh)]
	switch {
	case same:
	case !utf8.Valid(fresh) || bytes.IndexByte(fresh, 0) >= 0:
		s.forbid(s.g.hit(0, Unreadable, 0), s.number)
	default:
		s.bareText(&wire.Piece{Kind: wire.PieceOther, Fixed: true, Spelled: true, Text: fresh})
	}
}

// running processes a piece of a running text.
func (s *Stream) running(p *wire.Piece) {
	c, ok := s.channel(p)
	if !ok {
		s.forbid(s.g.hit(0, TooMuch, p.Kind), s.number)
		return
	}
	if p.Channel.Group&wire.Besides == 0 {
		s.groups = append(s.groups, p.Channel.Group)
	}
	if s.tracksParts && !s.whole {
		c.extendPart(c.total, p.Text)
	}
	s.feed(c, p)
	if p.Kind != wire.PieceToolName || len(s.g.tools) == 0 {
		return
	}
	if len(c.name) < maxName {
		c.name = append(c.name, p.Text...)
	}
	c.tool = p.Tool
	rule, partly := s.g.denied(p, c.name)
	if c.part = partly; rule >= 0 {
		s.forbid(s.g.hit(rule, Tool, p.Kind), s.eventOf(c, c.total-int64(len(c.name))))
	}
}

// bareText processes a complete text.
func (s *Stream) bareText(p *wire.Piece) {
	g := s.g
	if p.Kind == wire.PieceToolName {
		if rule, _ := g.denied(p, nil); rule >= 0 {
			s.forbid(g.hit(rule, Tool, p.Kind), s.number)
		}
	}
	c := s.look(p, p.Text, 0, nil)
	text, from := p.Text, codedFrom(p)
	for i := 0; len(g.sets) > 0 && escapes(text, from); i++ {
		if i == maxNested {
			s.forbid(g.hit(0, TooMuch, p.Kind), s.number)
			break
		}
		if !s.reserveDecoding(text) {
			break
		}
		if i == len(s.means) {
			s.means = append(s.means, meaning{})
		}
		m := &s.means[i]
		m.begin(0)
		text, from = m.read(text, from), m.quote
		c = s.look(p, text, i+1, c)
	}
	if s.judges(p) {
		s.join(p)
	}
}

// look scans a complete text, or its decoded form: then means is the number of levels, by
// which offsets are converted back. c holds the matches; look creates it if there are any.
func (s *Stream) look(p *wire.Piece, text []byte, means int, c *channel) *channel {
	g := s.g
	for i, rule := range g.sets {
		if s.skipsPiece(rule, p.Kind) {
			continue
		}
		found := func(x detect.Match) {
			if c == nil {
				c = s.newChannel(p.Kind)
				c.total = int64(len(p.Text))
				c.settled, c.judged, c.cut = c.total, c.total, c.total
				s.record(c, p, 0)
			}
			for i := means - 1; i >= 0; i-- {
				x.Start, x.End = s.means[i].origin(x.Start), s.means[i].origin(x.End)
			}
			s.found(c, rule, x.Start, x.End, x.Pattern)
		}
		sc := &s.bare[i]
		sc.Reset(g.rules[rule].Set)
		scanText(sc, text, found)
		for x, ok := sc.End(); ok; x, ok = sc.Next() {
			found(x)
		}
	}
	return c
}

// others lets texts be sent in full if another text of their group continues.
func (s *Stream) others() {
	for _, c := range s.channels {
		if !c.open || c.touched == s.number || c.clear(len(s.g.judges) > 0) == c.total {
			continue
		}
		for _, group := range s.groups {
			if group == c.key.Group&^wire.Besides {
				s.pause(c)
				break
			}
		}
	}
}

// ended ends the texts with this key.
func (s *Stream) ended(key wire.Channel) {
	stillOpen := s.open[:0]
	for _, c := range s.open {
		if key.Group == wire.EveryGroup || key.Group == c.key.Group && (key.Text == 0 || key.Text == c.key.Text) {
			s.finish(c)
		} else {
			stillOpen = append(stillOpen, c)
		}
	}
	clear(s.open[len(stillOpen):])
	s.open = stillOpen
}

// record records a piece of the current event.
func (s *Stream) record(c *channel, p *wire.Piece, from int64) {
	if len(s.recs) == cap(s.recs) {
		s.reserve(len(s.recs) / 4 * recBytes) // A long list grows by a quarter.
	}
	s.recs = append(s.recs, rec{c, from, c.total, s.number, p.At, p.Fixed || p.At.End == 0, p.Coded, p.Signed, p.Instead})
	s.current.recs++
	c.recs++
}

// eventOf returns the number of the event that contains an offset of the text.
func (s *Stream) eventOf(c *channel, offset int64) int64 {
	for i := s.rec; i < len(s.recs); i++ {
		if r := &s.recs[i]; r.c == c && r.end > offset {
			return r.event
		}
	}
	return s.number
}

// forbid records a hit in an event. The earliest one counts.
func (s *Stream) forbid(h *Hit, event int64) {
	if s.callsFrom > 0 {
		event = min(event, s.callsFrom)
	}
	if s.due == nil || event < s.stop {
		s.due, s.stop = h, event
	}
}

// End ends the stream and returns the rest. If Waiting reports true then, the rest has to be
// judged first.
func (s *Stream) End() (out []byte, hit *Hit) {
	if s.hit != nil || s.g == nil {
		return nil, s.hit
	}
	s.out = s.out[:0]
	s.ended(wire.Channel{Group: wire.EveryGroup})
	s.checkCalls()
	return s.release(nil)
}

// Redacted returns the ids of the rules that have redacted the answer, in the order of their
// first match.
func (s *Stream) Redacted() []string { return s.redacted }

// Held returns the number of bytes that are held back.
func (s *Stream) Held() int { return len(s.held) - s.head }
