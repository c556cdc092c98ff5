package openai

import (
	"bytes"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// shared reads the members that chat and responses have in common, and reports whether name is
// one. It is member number index of the body.
func (r *reader) shared(name []byte, index int) bool {
	s, e := r.s, r.e
	switch string(name) {
	case "tool_choice":
		r.toolChoice(index)
	case "parallel_tool_calls":
		r.parallel(index)
	case "store":
		r.store()
	case "metadata":
		r.metadata()
	case "top_logprobs":
		if s.Kind() != 0 {
			r.asked(correction.Logprobs)
		} else if at := s.Skip(); string(s.Bytes(at)) != "0" {
			e.Use(correction.Logprobs)
		}
	case "modalities":
		r.modalities()
	case "plugins", "search_parameters", "enable_search":
		r.searchedElsewhere(string(name), index)
	default:
		return r.caller(name)
	}
	return true
}

// asked records features that a member requests, unless its value is null or false.
func (r *reader) asked(f correction.Features) {
	switch r.s.Kind() {
	case 'n', 'f':
	default:
		r.e.Use(f)
	}
	r.s.Skip()
}

// store reads whether the provider stores the answer. Responses are stored by default.
func (r *reader) store() {
	s := r.s
	null := s.Kind() == 'n'
	from := s.Offset()
	switch on := s.Flag(); {
	case on:
		r.e.Store = wire.Fix{At: scan.Span{Start: from, End: s.Offset()}, Text: "false"}
	case null:
		r.nullStore = scan.Span{Start: from, End: s.Offset()}
	default:
		r.unstored = true
	}
}

// metadata reads the caller's own metadata. Callers choose the names freely; these are common
// for end users and sessions.
func (r *reader) metadata() {
	s := r.s
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "user_id":
			r.meta = s.Word()
		case "session_id", "conversation_id":
			r.e.Belongs(s.Word())
		default:
			s.Skip()
		}
	}
}

// caller reads the members that name the end user and the session, except those that all
// routes have. It reports whether name is one of them.
func (r *reader) caller(name []byte) bool {
	s := r.s
	switch string(name) {
	case "prompt_cache_key":
		r.e.CachedAs(s.Word())
	case "client_metadata": // of Codex
		s.Members(func(name []byte) {
			switch string(name) {
			case "session_id":
				r.e.Belongs(s.Word())
			case "thread_id":
				r.e.Thread = s.Word()
			case "x-codex-parent-thread-id":
				r.e.ParentThread = s.Word()
			case "x-codex-turn-metadata": // On a WebSocket, the headers have only the first turn's.
				metadata := s.Bytes(s.Skip())
				if r.e.ParentThread == "" && bytes.Contains(metadata, []byte(CodexForkOrigin)) {
					r.e.ParentThread = ReadCodexTurn(string(metadata), CodexForkOrigin)
				}
			default:
				s.Skip()
			}
		})
	case "user_security_context": // of Azure
		s.Field("end_user_id", func() { r.context = s.Word() })
	default:
		return false
	}
	return true
}

// modalities reads the kinds of output that are requested.
func (r *reader) modalities() {
	s := r.s
	if !s.Array() {
		return
	}
	for s.Element() {
		v, _, _ := s.Text()
		switch strings.ToLower(v) {
		case "text":
		case "audio":
			r.e.Use(correction.AudioOutput)
		case "image", "video":
			r.e.Use(correction.ImageOutput)
		default:
			r.e.Use(correction.AudioOutput | correction.ImageOutput)
		}
	}
}

// reasoning reads the object that requests reasoning. Some compatible routers accept a number
// in it.
func (r *reader) reasoning() {
	s, e := r.s, r.e
	if s.Kind() != '{' {
		e.Effort = e.Effort || s.Kind() != 'n' && s.Kind() != 'f'
		r.asked(correction.ReasoningEffort)
		return
	}
	effort, off := "", false
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "effort":
			effort, _, _ = s.Text()
		case "mode":
			if v, _, ok := s.Text(); ok && v != "standard" {
				e.Effort = true
			}
		case "experimental": // Persistent reasoning can last a day, and has neither an effort nor a budget.
			e.Effort = e.Effort || s.Kind() != 'n'
			s.Skip()
		case "max_tokens":
			if v, at, ok := s.Count(); ok {
				e.AddBudget(v, at, -1)
			}
		case "enabled":
			null := s.Kind() == 'n'
			off = !s.Flag() && !null
		default:
			s.Other(name, reasoningNames)
		}
	}
	if effort == "none" || effort == "" && off {
		return
	}
	e.Use(correction.ReasoningEffort)
	e.Effort = e.Effort || effort != "" && effort != "minimal"
}

// thinking reads the member that requests reasoning from some compatible servers.
func (r *reader) thinking(index int) {
	s, e := r.s, r.e
	n, counted := e.AddThinking(s.NameAt(), index, true), false
	defer func() { e.Close(n, s.Offset()) }()
	if s.Kind() != '{' {
		e.Effort = e.Effort || s.Kind() != 'n' && s.Kind() != 'f'
		r.asked(correction.ReasoningEffort)
		return
	}
	typ := ""
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ, _, _ = s.Text()
		case "budget_tokens": // for an Anthropic model behind such a server
			if v, at, ok := s.Count(); ok {
				e.AddBudget(v, at, n)
				counted = true
			}
		default:
			s.Other(name, thoughtNames)
		}
	}
	if typ != "disabled" {
		e.Use(correction.ReasoningEffort)
		e.Effort = e.Effort || !counted
	}
}

// goesOn records the stored object that this call continues.
func (r *reader) goesOn(kind, id string) {
	r.e.Continues = true
	r.e.Use(correction.StoredConversations)
	if id != "" {
		r.e.GoesOn(kind, id)
	}
}

// conversation reads an id, or an object with one.
func (r *reader) conversation() {
	s := r.s
	id := ""
	switch s.Kind() {
	case 'n':
		s.Skip()
		return
	case '"':
		id, _, _ = s.Text()
	case '{':
		s.StrictField("id", idNames, func() { id, _, _ = s.Text() })
	default:
		s.Skip()
	}
	r.goesOn("conversation", id)
}

// instructions reads a text, or items in the form of an answer.
func (r *reader) instructions() {
	s := r.s
	if s.Null() {
		return
	}
	if s.Kind() == '"' {
		if v := s.Skip(); v.End-v.Start > 2 {
			r.e.Use(correction.SystemPrompt)
			r.e.Instructed(v)
		}
		return
	}
	from := s.Offset()
	r.e.Use(correction.SystemPrompt | r.content())
	r.e.Instructed(scan.Span{Start: from, End: s.Offset()})
}

// include reads the list of additional data in the answer.
func (r *reader) include() {
	s := r.s
	if !s.Array() {
		return
	}
	for s.Element() {
		if v, _, _ := s.Text(); v == "message.output_text.logprobs" {
			r.e.Use(correction.Logprobs)
		}
	}
}

// text reads the requested text format.
func (r *reader) text() {
	s := r.s
	s.StrictField("format", textNames, func() { r.e.ReadForm(s, formNames) })
}
