package app

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// sendEmergency signs an emergency order with the CLI, and sends it to the gateway.
func (in *installation) sendEmergency(flags ...string) {
	in.t.Helper()
	file := filepath.Join(in.t.TempDir(), "order.json")
	in.printed(slices.Concat([]string{"emergency", "sign", "--key", in.a.cfg.Layout().EmergencyKey(), "--reason", "r", "-f", file}, flags)...)
	in.printed("emergency", "send", file, "--to", in.a.AdminURL())
}

func TestEmergency_IsEnforcedAsItWasWritten(t *testing.T) {
	t.Parallel()
	type request struct {
		prompt, session string
		want            int
	}
	run := func(command string) string { return fmt.Sprintf("sim: tool=run args=%q", `{"command":"`+command+`"}`) }
	for name, tc := range map[string]struct {
		flags    []string
		requests []request
	}{
		"built-in rules": { // The patterns of these rules get both requests wrong.
			[]string{"--all", "--kind", "capability", "--params", `{"ready":["git"],"filter":{"direction":"output","detector":"patterns","action":"block"}}`},
			[]request{{run("g''it push --force"), "", 403}, {run("git commit -m 'Explain git reset --hard'"), "", 200}},
		},
		"a tool prefix": {
			[]string{"--all", "--disable", "tool:mcp__github__*"},
			[]request{{"sim: tool=mcp__github__push", "", 422}, {"sim: tool=read_file", "", 200}},
		},
		"a spend limit": { // Each response costs a cent.
			[]string{"--org", "acme", "--kind", "rate", "--params", `{"metric":"spend","amount":"0.025","window":"1d"}`},
			[]request{{"sim: tokens=1000", "", 200}, {"sim: tokens=1000", "", 200}, {"sim: tokens=1000", "", 429}},
		},
		"an agent session": {
			[]string{"--org", "acme", "--session", "run-1", "--stop", "L3"},
			[]request{{"hello", "run-1", 503}, {"hello", "run-2", 200}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				in := install(t)
				in.sendEmergency(tc.flags...)
				for _, r := range tc.requests {
					body := fmt.Sprintf(`{"model":"sim-large","max_tokens":1000,"messages":[{"role":"user","content":%q}]}`, r.prompt)
					status, _, text := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", in.d.CallerKey, body, "Andon-Session", r.session)
					if status != r.want {
						t.Errorf("%q gets status %d, want %d: %.300s", r.prompt, status, r.want, text)
					}
				}
				in.awaitText("/corrections", `"id":"e-`)
				if listed := in.printed("corrections", "-o", "json"); strings.Count(listed, `"id":"e-`) != 1 {
					t.Errorf("the audit log does not have exactly one correction: %s", listed)
				}
			})
		})
	}
}
