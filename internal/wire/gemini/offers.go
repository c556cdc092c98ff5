package gemini

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// toolConfig reads how tools are to be used, member number index of the body.
func (r *reader) toolConfig(index int) {
	s := r.s
	n := r.e.AddPointer(s.NameAt(), r.root, index, wire.ListTools)
	seen := false
	if s.Object() {
		for i := 0; ; i++ {
			name, ok := s.Member()
			if !ok {
				break
			}
			switch string(name) {
			case "functionCallingConfig", "function_calling_config":
				r.once(&seen)
				p := r.e.AddPointer(s.NameAt(), n, i, wire.ListDeclarations)
				r.calling(p)
				r.e.Close(p, s.Offset())
			default:
				s.Other(name, choiceNames)
			}
		}
	}
	r.e.Close(n, s.Offset())
}

// calling reads whether a function has to be called, and which are allowed.
func (r *reader) calling(pointer int) {
	s, e := r.s, r.e
	if !s.Object() {
		return
	}
	var allowed bool
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "mode":
			mode := "" // an enumeration value may be given as a number, which is not decoded here
			if s.Kind() == '"' {
				mode, _, _ = s.Text()
			} else if s.Null() {
				mode = "AUTO"
			} else {
				s.Skip()
			}
			switch strings.ToUpper(mode) {
			case "NONE":
				r.none = true
			case "AUTO", "VALIDATED", "MODE_UNSPECIFIED":
			default:
				e.Force(pointer)
				e.Use(correction.Tools)
			}
		case "allowedFunctionNames", "allowed_function_names":
			r.once(&allowed)
			if !s.Array() {
				continue
			}
			for i := 0; s.Element(); i++ {
				if v, at, ok := s.Text(); ok {
					e.AddAllowed(at, pointer, i, "function", v)
				} else {
					e.Keep()
				}
			}
		default:
			s.Other(name, callingNames)
		}
	}
}

// tools reads the list of tools. Each element is an object with a member for each tool.
// Functions are listed as "function" with their names, MCP servers as "mcp" with their names,
// and all other tools, also unknown ones, by their member's name in snake case.
func (r *reader) tools(index int) {
	s, e := r.s, r.e
	list := e.AddList(s.NameAt(), r.root, index, wire.ListTools)
	if s.Array() {
		for i := 0; s.Element(); i++ {
			e.HasTools = true
			s.Kind()
			n := e.AddList(s.Offset(), list, i, 0)
			if s.Object() {
				r.offers(n)
			} else {
				e.Keep() // null is not a tool
			}
			e.Close(n, s.Offset())
		}
	}
	e.Close(list, s.Offset())
}

// offers reads the tools of one element.
func (r *reader) offers(element int) {
	s, e := r.s, r.e
	var seen [len(kinds)]bool
	for i := 0; ; i++ {
		name, ok := s.Member()
		if !ok {
			return
		}
		k := kindOf(name)
		if k >= 0 {
			r.once(&seen[k])
		} else {
			s.Distinct(name, kindNames)
		}
		from := s.NameAt()
		switch {
		case s.Kind() == 'n':
			s.Skip()
		case k == functions:
			n := e.AddList(from, element, i, wire.ListDeclarations)
			r.typed("function")
			r.names(n, "function", correction.FunctionTools)
			e.Close(n, s.Offset())
			e.Features |= correction.ParallelToolCalls // this API cannot forbid them
		case k == servers:
			n := e.AddList(from, element, i, 0)
			r.typed("mcp")
			r.names(n, "mcp", correction.MCP)
			e.Close(n, s.Offset())
		default:
			typ, bits := "", correction.Features(wire.UnknownTool)
			if k >= 0 {
				typ, bits = kinds[k].snake, kinds[k].bits
			} else {
				typ = snake(name)
			}
			r.typed(typ)
			s.Skip()
			e.AddTool(scan.Span{Start: from, End: s.Offset()}, element, i, typ, "", bits)
		}
	}
}

// typed records that tools of this type are offered.
func (r *reader) typed(typ string) {
	if typ != "" && typ != r.lastType {
		r.lastType = typ
		r.e.Tools = append(r.e.Tools, typ)
	}
}

// names reads a list of objects with names.
func (r *reader) names(list int, typ string, bits correction.Features) {
	s, e := r.s, r.e
	e.Features |= bits
	if !s.Array() {
		return
	}
	for i := 0; s.Element(); i++ {
		s.Kind()
		from, title := s.Offset(), ""
		if !s.Object() {
			e.Keep()
			continue
		}
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) != "name" {
				s.Other(name, declNames)
			} else if v, _, _ := s.Text(); v != "" {
				title = v
				e.Tools = append(e.Tools, v)
			}
		}
		e.AddTool(scan.Span{Start: from, End: s.Offset()}, list, i, typ, title, bits)
	}
}
