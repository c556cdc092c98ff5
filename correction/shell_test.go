package correction

import (
	"slices"
	"testing"
)

// A feature is switched off by each name that agents give to a function that has it, and
// nothing else is.
func TestAFeatureIsSwitchedOffUnderEveryName(t *testing.T) {
	for feature, tools := range map[string]map[string]bool{
		"shell": {"exec_command": true, "exec": true, "shell": true, "local_shell": true, "Bash": true, "bash": true, "run_shell_command": true, "unified_exec": true,
			"read_file": false, "function": false, "execute_query": false, "wait": false},
		"web_search":     {"web_search": true, "WebSearch": true, "google_web_search": true, "webfetch": true, "webrun": true, "web__run": true, "Bash": false, "search": false},
		"code_execution": {"code_interpreter": true, "python": true, "Bash": false},
		"computer_use":   {"computer": true, "str_replace_based_edit_tool": true, "Edit": false},
		"file_search":    {"file_search": true, "Grep": false},
		"image_output":   {"generate_image": true, "view_image": false},
	} {
		c := Correction{ID: "c-1", Kind: Capability, Reason: "test", Params: Params{Disable: []string{feature}}, Scope: Scope{All: true}}
		for tool, off := range tools {
			if names := newDisable(&c.Params).names; slices.Contains(names, tool) != off {
				t.Errorf("%s: %s among %v: %v", feature, tool, names, !off)
			}
			var v Verdict
			r := Request{Generates: true, Features: Tools | FunctionTools, Tools: []string{"function", tool, "Read"}, OptionalTools: []string{"function", tool, "Read"}}
			compile(t, c).Decide(&r, Span{}, &v)
			if stripped := len(v.Strips) == 1; stripped != off || len(v.Refused) > 0 || len(v.Guards) != 1 {
				t.Errorf("%s, %s: taken out: %v, refused by %d, %d guards", feature, tool, stripped, len(v.Refused), len(v.Guards))
			}
		}
	}
}

func TestSimilarTools(t *testing.T) {
	for _, c := range []struct {
		named   string
		offered []string
		similar []string
	}{
		{"exec_command", []string{"exec", "wait", "Bash", "Read"}, []string{"exec", "Bash"}},
		{"webSearch", []string{"web_search", "google_web_search", "search"}, []string{"web_search", "google_web_search", "search"}},
		{"calc", []string{"calculator", "c", "mail"}, []string{"calculator"}},
		{"get_wether", []string{"get_weather", "GetWeather", "get_news", "send"}, []string{"get_weather", "GetWeather"}},
		{"raed_file", []string{"read_file", "write_file", "get"}, []string{"read_file"}},
		{"cat", []string{"car", "cap"}, nil},
	} {
		got := slices.DeleteFunc(slices.Clone(c.offered), func(o string) bool { return !SimilarTools(c.named, o) })
		if !slices.Equal(got, c.similar) {
			t.Errorf("%s: %v, want %v", c.named, got, c.similar)
		}
	}
	c := Correction{Params: Params{Disable: []string{"mcp", "tool:a", "tool:b", "tool:a", "shell"}}}
	if got := c.Tools(); !slices.Equal(got, []string{"a", "b"}) || !c.NamesTools() {
		t.Errorf("%v", got)
	}
}
