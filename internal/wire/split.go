package wire

import "strings"

// partsText identifies the running text of a list of parts that Walk has found.
var partsText = Name("parts") &^ Besides

// partTextMember is what the member "text" of a part adds to the channel of its list.
var partTextMember = Name("text")

// listItem is what Walk has learned about an element of a list.
type listItem struct {
	index   uint32 // its member "index"
	indexed bool
	typ     string
	text    int // offset of its member "text", if that is a string
}

// note looks at the member whose value is next, and leaves it unread.
func (e *listItem) note(r *PieceReader, name []byte) {
	if string(name) == "text" && r.S.Kind() == '"' {
		e.text = r.S.Offset()
	}
}

// part reports whether the element is a text part of a message or of a tool's result. Gemini's
// parts have no type, and are known by the name of their list.
func (e *listItem) part(named bool) bool {
	return e.text > 0 && (strings.HasSuffix(e.typ, "text") || named && e.typ == "")
}

// walkList reads a list; named means that its name is "parts". If several elements are text
// parts, they are one running text, wherever the list is.
func (r *PieceReader) walkList(kind PieceKind, ch Channel, mode Mode, named bool) {
	s := r.S
	joined := Channel{Group: partsText, Text: partsText + Nth(uint32(s.Offset()))}
	first, several := -1, false
	s.Array()
	for n := uint32(0); s.Element(); n++ {
		from := len(r.Dst)
		e := r.walk(kind, ch, mode)
		if !e.indexed {
			e.index = n
		}
		r.Shift(from, Channel{Text: Nth(e.index)})
		if mode&(Running|Schema) != 0 || !e.part(named) {
			continue
		}
		for i := from; i < len(r.Dst); i++ {
			switch {
			case r.Dst[i].At.Start != e.text:
			case first < 0:
				first = i
			default:
				r.Dst[first].Channel, r.Dst[i].Channel, several = joined, joined, true
			}
		}
	}
	if several {
		r.End(joined)
	}
}

// Content reads the content of a message or a delta as running text. If it is a list, each part
// continues the text of the part before it, whatever its index is. A string and the text of a
// part are the same running text, because a stream can change from one form to the other.
func (r *PieceReader) Content(kind PieceKind, ch Channel, mode Mode) {
	from := len(r.Dst)
	if mode |= Running; r.S.Kind() != '[' {
		r.walk(kind, ch, mode)
	} else {
		r.S.Array()
		for r.S.Element() {
			r.walk(kind, ch, mode)
		}
	}
	if ch.Text == 0 { // a string would be a complete text
		return
	}
	for i := from; i < len(r.Dst); i++ {
		if p := &r.Dst[i]; p.Channel == (Channel{Group: ch.Group, Text: ch.Text + partTextMember}) {
			p.Channel = ch
		}
	}
}
