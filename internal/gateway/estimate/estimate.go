// Package estimate counts the output tokens of a response that reports no usage, from the length of its text.
// The text includes reasoning, refusals and tool calls.
//
// Most events of a stream are measured without parsing; see package textlayout.
package estimate

import (
	"bytes"
	"sync"

	"andon/internal/wire"
	"andon/internal/wire/textlayout"
	"andon/internal/wire/wires"
)

// BytesPerToken is the assumed length of a token.
const BytesPerToken = 4

// Text measures the text of one response. The zero value is ready. It is not safe for concurrent use.
type Text struct {
	bytes   int64
	events  int64 // Each event with text has at least one token.
	unknown int64 // bytes of strings that may be text. They count if the response has no other.

	layout       textlayout.Layout
	itemHasDelta bool // the current output item has sent its text in deltas
}

// Tokens returns the estimate.
func (t *Text) Tokens() int64 {
	if !t.HasText() {
		return countTokens(t.unknown)
	}
	return max(t.events, countTokens(t.bytes))
}

// HasText reports whether any text was counted.
func (t *Text) HasText() bool { return t.bytes > 0 }

// Clear sets the estimate to zero, for example because the provider has reported the usage so far.
func (t *Text) Clear() { *t = Text{layout: t.layout, itemHasDelta: t.itemHasDelta} }

func countTokens(bytes int64) int64 { return (bytes + BytesPerToken - 1) / BytesPerToken }

// AddBytes counts n bytes as text, for a part of a response that cannot be parsed.
func (t *Text) AddBytes(n int) { t.bytes += int64(n) }

// AddBody counts a whole response that is not a stream.
func (t *Text) AddBody(w wire.Wire, rt wire.Route, body []byte) {
	found := findText(w, rt, body)
	t.bytes += found.bytes
	t.unknown += found.unknown
	if found.unreadable {
		t.AddBytes(len(body))
	}
}

// AddSimilarEvent counts an event that has the layout of the last one that AddEvent counted. If it reports false,
// it has counted nothing, and the event has to be passed to AddEvent.
func (t *Text) AddSimilarEvent(event []byte) bool {
	_, length := t.layout.Locate(event)
	if length == 0 {
		return false
	}
	t.countEvent(int64(length))
	return true
}

// AddEvent counts an event of a stream, and reports whether it has new text. data is the JSON in the event.
func (t *Text) AddEvent(w wire.Wire, rt wire.Route, event, data []byte) bool {
	if sendsDeltas(rt) && !bytes.Contains(data, []byte(`.delta"`)) {
		return t.addRepetition(w, rt, data)
	}
	found := findText(w, rt, data)
	if found.bytes == 0 {
		t.unknown += found.unknown
		return false
	}
	t.countEvent(found.bytes)
	t.layout = textlayout.Find(event, data, found.only)
	return true
}

// sendsDeltas reports whether a route's streams have new text in events whose type ends in ".delta", and repeat it
// in others.
func sendsDeltas(rt wire.Route) bool { return wires.RepeatsText(rt) || rt.Upgrade }

// addRepetition counts a finished output item that had no deltas, as some servers send their tool calls.
func (t *Text) addRepetition(w wire.Wire, rt wire.Route, data []byte) bool {
	if !bytes.Contains(data, []byte(`"response.output_item.done"`)) {
		return false
	}
	if t.itemHasDelta {
		t.itemHasDelta = false
		return false
	}
	found := findText(w, rt, data)
	t.bytes += found.bytes
	return found.bytes > 0
}

func (t *Text) countEvent(bytes int64) {
	t.bytes += bytes
	t.events++
	t.itemHasDelta = true
}

// foundText describes the text in a response or an event.
type foundText struct {
	bytes      int64
	unknown    int64       // bytes of other strings
	only       wire.Region // the JSON string that has all the text; zero if there is no such string
	unreadable bool
}

// parser is the memory for findText, which idle streams do not keep.
type parser struct {
	pieces  []wire.Piece
	scratch []byte
}

var parsers = sync.Pool{New: func() any { return new(parser) }}

func findText(w wire.Wire, rt wire.Route, data []byte) (found foundText) {
	p := parsers.Get().(*parser)
	defer parsers.Put(p)
	p.pieces = w.AppendPieces(p.pieces[:0], rt, data, &p.scratch)
	defer clear(p.pieces)
	var last *wire.Piece
	for i := range p.pieces {
		piece := &p.pieces[i]
		switch {
		case piece.Kind == wire.PieceUnreadable:
			found.unreadable = true
		case piece.Spelled || len(piece.Text) == 0 || piece.Kind == wire.PieceTool:
		case piece.Kind == wire.PieceOther:
			found.unknown += int64(len(piece.Text))
		case last == nil:
			found.bytes = int64(len(piece.Text))
			found.only = piece.At
			last = piece
		case !repeatsReasoning(last, piece):
			found.bytes += int64(len(piece.Text))
			found.only = wire.Region{}
			last = piece
		}
	}
	return found
}

// repeatsReasoning reports whether a server has sent the same reasoning in two fields.
func repeatsReasoning(first, second *wire.Piece) bool {
	return second.Kind == wire.PieceReasoning && first.Channel.Group == second.Channel.Group && bytes.Equal(first.Text, second.Text)
}
