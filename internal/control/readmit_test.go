package control

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// An operator who has lost all credentials can be readmitted on the control plane's host.
// That ends the old credentials. Approvals do not count before the new enrolment, and are
// marked for a week after it.
func TestReadmitted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.stop()
		w.clock = &clock{now: time.Now()}
		w.start()
		tokens := w.rules(house, nil)
		var s api.Session
		w.passwd(tokens["com"], passphrase)
		w.good("", "POST", "/session", login("com", passphrase), &s)
		var tok api.Token
		w.good(tokens["com"], "POST", "/tokens", `{"name":"spare","roles":["commander"],"scopes":["approval.give"],"expires_in":"1d"}`, &tok)
		id, token, err := w.c.operators.Readmit("com")
		must(t, err)
		for _, dead := range []string{tokens["com"], s.Token, tok.Token} {
			w.fails("unauthenticated", dead, "GET", "/points", "")
		}
		w.fails("login_failed", "", "POST", "/session", login("com", passphrase))
		w.restart()
		w.create(stopLarge)
		p := w.fails("not_enrolled", token, "POST", "/corrections/c-1/ratify", `{"reason":"fine"}`)
		if !strings.Contains(p.Detail, "data folder") {
			t.Error(p.Detail)
		}
		mine := w.enrol(token)
		w.fails("unauthenticated", token, "GET", "/points", "")
		w.good(mine, "POST", "/corrections/c-1/ratify", `{"reason":"fine"}`, nil)
		if note := w.state.Relationships(w.state.Operators[id], w.clock.Now()); !strings.Contains(note, "data folder") {
			t.Errorf("%q", note)
		}
		w.clock.advance(state.DiscloseFor)
		if note := w.state.Relationships(w.state.Operators[id], w.clock.Now()); note != "" {
			t.Errorf("a week later: %q", note)
		}
		alarmed := false
		must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			if e.Type == entry.TypeReadmitted {
				a := alertOf(w.state, e)
				alarmed = a.Event == alertevent.Alarm && strings.Contains(a.Text, "credentials of operator com were reset")
				if strings.Contains(string(e.Body), token) {
					t.Error("the secret is in the ledger")
				}
			}
			return nil
		}))
		if !alarmed || !strings.Contains(w.logs.String(), "credentials of operator com were reset") {
			t.Error("nobody is told")
		}
		again, second, err := w.c.operators.Readmit(id) // by id and repeated: the previous secret is no longer valid
		must(t, err)
		w.fails("unauthenticated", mine, "GET", "/points", "")
		if again != id || second == token {
			t.Error(again, id)
		}
		for _, bad := range []string{"", "nobody", "op-99", strings.Repeat("x", 10_000)} {
			if _, _, err := w.c.operators.Readmit(bad); err == nil {
				t.Errorf("%.20q was let in", bad)
			}
		}
	})
}
