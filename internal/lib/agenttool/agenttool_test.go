package agenttool

import (
	"slices"
	"testing"
)

func TestGuessFeature(t *testing.T) {
	for tool, want := range map[string]string{
		"mcp__brave__web_search": WebSearch, "SearchWeb2": WebSearch, "playwright-browser_navigate": ComputerUse,
		"mcp_ssh_run_command": Shell, "BashSession": Shell,
		"read_bash": "", "BashOutput": "", "Read": "", "ToolSearch": "", "grep_search": "", "mcp__github__create_webhook": "",
	} {
		if got := GuessFeature(tool); got != want {
			t.Errorf("%s: got %q, want %q", tool, got, want)
		}
	}
}

func TestChecksSearches_DistrustsAnUnknownModelOfCodex(t *testing.T) {
	for model, want := range map[string]bool{"gpt-6.3-astra": true, "gpt-5.5": false, "gpt-9": false, "": false} {
		if got := ChecksSearches(codex, model); got != want {
			t.Errorf("%q: got %v", model, got)
		}
	}
}

func TestServerPrefix_MatchesEveryAgentsSpelling(t *testing.T) {
	for _, c := range []struct {
		prefixes, matches, others []string
	}{
		{
			[]string{"mcp__github__", "mcp_github_"},
			[]string{"mcp__github__echo", "mcp__plugin_github_github__echo", "mcp__plugin_a_b_github__echo", "mcp__claude_ai_GitHub__echo", "mcp_github_echo", "github-echo"},
			[]string{"mcp__github2__echo", "mcp__plugin_github_jira__echo", "mcp__plugin_a_mygithub__echo", "mcp__my_github__echo", "mcp_githubx_echo", "github_echo", "github"},
		},
		{
			[]string{"mcp__my-db__drop_", "mcp__my_db__drop_"},
			[]string{"mcp__my_db__drop_table", "mcp__plugin_a_my-db__drop_table", "mcp_my.db_drop_table", "my-db-drop_table"},
			[]string{"mcp__my-db__list", "mcp_my-db_list", "my-db-list"},
		},
	} {
		for _, prefix := range c.prefixes {
			p, ok := ParseServerPrefix(prefix)
			for _, name := range slices.Concat(c.matches, c.others) {
				if got := ok && p.Matches(name); got != slices.Contains(c.matches, name) {
					t.Errorf("%s and %s: got %v", prefix, name, got)
				}
			}
		}
	}
	for _, prefix := range []string{"mcp__", "mcp_", "mcp____", "mcp__git", "mcp__github_", "mcp_git", "github-", "send_"} {
		if p, ok := ParseServerPrefix(prefix); ok {
			t.Errorf("%s names no whole server, but was read as %+v", prefix, p)
		}
	}
}
