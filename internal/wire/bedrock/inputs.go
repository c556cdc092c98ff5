package bedrock

import (
	"encoding/base64"

	"andon/internal/wire"
)

// inputText identifies the running text of a message.
var inputText = wire.Name("input")

// inputs reads the texts of a Converse request.
type inputs struct{ wire.PieceReader }

// AppendInputs appends the texts of a request, for input filters.
func (api) AppendInputs(dst []wire.Piece, rt wire.Route, body []byte, scratch *[]byte) []wire.Piece {
	if rt.API == Invoke {
		return appendVendorInputs(dst, rt, body, scratch)
	}
	r := inputs{wire.ReadPieces(dst, body, scratch)}
	r.UseSeen(rt.Seen)
	if r.S.Kind() != '{' {
		r.Unreadable()
	} else if rt.API == Converse {
		r.readRequest()
	} else {
		r.S.Field("input", func() { r.readCounted(rt) })
	}
	return r.Done(scratch)
}

func appendVendorInputs(dst []wire.Piece, rt wire.Route, body []byte, scratch *[]byte) []wire.Piece {
	vendor, own := findVendorAPI(rt)
	if vendor == nil {
		return append(dst, unreadable)
	}
	own.Seen = rt.Seen
	return vendor.AppendInputs(dst, own, body, scratch)
}

// readCounted reads the request whose tokens are to be counted. The texts of one in Base64 cannot be redacted.
func (r *inputs) readCounted(rt wire.Route) {
	s := r.S
	s.Members(func(name []byte) {
		if string(name) != "invokeModel" {
			r.readRequest()
			return
		}
		s.Field("body", func() {
			request, err := base64.StdEncoding.DecodeString(r.Token())
			if err != nil {
				r.Unreadable()
			}
			from := len(r.Dst)
			r.Dst = appendVendorInputs(r.Dst, rt, request, new([]byte))
			for i := from; i < len(r.Dst); i++ {
				p := &r.Dst[i]
				p.Fixed, p.At, p.Signed, p.Instead = true, wire.Region{}, wire.Region{}, ""
			}
		})
	})
}

func (r *inputs) readRequest() {
	s := r.S
	s.Members(func(name []byte) {
		text := wire.Channel{Group: wire.Name(name), Text: inputText}
		from := len(r.Dst)
		switch string(name) {
		case "messages":
			r.readMessages(text)
		case "system":
			r.readValue(text)
			r.MarkSpeaker(from, wire.BySystem)
		case "toolConfig":
			s.Field("tools", func() { r.Walk(wire.PieceOther, wire.Channel{}, wire.Fixed|wire.Every|wire.Schema) })
			r.MarkSpeaker(from, wire.ByTools)
		case "outputConfig":
			r.Walk(wire.PieceOther, wire.Channel{}, wire.Fixed|wire.Every|wire.Schema)
		case "additionalModelRequestFields":
			s.Members(func([]byte) { r.Walk(wire.PieceOther, wire.Channel{}, wire.Fixed|wire.Every|wire.Schema) })
		case "guardrailConfig", "performanceConfig", "projectIdentifier", "requestMetadata", "serviceTier": // The model does not see these.
			s.Skip()
		default:
			r.Walk(wire.PieceOther, wire.Channel{}, wire.Fixed)
		}
	})
}

// readMessages makes each message one running text, and marks those up to the model's last turn as past.
func (r *inputs) readMessages(list wire.Channel) {
	s := r.S
	from, past, n := len(r.Dst), len(r.Dst), uint32(0)
	if s.Kind() != '[' {
		r.readValue(list)
		return
	}
	conversation := r.BeginConversation()
	s.Elements(func() {
		text, role := wire.Channel{Group: list.Group + wire.Nth(n), Text: inputText}, ""
		r.ReadPart(list.Group, func() bool {
			s.Members(func(name []byte) {
				if string(name) == "role" {
					role = r.Token()
				} else {
					r.readValue(text)
				}
			})
			return true
		})
		conversation.AddMessage(role, "")
		if n++; role == "assistant" {
			past = len(r.Dst)
		}
		r.End(text) // Filters keep only so many texts open.
	})
	for i := from; i < past; i++ {
		r.Dst[i].Past = true
	}
}

// readValue reads a list of blocks, a block, or a value inside of one.
func (r *inputs) readValue(text wire.Channel) {
	switch s := r.S; s.Kind() {
	case '"':
		r.String(wire.PieceText, text, wire.Running)
	case '[':
		s.Elements(func() { r.readValue(text) })
	case '{':
		r.readObject(text)
	default:
		s.Skip()
	}
}

// readObject reads a block, or an object inside of one. Claude rejects reasoning that differs from what it has signed,
// so a redaction there replaces the whole block.
func (r *inputs) readObject(text wire.Channel) {
	s := r.S
	start, from, isReasoning := s.Offset(), len(r.Dst), false
	s.Members(func(name []byte) {
		isReasoning = isReasoning || string(name) == "reasoningContent"
		r.readMember(name, text)
	})
	for i := from; isReasoning && i < len(r.Dst); i++ {
		r.Dst[i].Signed, r.Dst[i].Instead = wire.Region{Start: start, End: s.Offset()}, wire.UnthoughtBlock
	}
}

func (r *inputs) readMember(name []byte, text wire.Channel) {
	s, from := r.S, len(r.Dst)
	switch string(name) {
	case "text", "content":
		r.readValue(text)
	case "input":
		r.Walk(wire.PieceToolArguments, wire.Channel{}, wire.Every)
	case "json":
		r.Walk(wire.PieceOther, wire.Channel{}, wire.Every)
	case "toolResult":
		r.readValue(text)
		r.Encoded(from)
	case "bytes":
		r.DecodeText(text)
	case "toolUseId", "signature", "redactedContent", "format", "status", "type", "qualifiers", "cachePoint":
		s.Skip()
	default:
		if !r.String(wire.PieceOther, wire.Channel{}, wire.Fixed) {
			r.readValue(text)
		}
	}
}
