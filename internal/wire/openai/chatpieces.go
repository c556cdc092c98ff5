package openai

import "andon/internal/wire"

// choices reads the choices of a chat or a legacy completion.
func (r *pieces) choices() {
	s := r.S
	if s.Kind() != '[' {
		r.Walk(wire.PieceText, wire.Channel{}, 0)
		return
	}
	s.Array()
	for s.Element() {
		if s.Kind() != '{' {
			r.Walk(wire.PieceText, wire.Channel{}, 0)
			continue
		}
		s.Object()
		from := len(r.Dst)
		group, over := uint32(0), false
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			kind := s.Kind()
			switch string(name) {
			case "index":
				group = r.Index()
			case "delta", "message":
				if kind == '{' {
					r.message()
				} else {
					r.Walk(wire.PieceText, wire.Channel{Text: wire.Name(name)}, wire.Running)
				}
			case "logprobs":
				r.Tokens(wire.Channel{Text: tokensText})
			case "finish_reason":
				over = kind == '"'
				s.Skip()
			default:
				if kind == '"' && wire.Unsaid(name) {
					s.Skip()
				} else if !r.ReadTokenIDs(name) {
					r.Walk(wire.PieceText, wire.Channel{Text: wire.Name(name)}, wire.Running) // such as "text"
				}
			}
		}
		r.Shift(from, wire.Channel{Group: group})
		if over {
			r.End(wire.Channel{Group: group})
			r.End(wire.Channel{Group: group | wire.Besides})
		}
	}
}

// message reads a message or a part of one.
func (r *pieces) message() {
	s := r.S
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		ch := wire.Channel{Text: wire.Name(name)}
		kind := wire.PieceText
		switch string(name) {
		case "refusal":
			kind = wire.PieceRefusal
		case "reasoning", "reasoning_content", "reasoning_details", "reasoning_text", "thinking", "thinking_blocks":
			r.Content(wire.PieceReasoning, ch, 0) // Each block of a list continues the one before it.
			continue
		case "annotations", "citations", "context", "search_results":
			r.Walk(wire.PieceOther, wire.Channel{}, 0)
			continue
		case "content":
			r.Content(kind, ch, 0)
			continue
		case "tool_calls":
			r.calls()
			continue
		case "function_call":
			if s.Kind() == '{' {
				r.call(wire.Channel{Text: ch.Text}, false)
				continue
			}
		case "role", "id", "type":
			if s.Kind() == '"' {
				s.Skip()
				continue
			}
		case "audio":
			if s.Kind() == '{' {
				r.audio()
				continue
			}
		}
		if s.Kind() == '"' && wire.Unsaid(name) {
			s.Skip()
			continue
		}
		if !r.ReadTokenIDs(name) {
			r.Walk(kind, ch, wire.Running)
		}
	}
}

func (r *pieces) audio() {
	s := r.S
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if string(name) == "data" || string(name) == "id" {
			s.Skip()
		} else {
			r.Walk(wire.PieceText, wire.Channel{Text: wire.Name("audio") + wire.Name(name)}, wire.Running)
		}
	}
}

// calls reads the tool calls of a chat message, each of which may come in several parts.
func (r *pieces) calls() {
	s := r.S
	if s.Kind() != '[' {
		r.Walk(wire.PieceToolArguments, wire.Channel{}, wire.Fixed|wire.Every)
		return
	}
	s.Array()
	for n := uint32(0); s.Element(); n++ {
		from := len(r.Dst)
		index, ok := r.call(wire.Channel{}, false)
		if !ok {
			index = n
		}
		r.Shift(from, wire.Channel{Text: wire.Nth(index)})
	}
}

// call reads one tool call. Its name and arguments are in it or in an inner object.
func (r *pieces) call(ch wire.Channel, inner bool) (index uint32, indexed bool) {
	s := r.S
	if s.Kind() != '{' {
		r.Walk(wire.PieceToolArguments, wire.Channel{}, wire.Fixed|wire.Every)
		return 0, false
	}
	s.Object()
	from := len(r.Dst)
	typ := "function"
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		kind := s.Kind()
		switch string(name) {
		case "index":
			if kind == 0 {
				index, indexed = r.Index(), true
				continue
			}
		case "id":
			if kind == '"' {
				s.Skip()
				continue
			}
		case "type":
			if t := r.Token(); t != "" {
				typ = t
			}
			continue
		case "function", "custom":
			if kind == '{' && !inner {
				r.call(ch, true)
				continue
			}
		case "name":
			if kind == '"' {
				r.String(wire.PieceToolName, wire.Channel{Text: ch.Text + toolNameText}, wire.Fixed)
				continue
			}
		case "arguments", "input":
			if kind == '"' {
				mode := wire.Fixed
				if string(name) == "arguments" {
					mode |= wire.Coded
				}
				r.String(wire.PieceToolArguments, wire.Channel{Text: ch.Text + argumentsText}, mode)
				continue
			}
		}
		r.Walk(wire.PieceToolArguments, wire.Channel{Text: ch.Text + wire.Name(name)}, wire.Running|wire.Fixed|wire.Every)
	}
	if inner {
		return 0, false
	}
	f := toolOf(typ)
	if f == 0 {
		f = wire.AllTools
	}
	for i := from; i < len(r.Dst); i++ {
		if p := &r.Dst[i]; p.Kind == wire.PieceToolName {
			p.Tool = f
		}
	}
	r.Tool(typ, f)
	return index, indexed
}
