package openai

import (
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// ServerEvent has the parts of a provider's event in a realtime session that the gateway
// needs. Its strings alias the event.
type ServerEvent struct {
	Type     string
	Response string // id of the response that it belongs to
	Item     string // id of the item
	Sound    bool   // it contains audio of the model
	Input    bool   // it repeats what the client has sent
	Usage    wire.Usage
	Used     bool // it has a usage
	Calls    int64
}

// ReadServerEvent reads an event from a provider. It returns false if data is not strict JSON.
func ReadServerEvent(data []byte, e *ServerEvent) bool {
	*e = ServerEvent{}
	s := scan.New(data)
	defer s.Free()
	if s.Kind() != '{' {
		return false
	}
	r := serverEvent{ServerEvent: e}
	s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			e.Type = s.Word()
		case "response_id":
			e.Response = s.Word()
		case "item_id":
			e.Item = s.Word()
		case "usage":
			e.usage(s)
		case "item":
			r.item(s)
		case "response":
			r.response(s)
		default:
			s.Skip()
		}
	})
	if s.End() != nil {
		return false
	}
	r.classify()
	return true
}

// serverEvent is the state for reading one event. The scanner is not a part of it, since that
// would move the caller's ServerEvent to the heap.
type serverEvent struct {
	*ServerEvent
	kind, role string // of the event's item
	audio      bool   // the content of an item has audio
}

// item reads the item that the event is about.
func (r *serverEvent) item(s *scan.Scanner) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "id":
			r.Item = s.Word()
		case "type":
			r.kind = s.Word()
		case "role":
			r.role = s.Word()
		case "content":
			r.content(s)
		default:
			s.Skip()
		}
	})
}

// response reads the response that the event is about.
func (r *serverEvent) response(s *scan.Scanner) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "id":
			r.Response = s.Word()
		case "usage":
			r.usage(s)
		case "output":
			s.Elements(func() { r.output(s) })
		default:
			s.Skip()
		}
	})
}

// output reads one item of a response's output.
func (r *serverEvent) output(s *scan.Scanner) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			if strings.HasSuffix(s.Word(), "_call") {
				r.Calls++
			}
		case "content":
			r.content(s)
		default:
			s.Skip()
		}
	})
}

// content looks for audio in the parts of an item.
func (r *serverEvent) content(s *scan.Scanner) {
	s.Elements(func() {
		s.Field("audio", func() { r.audio = s.Word() != "" || r.audio })
	})
}

// classify sets Sound and Input when the whole event has been read.
func (r *serverEvent) classify() {
	switch r.Type {
	case "response.output_audio.delta", "response.audio.delta", "session.output_audio.delta":
		r.Sound = true
	case "session.created", "session.updated", "transcription_session.created", "transcription_session.updated":
		r.Input = true
	case "conversation.item.created", "conversation.item.added", "conversation.item.done", "conversation.item.retrieved":
		switch r.kind {
		case "message":
			r.Input = r.role == "user" || r.role == "system" || r.role == "developer"
		case "function_call_output", "mcp_approval_response":
			r.Input = true
		}
	}
	r.Sound = r.Sound || r.audio && !r.Input
}

func (e *ServerEvent) usage(s *scan.Scanner) {
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	e.Used = counts(s, &e.Usage) || e.Used
}

// appendRealtime reads the texts in an event of a realtime session. Responses can be
// concurrent: all texts of one response get a group of their own, by its id.
func (api) appendRealtime(dst []wire.Piece, data []byte, scratch *[]byte) []wire.Piece {
	var e ServerEvent
	if !ReadServerEvent(data, &e) {
		return append(dst, wire.Piece{Kind: wire.PieceUnreadable, Fixed: true})
	}
	if e.Input {
		return dst
	}
	from := len(dst)
	r := pieces{wire.ReadPieces(dst, data, scratch)}
	r.object(answer)
	dst = r.Done(scratch)
	id := e.Response
	if id == "" {
		id = e.Item
	}
	group := wire.Name(id) &^ wire.Besides
	if e.Type == "response.output_item.done" && len(dst) > from && dst[len(dst)-1].Kind == wire.PieceEnd {
		item := dst[len(dst)-1].Channel.Group &^ wire.Besides
		for _, event := range spanning {
			dst = append(dst, wire.Piece{Kind: wire.PieceEnd, Channel: wire.Channel{Group: item, Text: wire.Name(event)}})
		}
	}
	kept := dst[:from]
	for _, p := range dst[from:] {
		if p.Kind == wire.PieceEnd && p.Channel.Text == 0 {
			continue // it would end the other items of the response, too
		}
		if !p.Whole() {
			p.Channel.Text += wire.Nth(p.Channel.Group &^ wire.Besides)
			if p.Channel.Text == 0 {
				p.Channel.Text = 1
			}
			p.Channel.Group = group | p.Channel.Group&wire.Besides
		}
		kept = append(kept, p)
	}
	if e.Type == "response.done" || e.Type == "conversation.item.input_audio_transcription.completed" {
		for _, g := range [...]uint32{group, group | wire.Besides} {
			kept = append(kept, wire.Piece{Kind: wire.PieceEnd, Channel: wire.Channel{Group: g}})
		}
	}
	return kept
}
