package filter

import (
	"context"
	"hash/maphash"

	"andon/internal/wire"
)

// Texts collects hashes of the texts in a request or an answer: one for the running text of a
// message, even if it arrives in several parts or events, and one for every other string. It
// is not safe for concurrent use.
type Texts struct {
	seed    maphash.Seed
	wire    wire.Wire
	route   wire.Route
	framer  wire.Framer
	running map[wire.Channel]*maphash.Hash
	sums    []uint64
	pieces  []wire.Piece
	scratch []byte
}

// NewTexts returns an empty Texts for this route. Equal texts have equal hashes with the same
// seed.
func NewTexts(seed maphash.Seed, w wire.Wire, rt wire.Route) *Texts {
	return &Texts{seed: seed, wire: w, route: rt, framer: wire.NewFramer(rt), running: map[wire.Channel]*maphash.Hash{}}
}

// Input adds the texts of a request's body.
func (t *Texts) Input(body []byte) {
	t.pieces = t.wire.AppendInputs(t.pieces[:0], t.route, body, &t.scratch)
	t.note()
}

// Answer adds the texts of a complete answer.
func (t *Texts) Answer(body []byte) {
	t.pieces = t.wire.AppendPieces(t.pieces[:0], t.route, body, &t.scratch)
	t.note()
}

// Event adds the texts of one complete event of a streamed answer.
func (t *Texts) Event(event []byte) {
	if data, ok := t.framer.Data(event, nil); ok {
		t.Answer(data)
	}
}

func (t *Texts) note() {
	for i := range t.pieces {
		switch p := &t.pieces[i]; {
		case !says(p):
		case p.Whole():
			t.sums = append(t.sums, maphash.Bytes(t.seed, p.Text))
		default:
			h := t.running[p.Channel]
			if h == nil {
				h = new(maphash.Hash)
				h.SetSeed(t.seed)
				t.running[p.Channel] = h
			}
			h.Write(p.Text)
		}
	}
}

// says reports whether a piece is a text or a part of one.
func says(p *wire.Piece) bool {
	switch p.Kind {
	case wire.PieceEnd, wire.PieceUnreadable, wire.PieceTool, wire.PieceToolName:
		return false
	}
	return len(p.Text) > 0 && !p.Spelled
}

// Sums returns the hashes of all texts so far.
func (t *Texts) Sums() []uint64 {
	sums := t.sums
	for _, h := range t.running {
		sums = append(sums, h.Sum64())
	}
	return sums
}

// InputBut is Input without the texts for whose hashes known returns true. It only returns the
// hit.
func (g *Guard) InputBut(ctx context.Context, w wire.Wire, rt wire.Route, body []byte, seed maphash.Seed, known func(sum uint64) bool) *Hit {
	_, hit, _ := g.all(ctx, but{w, seed, known}, rt, true, body)
	return hit
}

// but is a provider API that leaves known texts out of requests.
type but struct {
	wire.Wire
	seed  maphash.Seed
	known func(sum uint64) bool
}

// AppendInputs leaves out the pieces of known texts.
func (b but) AppendInputs(dst []wire.Piece, rt wire.Route, body []byte, scratch *[]byte) []wire.Piece {
	from := len(dst)
	dst = b.Wire.AppendInputs(dst, rt, body, scratch)
	t := NewTexts(b.seed, b.Wire, rt)
	t.pieces = dst[from:]
	t.note()
	keep := dst[:from]
	for _, p := range dst[from:] {
		switch {
		case !says(&p):
		case p.Whole() && b.known(maphash.Bytes(b.seed, p.Text)):
			continue
		case !p.Whole() && b.known(t.running[p.Channel].Sum64()):
			continue
		}
		keep = append(keep, p)
	}
	return keep
}
