package ollama

import (
	"bytes"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// The members that decisions and filters need, for each level. Ollama ignores the case of a name, so a name that
// differs from one of these only by case is an error.
var (
	bodyNames = scan.NewNames(false, "model", "name", "stream", "messages", "prompt", "input", "suffix", "system", "template",
		"context", "images", "tools", "options")
	optionNames   = scan.NewNames(false, "num_predict", "temperature")
	messageNames  = scan.NewNames(false, "role", "content", "thinking", "images", "tool_calls")
	toolNames     = scan.NewNames(false, "function")
	functionNames = scan.NewNames(false, "name", "arguments")
)

// reader is the state for reading one body into an envelope.
type reader struct {
	s  *scan.Scanner
	e  *wire.Envelope
	rt wire.Route

	options wire.Into // where options are inserted; zero if the body has no member "options"
	members int       // of the body so far
}

// Read reads the body of any route, because no member has different meanings in them.
func (api) Read(rt wire.Route, body []byte, e *wire.Envelope) error {
	e.Reset()
	s := scan.New(body)
	defer s.Free()
	r := reader{s: s, e: e, rt: rt}
	e.Stream = rt.Lines
	if s.Object() {
		start := scan.Span{Start: s.Offset(), End: s.Offset()}
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			r.readMember(name)
			r.members++
		}
		if e.Into = r.options; e.Into.At.End == 0 {
			e.Into = wire.Into{At: start, Count: r.members, Key: `"options":`, Top: true}
		}
	}
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if e.Model == "" {
		return wire.MissingModel()
	}
	if rt.Op != wire.OpGenerate {
		e.TempAt = scan.Span{}
		e.Idle()
	} else {
		if len(e.MaxAt) == 0 && e.MaxNull.End == 0 {
			e.InsertKey = `"num_predict":`
		}
		if e.TempAt.End == 0 {
			e.TempKey = `"temperature":`
		}
	}
	e.Settle()
	return nil
}

func (r *reader) readMember(name []byte) {
	s, e := r.s, r.e
	switch string(name) {
	case "model":
		if model, at, _ := s.Text(); model != "" {
			e.Model, e.ModelAt = model, at
		}
	case "name": // Ollama reads it only for /api/show, and only if "model" is empty.
		if model, at, _ := s.Text(); r.rt.API == Show && e.Model == "" {
			e.Model, e.ModelAt = model, at
		}
	case "stream":
		e.Stream = (s.Null() || s.Flag()) && r.rt.Lines
	case "messages":
		e.ReadTurns(s, messageNames, "assistant", r.readMessageMember)
	case "prompt", "input":
		e.Messages = max(e.Messages, 1)
		e.First = s.Bytes(s.Skip())
	case "system", "template": // A template can put any instructions around the prompt.
		if text, at, _ := s.Text(); text != "" && r.rt.Op == wire.OpGenerate {
			e.Use(correction.SystemPrompt)
			e.Instructed(at)
			e.OwnTemplate = e.OwnTemplate || string(name) == "template" && r.rt.API == Generate
		}
	case "context": // the tokens of earlier turns
		s.Elements(func() { e.Prior = true; s.Skip() })
	case "images":
		r.readImages()
	case "tools":
		r.readTools()
	case "options":
		r.readOptions()
	case "suffix", "raw":
		switch string(s.Bytes(s.Skip())) {
		case `""`, "false", "null":
		default:
			e.OwnTemplate = r.rt.API == Generate
		}
	case "truncate", "shift", "dimensions", "verbose":
		s.Skip()
	default: // The table of extensions has think, format, logprobs, top_logprobs and keep_alive.
		e.ReadExtension(s, name, bodyNames)
	}
}

func (r *reader) readMessageMember(name []byte) bool {
	s := r.s
	switch string(name) {
	case "content", "thinking":
		s.Skip()
	case "images":
		r.readImages()
	case "tool_calls":
		s.Elements(func() { r.readFunctionName() })
	default:
		return false
	}
	return true
}

// readImages reads a list of media in Base64. Ollama takes sound in the same list, and tells the two apart by content.
func (r *reader) readImages() {
	if !r.s.Array() {
		return
	}
	for r.s.Element() {
		var image wire.Given
		image.Read(nil, r.s)
		r.e.Use(correction.ImageInput)
		if !isPicture(image.Data) {
			r.e.Use(correction.AudioInput)
		}
		r.e.Bring(wire.Picture, &image, &wire.OpenAIRates)
	}
}

// isPicture recognizes the start of PNG and JPEG in Base64.
func isPicture(data []byte) bool {
	return bytes.HasPrefix(data, []byte("iVBOR")) || bytes.HasPrefix(data, []byte("/9j/"))
}

// readTools reads a list of tools. Each is a function, whatever its type says.
func (r *reader) readTools() {
	s, e := r.s, r.e
	list := e.AddList(s.NameAt(), -1, r.members, wire.ListTools)
	if s.Array() {
		for i := 0; s.Element(); i++ {
			if i == 0 {
				e.Tools = append(e.Tools, "function")
				e.Features |= correction.ParallelToolCalls // No member can forbid them.
			}
			s.Kind()
			start, name := s.Offset(), r.readFunctionName()
			if name != "" {
				e.Tools = append(e.Tools, name)
			}
			e.AddTool(scan.Span{Start: start, End: s.Offset()}, list, i, "function", name, correction.FunctionTools)
		}
	}
	e.Close(list, s.Offset())
}

// readFunctionName reads a tool or a tool call.
func (r *reader) readFunctionName() (function string) {
	s := r.s
	s.StrictField("function", toolNames, func() {
		if !s.Object() {
			return
		}
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			switch string(name) {
			case "name":
				function, _, _ = s.Text()
			case "arguments":
				s.Skip()
			default:
				s.Other(name, functionNames)
			}
		}
	})
	return function
}

func (r *reader) readOptions() {
	s, e := r.s, r.e
	if s.Kind() == 'n' {
		r.options.At = s.Skip()
		return
	}
	if !s.Object() {
		return
	}
	r.options.At = scan.Span{Start: s.Offset(), End: s.Offset()}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.options.Count++
		switch string(name) {
		case "num_predict":
			if at, given := e.ReadOutputLimit(s); !given {
				e.MaxNull = at
			}
		case "temperature":
			e.ReadTemperature(s)
		default:
			s.Other(name, optionNames)
		}
	}
}
