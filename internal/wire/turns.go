package wire

import (
	"strings"

	"andon/correction"
	"andon/internal/wire/scan"
)

// ReadTurns reads an array of messages: their number, their roles, and the raw bytes of the
// first. names are the expected members of a message, including "role"; model is the role of
// the model's messages. member reads the other members that decisions need, and returns false
// for a name that is not one of them. If the value is not an array, the scanner reports an
// error.
func (e *Envelope) ReadTurns(s *scan.Scanner, names *scan.Names, model string, member func(name []byte) bool) {
	if !s.Array() {
		return
	}
	for n := 0; s.Element(); n++ {
		e.Messages++
		s.Kind()
		from, system := s.Offset(), false
		if s.Object() {
			for name, ok := s.Member(); ok; name, ok = s.Member() {
				if string(name) == "role" {
					role, _, _ := s.Text()
					system = e.Turn(strings.ToLower(role), model) // Ollama ignores the case of a role.
				} else if !member(name) {
					s.Other(name, names)
				}
			}
		}
		if system {
			e.Instructed(Region{Start: from, End: s.Offset()})
		} else if e.Opening == nil && s.Err() == nil {
			e.Opening = s.Bytes(scan.Span{Start: from, End: s.Offset()})
		}
		if n == 0 && s.Err() == nil {
			e.First = s.Bytes(scan.Span{Start: from, End: s.Offset()})
		}
	}
}

// Turn records the role of a message. It reports whether it is a system message.
func (e *Envelope) Turn(role, model string) bool {
	switch role {
	case model:
		e.Prior = true
	case "system", "developer":
		e.Use(correction.SystemPrompt)
		return true
	}
	return false
}

// MaxSystem is the largest number of system texts whose positions an envelope has.
const MaxSystem = 8

// Instructed records the position of a system text.
func (e *Envelope) Instructed(at Region) {
	if len(e.System) < MaxSystem {
		e.System = append(e.System, at)
	}
}

// ReadTemperature reads the temperature. A negative one, which llama.cpp and Ollama accept, counts as null.
func (e *Envelope) ReadTemperature(s *scan.Scanner) {
	if s.IsNegative() {
		e.TempAt = s.Skip()
		return
	}
	v, at, ok := s.Real()
	if e.TempAt = at; ok {
		e.Temperature = v
	}
}

// ReadChoices reads the number of requested answers.
func (e *Envelope) ReadChoices(s *scan.Scanner) {
	read := (*scan.Scanner).Count
	if s.IsFloat() && !s.IsNegative() {
		read = readWhole
	}
	if v, at, ok := read(s); ok {
		e.Choices = max(e.Choices, v)
		e.ChoicesAt = append(e.ChoicesAt, at)
	}
}

// ReadForm reads an object that sets the format of the answer. Any "type" other than "text" is
// a structured output.
func (e *Envelope) ReadForm(s *scan.Scanner, names *scan.Names) {
	if !s.Object() {
		return
	}
	typ := ""
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		if string(name) == "type" {
			typ, _, _ = s.Text()
		} else {
			s.Other(name, names)
		}
	}
	if typ != "text" {
		e.Use(correction.StructuredOutput)
	}
}
