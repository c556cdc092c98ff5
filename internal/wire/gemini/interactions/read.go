package interactions

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// The members that decisions need, for each level. A name that differs from one of these only
// by case or underscores is an error.
var (
	bodyNames = scan.NewNames(true, "model", "agent", "agent_config", "stream", "background", "store", "input", "tools", "generation_config",
		"system_instruction", "previous_interaction_id", "cached_content", "environment", "response_format", "response_mime_type", "response_modalities", "labels")
	configNames = scan.NewNames(true, "max_output_tokens", "temperature", "thinking_level", "thinking_summaries", "tool_choice",
		"speech_config", "image_config", "video_config")
	choiceNames      = scan.NewNames(true, "allowed_tools")
	allowedNames     = scan.NewNames(true, "mode", "tools")
	formNames        = scan.NewNames(true, "type", "mime_type", "schema")
	environmentNames = scan.NewNames(true, "environment_id")
	modelNames       = scan.NewNames(true, "model")
)

// reader is the state for reading one body into an envelope.
type reader struct {
	s *scan.Scanner
	e *wire.Envelope

	open     int    // offset after the body's '{'
	config   bool   // the body has generation_config
	stored   bool   // the body says whether the provider stores the answer
	lastType string // type of the last tool, so that each type is only listed once in a row
}

// Read reads the body of POST /interactions into e, which it resets first. The error is a
// *wire.Problem with status 400.
//
// An agent is not a model: the models that it uses are unknown, except those in its
// configuration. A request to an agent has no generation_config, and cannot have limits.
func Read(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	e.Stream = rt.Stream
	s := scan.New(body)
	s.Loose()
	defer s.Free()
	r := reader{s: s, e: e}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	if s.Object() {
		r.open = s.Offset()
		e.Into = wire.Into{At: scan.Span{Start: r.open, End: r.open}, Top: true}
		r.body()
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if e.Agent != "" && e.Model != "" {
		return &wire.Problem{Status: 400, Code: scan.CodeDuplicate, Title: "Invalid request body", Param: "agent",
			Detail: `The request specifies both "model" and "agent". Remove one of them.`}
	}
	e.Runs = e.Model == ""
	switch {
	case e.Runs:
		e.InsertKey, e.MaxNull, e.TempKey, e.TempAt = "", scan.Span{}, "", scan.Span{}
	case !r.config:
		e.Into.Key = `"generation_config":`
		e.InsertKey, e.TempKey = maxKey, tempKey
	}
	if !r.stored && (r.config || e.Into.Count > 0) { // the provider stores it by default
		at := scan.Span{Start: r.open, End: r.open}
		e.Store = wire.Fix{At: at, Text: `"store":false,`} // another member always follows, at least the model
	}
	if !e.Runs {
		e.Unbudgeted(scan.Span{}, "", "", nil) // this API only has levels of reasoning
	}
	if e.Store.Set() {
		e.Features |= correction.StoredConversations
	}
	if e.Background { // a stored answer is required to fetch it later
		e.Use(correction.StoredConversations)
	}
	e.Settle()
	return nil
}

// JSON text before members that are added to the generation's configuration.
const (
	maxKey  = `"max_output_tokens":`
	tempKey = `"temperature":`
)

func (r *reader) body() {
	s, e := r.s, r.e
	for index := 0; ; index++ {
		name, ok := s.Member()
		if !ok {
			if !r.config {
				e.Into.Count = index
			}
			return
		}
		switch string(name) {
		case "model":
			r.model()
		case "agent":
			v, at, ok := s.Text()
			if ok && v == "" {
				s.Fail(scan.CodeValue, at.Start, `"agent" must not be empty`)
			}
			e.Agent = v
		case "agent_config":
			r.models(name)
		case "stream":
			e.Stream = s.Flag() || e.Stream
		case "background":
			e.Background = s.Flag()
		case "store":
			r.store()
		case "input":
			r.input()
		case "tools":
			r.tools(index)
		case "generation_config":
			r.generationConfig(index)
		case "system_instruction":
			r.instruction()
		case "previous_interaction_id":
			if v, _, _ := s.Text(); v != "" {
				e.Continues = true
				e.Use(correction.StoredConversations)
				e.GoesOn("response", v)
			}
		case "cached_content":
			if v, _, _ := s.Text(); v != "" {
				e.Stored = true
				e.Use(wire.StoredPrompt | correction.StoredConversations)
			}
		case "service_tier", "serviceTier":
			e.ReadTier(s)
		case "labels":
			e.ReadLabels(s)
		case "environment":
			r.environment()
		case "response_format":
			r.form()
		case "response_mime_type":
			if v, _, _ := s.Text(); v != "" && v != "text/plain" {
				e.Use(correction.StructuredOutput)
			}
		case "response_modalities":
			if s.Array() {
				for s.Element() {
					v, _, _ := s.Text()
					e.Use(puts(v))
				}
			}
		default:
			r.e.NoteProviderKey(s, name)
			s.Other(name, bodyNames)
		}
	}
}

// model reads the model, whose name may include its collection.
func (r *reader) model() {
	v, at, ok := r.s.Text()
	if !ok {
		return
	}
	bare := strings.TrimPrefix(v, "models/")
	if bare == "" {
		r.s.Fail(scan.CodeValue, at.Start, `"model" must not be empty`)
	}
	if r.e.Model = bare; bare == v {
		r.e.ModelAt = at
	} else {
		r.e.ModelToo = append(r.e.ModelToo, at)
	}
}

// models skips a value, and records the models that it names at any depth.
func (r *reader) models(name []byte) {
	s := r.s
	switch s.Kind() {
	case '"':
		if string(name) != "model" {
			s.Skip()
		} else if v, _, _ := s.Text(); v != "" {
			r.e.AddOtherModel(strings.TrimPrefix(v, "models/"))
		}
	case '{':
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) != "model" {
				s.Distinct(name, modelNames)
			}
			r.models(name)
		}
	case '[':
		s.Array()
		for s.Element() {
			r.models(name)
		}
	default:
		s.Skip()
	}
}

// store reads whether the provider stores the answer.
func (r *reader) store() {
	s := r.s
	null := s.Kind() == 'n'
	from := s.Offset()
	keep := s.Flag() || null
	if r.stored = true; keep {
		r.e.Store = wire.Fix{At: scan.Span{Start: from, End: s.Offset()}, Text: "false"}
	}
}

// instruction reads the system instruction: a text, or contents.
func (r *reader) instruction() {
	s := r.s
	if s.Null() {
		return
	}
	s.Kind()
	from := s.Offset()
	r.content()
	if at := (scan.Span{Start: from, End: s.Offset()}); at.End-at.Start > 2 {
		r.e.Use(correction.SystemPrompt)
		r.e.Instructed(at)
	}
}

// environment reads the machine at the provider on which the model works: a new one, or a
// stored one by its id.
func (r *reader) environment() {
	s, e := r.s, r.e
	if s.Null() {
		return
	}
	e.Use(correction.CodeExecution)
	id := ""
	if s.Kind() == '"' {
		id, _, _ = s.Text()
	} else if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) == "environment_id" {
				id, _, _ = s.Text()
			} else {
				s.Other(name, environmentNames)
			}
		}
	}
	if id != "" {
		e.Use(correction.StoredConversations)
		e.GoesOn("container", id)
	}
}

// form reads the format of the answer: one for each type of content, or only a schema.
func (r *reader) form() {
	s := r.s
	switch s.Kind() {
	case '[':
		s.Array()
		for s.Element() {
			r.form()
		}
		return
	case '{':
	default:
		s.Skip()
		return
	}
	typ, mime, schema := "", "", false
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch {
		case string(name) == "type" && s.Kind() == '"':
			typ, _, _ = s.Text()
		case string(name) == "mime_type" && s.Kind() == '"':
			mime, _, _ = s.Text()
		case string(name) == "schema":
			schema = !s.Null()
			if schema {
				s.Skip()
			}
		default:
			s.Other(name, formNames)
		}
	}
	switch typ {
	case "text":
		if schema || mime != "" && mime != "text/plain" {
			r.e.Use(correction.StructuredOutput)
		}
	case "", "object", "array", "string", "number", "integer", "boolean":
		r.e.Use(correction.StructuredOutput)
	default:
		r.e.Use(puts(typ))
	}
}

// puts returns the feature for an answer with content of this type.
func puts(typ string) correction.Features {
	switch strings.ToLower(typ) {
	case "", "text", "document":
		return 0
	case "audio":
		return correction.AudioOutput
	case "image", "video":
		return correction.ImageOutput
	}
	return correction.AudioOutput | correction.ImageOutput
}
