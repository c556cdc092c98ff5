package filter

import (
	"slices"

	"andon/correction"
	"andon/internal/wire"
)

// mostCalls is how many different tools of one answer are recorded.
const mostCalls = 64

// Calls are the tools that a streamed answer has called so far, each once. A Calls is immutable.
// The zero value is for the start of the answer.
type Calls struct {
	list []toolCall
	any  bool // it may have called any tool: there were too many, or an event could not be read
}

// toolCall is a tool's type or name.
type toolCall struct {
	kind    wire.PieceKind
	tool    correction.Features
	text    string
	channel wire.Channel // of a name that may continue in later events

	namespace   string
	isNamespace bool
}

// MayCall reports whether an event, framing included, may have the name of a tool that the answer
// calls. It is cheap, and false for nearly all events.
func MayCall(event []byte) bool { return wire.HasString(event, `"name"`) }

// With returns the calls with those in the pieces of the next event. It returns c itself if
// there is nothing new.
func (c *Calls) With(pieces []wire.Piece) *Calls {
	next := *c
	next.list = slices.Clip(next.list)
	for i := range pieces {
		switch p := &pieces[i]; p.Kind {
		case wire.PieceUnreadable:
			next.any = true
		case wire.PieceTool, wire.PieceToolName:
			next.add(toolCall{p.Kind, p.Tool, string(p.Text), p.Channel, p.Namespace, p.IsNamespace})
		}
	}
	if len(next.list) > mostCalls {
		next.list, next.any = nil, true
	}
	if len(next.list) == len(c.list) && next.any == c.any {
		return c
	}
	return &next
}

func (c *Calls) add(t toolCall) {
	if t.kind == wire.PieceTool || t.channel.Text == 0 {
		t.channel = wire.Channel{}
	} else {
		for _, have := range slices.Backward(c.list) {
			if have.channel == t.channel {
				if have.text != t.text { // else the provider repeats the name
					c.add(toolCall{kind: t.kind, tool: t.tool, text: t.text}) // or this is another call, with the same index
					t.text = have.text + t.text
				}
				break
			}
		}
		t.text = t.text[:min(len(t.text), maxName)]
	}
	if !slices.Contains(c.list, t) && !c.any {
		c.list = append(c.list, t)
	}
}

// Denies reports whether the guard forbids one of the calls, or may do so.
func (g *Guard) Denies(c *Calls) bool {
	if g == nil {
		return false
	}
	for _, t := range c.list {
		piece := wire.Piece{Kind: t.kind, Tool: t.tool, Text: []byte(t.text), Namespace: t.namespace, IsNamespace: t.isNamespace}
		if rule, _ := g.denied(&piece, nil); rule >= 0 {
			return true
		}
	}
	return c.any && len(g.tools) > 0
}

// Resume tells a stream that began in the middle of an answer which calls came before, since a
// tool's name may arrive in parts.
func (s *Stream) Resume(before *Calls) {
	if s.g == nil || s.hit != nil {
		return
	}
	for i := len(before.list) - 1; i >= 0; i-- { // the last one has the whole name so far
		if t := &before.list[i]; t.channel.Text != 0 && !has(s.channels, t.channel) {
			c := s.openChannel(t.kind, t.channel)
			c.tool = t.tool
			c.name = append(c.name, t.text...)
		}
	}
}
