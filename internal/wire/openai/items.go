package openai

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// raw returns the bytes of a span.
func (r *reader) raw(at scan.Span) []byte { return r.s.Bytes(at) }

// first reads a prompt or input, and records its first part if it is an array.
func (r *reader) first() {
	s := r.s
	if s.Kind() != '[' {
		r.e.First = r.raw(s.Skip())
		return
	}
	s.Array()
	for n := 0; s.Element(); n++ {
		if s.Kind() != 0 { // a number is one token of a single prompt
			r.e.Prompts++
		}
		if at := s.Skip(); n == 0 {
			r.e.First = r.raw(at)
		}
	}
}

// message reads a member of a chat message.
func (r *reader) message(name []byte) bool {
	switch string(name) {
	case "content":
		r.e.Use(r.content())
	case "audio": // from an earlier answer, by its id
		if !r.s.Null() {
			r.s.Skip()
			r.e.Use(correction.AudioInput)
		}
	default:
		return false
	}
	return true
}

// content reads a text or a list of parts, and returns their features.
func (r *reader) content() (f correction.Features) {
	s := r.s
	switch s.Kind() {
	case '[':
		s.Array()
		for s.Element() {
			if s.Kind() == '{' {
				f |= r.part()
			} else {
				s.Skip()
			}
		}
	case '{':
		f = r.part()
	default:
		s.Skip()
	}
	return f
}

// part reads one part of a content. A part without a type may have any media.
func (r *reader) part() (f correction.Features) {
	s := r.s
	typ := ""
	var given wire.Given
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ, _, _ = s.Text()
		case "content", "output":
			f |= r.content()
		default:
			s.Distinct(name, partNames)
			given.Read(name, s)
		}
	}
	switch typ {
	case "text", "input_text", "input_json", "output_text", "refusal", "summary_text", "reasoning_text", "thinking", "encrypted_content":
	case "image_url", "input_image", "image", "image_file", "computer_screenshot":
		f |= correction.ImageInput
		r.e.Bring(wire.Picture, &given, &wire.OpenAIRates)
	case "video_url", "input_video":
		f |= correction.ImageInput
		r.e.Bring(wire.Film, &given, &wire.OpenAIRates)
	case "input_audio", "audio_url", "audio":
		f |= correction.AudioInput
		r.e.Bring(wire.Sound, &given, &wire.OpenAIRates)
	case "file", "input_file", "file_url", "document", "document_url":
		f |= correction.FileInput
		r.e.Bring(wire.Document, &given, &wire.OpenAIRates)
	default:
		f |= wire.Media
	}
	return f
}

// input reads a text, which is one turn, or items.
func (r *reader) input() {
	if r.s.Kind() == '"' {
		r.e.First, r.e.Messages = r.raw(r.s.Skip()), 1
	} else {
		r.items()
	}
}

// items reads the input items of a response: messages, earlier output of a model, references
// to stored items, and tools that are added during the conversation.
func (r *reader) items() { r.e.ReadMessages(r.s, r.item) }

// item reads one item. It returns its role, and whether it is a system message.
func (r *reader) item() (role string, isSystem bool) {
	s, e := r.s, r.e
	var typ, id, label string
	var media, output correction.Features
	var made wire.Given // a picture that the model has generated
	before, tools := r.offered(), -1
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "role":
			role, _, _ = s.Text()
		case "type":
			typ, _, _ = s.Text()
		case "id":
			id, _, _ = s.Text()
		case "content":
			media |= r.content()
		case "output":
			output |= r.content()
		case "server_label":
			label, _, _ = s.Text()
		case "tools":
			tools = e.AddPlace(-1, wire.ListTools) // the same rules apply as for the list of tools
			r.tools(tools, 0)
		case "result":
			made.Read(name, s)
		case "reasoning", "text": // a configuration_update has these objects; in other items they are texts
			switch {
			case s.Kind() != '{':
				s.Skip()
			case string(name) == "text":
				r.text()
			default:
				r.reasoning()
			}
		default:
			s.Other(name, itemNames)
		}
	}
	if typ == "image_generation_call" {
		e.Bring(wire.Picture, &made, &wire.OpenAIRates)
	}
	switch {
	case tools < 0:
	case typ == "mcp_list_tools": // tools of a server, as it has listed them
		r.withdraw(&before)
		e.Listed(tools, label)
	case typ == "tool_search_output":
		e.Found(tools)
	}
	isSystem = e.Turn(role, "assistant")
	switch {
	case typ == "item_reference", typ == "" && role == "" && id != "":
		// The type of a reference may be missing.
		e.Continues, e.Prior = true, true
		e.Use(correction.StoredConversations)
	case typ != "" && typ != "message" && role == "":
		e.Prior = true
	}
	e.Use(media | brings(typ, output))
	return role, isSystem
}

// offered is a snapshot of the data about offered tools.
type offered struct {
	features  correction.Features
	has, many bool
	names     int
}

func (r *reader) offered() offered {
	return offered{r.e.Features, r.e.HasTools, r.many, len(r.e.Tools)}
}

// withdraw restores a snapshot, since the tools recorded after it were not offered.
func (r *reader) withdraw(o *offered) {
	r.e.Features, r.e.HasTools, r.many, r.e.Tools, r.lastType = o.features, o.has, o.many, r.e.Tools[:o.names], ""
}

// brings returns the features of an input item apart from its content. output are the features
// of its output, if that consists of parts.
func brings(typ string, output correction.Features) correction.Features {
	switch typ {
	case "function_call_output", "custom_tool_call_output", "multi_agent_call_output":
		return output
	case "computer_call_output", "image_generation_call":
		return correction.ImageInput
	case "", "message", "item_reference", "reasoning", "function_call", "custom_tool_call", "web_search_call", "file_search_call",
		"computer_call", "code_interpreter_call", "local_shell_call", "local_shell_call_output", "shell_call", "shell_call_output",
		"apply_patch_call", "apply_patch_call_output", "mcp_list_tools", "mcp_approval_request", "mcp_approval_response", "mcp_call",
		"tool_search_call", "tool_search_output", "additional_tools", "compaction", "compaction_trigger", "program", "program_output",
		"configuration_update", "agent_message", "multi_agent_call", "reasoning_deadline", "current_time_reminder",
		"clock_call", "clock_call_output", "video_metadata_call", "video_metadata_call_output", "video_read_call":
		return 0
	}
	return wire.Media
}
