package operators

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/people"
)

func TestSetPassword_NeedsTheCurrentOneOrARecentLogin(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("p", people.MaxPasswordBytes)
	for _, tc := range []struct {
		name     string
		isRecent bool
		current  string
		want     string
	}{
		{"recent login", true, "", "ok"},
		{"recent login with a wrong password", true, otherPassword, "login_failed"},
		{"no current password", false, "", "invalid_field current"},
		{"wrong password", false, longest, "login_failed"},
		{"password too long", false, longest + "p", "invalid_field current"},
		{"right password", false, goodPassword, "ok"},
	} {
		f := newFixture(t)
		f.addPasswordUser("bea")
		session := f.startSession("bea")
		if !tc.isRecent {
			f.advance(state.StepUpFor)
		}
		f.send(session.Token, "PUT /password", api.NewPassword{Password: otherPassword, Current: tc.current}).expect(tc.name, tc.want)
	}
}

func TestSetPassword_EndsOnlyTheOwnersOtherSessions(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	token := f.addToken(f.addPasswordUser("bea").Token, "responder")
	current := f.startSession("bea")
	second := f.startSession("bea")
	foreign := f.startSSOSession("cem")
	must(t, f.send(current.Token, "PUT /password", api.NewPassword{Password: otherPassword}).err)
	if f.TokenValid(second.Token) || !f.TokenValid(current.Token) || !f.TokenValid(foreign.Token) || !f.TokenValid(token.Token) {
		t.Error("the wrong credentials have ended")
	}
}

func TestSetPassword_KeepsTheOldOneIfTheFileCannotBeWritten(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	session := f.startSession("bea")
	f.failingFile = "Write"
	f.send(session.Token, "PUT /password", api.NewPassword{Password: otherPassword}).expect("failing disk", "unavailable")
	f.startSession("bea")
	if got := len(f.Logins.file.data.Passwords); got != 1 {
		t.Errorf("there are %d hashes, want 1", got)
	}
}

func TestPassword_DoesNotCountIfItIsReplacedMeanwhile(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		line string
		body any
		want string
	}{
		{"PUT /password", api.NewPassword{Password: otherPassword, Current: goodPassword}, "unauthenticated"},
		{"POST /step-up", api.StepUp{Password: goodPassword}, "login_failed"},
	} {
		f := newFixture(t)
		bea := f.addPasswordUser("bea")
		f.beforeCommand = func(s *state.State) { s.Operators[bea.ID].Verifier = "another" }
		f.send(bea.Token, tc.line, tc.body).expect(tc.line, tc.want)
	}
}

func TestRemovePassword(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	session := f.startSession("bea")
	f.send(f.admin, "DELETE /operators/bea/password", nil).expect("no reason", "invalid_field reason")
	f.send(f.admin, "DELETE /operators/cem/password?reason=lost", nil).expect("unknown operator", "not_found")
	f.failingFile = "Write"
	f.send(f.admin, "DELETE /operators/bea/password?reason=lost", nil).expect("while the disk fails", "ok")
	f.send(f.admin, "DELETE /operators/bea/password?reason=lost", nil).expect("again", "ok")
	f.send("", "POST /session", api.LogIn{Name: "bea", Password: goodPassword}).expect("login", "login_failed")
	if f.TokenValid(session.Token) || !f.TokenValid(bea.Token) {
		t.Error("the session must end, and the operator's token must stay")
	}
	if got := strings.Count(f.logs.String(), "cannot delete an old password hash"); got != 1 {
		t.Errorf("the log has %d warnings about the old hash, want 1", got)
	}
}

func TestStepUp_SaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	longest := strings.Repeat("p", people.MaxPasswordBytes)
	for _, tc := range []struct{ name, token, password, want, text string }{
		{"single sign-on", f.startSSOSession("cem").Token, goodPassword, "invalid_field password", "uses single sign-on"},
		{"account without a password", f.admin, goodPassword, "invalid_field password", "no password yet"},
		{"empty password", bea.Token, "", "invalid_field password", "Enter your password"},
		{"password too long", bea.Token, longest + "p", "invalid_field password", "Enter your password"},
		{"longest password", bea.Token, longest, "login_failed", "incorrect"},
	} {
		f.send(tc.token, "POST /step-up", api.StepUp{Password: tc.password}).expect(tc.name, tc.want).saying(tc.text)
	}
}

func TestStepUp_FailuresDelayOnlyThatCredential(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	session := f.startSession("bea")
	for range FreeByAccount + 1 {
		f.send(session.Token, "POST /step-up", api.StepUp{Password: "p"}).expect("free failure", "login_failed")
	}
	right := api.StepUp{Password: goodPassword}
	f.send(session.Token, "POST /step-up", right).expect("the same session", "too_many_attempts")
	f.send(bea.Token, "POST /step-up", right).expect("the operator's token", "ok")
}
