package control

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestAgents_AMistakenIDLeadsToTheKnownSession(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.gate("gw-1", true).reportSessions(
			order.SessionLink{Org: "acme", ID: "run-17"},
			order.SessionLink{Org: "acme", ID: "run-17/sub", Parent: "run-17"},
			order.SessionLink{Org: "acme", ID: "run-28"},
		)
		const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":[%q],"orgs":[%q]},"reason":"test"}`
		for _, tc := range []struct {
			id, org, want string
			isUnique      bool
		}{
			{"run-1", "acme", `only the start of "run-17"`, true},
			{"run-17", "globex", "belongs to acme", true},
			{"run", "acme", "the start of 2 IDs", false},
			{"other", "acme", "No gateway has reported", false},
		} {
			warnings := fmt.Sprint(w.create(fmt.Sprintf(stop, tc.id, tc.org)).Warnings)
			if !strings.Contains(warnings, tc.want) || strings.Contains(warnings, "andon stop --session run-17 --org acme") != tc.isUnique {
				t.Errorf("the stop of %s warns: %s", tc.id, warnings)
			}
			status, p, data := w.by(w.token, "GET", "/agents/"+tc.id+"?org="+tc.org, "")
			if status != 404 || !strings.Contains(p.Detail, tc.want) || (p.Hint == "andon agents show run-17 --org acme") != tc.isUnique {
				t.Errorf("showing %s gives %d: %s", tc.id, status, data)
			}
		}

		var token api.Token
		w.good(w.token, "POST", "/tokens", `{"name":"narrow","roles":["responder"],"scopes":["correction.*"],"expires_in":"1h"}`, &token)
		var made api.Correction
		w.good(token.Token, "POST", "/corrections", fmt.Sprintf(stop, "run-2", "acme"), &made)
		warnings := fmt.Sprint(made.Warnings)
		if !strings.Contains(warnings, "unknown_session") || strings.Contains(warnings, "run-28") {
			t.Errorf("a token that may not list sessions gets the warnings %s", warnings)
		}
	})
}
