package wire

import "strings"

// Speaker says from whom a piece of a request comes.
type Speaker uint8

// The speakers. A piece outside the conversation, such as a document or an unknown member, has none.
const (
	ByTools  Speaker = iota + 1 // it belongs to the definition of a tool
	BySystem                    // it belongs to the system prompt
	ByUser                      // it belongs to a user's message, a tool's result or a later system message
	ByModel                     // it belongs to an earlier response, or to a prefilled one
)

// MarkSpeaker sets the speaker of the pieces from an index on.
func (r *PieceReader) MarkSpeaker(from int, speaker Speaker) {
	for i := from; i < len(r.Dst); i++ {
		r.Dst[i].Speaker = speaker
	}
}

// markItem sets the speaker of the item that a realtime event adds to its session.
func (r *PieceReader) markItem(from int) {
	if isByModel(r.role, r.kind) {
		r.MarkSpeaker(from, ByModel)
	} else {
		r.MarkSpeaker(from, ByUser)
	}
}

// Conversation marks the speakers and the history in one list of messages.
//
// The history ends with the model's last message that other text follows. So the newest turn has all user messages and
// tool results since then, and a prefilled response at the end.
type Conversation struct {
	reader      *PieceReader
	next        int  // the first piece of the next message
	historyEnd  int  // the pieces before it are marked
	responseEnd int  // the end of the model's last message
	hasBegun    bool // a message other than the system prompt was read
	afterOutput bool // the last item is the output of a tool call
}

// BeginConversation must be called before the first message of a list is read.
func (r *PieceReader) BeginConversation() Conversation {
	return Conversation{reader: r, next: len(r.Dst), historyEnd: len(r.Dst), responseEnd: len(r.Dst)}
}

// AddMessage marks the pieces of the message that was just read. kind is its member "type", if it has one.
func (c *Conversation) AddMessage(role, kind string) {
	r := c.reader
	first := c.next
	c.next = len(r.Dst)
	// Some clients put each of several parallel calls directly before its output. All those outputs are new.
	mayBeParallel := c.afterOutput && role == "" && strings.HasSuffix(kind, "_call")
	c.afterOutput = strings.HasSuffix(kind, "_call_output") || kind == "function_result"
	isSystem := role == "system" || role == "developer"
	c.hasBegun = c.hasBegun || !isSystem
	switch {
	case !c.hasBegun:
		r.MarkSpeaker(first, BySystem)
	case isByModel(role, kind):
		r.MarkSpeaker(first, ByModel)
		if !mayBeParallel {
			c.responseEnd = len(r.Dst)
		}
	default:
		r.MarkSpeaker(first, ByUser)
		if !isSystem && hasText(r.Dst[first:]) {
			c.endHistory()
		}
	}
}

func (c *Conversation) endHistory() {
	for ; c.historyEnd < c.responseEnd; c.historyEnd++ {
		c.reader.Dst[c.historyEnd].IsHistory = true
	}
}

// isByModel reports whether a message or an item is part of a response.
func isByModel(role, kind string) bool {
	if role != "" {
		return role == "assistant" || role == "model"
	}
	return kind == "reasoning" || kind == "thought" || kind == "model_output" || strings.HasSuffix(kind, "_call")
}

func hasText(pieces []Piece) bool {
	for i := range pieces {
		if len(pieces[i].Text) > 0 {
			return true
		}
	}
	return false
}

// IsLatest reports whether a piece of a request is outside the system prompt, the definitions of tools and the history.
func (p *Piece) IsLatest() bool {
	return !p.IsHistory && p.Speaker != BySystem && p.Speaker != ByTools
}
