package turns

import (
	"slices"

	"andon/internal/wire/scan"
)

// Message says where a body has one message, and who has written it. The reader of a request lists all of them, and
// that list is the request's outline.
type Message struct {
	start, end int32
	author     author
}

type author uint8

const (
	unknownAuthor author = iota // The message has no role, as a tool call in the Responses API.
	modelAuthor
	callerAuthor // a user, a tool or the application
)

// NewMessage describes the message at a position. role is as the body spells it, and may be empty.
func NewMessage(at scan.Span, role string) Message {
	return Message{start: int32(at.Start), end: int32(at.End), author: findAuthor(role)}
}

func findAuthor(role string) author {
	switch role {
	case "":
		return unknownAuthor
	case "assistant", "model":
		return modelAuthor
	}
	return callerAuthor
}

// ReadOutlined finds the same texts as Read, but opens only the messages at both ends of the conversation. Called has
// the model's last tool calls, at most maxCalls of them. If the outline is empty or does not fit, it
// reads the whole body.
func (c *Conversation) ReadOutlined(body []byte, outline []Message, maxCalls int) {
	if len(outline) == 0 || int(outline[len(outline)-1].end) > len(body) {
		c.Read(body)
	} else {
		c.readEnds(body, outline, maxCalls)
	}
	c.Called = slices.Delete(c.Called, 0, max(len(c.Called)-maxCalls, 0))
}

func (c *Conversation) readEnds(body []byte, outline []Message, maxCalls int) {
	c.reset(false)
	for len(outline) > 0 && c.first == 0 {
		c.readMessage(body, outline[0])
		outline = outline[1:]
	}
	earlyCalls := len(c.Called)

	newestTurn := len(outline)
	for newestTurn > 0 && outline[newestTurn-1].author != modelAuthor {
		newestTurn--
	}
	for _, message := range outline[newestTurn:] {
		c.readMessage(body, message)
	}
	c.decodeTexts()

	var earlier Conversation
	for _, message := range slices.Backward(outline[:newestTurn]) {
		if len(c.Called)-earlyCalls >= maxCalls {
			return
		}
		if message.author != callerAuthor {
			earlier.reset(false)
			earlier.readMessage(body, message)
			c.Called = slices.Insert(c.Called, earlyCalls, earlier.Called...)
		}
	}
}

func (c *Conversation) readMessage(body []byte, m Message) {
	s := scan.New(body[m.start:m.end])
	defer s.Free()
	s.Loose()
	c.value(s, 1, false)
}
