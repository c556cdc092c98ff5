package correction

import (
	"slices"
	"strings"
	"testing"
)

func newPrefixCorrection(t testing.TB, entries ...string) Correction {
	t.Helper()
	c := Correction{ID: "c-1", Kind: Capability, Params: Params{Disable: entries}, Scope: Scope{All: true}, Reason: "test"}
	if err := c.Params.MovePrefixes(); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestMovePrefixes(t *testing.T) {
	typed := []string{"tool:a_*", "web_search", "tool:b", "tool:a_*"}
	p := newPrefixCorrection(t, typed...).Params
	if !slices.Equal(p.Disable, []string{"web_search", "tool:b"}) || !slices.Equal(p.DisablePrefixes, []string{"a_"}) || typed[0] != "tool:a_*" {
		t.Errorf("%q became %q and %q", typed, p.Disable, p.DisablePrefixes)
	}
	for _, entry := range []string{"tool:*", "tool:**", "tool:*a", "tool:a*b", "tool:a**"} {
		c := newPrefixCorrection(t, "tools")
		c.Params.Disable = []string{"tool:a*", entry}
		err, _ := c.Params.MovePrefixes().(*FieldError)
		if err == nil || err.Field != "params.disable[1]" || c.Params.DisablePrefixes != nil {
			t.Errorf("%s: got error %v and prefixes %q", entry, err, c.Params.DisablePrefixes)
		}
		if _, err := Compile([]Correction{c}); err != nil {
			t.Errorf("a stored correction with %s does not load: %v", entry, err)
		}
	}
}

func FuzzMovePrefixes(f *testing.F) {
	f.Add("tool:mcp__github__*", "tool:*")
	f.Add("tool:a_*", "shell")
	f.Fuzz(func(t *testing.T, first, second string) {
		p := Params{Disable: []string{first, second}}
		if p.MovePrefixes() != nil {
			return
		}
		listed := p.ListDisabled()
		if p.ListStarredTools() != nil || !slices.Contains(listed, first) || !slices.Contains(listed, second) {
			t.Errorf("%q and %q became %q and %q", first, second, p.Disable, p.DisablePrefixes)
		}
	})
}

func TestToolMatcher_IsOffered(t *testing.T) {
	for _, tc := range []struct {
		entry, tools string
		want         bool
	}{
		{"tool:mcp__github__*", "function mcp__github__push", true},
		{"tool:mcp__github__*", "function mcp__github2__push", false},
		{"tool:mcp__github__*", "function mcp__plugin_github_github__push", true},
		{"tool:mcp__github__*", "function mcp_github_push", true},
		{"tool:mcp_github_*", "namespace mcp__github function push", true},
		{"tool:mcp__my-db__*", "namespace mcp__my_db function drop", true},
		{"tool:mcp__github__*", "namespace mcp__github function push", true},
		{"tool:mcp__github__*", "namespace mcp__github__ function push", true},
		{"tool:mcp__github_*", "namespace mcp__github function push", true},
		{"tool:mcp__github__pu*", "namespace mcp__github function push", true},
		{"tool:mcp__github__get*", "namespace mcp__github function push", false},
		{"tool:mcp__github__push", "namespace mcp__github function push", true},
		{"tool:mcp__github__push", "function mcp__github push", false},
		{"tool:f*", "function look_up", false},
		{"tool:t*", "function function tool:function", false},
	} {
		c := newPrefixCorrection(t, tc.entry)
		if got := newDisable(&c.Params).tools.IsOffered(strings.Fields(tc.tools)); got != tc.want {
			t.Errorf("%s among %s: got %v", tc.entry, tc.tools, got)
		}
	}
}

func TestSimilarToolPrefix(t *testing.T) {
	for prefix, want := range map[string]bool{
		"mcp__githbu__": true, "mcp_github_": true, "MCP__GitHub__": true, "github": true, "mcp__slack__": false, "send_": false,
	} {
		if got := SimilarToolPrefix(prefix, "mcp__github__push"); got != want {
			t.Errorf("%s: got %v", prefix, got)
		}
	}
}
