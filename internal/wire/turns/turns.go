// Package turns reads from the body of a request what its user has written, and which tools the
// model has called in earlier turns. It reads the bodies of all wires, and leaves out system
// prompts, the model's own texts and the results of tools.
//
// Of a body that it does not understand, it returns what it has found.
package turns

import (
	"strings"

	"andon/internal/wire/scan"
)

// Conversation is what a body holds. Its texts alias the body or its own memory, and are valid
// until the next Read.
type Conversation struct {
	Texts  [][]byte // the user's first turn, and the newest if that is another
	Called []string // names of the tools that were called, in order

	quoted [][]byte // Texts as JSON strings
	first  int      // how many of them are the first turn; 0 while it goes on
	plain  []byte
	all    bool // see ReadAll
}

// deepest limits the nesting that is read within a message.
const deepest = 6

// Read reads a body, and reuses the memory of c.
func (c *Conversation) Read(body []byte) { c.read(body, false) }

// ReadAll is like Read, but keeps the texts of all the user's turns.
func (c *Conversation) ReadAll(body []byte) { c.read(body, true) }

func (c *Conversation) reset(all bool) {
	*c = Conversation{all: all, Texts: c.Texts[:0], Called: c.Called[:0], quoted: c.quoted[:0], plain: c.plain[:0]}
}

func (c *Conversation) read(body []byte, all bool) {
	c.reset(all)
	s := scan.New(body)
	defer s.Free()
	s.Loose()
	if s.Kind() != '{' {
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "messages", "contents", "input", "prompt", "item", "response": // The last two are in realtime events.
			c.value(s, 0, false)
		default:
			s.Skip()
		}
	}
	c.decodeTexts()
}

func (c *Conversation) decodeTexts() {
	for _, q := range c.quoted {
		from := len(c.plain)
		c.plain = scan.AppendText(c.plain, q)
		c.Texts = append(c.Texts, c.plain[from:])
	}
}

// value reads a list of messages, a message, or a part of one. call says that an object here is
// the call of a tool.
func (c *Conversation) value(s *scan.Scanner, depth int, call bool) {
	switch kind := s.Kind(); {
	case kind == '"':
		if at := s.Skip(); s.Err() == nil {
			c.quoted = append(c.quoted, s.Bytes(at))
		}
	case kind == '[' && depth < deepest:
		for s.Array(); s.Element(); {
			c.value(s, depth+1, call)
		}
	case kind == '{' && depth < deepest:
		c.object(s, depth, call)
	default:
		s.Skip()
	}
}

func (c *Conversation) object(s *scan.Scanner, depth int, call bool) {
	from := len(c.quoted)
	var role, kind, tool string
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "content", "parts", "text", "guardContent":
			c.value(s, depth+1, false)
		case "tool_calls", "function", "custom", "function_call", "functionCall", "toolUse":
			c.value(s, depth+1, true)
		case "input":
			if depth == 0 { // Deeper, it holds the arguments of a tool call.
				c.value(s, 1, false)
			} else {
				s.Skip()
			}
		case "role":
			role = s.Word()
		case "type":
			kind = s.Word()
		case "name":
			tool = s.Word()
		default:
			s.Skip()
		}
	}
	call = call || strings.HasSuffix(kind, "_call") || strings.HasSuffix(kind, "tool_use")
	if call && tool != "" {
		c.Called = append(c.Called, tool)
	}
	if call || role != "" && role != "user" || strings.HasSuffix(kind, "_result") || kind == "reasoning" {
		c.quoted = c.quoted[:from]
	}
	if !c.all && findAuthor(role) == modelAuthor { // the user's turn is over
		if c.first == 0 {
			c.first = len(c.quoted)
		}
		c.quoted = c.quoted[:c.first]
	}
}
