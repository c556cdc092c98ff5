package interactions

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

var (
	stepNames = scan.NewNames(true, "type", "role", "content", "result", "summary", "added_tools", "removed_tools")
	partNames = scan.NewNames(true, "type")
)

// ReadInput reads the input of another API that has the same contents.
func ReadInput(s *scan.Scanner, e *wire.Envelope) {
	r := reader{s: s, e: e}
	r.input()
}

// input reads the input: a text, one content, a list of contents that are one message, or the
// steps of a conversation.
func (r *reader) input() {
	s, e := r.s, r.e
	kind := s.Kind()
	from := s.Offset()
	switch kind {
	case '[':
	case 'n':
		s.Skip()
		return
	default:
		if kind == '{' {
			r.step()
		} else {
			s.Skip()
		}
		e.Messages = 1
		e.First = r.raw(from)
		return
	}
	s.Array()
	steps := int64(0)
	for n := 0; s.Element(); n++ {
		s.Kind()
		first := s.Offset()
		if r.step() {
			steps++
		}
		if n == 0 {
			e.First = r.raw(first)
		}
	}
	if steps == 0 {
		steps, e.First = 1, r.raw(from)
	}
	e.Messages = steps
}

// raw returns the bytes of the body from an offset up to the current position.
func (r *reader) raw(from int) []byte {
	if r.s.Err() != nil {
		return nil
	}
	return r.s.Bytes(scan.Span{Start: from, End: r.s.Offset()})
}

// step reads one element of the input. It returns true for a step, or for a turn in an earlier
// form of the API, and false for a content. The arguments and the result of a tool call are
// text; the API accepts them even if the tool is no longer offered.
func (r *reader) step() bool {
	s, e := r.s, r.e
	if s.Kind() != '{' {
		s.Skip()
		return false
	}
	from := s.Offset()
	typ, role := "", ""
	var given wire.Given
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ, _, _ = s.Text()
		case "role":
			role, _, _ = s.Text()
		case "content", "summary":
			r.content()
		case "result": // contents, or any object that a function returns
			if s.Kind() == '[' {
				r.content()
			} else {
				s.Skip()
			}
		case "added_tools", "removed_tools":
			r.changed(string(name) == "added_tools")
		default:
			s.Distinct(name, stepNames)
			given.Read(name, s)
		}
	}
	system := e.Turn(role, "model")
	switch typ {
	case "user_input":
	case "model_output", "thought":
		e.Prior = true
	case "system_input":
		e.Use(correction.SystemPrompt)
		system = true
	case "text", "image", "audio", "video", "document", "":
		r.bring(typ, &given)
		if role == "" {
			return false
		}
	default:
		if f := toolOf(typ); f != 0 {
			e.Prior = true
			if f == wire.AllTools { // it may also be a content of an unknown type
				e.Use(wire.Media)
			}
		}
	}
	if system {
		e.Instructed(scan.Span{Start: from, End: s.Offset()})
	}
	return true
}

// content reads a text, one content, or a list of them.
func (r *reader) content() {
	s := r.s
	switch s.Kind() {
	case '[':
		s.Array()
		for s.Element() {
			r.content()
		}
	case '{':
		typ := ""
		var given wire.Given
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) == "type" && s.Kind() == '"' {
				typ, _, _ = s.Text()
			} else {
				s.Distinct(name, partNames)
				given.Read(name, s)
			}
		}
		r.bring(typ, &given)
	default:
		s.Skip()
	}
}

// bring records the features and media of a content by its type. An object without a type is
// the result of a function.
func (r *reader) bring(typ string, given *wire.Given) {
	f, m := correction.Features(wire.Media), wire.Medium(0)
	switch typ {
	case "text", "":
		return
	case "image":
		f, m = correction.ImageInput, wire.Picture
	case "video":
		f, m = correction.ImageInput, wire.Film
	case "audio":
		f, m = correction.AudioInput, wire.Sound
	case "document":
		f, m = correction.FileInput, wire.Document
	}
	r.e.Use(f)
	r.e.Bring(m, given, &wire.GeminiRates)
}
