package openai

import (
	"andon/correction"
	"andon/internal/wire/scan"
)

// searched records that member number index of the body requests a web search. Its name begins
// at start, and its value is at.
func (r *reader) searched(start int, at scan.Span, index int) {
	n := r.e.AddList(start, -1, index, 0)
	r.searches = true
	r.offer("web_search")
	r.e.AddTool(at, n, 0, "web_search", "", correction.WebSearch)
	r.e.Close(n, at.End)
}

// searchedElsewhere reads the members for a web search of other providers with this API:
// plugins of OpenRouter, search_parameters of xAI and enable_search of Qwen.
func (r *reader) searchedElsewhere(name string, index int) {
	s := r.s
	kind, start, from := s.Kind(), s.NameAt(), s.Offset()
	on := kind != 'n' && kind != 'f'
	switch {
	case name == "plugins" && kind == '[':
		r.plugins()
		return
	case name == "search_parameters" && kind == '{':
		s.Members(func(name []byte) {
			if string(name) != "mode" {
				s.Other(name, modeNames)
			} else if s.Word() == "off" {
				on = false
			}
		})
	default:
		s.Skip()
	}
	if on {
		r.searched(start, scan.Span{Start: from, End: s.Offset()}, index)
	}
}

// plugins reads a list of plugins. The others stay if the search is removed.
func (r *reader) plugins() {
	s, e := r.s, r.e
	list := e.AddPlace(-1, 0)
	s.Array()
	for i := 0; s.Element(); i++ {
		s.Kind()
		from, id, off := s.Offset(), "", false
		s.Members(func(name []byte) {
			switch string(name) {
			case "id":
				id = s.Word()
			case "enabled":
				off = s.Kind() == 'f'
				s.Skip()
			default:
				s.Other(name, pluginNames)
			}
		})
		if id == "web" && !off {
			r.searches = true
			r.offer("web_search")
			e.AddTool(scan.Span{Start: from, End: s.Offset()}, list, i, "web_search", "", correction.WebSearch)
		}
	}
}

var (
	modeNames   = scan.NewNames(false, "mode")
	pluginNames = scan.NewNames(false, "id", "enabled")
)
