package openai

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Realtime is the API for realtime sessions over a WebSocket.
const Realtime = "openai.realtime"

// ClientEvent has the parts of a client's event in a realtime session that decisions need.
// Envelope has the features of the event and the places that Rewrite may change; its strings
// alias the event.
type ClientEvent struct {
	wire.Envelope
	Type    string
	ID      string // event_id, "" if none is given
	Audio   bool   // it contains audio
	Session bool   // it configures the session, not a single response
	Offers  bool   // it sets the list of tools, possibly to an empty one
	Voice   Voice  // the requested kind of answers

	// Bound means that the event sets or removes an output limit.
	Bound bool
	// Transcribes means that the session only transcribes, and creates no responses.
	Transcribes bool
}

// Voice says whether answers are spoken.
type Voice uint8

// The values of Voice.
const (
	Unsaid Voice = iota
	Silent       // only text
	Spoken
)

// Creates reports whether the event may request a response, by its type. An event of an
// unknown type may.
func (e *ClientEvent) Creates() bool {
	switch e.Type {
	case "session.update", "transcription_session.update", "input_audio_buffer.append", "input_audio_buffer.commit", "input_audio_buffer.clear",
		"output_audio_buffer.clear", "conversation.item.create", "conversation.item.retrieve", "conversation.item.truncate",
		"conversation.item.delete", "response.cancel":
		return false
	}
	return true
}

// realtimeNames are the members that decisions need, at any level of an event.
var realtimeNames = scan.NewNames(false, "type", "event_id", "session", "response", "item", "model", "tools", "output_modalities", "modalities",
	"max_output_tokens", "max_response_output_tokens", "instructions", "prompt", "reasoning", "temperature", "content", "input", "role",
	"audio", "name", "server_label", "transcription", "input_audio_transcription", "parallel_tool_calls", "tool_choice", "include", "image_url")

var realtimeTool = scan.NewNames(false, "type", "name", "server_label", "function")

// clientEvent is the state for reading one event.
type clientEvent struct {
	s *scan.Scanner
	e *ClientEvent
}

// ReadClientEvent reads an event from a client into e, which it resets first. It is strict and
// reads the event once. It finds models, tools and limits at any place, also in events of
// unknown types. The error is a *Problem.
func ReadClientEvent(data []byte, e *ClientEvent) error {
	env := e.Envelope
	*e = ClientEvent{Envelope: env}
	e.Reset()
	s := scan.New(data)
	defer s.Free()
	if s.Kind() != '{' {
		s.Fail(scan.CodeType, s.Offset(), "an event must be a JSON object")
	}
	r := clientEvent{s, e}
	r.object("")
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	e.Session = strings.HasSuffix(e.Type, "session.update")
	e.Settle()
	return nil
}

// object reads an object. in is the name of the member that contains it, "" for the event
// itself.
func (r *clientEvent) object(in string) {
	s := r.s
	if !s.Object() {
		return
	}
	typ, role := "", ""
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		kind := s.Kind()
		switch string(name) {
		case "type":
			if kind == '"' {
				typ, _, _ = s.Text()
			} else {
				s.Fail(scan.CodeType, s.Offset(), `"type" must be a string`)
			}
		case "role":
			if kind == '"' {
				role, _, _ = s.Text()
			} else {
				s.Skip()
			}
		default:
			r.member(in, name, kind)
		}
	}
	r.typed(in, typ, role)
}

// member reads a member whose meaning does not depend on the type or the role of its object.
// kind is the kind of its value.
func (r *clientEvent) member(in string, name []byte, kind byte) {
	s, e := r.s, r.e
	switch string(name) {
	case "event_id":
		if in == "" && kind == '"' {
			e.ID, _, _ = s.Text()
		} else {
			s.Skip()
		}
	case "model":
		r.model(in)
	case "tools":
		r.tools()
	case "tool_choice":
		r.choice()
	case "output_modalities", "modalities":
		r.modalities()
	case "max_output_tokens", "max_response_output_tokens":
		r.bound()
	case "temperature":
		if e.TempAt.End > 0 {
			s.Fail(scan.CodeValue, s.Offset(), "the temperature is given twice")
		}
		e.ReadTemperature(s)
	case "instructions":
		if at := s.Skip(); at.End-at.Start > 2 && kind != 'n' {
			e.Use(correction.SystemPrompt)
			e.Instructed(at)
		}
	case "prompt":
		r.prompt(in, name, kind)
	case "reasoning":
		if kind != 'n' {
			e.Use(correction.ReasoningEffort)
			e.Effort = true
		}
		s.Skip()
	case "audio":
		if kind == '"' { // for the input buffer, or of a part
			e.Audio = true
			e.Use(correction.AudioInput)
			s.Skip()
		} else {
			r.value(name)
		}
	case "include":
		s.Elements(func() {
			if s.Word() == "item.input_audio_transcription.logprobs" {
				e.Use(correction.Logprobs)
			}
		})
	case "image_url":
		var given wire.Given
		given.Read(name, s)
		e.Bring(wire.Picture, &given, &wire.OpenAIRates)
	case "parallel_tool_calls":
		if kind == 't' {
			e.Use(correction.ParallelToolCalls)
		}
		s.Skip()
	case "metadata", "parameters", "arguments", "headers", "variables", "logit_bias", "authorization":
		s.Skip() // the caller's own data
	case "session", "response", "item", "content", "input", "name", "server_label", "transcription", "input_audio_transcription":
		r.value(name)
	default:
		s.Distinct(name, realtimeNames)
		r.value(name)
	}
}

// prompt reads a member "prompt", which names a stored prompt or is a hint for a transcription.
func (r *clientEvent) prompt(in string, name []byte, kind byte) {
	s, e := r.s, r.e
	switch {
	case kind == 'n':
		s.Skip()
	case kind == '{' && (in == "session" || in == "response" || in == ""):
		e.Stored = true
		e.Use(wire.StoredPrompt)
		s.Skip()
	default:
		r.value(name)
	}
}

// typed records the features of an object with this type.
func (r *clientEvent) typed(in, typ, role string) {
	e := r.e
	switch in {
	case "":
		e.Type = typ
		return
	case "session":
		e.Transcribes = typ == "transcription"
		return
	case "response":
		return
	}
	if role == "system" || role == "developer" {
		e.Use(correction.SystemPrompt)
	}
	switch typ {
	case "input_image":
		e.Use(correction.ImageInput)
	case "input_file":
		e.Use(correction.FileInput)
	case "input_audio":
		e.Audio = true
		e.Use(correction.AudioInput)
	case "mcp_approval_response", "mcp_call", "mcp_list_tools":
		e.Use(correction.Tools | correction.MCP)
	case "function_call", "function_call_output":
		e.Use(correction.Tools | correction.FunctionTools)
	}
}

// value reads a value for the members inside it.
func (r *clientEvent) value(name []byte) {
	s := r.s
	switch s.Kind() {
	case '{':
		r.object(string(name))
	case '[':
		s.Array()
		for s.Element() {
			r.value(name)
		}
	default:
		s.Skip()
	}
}

// model reads the name of the session's model, or of another model that the session uses.
func (r *clientEvent) model(in string) {
	v, at, ok := r.s.Text()
	switch {
	case !ok:
	case v == "":
		r.s.Fail(scan.CodeValue, at.Start, `"model" must not be empty`)
	case in == "session" || in == "response" || in == "":
		if r.e.Model != "" {
			r.s.Fail(scan.CodeValue, at.Start, `an event may specify its model only once`)
		}
		r.e.Model, r.e.ModelAt = v, at
	default:
		r.e.AddOtherModel(v)
	}
}

// tools reads a list of tools.
func (r *clientEvent) tools() {
	s, e := r.s, r.e
	e.Offers = true
	list := e.AddPlace(-1, wire.ListTools)
	if !s.Array() {
		return
	}
	for i := 0; s.Element(); i++ {
		if s.Kind() != '{' {
			e.Use(correction.Tools | wire.UnknownTool)
			s.Skip()
			continue
		}
		n := e.BeginTool(s.Offset(), list, i)
		t := wire.Tool{Type: "function"}
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			switch string(name) {
			case "type":
				t.Type, _, _ = s.Text()
			case "name", "server_label":
				if v, _, _ := s.Text(); v != "" {
					t.Name = v
				}
			case "function": // as in chat
				if v := r.named(); v != "" {
					t.Name = v
				}
			case "parameters", "headers", "authorization":
				s.Skip()
			default:
				s.Other(name, realtimeTool)
			}
		}
		if t.Name != "" {
			e.Tools = append(e.Tools, t.Name)
		}
		e.Tools = append(e.Tools, t.Type)
		switch t.Type {
		case "function":
			t.Features = correction.FunctionTools
		case "mcp":
			t.Features = correction.MCP
		default:
			t.Features = wire.UnknownTool
		}
		e.EndTool(n, s.Offset(), t)
	}
}

// choice reads which tool has to be called, if one is named.
func (r *clientEvent) choice() {
	s, e := r.s, r.e
	if s.Kind() != '{' {
		s.Skip()
		return
	}
	n := e.AddPointer(s.Offset(), -1, 0, 0)
	from, title := s.Offset(), ""
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "name", "server_label":
			if v, _, _ := s.Text(); title == "" || string(name) == "server_label" {
				title = v
			}
		default:
			s.Other(name, realtimeTool)
		}
	}
	e.AddAllowed(scan.Span{Start: from, End: s.Offset()}, n, 0, "", title)
	e.Close(n, s.Offset())
}

func (r *clientEvent) named() (title string) {
	s := r.s
	if s.Kind() != '{' {
		s.Skip()
		return ""
	}
	s.StrictField("name", functionNames, func() { title, _, _ = s.Text() })
	return title
}

// modalities reads the requested kinds of output. If an event has this member twice, both
// count.
func (r *clientEvent) modalities() {
	s, e := r.s, r.e
	if !s.Array() {
		return
	}
	voice := Unsaid
	for s.Element() {
		if v, _, ok := s.Text(); ok {
			if v == "text" {
				voice = max(voice, Silent)
			} else {
				voice = Spoken
			}
		}
	}
	e.Voice = max(e.Voice, voice)
}

// bound reads an output limit. "inf" and null mean none.
func (r *clientEvent) bound() {
	s, e := r.s, r.e
	e.Bound = true
	switch s.Kind() {
	case 0:
		v, at, ok := s.Count()
		if ok {
			e.Boundless = e.Boundless || v == 0
			e.MaxTokens = max(e.MaxTokens, v)
			e.MaxAt = append(e.MaxAt, at)
		}
	case '"', 'n':
		if e.MaxNull.End > 0 {
			s.Fail(scan.CodeValue, s.Offset(), "the limit for output tokens is given twice")
			return
		}
		at := scan.Span{Start: s.Offset()}
		if s.Kind() == '"' {
			if v, _, _ := s.Text(); v != "inf" {
				s.Fail(scan.CodeValue, at.Start, `the limit for output tokens must be a whole number or "inf"`)
			}
		} else {
			s.Skip()
		}
		at.End = s.Offset()
		e.MaxNull = at
	default:
		s.Fail(scan.CodeType, s.Offset(), `the limit for output tokens must be a whole number or "inf"`)
	}
}

// AppendRealtimeError appends the event for an error in a realtime session: the API's own
// event of type error, with Andon's members inside its error object. event is the id of the
// client's event that caused it, "" for none.
func AppendRealtimeError(dst []byte, p *wire.Problem, event string) []byte {
	dst = append(dst, `{"type":"error","event_id":`...)
	dst = wire.AppendString(dst, "event_"+p.RequestID)
	dst = append(dst, `,"error":{"type":`...)
	kind := errorTypes.For(p.Status)
	if p.CorrectionID != "" {
		kind = "andon_correction"
	}
	dst = wire.AppendString(dst, kind)
	dst = append(dst, `,"message":`...)
	dst = wire.AppendString(dst, p.Message())
	dst = append(dst, `,"param":`...)
	dst = appendOrNull(dst, p.Param)
	dst = append(dst, `,"event_id":`...)
	dst = appendOrNull(dst, event)
	dst = p.AppendMembers(dst, "code", true)
	return append(dst, "}}"...)
}
