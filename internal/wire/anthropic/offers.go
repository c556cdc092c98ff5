package anthropic

import (
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// families are the tools of the API, whose types end with the date of their version. A shell
// or an editor has the feature that it provides, whether the provider or the client runs it. A
// search for tools is a function tool, as it mostly finds functions. An advisor is a model: it
// is a tool without a feature of its own.
var families = []struct {
	name string
	bits correction.Features
}{
	{"bash_", correction.CodeExecution},
	{"code_execution_", correction.CodeExecution},
	{"text_editor_", correction.ComputerUse},
	{"computer_", correction.ComputerUse},
	{"computer_toolset_", correction.ComputerUse},
	{"browser_toolset_", correction.ComputerUse},
	{"memory_", correction.FunctionTools},
	{"wait_", correction.FunctionTools},
	{"web_search_", correction.WebSearch},
	{"web_fetch_", correction.WebSearch},
	{"tool_search_tool_regex_", correction.FunctionTools},
	{"tool_search_tool_bm25_", correction.FunctionTools},
	{"advisor_", 0},
}

// filtering is the first version of web_search and web_fetch that runs code on the results.
const filtering = "20260209"

// ToolFeatures returns the features of a tool by its type in a request. A type that is not
// documented may have any.
func ToolFeatures(typ string) correction.Features {
	switch typ {
	case "", "custom", "tool_search_tool_regex", "tool_search_tool_bm25":
		return correction.FunctionTools
	case "mcp_toolset":
		return correction.MCP
	}
	for _, f := range families {
		version, ok := strings.CutPrefix(typ, f.name)
		if !ok || !dated(version) {
			continue
		}
		if f.bits == correction.WebSearch && version >= filtering {
			return f.bits | correction.CodeExecution
		}
		return f.bits
	}
	return wire.UnknownTool
}

func dated(v string) bool {
	for i := range len(v) {
		if v[i]-'0' > 9 {
			return false
		}
	}
	return len(v) == 8
}

// tools reads the list of tools, member number index of the body.
func (r *reader) tools(index int) {
	s, e := r.s, r.e
	list := e.AddList(s.NameAt(), -1, index, wire.ListTools)
	if s.Array() {
		for i := 0; s.Element(); i++ {
			e.HasTools = true
			s.Kind()
			n := e.BeginTool(s.Offset(), list, i)
			if !s.Object() {
				e.Forget(n)
				e.Keep() // null is not a tool
				continue
			}
			t := r.tool(n)
			e.EndTool(n, s.Offset(), t)
		}
	}
	e.Close(list, s.Offset())
}

// tool reads the members of one tool, the part n. As in the API, a tool without a type is a
// custom one. An advisor has its own model. A toolset's name is that of its server.
func (r *reader) tool(n int) (t wire.Tool) {
	s, e := r.s, r.e
	direct := false
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "type":
			t.Type, _, _ = s.Text()
		case "name", "mcp_server_name":
			if v, _, ok := s.Text(); ok {
				t.Name = v
			}
		case "model":
			if v, _, ok := s.Text(); ok {
				e.AddOtherModel(v)
			}
		case "max_tokens":
			if v, at, ok := s.Count(); ok {
				e.Advise(v, at)
			}
		case "allowed_callers":
			direct = r.callers(n)
		case "defer_loading":
			t.Deferred = s.Flag()
		default:
			s.Other(name, toolNames)
		}
	}
	if t.Type == "" {
		t.Type = "custom"
	}
	if t.Type != r.lastType {
		r.lastType = t.Type
		e.Tools = append(e.Tools, t.Type)
	}
	if t.Name != "" {
		e.Tools = append(e.Tools, t.Name)
	}
	t.Features = ToolFeatures(t.Type)
	if direct && t.Features == correction.WebSearch|correction.CodeExecution {
		t.Features = correction.WebSearch
	}
	return t
}

// callers reads who may call the tool n, and reports whether only the model may. Other callers
// are types of tools that run code.
func (r *reader) callers(n int) (direct bool) {
	s, e := r.s, r.e
	if !s.Array() {
		return false
	}
	place, i := e.AddPlace(n, 0), 0
	direct = true
	for ; s.Element(); i++ {
		v, at, ok := s.Text()
		direct = direct && (!ok || v == "direct")
		e.AddCaller(at, place, i, v)
	}
	e.Fill(place, i)
	return direct && i > 0
}

// servers reads the MCP servers. Each is treated as a set of tools with type "mcp" and the
// server's name.
func (r *reader) servers(index int) {
	s, e := r.s, r.e
	n := e.AddList(s.NameAt(), -1, index, wire.ListServers)
	if s.Array() {
		for i := 0; s.Element(); i++ {
			e.HasTools = true
			if i == 0 {
				e.Tools = append(e.Tools, "mcp")
			}
			s.Kind()
			from, title := s.Offset(), ""
			s.StrictField("name", serverNames, func() {
				if v, _, _ := s.Text(); v != "" {
					title = v
					e.Tools = append(e.Tools, v)
				}
			})
			e.AddTool(scan.Span{Start: from, End: s.Offset()}, n, i, "mcp", title, correction.MCP)
		}
	}
	e.Close(n, s.Offset())
}

// choice reads the choice of a tool, and whether several may be called in one turn.
func (r *reader) choice(index int) {
	const serially = `"disable_parallel_tool_use":true,`
	s, e := r.s, r.e
	n := e.AddPointer(s.NameAt(), -1, index, wire.ListTools|wire.ListServers)
	s.Kind()
	from := s.Offset()
	switch {
	case s.Null():
		e.Parallel = wire.Fix{At: scan.Span{Start: from, End: s.Offset()}, Text: serialChoice}
	case s.Object():
		typ, title, open := "", "", s.Offset()
		e.Parallel = wire.Fix{At: scan.Span{Start: open, End: open}, Text: serially}
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			switch string(name) {
			case "type":
				typ, _, _ = s.Text()
			case "name":
				title, _, _ = s.Text()
			case "disable_parallel_tool_use":
				s.Kind()
				from := s.Offset()
				if s.Flag() {
					r.serial = true
				} else {
					e.Parallel = wire.Fix{At: scan.Span{Start: from, End: s.Offset()}, Text: "true"}
				}
			default:
				s.Other(name, choiceNames)
			}
		}
		switch typ {
		case "auto":
		case "none":
			r.serial, r.none = true, true
		case "tool":
			e.Use(correction.Tools)
			e.AddChosen(scan.Span{Start: from, End: s.Offset()}, n, "", title, correction.Tools)
		default:
			e.Force(n)
			e.Use(correction.Tools)
		}
		if typ == "" {
			r.odd = true
		}
	}
	e.Close(n, s.Offset())
}

// serialChoice is a choice of tools that forbids parallel calls.
const serialChoice = `{"type":"auto","disable_parallel_tool_use":true}`
