package interactions

import (
	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

var toolNames = scan.NewNames(true, "type", "name")

// tools reads the list of tools, member number index of the body.
func (r *reader) tools(index int) {
	s, e := r.s, r.e
	n := e.AddList(s.NameAt(), -1, index, wire.ListTools)
	if s.Array() {
		for i := 0; s.Element(); i++ {
			e.HasTools = true
			s.Kind()
			from := s.Offset()
			if !s.Object() {
				e.Keep() // null is not a tool
				continue
			}
			typ, title, bits := r.tool()
			e.AddTool(scan.Span{Start: from, End: s.Offset()}, n, i, typ, title, bits)
		}
	}
	e.Close(n, s.Offset())
}

// tool reads the members of one tool. The type has the same name as on the other wires.
func (r *reader) tool() (typ, title string, bits correction.Features) {
	s, e := r.s, r.e
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			typ, _, _ = s.Text()
		case "name":
			title, _, _ = s.Text()
		default:
			s.Other(name, toolNames)
		}
	}
	if bits = toolOf(typ) &^ correction.Tools; bits == 0 || toolOf(typ) == wire.AllTools {
		bits = wire.UnknownTool
	}
	if typ = named(typ); typ != "" && typ != r.lastType {
		r.lastType = typ
		e.Tools = append(e.Tools, typ)
	}
	if title != "" {
		e.Tools = append(e.Tools, title)
	}
	if bits&correction.FunctionTools != 0 {
		e.Features |= correction.ParallelToolCalls // this API cannot forbid them
	}
	return typ, title, bits
}

// changed reads the tools that a step adds to a conversation, or removes from it.
func (r *reader) changed(added bool) {
	s, e := r.s, r.e
	if !s.Array() {
		return
	}
	list := e.AddPlace(-1, wire.ListTools)
	for i := 0; s.Element(); i++ {
		s.Kind()
		from := s.Offset()
		if !added {
			s.Skip()
			e.Keep() // it names a tool that must exist
		} else if s.Object() {
			typ, title, bits := r.tool()
			e.AddTool(scan.Span{Start: from, End: s.Offset()}, list, i, typ, title, bits)
		}
	}
}

// generationConfig reads the configuration of the generation, member number index of the body.
func (r *reader) generationConfig(index int) {
	s, e := r.s, r.e
	r.config = true
	if s.Kind() == 'n' { // it is replaced by a new object
		e.Into, e.InsertKey, e.TempKey = wire.Into{At: s.Skip()}, maxKey, tempKey
		return
	}
	n := e.AddPointer(s.NameAt(), -1, index, 0) // it stays, but may lose a member
	if !s.Object() {
		return
	}
	open, members := s.Offset(), 0
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "max_output_tokens":
			if v, at, ok := s.Count(); ok {
				e.Boundless = v == 0
				e.MaxTokens = v
				e.MaxAt = append(e.MaxAt, at)
			} else {
				e.MaxNull = at
			}
		case "temperature":
			e.ReadTemperature(s)
		case "thinking_level":
			if _, _, ok := s.Text(); ok {
				e.Effort = true
				e.Use(correction.ReasoningEffort)
			}
		case "thinking_summaries":
			if v, _, _ := s.Text(); v != "" && v != "none" {
				e.Use(correction.ReasoningEffort)
			}
		case "tool_choice":
			r.choice(n, members)
		case "speech_config":
			r.asked(correction.AudioOutput)
		case "image_config", "video_config":
			r.asked(correction.ImageOutput)
		default:
			s.Other(name, configNames)
		}
		members++
	}
	e.Close(n, s.Offset())
	e.Into = wire.Into{At: scan.Span{Start: open, End: open}, Count: members, Part: n + 1}
	if len(e.MaxAt) == 0 && e.MaxNull.End == 0 {
		e.InsertKey = maxKey
	}
	if e.TempAt.End == 0 {
		e.TempKey = tempKey
	}
}

// asked records features that a member requests, unless its value is null.
func (r *reader) asked(f correction.Features) {
	if !r.s.Null() {
		r.s.Skip()
		r.e.Use(f)
	}
}

// choice reads whether a tool has to be called, and which are allowed: member number index of
// the generation's configuration. It is not valid without tools.
func (r *reader) choice(config, index int) {
	s, e := r.s, r.e
	n := e.AddPointer(s.NameAt(), config, index, wire.ListTools)
	if s.Kind() == '"' {
		r.mode(n)
	} else if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) != "allowed_tools" {
				s.Other(name, choiceNames)
			} else if s.Object() {
				r.allowed(n)
			}
		}
	}
	e.Close(n, s.Offset())
}

func (r *reader) mode(choice int) {
	switch v, _, _ := r.s.Text(); v {
	case "", "auto", "none", "validated":
	default:
		r.e.Force(choice)
		r.e.Use(correction.Tools)
	}
}

// allowed reads the names of the tools that may be called.
func (r *reader) allowed(choice int) {
	s, e := r.s, r.e
	index := 0
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "mode":
			r.mode(choice)
		case "tools":
			n := e.AddPointer(s.NameAt(), choice, index, 0)
			if s.Array() {
				for i := 0; s.Element(); i++ {
					if v, at, ok := s.Text(); ok {
						e.AddAllowed(at, n, i, "", v)
					}
				}
			}
			e.Close(n, s.Offset())
		default:
			s.Other(name, allowedNames)
		}
		index++
	}
}
