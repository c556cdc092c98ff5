package interactions

import (
	"bytes"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire"
)

// The running texts of an interaction. The text of the model is one running text over all
// steps, as clients join it; so is its reasoning. Arguments are separate for each step.
var (
	sayText       = wire.Name("text")
	thinkText     = wire.Name("thought")
	argumentsText = wire.Name("arguments")
)

type pieces struct{ wire.PieceReader }

// AppendPieces reads interactions and the events of their streams.
func AppendPieces(dst []wire.Piece, data []byte, scratch *[]byte) []wire.Piece {
	bare := bytes.TrimSpace(data)
	if len(bare) == 0 {
		return dst
	}
	if string(bare) == "[DONE]" {
		return append(dst, wire.Piece{Kind: wire.PieceEnd, Channel: wire.Channel{Group: wire.EveryGroup}})
	}
	r := pieces{wire.ReadPieces(dst, data, scratch)}
	if r.S.Kind() == '{' {
		r.event()
	} else {
		r.Walk(0, wire.Channel{}, 0)
	}
	return r.Done(scratch)
}

// requested reports whether a member of an interaction repeats the request.
func requested(name []byte) bool {
	switch string(name) {
	case "input", "system_instruction", "tools", "generation_config", "agent_config", "response_format", "response_mime_type", "response_modalities",
		"safety_settings", "labels", "webhook_config", "environment", "cached_content", "agent":
		return true
	}
	return false
}

// event reads an interaction, or an event of one. No member name has a different meaning in
// the two.
func (r *pieces) event() {
	s := r.S
	s.Object()
	from := len(r.Dst)
	typ, index, indexed := "", uint32(0), false
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		kind := s.Kind()
		switch string(name) {
		case "event_type":
			typ = r.Token()
		case "index":
			index, indexed = r.Index(), true
		case "interaction":
			if kind == '{' {
				r.event()
			} else {
				r.Walk(0, wire.Channel{}, 0)
			}
		case "steps":
			r.steps()
		case "step":
			r.step(0)
		case "delta":
			r.delta()
		case "usage", "step_usage", "metadata":
			s.Skip()
		case "interaction_id", "previous_interaction_id", "environment_id", "continuation_token", "continuation_ids", "created", "updated":
			s.Skip()
		default:
			if kind == '"' && wire.Unsaid(name) || requested(name) {
				s.Skip()
			} else {
				r.Walk(wire.PieceOther, wire.Channel{}, 0)
			}
		}
	}
	if indexed && index > 0 {
		for i := from; i < len(r.Dst); i++ {
			if p := &r.Dst[i]; p.Channel.Text != 0 && p.Channel.Text != sayText && p.Channel.Text != thinkText {
				p.Channel.Text += wire.Nth(index) - wire.Nth(0)
			}
		}
	}
	if strings.HasPrefix(typ, "interaction.") { // its content was already sent by other events
		for i := from; i < len(r.Dst); i++ {
			r.Dst[i].Channel = wire.Channel{}
		}
	}
	switch typ {
	case "step.stop":
		r.End(wire.Channel{Text: argumentsText + wire.Nth(index)})
	case "interaction.completed":
		r.End(wire.Channel{Group: wire.EveryGroup})
	}
}

func (r *pieces) steps() {
	s := r.S
	if s.Kind() != '[' {
		r.Walk(wire.PieceText, wire.Channel{}, 0)
		return
	}
	s.Array()
	for n := uint32(0); s.Element(); n++ {
		r.step(n)
	}
}

// step reads the n-th step, complete or at its beginning.
func (r *pieces) step(n uint32) {
	s := r.S
	if s.Kind() != '{' {
		r.Walk(wire.PieceText, wire.Channel{}, 0)
		return
	}
	s.Object()
	from := len(r.Dst)
	typ := ""
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if string(name) == "type" {
			typ = r.Token()
		} else {
			r.member(name, n)
		}
	}
	if typ == "user_input" || typ == "system_input" { // it repeats the request
		r.Dst = r.Dst[:from]
		return
	}
	r.typed(typ, from)
}

// member reads a member of a step, or of a delta.
func (r *pieces) member(name []byte, n uint32) {
	s := r.S
	kind := s.Kind()
	switch string(name) {
	case "text":
		if r.String(wire.PieceText, wire.Channel{Text: sayText}, wire.Running) {
			return
		}
	case "content", "summary":
		r.content()
		return
	case "name", "server_name":
		if r.String(wire.PieceToolName, wire.Channel{}, wire.Fixed) {
			return
		}
	case "arguments":
		if !r.String(wire.PieceToolArguments, wire.Channel{Text: argumentsText + wire.Nth(n)}, wire.Running|wire.Fixed|wire.Coded) {
			r.Walk(wire.PieceToolArguments, wire.Channel{}, wire.Fixed|wire.Every)
		}
		return
	case "result":
		from := len(r.Dst)
		r.Walk(wire.PieceOther, wire.Channel{}, 0)
		r.Encoded(from)
		return
	}
	if kind == '"' && (wire.Unsaid(name) || string(name) == "mime_type") {
		s.Skip()
		return
	}
	r.Walk(wire.PieceOther, wire.Channel{}, 0)
}

// content reads a text, one content, or a list of them.
func (r *pieces) content() {
	s := r.S
	switch s.Kind() {
	case '[':
		s.Array()
		for s.Element() {
			r.content()
		}
	case '{':
		r.part()
	default:
		if !r.String(wire.PieceText, wire.Channel{Text: sayText}, wire.Running) {
			s.Skip()
		}
	}
}

// part reads one content. The data of pictures, audio and video is not text; that of a
// document may be.
func (r *pieces) part() {
	s := r.S
	s.Object()
	sealed := false
	data, dataEnd := 0, 0
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ := r.Token()
			sealed = sealed || typ == "image" || typ == "audio" || typ == "video"
		case "text":
			if !r.String(wire.PieceText, wire.Channel{Text: sayText}, wire.Running) {
				r.Walk(wire.PieceText, wire.Channel{}, 0)
			}
		case "data":
			data = len(r.Dst)
			r.Walk(wire.PieceOther, wire.Channel{}, 0)
			dataEnd = len(r.Dst)
		default:
			if s.Kind() == '"' && (wire.Unsaid(name) || string(name) == "mime_type") {
				s.Skip()
			} else {
				r.Walk(wire.PieceOther, wire.Channel{}, 0)
			}
		}
	}
	if sealed {
		r.Dst = slices.Delete(r.Dst, data, dataEnd)
	}
}

// delta reads what an event adds to a step.
func (r *pieces) delta() {
	s := r.S
	if s.Kind() != '{' {
		r.Walk(wire.PieceText, wire.Channel{Text: wire.Name("delta")}, wire.Running)
		return
	}
	s.Object()
	from := len(r.Dst)
	typ := ""
	data, dataEnd := 0, 0
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ = r.Token()
		case "data":
			data = len(r.Dst)
			r.Walk(wire.PieceOther, wire.Channel{}, 0)
			dataEnd = len(r.Dst)
		default:
			r.member(name, 0)
		}
	}
	if typ == "image" || typ == "audio" || typ == "video" {
		r.Dst = slices.Delete(r.Dst, data, dataEnd)
	}
	r.typed(typ, from)
}

// typed sets the kinds of the pieces of a step or delta by its type, and adds the tool call if
// it is one.
func (r *pieces) typed(typ string, from int) {
	switch typ {
	case "thought", "thought_summary":
		for i := from; i < len(r.Dst); i++ {
			if p := &r.Dst[i]; p.Kind == wire.PieceText {
				p.Kind = wire.PieceReasoning
				if p.Channel.Text == sayText {
					p.Channel.Text = thinkText
				}
			}
		}
		return
	case "text_annotation_delta", "image_annotation_delta", "thought_signature", "arguments_delta":
		return // of a step whose beginning had its type
	}
	f := toolOf(typ)
	for i := from; i < len(r.Dst); i++ {
		if p := &r.Dst[i]; p.Kind == wire.PieceToolName {
			if p.Tool = f; f == 0 {
				p.Kind, p.Fixed = wire.PieceOther, false
			}
		}
	}
	if f != 0 {
		r.Tool(named(typ), f|correction.Tools)
	}
}
