package openai

import (
	"slices"

	"andon/internal/wire"
)

// messageText is the running text of a complete message that has several parts.
var messageText = wire.Channel{Group: wire.Name("text"), Text: wire.Name("parts")}

// spanning are the events, without ".delta" and ".done", whose text runs on from one content part
// of a message to the next, and ends with the item.
var spanning = [...]string{"response.output_text", "response.text", "agent.session.turn.output_text"}

func spansParts(event string) bool { return slices.Contains(spanning[:], event) }

// partText reports whether a piece is the text of a part, and not of an annotation. The messages
// of threads have it in "value".
func partText(p *wire.Piece) bool {
	return p.Kind == wire.PieceText && p.Whole() && (p.Channel.Group == messageText.Group || p.Channel.Group == wire.Name("value"))
}

// parts reads the content of a message. If several parts have text, they are one running text,
// as clients join them.
func (r *pieces) parts() {
	from, n := len(r.Dst), 0
	r.objects(part)
	for i := from; i < len(r.Dst); i++ {
		if partText(&r.Dst[i]) {
			n++
		}
	}
	if n < 2 {
		return
	}
	for i := from; i < len(r.Dst); i++ {
		if p := &r.Dst[i]; partText(p) {
			p.Channel = messageText
		}
	}
	r.End(messageText)
}

// separate makes the parts since from complete texts again. In an item that is added, they
// begin the running text that deltas continue.
func (r *pieces) separate(from int) {
	rest := slices.DeleteFunc(r.Dst[from:], func(p wire.Piece) bool { return p.Kind == wire.PieceEnd && p.Channel == messageText })
	for i := range rest {
		if rest[i].Channel == messageText {
			rest[i].Channel.Text = 0
		}
	}
	r.Dst = r.Dst[:from+len(rest)]
}
