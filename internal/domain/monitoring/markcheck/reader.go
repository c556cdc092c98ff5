package markcheck

import (
	"bytes"
	"sync"

	"andon/internal/wire"
	"andon/internal/wire/textlayout"
	"andon/internal/wire/wires"
)

// Source says how to read a response.
type Source struct {
	Wire       wire.Wire
	Route      *wire.Route // It is copied.
	HasChoices bool        // The response has several answers, of which the first to begin is checked.

	WantsJSON   bool // The request asks for an answer in JSON.
	HasOwnLimit bool // Reaching the token limit is a fault, because the limit is neither tiny nor a correction's.
}

// reader finds the opening of the answer in a response or in its events.
type reader struct {
	wire       wire.Wire
	route      wire.Route
	hasChoices bool
	charged    *allowance

	opening  opening
	hasBegun bool
	choice   uint32 // the group of the answer's first text

	hasUnreadable bool // Some data had a format that the wire cannot read.

	// The last event that was parsed.
	layout   textlayout.Layout
	after    suffix
	isAnswer bool // Its text belongs to the answer, and not to the reasoning or a tool call.
}

// suffix is what follows the text in an event. Gemini marks its reasoning there.
type suffix [16]byte

// readSuffix returns the suffix of a text that has no quotes.
func readSuffix(event []byte, text wire.Region) (after suffix) {
	copy(after[:], event[text.End:])
	return after
}

// readSimilarEvent reads an event without parsing it, and reports whether that was possible.
func (r *reader) readSimilarEvent(event []byte) bool {
	at, length := r.layout.Locate(event)
	if length == 0 || readSuffix(event, at) != r.after {
		return false
	}
	if !r.isAnswer {
		return true
	}
	text := event[at.Start:at.End]
	hasEscapes := length != len(text)
	if !hasEscapes {
		r.opening.add(text)
	}
	return !hasEscapes
}

// readEvent parses an event, and remembers its layout.
func (r *reader) readEvent(event, data []byte) {
	if wires.RepeatsText(r.route) && !r.mayHaveNewText(data) {
		return
	}
	r.charged.chargeBytes(len(data))
	only := r.parse(data)
	if only.At.End == 0 || r.hasChoices { // The events of all choices have the same layout.
		return
	}
	r.layout = textlayout.Find(event, data, only.At)
	at, _ := r.layout.Locate(event)
	r.after = readSuffix(event, at)
	r.isAnswer = only.Kind == wire.PieceText
}

// mayHaveNewText reports whether an event matters in a stream that repeats its text. Some servers send no deltas.
func (r *reader) mayHaveNewText(data []byte) bool {
	return bytes.Contains(data, []byte(`.delta"`)) || !r.hasBegun && bytes.Contains(data, []byte(`"response.output_item.done"`))
}

// parser is the memory for reader.parse, which idle streams do not keep.
type parser struct {
	pieces  []wire.Piece
	scratch []byte
}

// parsers has the parsers that are not in use.
var parsers = sync.Pool{New: func() any { return new(parser) }}

// parse adds the answer's text in a response or an event to the opening. If the data has only one piece of a model's
// output, parse returns the kind and the place of that piece.
func (r *reader) parse(data []byte) (only wire.Piece) {
	p := parsers.Get().(*parser)
	defer parsers.Put(p)
	p.pieces = r.wire.AppendPieces(p.pieces[:0], r.route, data, &p.scratch)
	defer clear(p.pieces)
	count := 0
	for i := range p.pieces {
		piece := &p.pieces[i]
		switch piece.Kind {
		case wire.PieceOther, wire.PieceTool, wire.PieceEnd:
			continue
		case wire.PieceUnreadable:
			r.hasUnreadable = true
		case wire.PieceText:
			r.addText(piece)
		}
		count++
		only = wire.Piece{Kind: piece.Kind, At: piece.At}
	}
	if count > 1 {
		return wire.Piece{}
	}
	return only
}

// addText adds a text to the opening, unless it belongs to another choice.
func (r *reader) addText(piece *wire.Piece) {
	if !r.hasBegun {
		r.hasBegun = true
		r.choice = piece.Channel.Group
	}
	if !r.hasChoices || piece.Channel.Group == r.choice {
		r.opening.add(piece.Text)
	}
}
