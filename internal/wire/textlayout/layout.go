// Package textlayout finds the text in the events of a stream without parsing them.
//
// A stream's events mostly differ only in their text. So one event is parsed, and those that follow are read at the
// place where it had its text. That reads only the text itself, and allocates nothing.
package textlayout

import (
	"bytes"

	"andon/internal/wire"
)

// maxPaddingChange is by how many bytes similar events may differ outside their text. Providers add random padding.
const maxPaddingChange = 96

// Layout says where an event has its text. The zero value fits no event.
type Layout struct {
	start   int      // of the text; 0: no layout is known
	framing int      // the event's length without the text
	before  [16]byte // the bytes before start
}

// Find returns the layout of an event whose data has its only text in this JSON string.
func Find(event, data []byte, text wire.Region) Layout {
	if text.End == 0 {
		return Layout{}
	}
	var l Layout
	offset := bytes.Index(event, data[:text.End])
	start := offset + text.Start + len(`"`)
	if offset < 0 || start < len(l.before) {
		return Layout{}
	}
	l.start = start
	l.framing = len(event) - (text.End - text.Start - len(`""`))
	copy(l.before[:], event[start-len(l.before):])
	return l
}

// Locate returns where an event has its text, without the quotes, and about how long that text is without its escapes.
// The length is 0 if the event has another layout.
func (l *Layout) Locate(event []byte) (text wire.Region, length int) {
	if l.start == 0 || len(event) <= l.start || string(event[l.start-len(l.before):l.start]) != string(l.before[:]) {
		return wire.Region{}, 0
	}
	encoded, decoded := measureString(event[l.start:])
	change := len(event) - encoded - l.framing
	if change > maxPaddingChange || change < -maxPaddingChange {
		return wire.Region{}, 0
	}
	return wire.Region{Start: l.start, End: l.start + encoded}, decoded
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
