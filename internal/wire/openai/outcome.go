package openai

import (
	"bytes"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Outcome reads an answer of chat, completions or responses, or one of their events. In a
// stream it counts a tool call when its name is sent (chat) or its item is added (responses).
// An event that repeats the whole response does not count it again.
func (api) Outcome(rt wire.Route, data []byte, o *wire.Outcome) {
	tells := tellsChat
	if responding(rt) {
		tells = tellsResponse
	}
	if len(data) == 0 || data[0] == '[' || !tells(data, o) {
		return
	}
	s := scan.New(data)
	defer s.Free()
	if s.Kind() != '{' {
		return
	}
	r := outcome{s: s, o: o}
	if responding(rt) {
		r.event()
	} else {
		r.chat()
	}
}

// responding reports whether the answer of a route is a response, without choices.
func responding(rt wire.Route) bool { return strings.HasPrefix(rt.API, Responses) }

// tellsChat reports whether a chunk may have anything new for o.
func tellsChat(data []byte, o *wire.Outcome) bool {
	if o.ID == "" || o.Model == "" {
		return true
	}
	return bytes.Contains(data, []byte(`_call`)) || bytes.Contains(data, []byte(`"refusal"`)) || bytes.Contains(data, []byte(`"finish_reason":"`)) ||
		bytes.Contains(data, []byte(`"finish_reason": "`))
}

// tellsResponse does the same for responses. Most events are parts of texts, which are
// recognised by their first bytes.
func tellsResponse(data []byte, o *wire.Outcome) bool {
	const begin = `{"type":"response.`
	if bytes.HasPrefix(data, []byte(begin)) {
		name, _, _ := bytes.Cut(data[len(begin):min(len(data), len(begin)+80)], []byte{'"'})
		if bytes.HasSuffix(name, []byte(".delta")) && !bytes.HasPrefix(name, []byte("refusal")) {
			return false
		}
	}
	return bytes.Contains(data, []byte(`"response"`)) || bytes.Contains(data, []byte(`"item"`)) || bytes.Contains(data, []byte(`refusal`)) ||
		bytes.Contains(data, []byte(`"output"`)) || bytes.Contains(data, []byte(`"id"`))
}

// outcome is the state for reading one answer or event.
type outcome struct {
	s *scan.Scanner
	o *wire.Outcome

	typ   string // type of the event; "" for an answer
	calls int64
	paid  wire.PaidCalls
	no    bool // the model refuses
}

func (r *outcome) chat() {
	r.s.Members(func(name []byte) {
		switch string(name) {
		case "id":
			wire.Keep(&r.o.ID, r.s.Word())
		case "model":
			wire.Keep(&r.o.Model, r.s.Word())
		case "choices":
			r.s.Elements(r.answer)
		default:
			r.s.Skip()
		}
	})
	r.end()
}

// end adds the counts, if the whole data was valid.
func (r *outcome) end() {
	if r.s.Err() == nil {
		r.o.ToolCalls += r.calls
		r.o.Paid.Add(r.paid)
		r.o.Refusal = r.o.Refusal || r.no
	}
}

// answer reads one choice.
func (r *outcome) answer() {
	r.s.Members(func(name []byte) {
		switch string(name) {
		case "message", "delta":
			r.s.Members(r.said)
		case "finish_reason":
			r.o.SetFinish(r.s.Word())
		default:
			r.s.Skip()
		}
	})
}

// said reads a member of a message, or of a delta.
func (r *outcome) said(name []byte) {
	switch string(name) {
	case "refusal":
		r.no = r.s.Word() != "" || r.no
	case "tool_calls":
		r.s.Elements(r.called)
	case "function_call":
		r.called()
	default:
		r.s.Skip()
	}
}

// called reads one tool call, or a part of one.
func (r *outcome) called() {
	r.s.Members(func(name []byte) {
		switch string(name) {
		case "name":
			if r.s.Word() != "" {
				r.calls++
			}
		case "function", "custom":
			r.called()
		default:
			r.s.Skip()
		}
	})
}

// event reads a response, or an event of one.
func (r *outcome) event() {
	items, added := int64(0), int64(0)
	r.s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			r.typ = r.s.Word()
		case "response":
			r.s.Members(func(name []byte) {
				if !r.response(name) {
					r.s.Skip()
				}
			})
		case "output":
			r.s.Elements(r.item)
			items, r.calls = r.calls, 0
		case "item":
			r.item()
			added, r.calls = r.calls, 0
		case "part":
			r.part()
		case "delta", "refusal":
			if r.s.Kind() == '"' && r.typ != "" && !strings.HasPrefix(r.typ, "response.refusal") {
				r.s.Skip()
			} else if v := r.s.Word(); string(name) == "refusal" || strings.HasPrefix(r.typ, "response.refusal") {
				r.no = r.no || v != ""
			}
		default:
			if !r.response(name) {
				r.s.Skip()
			}
		}
	})
	switch r.typ {
	case "":
		r.calls = items
	case "response.output_item.added":
		r.calls = added
	}
	if r.typ != "" && r.typ != "response.output_item.done" { // Only a finished item shows whether it has a fee.
		r.paid = wire.PaidCalls{}
	}
	r.end()
}

// response reads a member of a response, and reports whether it was one of those for o.
// Members of events have other names.
func (r *outcome) response(name []byte) bool {
	o := r.o
	switch string(name) {
	case "id":
		wire.Keep(&o.ID, r.s.Word())
	case "model":
		wire.Keep(&o.Model, r.s.Word())
	case "status":
		wire.Keep(&o.Status, r.s.Word())
	case "conversation":
		if r.s.Kind() == '"' {
			wire.Keep(&o.Conversation, r.s.Word())
			break
		}
		r.s.Field("id", func() { wire.Keep(&o.Conversation, r.s.Word()) })
	default:
		return false
	}
	return true
}

// item reads one item of the output. The types of tool calls end in "_call".
func (r *outcome) item() {
	var kind, action string
	r.s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			kind = r.s.Word()
		case "action":
			r.s.Field("type", func() { action = r.s.Word() })
		case "container_id":
			wire.Keep(&r.o.Container, r.s.Word())
		case "environment":
			r.s.Field("container_id", func() { wire.Keep(&r.o.Container, r.s.Word()) })
		case "content":
			r.s.Elements(r.part)
		default:
			r.s.Skip()
		}
	})
	if strings.HasSuffix(kind, "_call") {
		r.calls++
		countPaidItem(&r.paid, kind, action)
	}
}

// part reads one part of a message.
func (r *outcome) part() {
	r.s.Field("type", func() { r.no = r.s.Word() == "refusal" || r.no })
}
