package wire

import (
	"reflect"
	"slices"

	"andon/internal/wire/scan"
	"andon/internal/wire/turns"
)

// An agent sends its history again with every request, and most of those messages tell a reader nothing new. So a
// body is divided into passages of whole messages. If reading a passage has left the envelope as it was, a later body
// may skip that passage, provided that all its bytes up to the end of the passage are the same. No list of harmless
// messages is needed, because the same bytes always give the same envelope.

// A passage ends with the first message at which it has passageBytes, within these limits on its messages.
const (
	passageBytes       = 8 << 10
	minPassageMessages = 4
	maxPassageMessages = 32
)

// maxNewPassages is how many passages one body can add to a History. That is more than a usual turn brings, and it
// keeps the cost low for a conversation that is never sent again.
const maxNewPassages = 3

// A History knows the passages of earlier bodies on the same route. It follows one body from its first byte on.
type History interface {
	// Advance moves past the next bytes of the body, which were read. If skippable is not nil, it describes them.
	Advance(read []byte, skippable *Passage)

	// Recall moves past the passage at the start of rest and returns it, if an earlier body had the same bytes from
	// its beginning to the end of that passage. Otherwise it returns nil.
	Recall(rest []byte) *Passage
}

// A Passage is all that some consecutive messages have added to an envelope. It has no text, and never changes.
type Passage struct {
	Size int // in bytes

	outline   []turns.Message
	lastTurn  TurnBlocks
	unthought bool
}

// passageReader divides one list of messages into passages.
type passageReader struct {
	history History
	start   int      // the offset of the current passage
	before  Envelope // as it was at that offset
	added   int      // passages that this body has added to the history
}

// beginPassages uses up e.History, which can follow only one list of messages. It returns nil if there is none.
func (e *Envelope) beginPassages() *passageReader {
	if e.History == nil {
		return nil
	}
	r := &passageReader{history: e.History}
	e.History = nil
	return r
}

// endMessage is called after each valid message. If that completes a passage, it skips the known ones that follow.
func (r *passageReader) endMessage(s *scan.Scanner, e *Envelope) {
	read := s.Bytes(Region{Start: r.start, End: s.Offset()})
	messages := e.Messages - r.before.Messages
	isComplete := messages >= maxPassageMessages || messages >= minPassageMessages && len(read) >= passageBytes
	hasOutline := int64(len(e.Outline)) == e.Messages
	isNewest := len(s.Rest()) < passageBytes/2 // The last messages often change, because cache_control moves.
	if !isComplete || isNewest || !hasOutline || r.added == maxNewPassages {
		return
	}
	skippable := r.describePassage(e, len(read))
	if skippable != nil {
		r.added++
	}
	r.history.Advance(read, skippable)
	for {
		known := r.history.Recall(s.Rest())
		if known == nil {
			break
		}
		s.SkipKnownElements(len(known.outline), known.Size)
		known.addTo(e)
	}
	r.start = s.Offset()
	r.before = *e
}

// describePassage returns the passage that has just been read, or nil if skipping it would give another envelope.
func (r *passageReader) describePassage(e *Envelope, size int) *Passage {
	if r.start == 0 { // The first passage includes the members before the messages.
		return nil
	}
	p := &Passage{
		Size:      size,
		outline:   slices.Clone(e.Outline[len(r.before.Outline):]),
		lastTurn:  e.lastTurn,
		unthought: e.Unthought,
	}
	p.addTo(&r.before)
	r.before.Outline = e.Outline // They are equal, and comparing them would take quadratic time.
	if !reflect.DeepEqual(&r.before, e) {
		return nil
	}
	return p
}

func (p *Passage) addTo(e *Envelope) {
	e.Messages += int64(len(p.outline))
	e.Outline = append(e.Outline, p.outline...)
	e.lastTurn = p.lastTurn
	e.Unthought = p.unthought
}
