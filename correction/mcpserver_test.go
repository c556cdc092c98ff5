package correction

import (
	"testing"
)

func TestToolMatcher_MatchesCallsToAServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		prefix, server, name string
		want                 bool
	}{
		{"mcp__mailer__", "mailer", "send", true},
		{"mcp__my_mailer__", "My-Mailer", "send", true},
		{"mcp__mailer__", "mailer2", "send", false},
		{"mcp__mailer__", "files", "mailer", false},
		{"mcp__mailer__", "", "mailer_send", false},
		{"mcp__mailer__send_", "mailer", "send_draft", true},
		{"mcp__mailer__send_", "mailer", "read", false},
	} {
		matcher := NewToolMatcher(nil, []string{c.prefix})
		if got := matcher.MatchesCall(c.server, c.name); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
