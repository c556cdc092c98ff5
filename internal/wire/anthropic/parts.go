package anthropic

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// message reads a member of a message.
func (r *reader) message(name []byte) bool {
	switch string(name) {
	case "content":
		r.turn()
	case "output_config":
		r.output()
	default:
		return false
	}
	return true
}

// turn reads the content of a message.
func (r *reader) turn() {
	s := r.s
	var has wire.TurnBlocks
	if s.Kind() != '[' {
		r.block(nil)
		r.e.EndPlainTurn()
		return
	}
	s.Array()
	in := blocks{at: -1}
	for ; s.Element(); in.n++ {
		switch r.block(&in) {
		case "thinking", "redacted_thinking":
			has.BeginsWithReasoning = has.BeginsWithReasoning || in.n == 0
		case "tool_use":
			has.HasCalls = true
		case "tool_result":
			has.HasResults = true
		}
	}
	r.whole(&in)
	r.e.EndTurn(has)
}

// system reads the system prompt: a text, or a list of blocks.
func (r *reader) system() {
	s := r.s
	kind := s.Kind()
	from, given := s.Offset(), false
	switch kind {
	case '"':
		at := s.Skip()
		given = at.End-at.Start > 2
	case '[':
		s.Array()
		for s.Element() {
			given = true
			r.block(nil)
		}
	case 'n':
		s.Skip()
	default:
		given = true
		r.content()
	}
	if given {
		r.e.Use(correction.SystemPrompt)
		r.e.Instructed(scan.Span{Start: from, End: s.Offset()})
	}
}

// blocks is a list of blocks. Some of them name or define tools, and are removed with these.
type blocks struct {
	at    int  // the part for the list; -1: none yet
	n     int  // number of blocks before the current one
	whole bool // the API requires at least one block
}

// content reads a text, or a list of blocks.
func (r *reader) content() {
	s := r.s
	if s.Kind() != '[' {
		r.block(nil)
		return
	}
	s.Array()
	in := blocks{at: -1}
	for ; s.Element(); in.n++ {
		r.block(&in)
	}
	r.whole(&in)
}

// whole ends a list.
func (r *reader) whole(in *blocks) {
	if in.whole && in.at >= 0 {
		r.e.Fill(in.at, in.n)
	}
}

// place returns the part for the list that contains the current block. The content of a
// compaction must be sent back unchanged, so there each block is in a list of its own that
// must not become empty.
func (r *reader) place(in *blocks) (list, index int) {
	e := r.e
	if in == nil || r.compacted {
		list = e.AddPlace(-1, 0)
		e.Fill(list, 1)
		return list, 0
	}
	if in.at < 0 {
		in.at = e.AddPlace(-1, 0)
	}
	return in.at, in.n
}

// block reads one block and the blocks inside it, and returns its type. The arguments of a
// tool call are ignored. The API refuses a conversation with earlier tool calls that offers no
// tools, and a block that names a tool which is not offered.
func (r *reader) block(in *blocks) (typ string) {
	s, e := r.s, r.e
	if s.Kind() != '{' {
		s.Skip()
		return ""
	}
	names, defined := "", false
	from := s.Offset()
	var given wire.Given
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ, _, _ = s.Text()
		case "tool_name", "mcp_server_name":
			names, _, _ = s.Text()
		case "content", "tool_references":
			r.content()
		case "tool_changes":
			r.compacted = true
			r.content()
			r.compacted = false
		case "source":
			r.source(&given)
		case "tool":
			names, defined = r.change(in, from)
		default:
			s.Other(name, partNames)
		}
	}
	at := scan.Span{Start: from, End: s.Offset()}
	switch typ {
	case "text", "thinking", "redacted_thinking", "search_result", "compaction", "fallback":
	case "image":
		e.Use(correction.ImageInput)
		e.Bring(wire.Picture, &given, &wire.AnthropicRates)
	case "document":
		e.Use(correction.FileInput)
		e.Bring(wire.Document, &given, &wire.AnthropicRates)
	case "container_upload":
		e.Use(correction.FileInput)
	case "tool_addition", "tool_removal", "mcp_tool_listing", "tool_reference":
		if defined {
			e.Close(r.defined, at.End)
			break
		}
		list, i := r.place(in)
		e.AddReference(at, list, i, names)
		if in != nil {
			in.whole = in.whole || typ != "tool_reference" // a result may be empty
		}
	case "browser_state", "code_execution_output", "bash_code_execution_output", "web_search_result", "web_fetch_result",
		"code_execution_result", "encrypted_code_execution_result", "bash_code_execution_result", "advisor_result", "advisor_redacted_result",
		"text_editor_code_execution_view_result", "text_editor_code_execution_create_result", "text_editor_code_execution_str_replace_result",
		"tool_search_tool_search_result": // these are inside of the results below
	default:
		switch {
		case strings.HasSuffix(typ, "tool_use"), strings.HasSuffix(typ, "tool_result"):
			e.Need()
		case strings.HasSuffix(typ, "tool_result_error"):
		default:
			e.Use(wire.Media)
		}
	}
	return typ
}

// source reads the source of an image or a document. One that consists of blocks may contain
// further media; for a text, its length counts.
func (r *reader) source(given *wire.Given) {
	s := r.s
	typ := ""
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "content":
			r.content()
		case "type":
			typ = s.Word()
		default:
			s.Distinct(name, sourceNames)
			given.Read(name, s)
		}
	}
	if typ == "text" || typ == "content" {
		*given = wire.Given{}
	}
}

// change reads which tool is added to or removed from a conversation: by its name or that of
// its server, or by its definition, which offers it like any other tool. The block that
// contains it begins at from.
func (r *reader) change(in *blocks, from int) (names string, defined bool) {
	s, e := r.s, r.e
	if s.Kind() != '{' {
		s.Skip()
		return "", false
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "definition":
			s.Kind()
			list, i := r.place(in)
			n := e.BeginTool(from, list, i)
			if !s.Object() {
				e.Forget(n)
				continue
			}
			t := r.tool(n)
			e.EndTool(n, s.Offset(), t)
			r.defined, defined = n, true
			if in != nil {
				in.whole = true
			}
		case "name", "server_name":
			if v, _, _ := s.Text(); names == "" || string(name) == "server_name" {
				names = v
			}
		default:
			s.Other(name, changeNames)
		}
	}
	return names, defined
}

// thinking reads whether the model thinks, and with what budget. It is member number index of
// the body, or of a fallback.
func (r *reader) thinking(index int, top bool) {
	s, e := r.s, r.e
	n := e.AddThinking(s.NameAt(), index, top)
	typ, counted := "", false
	if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			switch string(name) {
			case "type":
				typ, _, _ = s.Text()
			case "budget_tokens":
				if v, at, ok := s.Count(); ok {
					e.AddBudget(v, at, n)
					counted = true
				}
			default:
				s.Other(name, thinkingNames)
			}
		}
		if typ != "disabled" {
			e.Use(correction.ReasoningEffort)
			e.Effort = e.Effort || !counted
			e.Thinks(n)
		}
	}
	e.Close(n, s.Offset())
}

// management reads how the provider edits the conversation. Edits for thinking are refused if
// the model does not think.
func (r *reader) management() {
	s, e := r.s, r.e
	s.Members(func(name []byte) {
		if string(name) != "edits" || s.Kind() != '[' {
			s.Skip()
			return
		}
		list, i := e.AddEdits(s.NameAt()), 0
		s.Elements(func() {
			s.Kind()
			from, typ := s.Offset(), ""
			s.Members(func(name []byte) {
				if string(name) == "type" {
					typ = s.Word()
				} else {
					s.Skip()
				}
			})
			if strings.HasPrefix(typ, "clear_thinking") {
				e.AddThought(scan.Span{Start: from, End: s.Offset()}, list, i)
			}
			i++
		})
		e.Close(list, s.Offset())
	})
}

// output reads the effort and the format of the answer.
func (r *reader) output() {
	s := r.s
	if !s.Object() {
		return
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "effort":
			if _, _, ok := s.Text(); ok {
				r.e.Use(correction.ReasoningEffort)
			}
		case "format":
			r.form()
		default:
			s.Other(name, outputNames)
		}
	}
}

// form reads the member that sets the answer's format.
func (r *reader) form() {
	if !r.s.Null() {
		r.s.Skip()
		r.e.Use(correction.StructuredOutput)
	}
}
