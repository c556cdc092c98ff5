package openai

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// ToolFeatures returns the features of a tool by its type in a request. A type that is not
// documented may have any. A shell or an editor has the feature that it provides, whether the
// provider or the client runs it. A search for tools is a function tool, as it mostly finds
// functions.
func ToolFeatures(typ string) correction.Features {
	switch typ {
	case "function", "custom", "tool_search":
		return correction.FunctionTools
	case "file_search":
		return correction.FileSearch
	case "code_interpreter", "local_shell", "shell", "programmatic_tool_calling":
		return correction.CodeExecution
	case "computer", "computer_use", "computer_use_preview", "apply_patch":
		return correction.ComputerUse
	case "mcp":
		return correction.MCP
	case "image_generation":
		return correction.ImageOutput
	case "video_read": // It shows the model the frames and the sound of a video, which may be an uploaded file.
		return wire.Media
	case "clock":
		return 0
	}
	if typ == "web_search" || strings.HasPrefix(typ, "web_search_") {
		return correction.WebSearch
	}
	return wire.UnknownTool
}

// offer records that a tool of this type is offered.
func (r *reader) offer(typ string) {
	r.e.HasTools = true
	if typ != "" && typ != r.lastType {
		r.lastType = typ
		r.e.Tools = append(r.e.Tools, typ)
	}
}

func (r *reader) offerName(name string) {
	if name != "" {
		r.e.Tools = append(r.e.Tools, name)
	}
}

// maxNested is how deep tools may contain further tools (namespaces).
const maxNested = 4

// tools reads a list of tools: type and name of each, where a function or custom tool has its
// name inside and an MCP server has a label. The tools in a namespace can be removed one by
// one. It returns all features.
func (r *reader) tools(list, depth int) (all correction.Features) {
	s, e := r.s, r.e
	if !s.Array() {
		return 0
	}
	for i := 0; s.Element(); i++ {
		e.HasTools, r.many = true, true
		s.Kind()
		n := e.BeginTool(s.Offset(), list, i)
		if !s.Object() {
			e.Forget(n)
			e.Keep() // null is not a tool
			continue
		}
		t := r.tool(n, depth)
		all |= t.Features
		e.EndTool(n, s.Offset(), t)
	}
	return all
}

// tool reads the members of one tool, the part n.
func (r *reader) tool(n, depth int) (t wire.Tool) {
	s, e := r.s, r.e
	inner := -1
	hosted := true
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			t.Type, _, _ = s.Text()
			r.offer(t.Type)
		case "name", "server_label":
			t.Name, _, _ = s.Text()
			r.offerName(t.Name)
		case "function", "custom":
			t.Name = r.named()
		case "model":
			if v, _, ok := s.Text(); ok {
				e.AddOtherModel(v)
			}
		case "tools":
			if depth == maxNested {
				s.Fail(scan.CodeTooDeep, s.Offset(), "tools are nested too deeply")
			}
			inner = e.AddPlace(n, 0)
			t.Features |= r.tools(inner, depth+1)
		case "container":
			if s.Kind() == '"' {
				v, _, _ := s.Text()
				r.within(v)
			} else {
				s.Members(r.sandbox)
			}
		case "environment":
			r.environment()
		case "input_image_mask":
			r.asked(correction.ImageInput)
		case "complexity":
			wire.ReadEffort(s, e)
		case "svg":
			wire.ReadSVG(s, e)
		case "allowed_callers":
			r.callers(n)
		case "defer_loading":
			t.Deferred = s.Flag()
		case "external_web_access":
			s.Skip()
			e.NoteDefaultSearch()
		case "execution":
			v, _, _ := s.Text()
			hosted = v != "client"
		default:
			s.Other(name, toolNames)
		}
	}
	switch {
	case inner >= 0 && t.Type == "namespace":
		t.Group = true
	case inner >= 0:
		e.Forget(inner) // they are removed with the tool that contains them
		fallthrough
	default:
		t.Features |= ToolFeatures(t.Type)
		t.Finds = t.Type == "tool_search" && hosted
	}
	return t
}

// callers reads who may call the tool n: the model itself ("direct"), or code that the
// provider runs.
func (r *reader) callers(n int) {
	s, e := r.s, r.e
	if !s.Array() {
		return
	}
	place, i := e.AddPlace(n, 0), 0
	for ; s.Element(); i++ {
		v, at, _ := s.Text()
		if v == "programmatic" {
			v = "programmatic_tool_calling"
		}
		e.AddCaller(at, place, i, v)
	}
	e.Fill(place, i)
}

// within records that a tool continues work in a container that the provider stores.
func (r *reader) within(id string) {
	if id != "" {
		r.e.GoesOn("container", id)
		r.e.Use(correction.StoredConversations)
	}
}

// environment reads where a shell runs. For a computer tool it is a single word.
func (r *reader) environment() {
	s := r.s
	if s.Kind() == '"' {
		s.Skip()
		return
	}
	if !s.Object() {
		return
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.sandbox(name)
	}
}

// sandbox reads a member of the container in which a tool runs code.
func (r *reader) sandbox(name []byte) {
	s := r.s
	switch string(name) {
	case "container_id":
		v, _, _ := s.Text()
		r.within(v)
	case "file_ids":
		for ok := s.Array(); ok && s.Element(); {
			r.asked(correction.FileInput)
		}
	default:
		s.Other(name, environmentNames)
	}
}

// subagents reads whether the model may start other agents, which it does with tools that the
// provider adds.
func (r *reader) subagents() {
	r.s.Members(func(name []byte) {
		if string(name) == "enabled" {
			r.asked(correction.Tools)
		} else {
			r.s.Other(name, agentsNames)
		}
	})
}

// named reads an object with the name of a tool.
func (r *reader) named() (title string) {
	s := r.s
	if !s.Object() {
		return ""
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "name":
			title, _, _ = s.Text()
			r.offerName(title)
		case "strict":
			r.e.StrictTools = r.e.StrictTools || s.Kind() == 't'
			s.Skip()
		default:
			s.Other(name, functionNames)
		}
	}
	return title
}

// functions reads chat's older list of functions.
func (r *reader) functions(list int) {
	s := r.s
	if !s.Array() {
		return
	}
	for i := 0; s.Element(); i++ {
		s.Kind()
		from := s.Offset()
		r.offer("function")
		title := r.named()
		r.e.AddTool(scan.Span{Start: from, End: s.Offset()}, list, i, "function", title, correction.FunctionTools)
	}
}

// functionCall reads the older choice of a function.
func (r *reader) functionCall(index int) {
	s, e := r.s, r.e
	n := e.AddPointer(s.NameAt(), -1, index, wire.ListFunctions)
	switch s.Kind() {
	case 'n':
		s.Skip()
	case '"':
		if v, _, _ := s.Text(); v != "auto" && v != "none" {
			e.Force(n)
			e.Use(correction.FunctionTools)
		}
		e.Use(correction.Tools)
	case '{':
		from := s.Offset()
		title := r.entry()
		e.Use(correction.Tools)
		e.AddChosen(scan.Span{Start: from, End: s.Offset()}, n, "function", title, correction.FunctionTools)
	default:
		s.Skip()
		e.Keep()
	}
	e.Close(n, s.Offset())
}

// toolChoice reads the choice of a tool: a word, one tool, or a list of allowed tools. With
// mode auto, the model decides whether to call one of these.
func (r *reader) toolChoice(index int) {
	s, e := r.s, r.e
	n := e.AddPointer(s.NameAt(), -1, index, wire.ListTools)
	switch s.Kind() {
	case 'n':
		s.Skip()
	case '"':
		switch v, _, _ := s.Text(); v {
		case "auto":
		case "none":
			r.none = true
		default:
			e.Force(n)
		}
	case '{':
		from := s.Offset()
		c := r.choice(n)
		switch {
		case c.typ != "allowed_tools":
			e.Use(correction.Tools)
			e.AddChosen(scan.Span{Start: from, End: s.Offset()}, n, c.typ, c.title, ToolFeatures(c.typ))
		case c.entries == 0:
			e.Keep()
		case c.mode != "auto":
			e.Force(n)
		}
	default:
		s.Skip()
		e.Keep()
	}
	e.Close(n, s.Offset())
}

// choice is the content of an object that chooses a tool.
type choice struct {
	typ, title, mode string
	entries          int
}

func (r *reader) choice(pointer int) (c choice) {
	s := r.s
	label := ""
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			c.typ, _, _ = s.Text()
		case "name":
			c.title, _, _ = s.Text()
		case "server_label":
			label, _, _ = s.Text()
		case "function", "custom":
			c.title = r.entry()
		case "mode":
			c.mode, _, _ = s.Text()
		case "tools":
			c.entries += r.allowed(pointer)
		case "allowed_tools":
			if s.Kind() != '{' {
				s.Skip()
				continue
			}
			in := r.choice(pointer)
			c.mode, c.entries = in.mode, c.entries+in.entries
		default:
			s.Other(name, choiceNames)
		}
	}
	if label != "" { // name is then one of the server's tools
		c.title = label
	}
	return c
}

// allowed reads a list of allowed tools.
func (r *reader) allowed(pointer int) (n int) {
	s := r.s
	if !s.Array() {
		return 0
	}
	for ; s.Element(); n++ {
		s.Kind()
		from := s.Offset()
		typ, title, label := "", "", ""
		if s.Object() {
			for name, ok := s.Member(); ok; name, ok = s.Member() {
				switch string(name) {
				case "type":
					typ, _, _ = s.Text()
				case "name":
					title, _, _ = s.Text()
				case "server_label":
					label, _, _ = s.Text()
				case "function", "custom":
					title = r.entry()
				default:
					s.Other(name, entryNames)
				}
			}
		}
		if label != "" {
			title = label
		}
		r.e.AddAllowed(scan.Span{Start: from, End: s.Offset()}, pointer, n, typ, title)
	}
	return n
}

// entry reads the name inside of an entry, which does not offer a tool.
func (r *reader) entry() (title string) {
	s := r.s
	s.StrictField("name", functionNames, func() { title, _, _ = s.Text() })
	return title
}

// parallel reads whether several tools may be called in one turn.
func (r *reader) parallel(index int) {
	s := r.s
	n := r.e.AddPointer(s.NameAt(), -1, index, wire.ListTools)
	s.Kind()
	from := s.Offset()
	null := s.Kind() == 'n'
	if on := s.Flag(); on || null {
		r.e.Parallel = wire.Fix{At: scan.Span{Start: from, End: s.Offset()}, Text: "false"}
	} else {
		r.serial = true
	}
	r.e.Close(n, s.Offset())
}
