// Package estimate counts the output tokens of a response that reports no usage, from the length of its text.
// The text includes reasoning, refusals and tool calls.
//
// A stream's events mostly differ only in their text. So one event is parsed, and those that follow are measured at
// the place where it had its text. That reads only the text itself, and allocates nothing.
package estimate

import (
	"bytes"
	"sync"

	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// BytesPerToken is the assumed length of a token.
const BytesPerToken = 4

// maxPaddingChange is by how many bytes similar events may differ outside their text. Providers add random padding.
const maxPaddingChange = 96

// Text measures the text of one response. The zero value is ready. It is not safe for concurrent use.
type Text struct {
	bytes   int64
	events  int64 // Each event with text has at least one token.
	unknown int64 // bytes of strings that may be text. They count if the response has no other.

	layout       layout
	itemHasDelta bool // the current output item has sent its text in deltas
}

// layout says where an event has its text.
type layout struct {
	start   int      // of the text; 0: no layout is known
	framing int      // the event's length without the text
	before  [16]byte // the bytes before start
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
	l := &t.layout
	if l.start == 0 || len(event) <= l.start || string(event[l.start-len(l.before):l.start]) != string(l.before[:]) {
		return false
	}
	encoded, decoded := measureString(event[l.start:])
	change := len(event) - encoded - l.framing
	if decoded == 0 || change > maxPaddingChange || change < -maxPaddingChange {
		return false
	}
	t.countEvent(int64(decoded))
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
	t.layout = findLayout(event, data, found.only)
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

// findLayout returns the layout of an event whose data has its only text in this JSON string.
func findLayout(event, data []byte, text wire.Region) layout {
	if text.End == 0 {
		return layout{}
	}
	var l layout
	offset := bytes.Index(event, data[:text.End])
	start := offset + text.Start + len(`"`)
	if offset < 0 || start < len(l.before) {
		return layout{}
	}
	l.start = start
	l.framing = len(event) - (text.End - text.Start - len(`""`))
	copy(l.before[:], event[start-len(l.before):])
	return l
}

// measureString returns the length of the JSON string that data continues, with and without its escapes.
// The second length is approximate for \u escapes. Both are 0 if the string does not end.
func measureString(data []byte) (encoded, decoded int) {
	for ; encoded < len(data); encoded++ {
		switch data[encoded] {
		case '"':
			return encoded, decoded
		case '\\':
			encoded++
			if encoded < len(data) && data[encoded] == 'u' {
				encoded += len("0000")
				decoded++
			}
		}
		decoded++
	}
	return 0, 0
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
