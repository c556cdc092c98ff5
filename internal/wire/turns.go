package wire

import (
	"strings"

	"andon/correction"
	"andon/internal/wire/scan"
	"andon/internal/wire/turns"
)

// ReadTurns reads an array of messages: their number, their roles, and the raw bytes of the
// first. names are the expected members of a message, including "role"; model is the role of
// the model's messages. member reads the other members that decisions need, and returns false
// for a name that is not one of them. If the value is not an array, the scanner reports an
// error. The rules of ReadMessages apply to member.
func (e *Envelope) ReadTurns(s *scan.Scanner, names *scan.Names, model string, member func(name []byte) bool) {
	e.ReadMessages(s, func() (role string, isSystem bool) {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) == "role" {
				role, _, _ = s.Text()
				isSystem = e.Turn(strings.ToLower(role), model) // Ollama ignores the case of a role.
			} else if !member(name) {
				s.Other(name, names)
			}
		}
		return role, isSystem
	})
}

// ReadMessages reads an array of messages. readMembers reads the members of one message, and returns its role and
// whether it is a system message.
//
// readMembers must keep all that it learns in e, and must not edit what earlier messages have added to a slice there.
// That is because messages which have changed nothing in e are skipped in later requests. See History.
func (e *Envelope) ReadMessages(s *scan.Scanner, readMembers func() (role string, isSystem bool)) {
	if !s.Array() {
		return
	}
	passages := e.beginPassages()
	for isFirst := true; s.Element(); isFirst = false {
		s.Kind()
		start := s.Offset()
		var role string
		var isSystem bool
		if s.Object() {
			role, isSystem = readMembers()
		}
		if s.Err() != nil {
			return
		}
		at := Region{Start: start, End: s.Offset()}
		e.addMessage(at, role)
		if isSystem {
			e.Instructed(at)
		} else if e.Opening == nil {
			e.Opening = s.Bytes(at)
		}
		if isFirst {
			e.First = s.Bytes(at)
		}
		if passages != nil {
			passages.endMessage(s, e)
		}
	}
}

// maxOutline is the largest number of messages whose positions an envelope has.
const maxOutline = 4096

// addMessage counts a message, and adds it to the outline. role may be empty.
func (e *Envelope) addMessage(at Region, role string) {
	e.Messages++
	if e.Messages > maxOutline {
		e.Outline = e.Outline[:0]
		return
	}
	e.Outline = append(e.Outline, turns.NewMessage(at, role))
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

// TurnBlocks says which kinds of blocks a message has.
type TurnBlocks struct{ BeginsWithReasoning, HasCalls, HasResults bool }

// EndTurn records the blocks of a message.
func (e *Envelope) EndTurn(blocks TurnBlocks) {
	e.Unthought = e.lastTurn.HasCalls && !e.lastTurn.BeginsWithReasoning && blocks.HasResults
	e.lastTurn = blocks
}

// EndPlainTurn records a message that has a text instead of blocks.
func (e *Envelope) EndPlainTurn() { e.lastTurn = TurnBlocks{} }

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
	e.WantsJSON = e.WantsJSON || typ == "json_object" || typ == "json_schema"
	if typ != "text" {
		e.Use(correction.StructuredOutput)
	}
}
