package wires

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"andon/internal/wire"
)

func TestLineage(t *testing.T) {
	for _, c := range []struct {
		name, headers string
		body          wire.Envelope
		want          string
	}{
		{"none", "accept=*/*", wire.Envelope{}, "[] []"},
		{"own headers", "andon-session=b andon-parent-session=a", wire.Envelope{}, "[b a] [{b a}]"},
		{"only a parent", "andon-parent-session=a", wire.Envelope{}, "[a] []"},
		{"Codex", "session-id=a thread-id=a", wire.Envelope{}, "[a] [{a }]"},
		{"Codex's subagent", "session-id=a thread-id=c x-codex-parent-thread-id=b", wire.Envelope{}, "[c a b] [{c b}]"},
		{"Codex's body", "", wire.Envelope{Thread: "c", ParentThread: "b"}, "[c b] [{c b}]"},
		{"Codex, started by a script", "thread-id=b andon-parent-session=a", wire.Envelope{}, "[b a] [{b a}]"},
		{"opencode", "x-session-affinity=b x-parent-session-id=a", wire.Envelope{}, "[b a] [{b a}]"},
		{"Claude Code's subagent", "x-claude-code-session-id=s x-claude-code-agent-id=a", wire.Envelope{}, "[s/a s a] [{s/a s} {s/a a}]"},
		{"nested", "x-claude-code-session-id=s x-claude-code-agent-id=b x-claude-code-parent-agent-id=a", wire.Envelope{}, "[s/b s s/a b] [{s/b s/a} {s/b b}]"},
		{"two clients", "andon-session=job x-session-id=b", wire.Envelope{}, "[job b] [{job }]"},
		{"a previous response", "", wire.Envelope{Session: []string{"response:resp_1", "container:shared"}}, "[resp_1] []"},
		{"a fork", "andon-session=b", wire.Envelope{Session: []string{"response:resp_1"}}, "[b resp_1] [{b resp_1}]"},
		{"a conversation", "", wire.Envelope{Session: []string{"conversation:conv_1"}}, "[conv_1] [{conv_1 }]"},
	} {
		header := http.Header{}
		for pair := range strings.FieldsSeq(c.headers) {
			name, value, _ := strings.Cut(pair, "=")
			header.Set(name, value)
		}
		var h SessionHeaders
		h.Read(header)
		if l := h.Lineage(&c.body, nil); fmt.Sprint(l.IDs, l.Links) != c.want {
			t.Errorf("%s: %v %v, want %s", c.name, l.IDs, l.Links, c.want)
		}
	}
}
