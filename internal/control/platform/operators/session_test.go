package operators

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/entry"
)

func TestSessions_TheOldestEndsAtTheLimit(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	token := f.addToken(bea.Token, "responder")
	other := f.startSSOSession("cem")
	var sessions []api.Session
	for range MaxSessions + 1 {
		sessions = append(sessions, f.startSession("bea"))
	}
	for i, session := range sessions {
		if valid := f.TokenValid(session.Token); valid != (i > 0) {
			t.Errorf("session %s is valid: %t", session.ID, valid)
		}
	}
	if !f.TokenValid(other.Token) || !f.TokenValid(token.Token) {
		t.Error("an API token or the session of another operator has ended")
	}
}

func TestClock_EndsOnlySessionsThatAreOver(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	body := newTokenBody("viewer")
	body.ExpiresIn /= 48
	must(t, f.send(f.admin, "POST /tokens", body).err)
	f.startSSOSession("bea")
	f.startSSOSession("bea")
	f.advance(f.Logins.span.Idle)
	f.startSSOSession("bea")
	var got []entry.SessionEndedBody
	for _, draft := range f.Module().Clock(f.State, f.now) {
		got = append(got, draft.Body.(entry.SessionEndedBody))
	}
	if want := []entry.SessionEndedBody{{ID: "s-1", Why: "idle"}, {ID: "s-2", Why: "idle"}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWhoami_ShowsWhenASessionBecomesIdle(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	session := f.startSSOSession("bea")
	for token, want := range map[string]time.Time{session.Token: f.now.Add(f.Logins.span.Idle), f.admin: {}} {
		if me := decode[api.Operator](f.send(token, "GET /whoami", nil)); !me.IdleUntil.Equal(want) {
			t.Errorf("%s: got %v, want %v", me.Name, me.IdleUntil, want)
		}
	}
	if cookies := f.send(session.Token, "DELETE /session", nil).expect("logout", "ok").Result().Cookies(); len(cookies) != 0 {
		t.Errorf("a logout without a cookie sets %v", cookies)
	}
}
