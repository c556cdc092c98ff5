package openai

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// The members that decisions need, for each level. A name that differs from one of these only
// by case is an error.
var (
	chatNames = scan.NewNames(false, "model", "stream", "stream_options", "messages", "tools", "functions", "function_call", "web_search_options",
		"max_tokens", "max_completion_tokens", "n", "safety_identifier", "user", "models", "tool_choice", "parallel_tool_calls", "store",
		"metadata", "logprobs", "top_logprobs", "reasoning_effort", "reasoning", "thinking", "response_format", "modalities", "audio", "temperature",
		"plugins", "search_parameters", "enable_search")
	responseNames = scan.NewNames(false, "model", "stream", "input", "tools", "max_output_tokens", "safety_identifier", "user",
		"previous_response_id", "conversation", "prompt", "models", "tool_choice", "parallel_tool_calls", "store", "background", "metadata",
		"top_logprobs", "include", "reasoning", "text", "instructions", "modalities", "temperature", "plugins", "search_parameters", "enable_search", "multi_agent")
	completionNames = scan.NewNames(false, "model", "stream", "stream_options", "prompt", "max_tokens", "n", "best_of", "safety_identifier", "user", "models",
		"logprobs", "temperature")
	embeddingNames = scan.NewNames(false, "model", "input", "safety_identifier", "user", "models")
	decisionNames  = scan.NewNames(false, "model", "input", "questions", "safety_identifier", "user", "models")
	toolNames      = scan.NewNames(false, "type", "name", "function", "custom", "server_label", "tools", "model", "container", "environment", "allowed_callers", "defer_loading",
		"execution", "input_image_mask", "complexity", "svg")
	functionNames    = scan.NewNames(false, "name")
	environmentNames = scan.NewNames(false, "container_id", "file_ids")
	agentsNames      = scan.NewNames(false, "enabled")
	choiceNames      = scan.NewNames(false, "type", "mode", "tools", "allowed_tools", "name", "server_label", "function", "custom")
	entryNames       = scan.NewNames(false, "type", "name", "server_label", "function", "custom")
	messageNames     = scan.NewNames(false, "role", "content", "audio")
	itemNames        = scan.NewNames(false, "role", "type", "id", "server_label", "tools", "content", "output", "reasoning", "text")
	partNames        = scan.NewNames(false, "type", "content", "output")
	reasoningNames   = scan.NewNames(false, "effort", "mode", "experimental", "max_tokens", "enabled")
	thoughtNames     = scan.NewNames(false, "type", "budget_tokens")
	textNames        = scan.NewNames(false, "format")
	formNames        = scan.NewNames(false, "type")
	idNames          = scan.NewNames(false, "id")
)

// reader is the state for reading one body into an envelope.
type reader struct {
	s *scan.Scanner
	e *wire.Envelope

	model        bool
	deployed     bool // the path names the model
	safety, user string
	context      string // the end user in Azure's security context
	meta         string // the end user in the metadata
	lastType     string // type of the last tool, so that each type is only listed once in a row
	bound        bool   // an output limit is given
	older        bool   // it is in max_tokens
	oldNull      scan.Span
	nullAt       scan.Span
	nullKey      string // the member at nullAt, which is null
	many         bool   // tools are offered that may be called in parallel; the older functions may not
	serial       bool   // parallel calls are forbidden
	none         bool   // no tool may be called
	searches     bool   // chat's own web search is requested, which is not in the list of tools
	unstored     bool   // the provider must not store the answer
	nullStore    scan.Span
	optioned     bool // the body has stream_options
	reasons      bool // a chat says how much to reason, which excludes a budget in extra_body
}

func (api) read(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	r := reader{s: s, e: e, deployed: rt.Deployed}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	if s.Object() {
		e.Into = wire.Into{At: scan.Span{Start: s.Offset(), End: s.Offset()}, Top: true}
		switch rt.API {
		case Responses, InputTokens, Compact:
			r.responses()
		case Completions:
			r.completions()
		case Decisions:
			r.decisions()
		case Embeddings:
			r.embeddings()
		default:
			r.chat()
		}
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if rt.Deployed {
		e.Deploy(rt)
	} else if !r.model && rt.Named {
		return wire.MissingModel()
	}
	for _, u := range [...]string{r.safety, r.user, r.context, r.meta} {
		if u != "" {
			e.Users = append(e.Users, u)
		}
	}
	if e.Boundless {
		e.MaxTokens = 0
	}
	r.missing(rt)
	if r.none && !r.searches || rt.Op != wire.OpGenerate || rt.API == Compact {
		e.Idle()
	}
	e.Settle()
	return nil
}

// missing determines what missing members mean, and where Rewrite may insert them. Only
// generation routes accept them.
func (r *reader) missing(rt wire.Route) {
	e, key := r.e, ""
	switch rt.API {
	case Chat:
		key = `"max_completion_tokens":`
		if !r.older {
			e.Unbind(r.oldNull)
		}
		if !r.reasons {
			e.AllowGeminiBudget()
		}
	case Responses:
		key = `"max_output_tokens":`
		switch {
		case e.Store.Set(), r.unstored:
		case r.nullStore.End > 0:
			e.Store = wire.Fix{At: r.nullStore, Text: "false"}
		default:
			e.Store = wire.Fix{Key: `"store":`, Text: "false"}
		}
	case Completions:
		key = `"max_tokens":`
	default:
		e.Store, e.TempAt = wire.Fix{}, scan.Span{}
		return
	}
	if !r.optioned && rt.API != Responses {
		e.Tally = wire.Fix{Key: `"stream_options":`, Text: `{"include_usage":true}`}
	}
	if !e.Stream {
		e.Tally = wire.Fix{}
	}
	switch {
	case r.bound:
	case r.nullKey != "":
		e.MaxNull = r.nullAt
	default:
		e.InsertKey = key
	}
	if e.TempAt.End == 0 {
		e.TempKey = `"temperature":`
	}
	if e.Store.Set() {
		e.Features |= correction.StoredConversations
	}
	if e.Background {
		e.Use(correction.StoredConversations)
	}
	if r.many && !r.serial {
		e.Features |= correction.ParallelToolCalls
		if !e.Parallel.Set() {
			e.Parallel = wire.Fix{Key: `"parallel_tool_calls":`, Text: "false"}
		}
	}
}

// common reads the members that all routes have, and reports whether name is one.
func (r *reader) common(name []byte) bool {
	switch string(name) {
	case "model":
		v, at, ok := r.s.Text()
		if ok && v == "" && !r.deployed {
			r.s.Fail(scan.CodeValue, at.Start, `"model" must not be empty`)
		}
		r.model = r.model || ok
		r.e.Model, r.e.ModelAt = v, at
	case "stream":
		r.e.Stream = r.s.Flag()
	case "safety_identifier":
		r.safety, _, _ = r.s.Text()
	case "user":
		r.user, _, _ = r.s.Text()
	case "temperature":
		r.e.ReadTemperature(r.s)
	case "models":
		// Some compatible routers accept a list of models to try.
		if r.s.Array() {
			for r.s.Element() {
				if v, _, ok := r.s.Text(); ok {
					r.e.AddOtherModel(v)
				}
			}
		}
	default:
		return r.e.ReadRouterMember(r.s, name)
	}
	return true
}

// output reads an output limit. key is the JSON text with which its member would be inserted.
func (r *reader) output(key string) {
	switch at, given := r.e.ReadOutputLimit(r.s); {
	case given:
		r.bound = true
	case r.s.Err() == nil && (r.nullKey == "" || key == `"max_completion_tokens":`):
		r.nullKey, r.nullAt = key, at
	}
}

func (r *reader) chat() {
	s, e := r.s, r.e
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		index := e.Into.Count
		e.Into.Count++
		switch string(name) {
		case "messages":
			e.ReadTurns(s, messageNames, "assistant", r.message)
		case "tools":
			n := e.AddList(s.NameAt(), -1, index, wire.ListTools)
			r.tools(n, 0)
			e.Close(n, s.Offset())
		case "functions":
			n := e.AddList(s.NameAt(), -1, index, wire.ListFunctions)
			r.functions(n)
			e.Close(n, s.Offset())
		case "function_call":
			r.functionCall(index)
		case "web_search_options":
			if !s.Null() {
				r.searched(s.NameAt(), s.Skip(), index)
			}
		case "max_tokens":
			if s.Kind() == 'n' { // do not put a number here: reasoning models do not accept it
				r.oldNull = s.Skip()
			} else {
				r.older = true
				r.output(`"max_tokens":`)
			}
		case "max_completion_tokens":
			r.output(`"max_completion_tokens":`)
		case "n":
			e.ReadChoices(s)
		case "stream_options":
			r.streamOptions()
		case "logprobs":
			r.asked(correction.Logprobs)
		case "reasoning_effort":
			r.reasons = r.reasons || s.Kind() != 'n'
			wire.ReadEffort(s, e)
		case "reasoning":
			r.reasons = r.reasons || s.Kind() != 'n'
			r.reasoning()
		case "thinking":
			r.reasons = r.reasons || s.Kind() != 'n'
			r.thinking(index)
		case "response_format":
			e.ReadForm(s, formNames)
		case "audio":
			r.asked(correction.AudioOutput)
		default:
			if !r.shared(name, index) && !r.common(name) {
				e.ReadExtension(s, name, chatNames)
			}
		}
	}
}

func (r *reader) responses() {
	s, e := r.s, r.e
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		index := e.Into.Count
		e.Into.Count++
		switch string(name) {
		case "input":
			r.input()
		case "tools":
			n := e.AddList(s.NameAt(), -1, index, wire.ListTools)
			r.tools(n, 0)
			e.Close(n, s.Offset())
		case "max_output_tokens":
			r.output(`"max_output_tokens":`)
		case "previous_response_id":
			if v, _, ok := s.Text(); ok && v != "" {
				r.goesOn("response", v)
			}
		case "conversation":
			r.conversation()
		case "prompt":
			if !s.Null() {
				e.Stored = true
				e.Use(wire.StoredPrompt)
				e.Keep() // if the request's list of tools were removed, the prompt's own tools would be used
				s.Skip()
			}
		case "instructions":
			r.instructions()
		case "background":
			e.Background = s.Flag()
		case "include":
			r.include()
		case "reasoning":
			r.reasoning()
		case "text":
			r.text()
		case "multi_agent":
			r.subagents()
		default:
			if !r.shared(name, index) && !r.common(name) {
				e.ReadExtension(s, name, responseNames)
			}
		}
	}
}

// decisions reads questions about an input. Their instructions are no system prompt.
func (r *reader) decisions() {
	s := r.s
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.e.Into.Count++
		switch string(name) {
		case "input":
			r.input()
		case "questions":
			r.e.ReadParts(s, nil)
		case "stream", "temperature":
			s.Skip() // decisions do not stream, and have no temperature
		default:
			if !r.common(name) {
				s.Other(name, decisionNames)
			}
		}
	}
}

func (r *reader) completions() {
	s, e := r.s, r.e
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		e.Into.Count++
		switch string(name) {
		case "prompt":
			e.Messages = 1
			r.first()
		case "max_tokens":
			r.output(`"max_tokens":`)
		case "n", "best_of":
			e.ReadChoices(s)
		case "stream_options":
			r.streamOptions()
		case "logprobs":
			r.asked(correction.Logprobs) // even 0 returns the probability of the chosen token
		default:
			if !r.common(name) {
				e.ReadExtension(s, name, completionNames)
			}
		}
	}
}

func (r *reader) embeddings() {
	s := r.s
	r.e.Use(correction.Embeddings)
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.e.Into.Count++
		switch string(name) {
		case "input":
			r.first()
		case "stream", "temperature":
			s.Skip() // embeddings do not stream, and have no temperature
		default:
			if !r.common(name) {
				s.Other(name, embeddingNames)
			}
		}
	}
}
