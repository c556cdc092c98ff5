package anthropic

import (
	"bytes"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Outcome reads a message, or an event of one. It counts a tool call when its block begins.
func (api) Outcome(rt wire.Route, data []byte, o *wire.Outcome) {
	if rt.API == Complete {
		completion(data, o)
		return
	}
	if rt.Op == wire.OpCountTokens || len(data) == 0 || data[0] == '[' || !tells(data) {
		return
	}
	s := scan.New(data)
	defer s.Free()
	if s.Kind() != '{' {
		return
	}
	r := outcome{s: s, o: o}
	r.message(true)
	if s.Err() == nil {
		o.ToolCalls += r.calls
		o.Paid.Add(r.paid)
	}
}

// tells reports whether an event may have any outcome. Most events are parts of texts, which
// are recognised by their first bytes.
func tells(data []byte) bool {
	for _, begin := range [...]string{`{"type":"content_block_delta"`, `{"type": "content_block_delta"`, `{"type":"ping"`, `{"type": "ping"`} {
		if bytes.HasPrefix(data, []byte(begin)) {
			return false
		}
	}
	return bytes.Contains(data, []byte(`"message_`)) || bytes.Contains(data, []byte(`"content_block"`)) || bytes.Contains(data, []byte(`"content"`)) ||
		bytes.Contains(data, []byte(`"message"`))
}

// outcome is the state for reading one message or event.
type outcome struct {
	s *scan.Scanner
	o *wire.Outcome

	calls int64
	paid  wire.PaidCalls
}

// message reads a message, the changes to it at its end, or an event with either.
func (r *outcome) message(outer bool) {
	s, o := r.s, r.o
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "id":
			wire.Keep(&o.ID, r.s.Word())
		case "model":
			wire.Keep(&o.Model, r.s.Word())
		case "stop_reason":
			o.SetFinish(r.s.Word())
		case "container":
			r.container()
		case "message", "delta":
			if outer {
				r.message(false)
			} else {
				s.Skip()
			}
		case "content_block":
			r.block()
		case "content":
			s.Elements(r.block)
		default:
			s.Skip()
		}
	}
}

func (r *outcome) container() {
	s := r.s
	if s.Kind() != '{' {
		wire.Keep(&r.o.Container, s.Word())
		return
	}
	s.Field("id", func() { wire.Keep(&r.o.Container, s.Word()) })
}

// block reads one block, and counts it if it calls a tool of the caller, the provider or an
// MCP server.
func (r *outcome) block() {
	s := r.s
	var kind, tool string
	s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			kind = s.Word()
		case "name":
			tool = s.Word()
		default:
			s.Skip()
		}
	})
	if strings.HasSuffix(kind, "tool_use") {
		r.calls++
	}
	if kind == "server_tool_use" {
		r.paid.Count(tool)
	}
}
