package openai

import (
	"bytes"
	"strings"

	"andon/correction"
	"andon/internal/wire"
)

// The running texts of a choice.
var (
	tokensText    = wire.Name("logprobs")
	toolNameText  = wire.Name("tool_name")
	argumentsText = wire.Name("arguments")
)

type pieces struct{ wire.PieceReader }

// AppendPieces reads chat chunks and completions, the events and objects of the responses API,
// and all other answers of this API: unknown data is treated as text. The texts of one choice,
// and of all parts of a message, streamed or not, are running texts. Events that repeat the text
// of one part give a complete piece.
func (a api) AppendPieces(dst []wire.Piece, rt wire.Route, data []byte, scratch *[]byte) []wire.Piece {
	if rt.API == Realtime {
		return a.appendRealtime(dst, data, scratch)
	}
	bare := bytes.TrimSpace(data)
	if len(bare) == 0 {
		return dst
	}
	if string(bare) == "[DONE]" {
		return append(dst, wire.Piece{Kind: wire.PieceEnd, Channel: wire.Channel{Group: wire.EveryGroup}})
	}
	if strings.HasPrefix(rt.API, "openai.audio.trans") && bare[0] != '{' {
		return append(dst, wire.Piece{Kind: wire.PieceText, Fixed: true, Text: data}) // a transcript as plain text
	}
	r := pieces{wire.ReadPieces(dst, data, scratch)}
	if r.S.Kind() == '{' {
		r.object(answer)
	} else {
		r.Walk(0, wire.Channel{}, 0)
	}
	return r.Done(scratch)
}

// level is the kind of an object.
type level uint8

const (
	answer level = iota // or an event
	item                // an unknown type may be a tool's
	part
)

// requested reports whether a member of an answer repeats the request.
func requested(name []byte, kind byte) bool {
	switch string(name) {
	case "instructions", "metadata", "tool_choice", "user", "safety_identifier", "prompt_cache_key", "truncation", "include":
		return true
	case "prompt", "conversation":
		return kind == '{'
	}
	return false
}

// object reads an answer, an event, an output item or a content part. No member name has a
// different meaning in these.
func (r *pieces) object(level level) {
	s := r.S
	s.Object()
	from := len(r.Dst)
	typ := ""
	var group, sub uint32
	deltaFrom, deltaTo := 0, 0
	nameAt, namespaceAt := -1, -1
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		kind := s.Kind()
		switch string(name) {
		case "type":
			typ = r.Token()
		case "output_index":
			group = r.Index()
		case "content_index", "summary_index", "command_index":
			sub += wire.Nth(r.Index())
		case "choices":
			r.choices()
		case "delta":
			deltaFrom = len(r.Dst)
			r.Walk(0, wire.Channel{Text: wire.Name("delta")}, wire.Running)
			deltaTo = len(r.Dst)
		case "response", "body": // a line of a batch has both, nested
			r.objects(answer)
		case "item", "output", "data":
			if kind == '"' { // of a tool
				r.Walk(0, wire.Channel{}, wire.Coded)
			} else {
				r.objects(item)
			}
		case "part", "content":
			r.parts()
		case "summary":
			r.Walk(wire.PieceReasoning, wire.Channel{Group: wire.Name(name)}, 0)
		case "logprobs":
			r.Tokens(wire.Channel{})
		case "name":
			nameAt = r.readToolName(name)
		case "namespace":
			namespaceAt = r.readToolName(name)
		case "server_label":
			r.readToolName(name)
		case "arguments", "input", "action", "operation", "queries":
			mode := wire.Fixed
			if kind != '"' && (string(name) == "arguments" || string(name) == "input") {
				mode |= wire.Every // the model chooses the names of its members
			} else if string(name) == "arguments" {
				mode |= wire.Coded
			}
			r.Walk(wire.PieceToolArguments, wire.Channel{Group: wire.Name(name)}, mode)
		case "outputs", "results", "error":
			r.Walk(wire.PieceOther, wire.Channel{Group: wire.Name(name)}, 0)
		case "usage":
			s.Skip()
		case "tools":
			if kind == '[' {
				s.Skip()
			} else {
				r.Walk(0, wire.Channel{Group: wire.Name(name)}, 0)
			}
		case "text", "reasoning":
			if kind == '{' {
				r.configured()
			} else {
				r.Walk(0, wire.Channel{Group: wire.Name(name)}, 0)
			}
		default:
			switch {
			case level == answer && requested(name, kind):
				s.Skip()
			case r.ReadTokenIDs(name):
			case kind == '"' && (wire.Unsaid(name) || string(name) == "result" && typ == "image_generation_call"):
				s.Skip()
			default:
				r.Walk(0, wire.Channel{Group: wire.Name(name)}, 0)
			}
		}
	}
	if nameAt >= 0 && namespaceAt >= 0 {
		r.Dst[nameAt].Namespace = string(r.Dst[namespaceAt].Text)
		r.Dst[namespaceAt].IsNamespace = true
	}
	if typ == "response.output_item.added" {
		r.separate(from)
	}
	r.typed(typ, from, level)
	r.continued(typ, from, deltaFrom, deltaTo, wire.Channel{Group: group, Text: sub})
}

// readToolName reads a member that names a tool. It returns the index of the name's piece, or -1 if there is none.
func (r *pieces) readToolName(member []byte) int {
	at := len(r.Dst)
	channel := wire.Channel{Group: wire.Name(member)}
	if !r.String(wire.PieceToolName, channel, wire.Fixed) {
		r.Walk(wire.PieceToolArguments, channel, wire.Fixed)
		return -1
	}
	if len(r.Dst) == at {
		return -1
	}
	return at
}

// continued assigns the pieces of an event to the running texts that they continue or end. at
// has the event's indices.
func (r *pieces) continued(typ string, from, deltaFrom, deltaTo int, at wire.Channel) {
	event, running := strings.CutSuffix(typ, ".delta")
	if running && (event == "response.audio" || event == "response.output_audio" || event == "speech.audio") {
		r.Dst = append(r.Dst[:deltaFrom], r.Dst[deltaTo:]...) // sound in Base64
		return
	}
	if running || deltaTo > deltaFrom {
		if spansParts(event) {
			at.Text = 0
		}
		at.Text += wire.Name(event)
		for i := from; i < len(r.Dst); i++ {
			p := &r.Dst[i]
			switch {
			case p.Kind == wire.PieceTool || p.Kind == wire.PieceToolName:
			case p.Spelled && p.At.End > 0: // an alternative
			case p.Spelled:
				p.Channel = wire.Channel{Group: at.Group | wire.Besides, Text: at.Text + tokensText}
			case i >= deltaFrom && i < deltaTo:
				p.Coded = strings.Contains(event, "arguments")
				p.Channel = wire.Channel{Group: at.Group, Text: at.Text + p.Channel.Text - wire.Name("delta")}
			default: // an unknown member of a delta is also part of a running text
				p.Channel = wire.Channel{Group: at.Group, Text: at.Text + p.Channel.Group}
			}
		}
		return
	}
	switch typ {
	case "response.output_item.added", "response.content_part.added", "response.reasoning_summary_part.added":
		r.begun(typ, from, at)
		return
	}
	switch event, done := strings.CutSuffix(typ, ".done"); {
	case typ == "response.output_item.done", typ == "agent.session.turn.item.done":
		at.Text = 0
	case typ == "response.completed", typ == "response.failed", typ == "response.incomplete":
		at = wire.Channel{Group: wire.EveryGroup}
	case done && !spansParts(event):
		at.Text += wire.Name(event)
	default:
		return
	}
	r.End(at)
	if at.Group |= wire.Besides; at.Text != 0 {
		at.Text += tokensText
	}
	r.End(at)
}

// objects reads a list of objects, a single one, or any other value.
func (r *pieces) objects(level level) {
	s := r.S
	switch s.Kind() {
	case '{':
		r.object(level)
	case '[':
		s.Array()
		for s.Element() {
			if s.Kind() == '{' {
				r.object(level)
			} else {
				r.Walk(0, wire.Channel{}, 0)
			}
		}
	default:
		r.Walk(0, wire.Channel{}, 0)
	}
}

// configured reads a member text or reasoning that is an object, without the settings that
// repeat the request.
func (r *pieces) configured() {
	s := r.S
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "format", "verbosity", "effort", "summary", "generate_summary", "context":
			s.Skip()
		default:
			r.Walk(0, wire.Channel{Group: wire.Name(name)}, 0)
		}
	}
}

// typed sets the kinds of the pieces of an object by its type, and adds the tool call if it is
// one.
func (r *pieces) typed(typ string, from int, level level) {
	call, f := "", correction.Features(0)
	if event, ok := strings.CutPrefix(typ, "response."); ok {
		event, _, _ = strings.Cut(event, ".")
		if i := strings.Index(event, "_call"); i > 0 {
			call = event[:i+len("_call")]
		} else if event == "mcp_list_tools" {
			call = event
		}
		f = toolOf(call)
	} else if level != part && typ != "" {
		call = strings.TrimSuffix(typ, "_output")
		if f = toolOf(call); f == 0 {
			call = ""
		}
	}
	for i := from; i < len(r.Dst); i++ {
		if p := &r.Dst[i]; p.Kind == wire.PieceToolName && p.Tool == 0 {
			if p.Tool = f | correction.Tools; f == 0 {
				p.Kind, p.Tool, p.Fixed = wire.PieceOther, 0, false
			}
		}
	}
	switch t := typ; {
	case strings.Contains(t, "reasoning") || t == "summary_text":
		r.Sort(from, wire.PieceReasoning, false)
	case strings.Contains(t, "refusal"):
		r.Sort(from, wire.PieceRefusal, false)
	case strings.Contains(t, "_output") && !strings.Contains(t, "output_text"):
		r.Sort(from, wire.PieceOther, false)
	case f != 0:
		r.Sort(from, wire.PieceToolArguments, true)
	case strings.Contains(t, "text") || strings.Contains(t, "transcript") || t == "message":
		r.Sort(from, wire.PieceText, false)
	}
	if f != 0 {
		r.Tool(strings.TrimSuffix(call, "_call"), f)
	}
}

// toolOf returns the features of a call by its type; 0 if it is not a tool call. An unknown
// type may belong to any tool.
func toolOf(call string) correction.Features {
	switch call {
	case "", "error", "message", "reasoning", "compaction", "item_reference", "text", "output_text", "input_text", "refusal", "summary_text",
		"reasoning_text", "input_image", "input_file", "input_audio", "output_audio", "file", "moderation", "list",
		"compaction_trigger", "configuration_update", "reasoning_deadline", "current_time_reminder":
		return 0
	case "function_call", "custom_tool_call", "function", "custom":
		return correction.Tools | correction.FunctionTools
	case "web_search_call":
		return correction.Tools | correction.WebSearch
	case "file_search_call":
		return correction.Tools | correction.FileSearch
	case "code_interpreter_call", "local_shell_call", "shell_call", "program":
		return correction.Tools | correction.CodeExecution
	case "computer_call", "apply_patch_call":
		return correction.Tools | correction.ComputerUse
	case "mcp_call", "mcp_list_tools", "mcp_approval_request", "mcp_approval_response":
		return correction.Tools | correction.MCP
	case "image_generation_call", "tool_search_call", "tool_search", "multi_agent_call", "agent_message", "additional_tools",
		"clock_call", "video_metadata_call", "video_read_call":
		return correction.Tools
	}
	if strings.Contains(call, ".") {
		return 0 // an event of another API
	}
	return wire.AllTools
}
