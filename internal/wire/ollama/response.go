package ollama

import (
	"bytes"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// hasCounts reports whether data may be the last line of a stream, or a whole response, with token counts.
func hasCounts(data []byte) bool { return bytes.Contains(data, []byte(`eval_count"`)) }

// Usage reads the token counts, which are members of the response itself.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) (found bool) {
	if rt.Op == wire.OpCountTokens || !hasCounts(data) {
		return false
	}
	s := scan.New(data)
	defer s.Free()
	var counts wire.Usage
	s.Members(func(name []byte) {
		switch string(name) {
		case "prompt_eval_count":
			counts.Input, found = s.Number(), true
		case "eval_count":
			counts.Output, found = s.Number(), true
		default:
			s.Skip()
		}
	})
	u.Most(&counts)
	return found
}

// Outcome reads the model, why the response ended, and its tool calls, each of which is complete in one line.
func (api) Outcome(_ wire.Route, data []byte, o *wire.Outcome) {
	s := scan.New(data)
	defer s.Free()
	var readMember func(name []byte)
	readMember = func(name []byte) {
		switch string(name) {
		case "model":
			wire.Keep(&o.Model, s.Word())
		case "done_reason":
			wire.Keep(&o.Status, s.Word())
		case "message":
			s.Members(readMember)
		case "tool_calls":
			s.Elements(func() { o.ToolCalls++; s.Skip() })
		default:
			s.Skip()
		}
	}
	s.Members(readMember)
}

// Troubled is also true for the line with the token counts, so that the gateway reads that line of a stream.
func (api) Troubled(data []byte) bool { return wire.Unusual(data, `rror"`, "null") || hasCounts(data) }

// Trouble reads an error. Ollama has no safety refusals of its own.
func (api) Trouble(_ wire.Route, data []byte) (t wire.Trouble) {
	s := scan.New(data)
	defer s.Free()
	var failure wire.ProviderError
	s.Field("error", func() { failure.Read(s) })
	failure.AddTo(&t)
	return t
}

type pieces struct {
	wire.PieceReader
	done bool
}

// AppendPieces reads a line of a stream, or a whole response, which has the same form.
func (api) AppendPieces(dst []wire.Piece, _ wire.Route, data []byte, scratch *[]byte) []wire.Piece {
	if len(bytes.TrimSpace(data)) == 0 {
		return dst
	}
	r := pieces{PieceReader: wire.ReadPieces(dst, data, scratch)}
	if r.readObject(); r.done {
		r.End(wire.Channel{Group: wire.EveryGroup})
	}
	return r.Done(scratch)
}

// readObject reads a response, or the message in it.
func (r *pieces) readObject() {
	s := r.S
	if s.Kind() != '{' {
		r.Walk(wire.PieceText, wire.Channel{}, 0)
		return
	}
	s.Members(func(name []byte) {
		running := wire.Channel{Text: wire.Name(name)}
		switch string(name) {
		case "message":
			r.readObject()
		case "content", "response":
			r.Walk(wire.PieceText, running, wire.Running)
		case "thinking":
			r.Walk(wire.PieceReasoning, running, wire.Running)
		case "tool_calls":
			if s.Array() {
				for s.Element() {
					r.readToolCall()
					r.Tool("function", correction.FunctionTools)
				}
			}
		case "logprobs":
			r.Tokens(running)
		case "done":
			r.done = s.Flag()
		case "model", "role", "created_at", "done_reason", "image", "images":
			s.Skip()
		default:
			if !r.ReadTokenIDs(name) {
				r.Walk(wire.PieceOther, wire.Channel{}, 0)
			}
		}
	})
}

// readToolCall reads a tool call, or the function in it.
func (r *pieces) readToolCall() {
	s := r.S
	if !s.Object() {
		return
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch from := len(r.Dst); {
		case string(name) == "function":
			r.readToolCall()
		case string(name) == "id":
			s.Skip()
		case string(name) == "name" && r.String(wire.PieceToolName, wire.Channel{}, wire.Fixed):
			if len(r.Dst) > from {
				r.Dst[from].Tool = correction.Tools | correction.FunctionTools
			}
		default:
			r.Walk(wire.PieceToolArguments, wire.Channel{}, wire.Fixed|wire.Every)
		}
	}
}
