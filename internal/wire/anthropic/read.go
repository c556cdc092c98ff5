package anthropic

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
	"cmp"
)

// The members that decisions need, for each level. A name that differs from one of these only
// by case is an error.
var (
	bodyNames = scan.NewNames(false, "model", "stream", "messages", "tools", "mcp_servers", "max_tokens", "metadata",
		"container", "fallbacks", "tool_choice", "system", "temperature", "thinking", "output_config", "output_format", "context_management", "top_p", "thread")
	toolNames     = scan.NewNames(false, "type", "name", "mcp_server_name", "model", "max_tokens", "allowed_callers", "defer_loading")
	serverNames   = scan.NewNames(false, "name")
	choiceNames   = scan.NewNames(false, "type", "name", "disable_parallel_tool_use")
	metadataNames = scan.NewNames(false, "user_id")
	messageNames  = scan.NewNames(false, "role", "content", "output_config")
	partNames     = scan.NewNames(false, "type", "tool_name", "mcp_server_name", "content", "source", "tool", "tool_references", "tool_changes")
	sourceNames   = scan.NewNames(false, "content")
	changeNames   = scan.NewNames(false, "definition", "name", "server_name")
	heldNames     = scan.NewNames(false, "id")
	threadNames   = scan.NewNames(false, "previous_message_id")
	thinkingNames = scan.NewNames(false, "type", "budget_tokens")
	outputNames   = scan.NewNames(false, "effort", "format")
	fallbackNames = scan.NewNames(false, "model", "max_tokens", "thinking", "output_config")
)

// reader is the state for reading one body into an envelope.
type reader struct {
	s *scan.Scanner
	e *wire.Envelope

	model    bool
	bound    bool   // max_tokens is given at the top level
	own      int64  // its value; -1 if there is none
	lastType string // type of the last tool, so that each type is only listed once in a row
	nullAt   scan.Span
	serial   bool // parallel tool calls are forbidden
	none     bool // no tool may be called
	odd      bool // the choice of tools has an unknown form that cannot be changed

	compacted bool // inside the tools that a compaction keeps
	defined   int  // the last tool that a conversation defines
}

func (api) read(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	r := reader{s: s, e: e}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	if s.Object() {
		e.Into = wire.Into{At: scan.Span{Start: s.Offset(), End: s.Offset()}, Top: true}
		r.body()
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if rt.ModelIn == wire.ModelInPath { // Bedrock and Vertex AI
		e.Deploy(rt)
	} else if !r.model {
		return wire.MissingModel()
	}
	if rt.Op == wire.OpGenerate {
		if e.MaxNull = r.nullAt; !r.bound && r.nullAt.End == 0 {
			e.InsertKey = `"max_tokens":`
		}
		if e.TempAt.End == 0 {
			e.TempKey = `"temperature":`
		}
	} else {
		e.TempAt = scan.Span{}
	}
	switch {
	case !e.HasTools || r.serial:
		e.Parallel = wire.Fix{}
	case r.odd:
		e.Use(correction.ParallelToolCalls)
	default:
		e.Features |= correction.ParallelToolCalls
		if !e.Parallel.Set() {
			e.Parallel = wire.Fix{Key: `"tool_choice":`, Text: serialChoice}
		}
	}
	if r.none || rt.Op != wire.OpGenerate {
		e.Idle()
	}
	e.Settle()
	return nil
}

// named reads the model.
func (r *reader) named() {
	v, at, ok := r.s.Text()
	if ok && v == "" {
		r.s.Fail(scan.CodeValue, at.Start, `"model" must not be empty`)
	}
	r.model = ok
	r.e.Model, r.e.ModelAt = v, at
}

func (r *reader) body() {
	s, e := r.s, r.e
	r.own = -1
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		e.Into.Count++
		r.member(name, e.Into.Count-1)
	}
	e.Within(0, r.own)
}

// member reads the value of member number index of the body.
func (r *reader) member(name []byte, index int) {
	s, e := r.s, r.e
	switch string(name) {
	case "model":
		r.named()
	case "stream":
		e.Stream = s.Flag()
	case "messages":
		e.ReadTurns(s, messageNames, "assistant", r.message)
	case "system":
		r.system()
	case "tools":
		r.tools(index)
	case "tool_choice":
		r.choice(index)
	case "mcp_servers":
		r.servers(index)
	case "max_tokens":
		if v, at, ok := s.Count(); ok {
			r.bound, r.own = true, cmp.Or(v, r.own)
			r.limit(v, at)
		} else {
			r.nullAt = at
		}
	case "temperature":
		e.ReadTemperature(s)
	case "top_p":
		from := s.NameAt()
		if !s.Null() {
			e.Rival(scan.Span{Start: from, End: s.Skip().End})
		}
	case "thinking":
		r.thinking(index, true)
	case "context_management":
		r.management()
	case "output_config":
		r.output()
	case "output_format":
		r.form()
	case "metadata":
		r.metadata()
	case "user_profile_id":
		e.ReadUser(s)
	case "container":
		r.container()
	case "thread":
		r.thread()
	case "fallbacks":
		r.fallbacks()
	default:
		if !e.ReadRouterMember(s, name) {
			e.ReadExtension(s, name, bodyNames)
		}
	}
}

// limit records an output limit. Fallbacks and advisors have their own limits, which are
// clamped as well.
func (r *reader) limit(v int64, at scan.Span) {
	r.e.MaxTokens = max(r.e.MaxTokens, v)
	r.e.MaxAt = append(r.e.MaxAt, at)
}

func (r *reader) metadata() {
	s := r.s
	s.StrictField("user_id", metadataNames, func() {
		if v, _, _ := s.Text(); v != "" {
			r.e.Users = append(r.e.Users, v)
		}
	})
}

// container reads an id, or an object with one: the request continues work in a container that
// the provider stores.
func (r *reader) container() {
	s := r.s
	if s.Kind() != '{' {
		if v, _, _ := s.Text(); v != "" {
			r.within(v)
		}
		return
	}
	s.StrictField("id", heldNames, func() {
		if v, _, _ := s.Text(); v != "" {
			r.within(v)
		}
	})
}

// within records a container that the provider stores, with its content.
func (r *reader) within(id string) {
	r.e.Continues = true
	r.e.Use(correction.StoredConversations)
	r.e.GoesOn("container", id)
}

// thread reads a request to create or continue a conversation that the provider stores. A stored
// conversation keeps its tools and its system prompt, which Andon cannot see.
func (r *reader) thread() {
	s, e := r.s, r.e
	if s.Null() {
		return
	}
	e.Use(correction.StoredConversations)
	s.StrictField("previous_message_id", threadNames, func() {
		if id, _, _ := s.Text(); id != "" {
			e.Continues, e.Stored = true, true
			e.Use(correction.Tools | wire.UnknownTool | correction.SystemPrompt)
			e.Keep()
			e.GoesOn("response", id)
		}
	})
}

// fallbacks reads the models with which the provider may answer after a refusal: a list, or
// "default" for the provider's choice.
func (r *reader) fallbacks() {
	s, e := r.s, r.e
	if s.Kind() == '"' {
		v, _, _ := s.Text()
		e.AddOtherModel(v)
		return
	}
	if !s.Array() {
		return
	}
	for s.Element() {
		if s.Kind() == '"' { // Routers accept plain names.
			e.ReadModelNames(s)
			continue
		}
		if !s.Object() {
			continue
		}
		index, from, own := -1, e.Budgets(), int64(0)
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			index++
			switch string(name) {
			case "thinking":
				r.thinking(index, false)
			case "output_config":
				r.output()
			case "model":
				if v, _, ok := s.Text(); ok {
					e.AddOtherModel(v)
				}
			case "max_tokens":
				if v, at, ok := s.Count(); ok {
					own = cmp.Or(v, -1)
					r.limit(v, at)
				}
			default:
				if s.Distinct(name, fallbackNames) && s.Kind() == '[' { // LiteLLM maps a model to its fallbacks.
					e.ReadModelNames(s)
				} else {
					s.Skip()
				}
			}
		}
		e.Within(from, own)
	}
}
