package operators

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/people"
)

func TestLogIn_TakesExactlyOneKindOfCredentials(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	longestName := strings.Repeat("n", 200)
	longestPassword := strings.Repeat("p", people.MaxPasswordBytes)
	for _, tc := range []struct {
		name string
		body api.LogIn
		want string
	}{
		{"link and name", api.LogIn{Link: "ol_1", Name: "ann"}, "invalid_field link"},
		{"grant and password", api.LogIn{Grant: "grant", Password: "p"}, "invalid_field grant"},
		{"verifier without a grant", api.LogIn{Verifier: "v", Name: "ann", Password: "p"}, "invalid_field grant"},
		{"no name", api.LogIn{Password: "p"}, "invalid_field name"},
		{"name too long", api.LogIn{Name: longestName + "n", Password: "p"}, "invalid_field name"},
		{"no password", api.LogIn{Name: "ann"}, "invalid_field password"},
		{"password too long", api.LogIn{Name: "ann", Password: longestPassword + "p"}, "invalid_field password"},
		{"longest name and password", api.LogIn{Name: longestName, Password: longestPassword}, "login_failed"},
	} {
		f.send("", "POST /session", tc.body).expect(tc.name, tc.want)
	}
}

func TestLogIn_FailsIfTheAccountChangesMeanwhile(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*state.Operator){
		"removed":      func(op *state.Operator) { op.Removed = op.Created },
		"new password": func(op *state.Operator) { op.Verifier = "another" },
	} {
		f := newFixture(t)
		bea := f.addPasswordUser("bea")
		f.beforeCommand = func(s *state.State) { change(s.Operators[bea.ID]) }
		f.send("", "POST /session", api.LogIn{Name: "bea", Password: goodPassword}).expect(name, "login_failed")
	}
}

func TestLogIn_LogsTheAccountButNeverAnUnknownName(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for name, want := range map[string]string{"ann": "operator=op-1", "typo": "operator=unknown"} {
		f.logs.Reset()
		f.send("", "POST /session", api.LogIn{Name: name, Password: goodPassword}).expect(name, "login_failed")
		if !strings.Contains(f.logs.String(), want) {
			t.Errorf("%s: the log has %q, want %q", name, f.logs.String(), want)
		}
	}
}

// delayAddress uses up the free failures of the address from which tests send their requests.
func (f *fixture) delayAddress() {
	f.t.Helper()
	for i := range freeBySource + 1 {
		f.send("", "POST /session", api.LogIn{Name: "typo-" + strconv.Itoa(i), Password: "p"}).expect("free failure", "login_failed")
	}
}

func TestLogIn_FailuresOfAnAddressDelayOnlyUnknownCallers(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	cem := f.addPasswordUser("cem")
	f.startSession("cem")
	f.delayAddress()
	noteOf := func(operator string, left time.Duration) string {
		return f.Logins.Seal(DevicePurpose, deviceNote{Operator: operator, Nonce: "nonce", Until: f.now.Add(left)})
	}
	for _, tc := range []struct{ name, account, device, want string }{
		{"new device", "bea", "", "too_many_attempts"},
		{"device of another account", "bea", noteOf(cem.ID, time.Hour), "too_many_attempts"},
		{"expired device", "bea", noteOf(bea.ID, 0), "too_many_attempts"},
		{"device without an account", "typo", noteOf("", time.Hour), "too_many_attempts"},
		{"known device", "bea", noteOf(bea.ID, time.Hour), "ok"},
		{"address that the account has used", "cem", "", "ok"},
	} {
		body := api.LogIn{Name: tc.account, Password: goodPassword, Device: tc.device}
		f.send("", "POST /session", body).expect(tc.name, tc.want)
	}
	f.send(bea.Token, "POST /step-up", api.StepUp{Password: goodPassword}).expect("logged in already", "ok")
}

func TestLogIn_AttemptsThatWereNotWrongCountForNothing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	f.addPasswordUser("cem")
	f.startSession("cem") // A success does not count against the address.
	f.delayAddress()
	right := api.LogIn{Name: "bea", Password: goodPassword}
	for range FreeByAccount + 3 {
		f.send("", "POST /session", right).expect("delayed", "too_many_attempts")
	}
	f.advance(firstDelay)
	f.send("", "POST /session", right).expect("after the delay", "ok")
	for range 2 { // A success clears the account's failures.
		for range FreeByAccount {
			f.send("", "POST /session", api.LogIn{Name: "bea", Password: "p"}).expect("free failure", "login_failed")
		}
		f.send("", "POST /session", right).expect("after the free failures", "ok")
	}
}

func TestLogIn_DeviceKeepsItsFailuresAndItsIdentity(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	first := api.LogIn{Name: "bea", Password: goodPassword, Device: f.startSession("bea").Device}
	renewed := decode[api.Session](f.send("", "POST /session", first)).Device
	for range FreeByAccount + 1 {
		f.send("", "POST /session", api.LogIn{Name: "bea", Password: "p", Device: renewed}).expect("free failure", "login_failed")
	}
	f.send("", "POST /session", first).expect("the earlier note of the device", "too_many_attempts")
	f.startSession("bea")
}

// sendImpatiently sends a request whose client does not wait.
func (f *fixture) sendImpatiently(token, line string, body any) *response {
	ctx, cancel := context.WithCancel(f.t.Context())
	cancel()
	return f.serve(f.newRequest(token, line, body).WithContext(ctx))
}

func TestLogIn_KnownCallersHaveTheirOwnPlaceForHashing(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	f.addPasswordUser("cem")
	known := f.startSession("cem")
	for range lanesForAll {
		f.Logins.forAll <- struct{}{}
	}
	for range FreeByAccount + 2 { // These attempts are not checked, so they are no failures.
		r := f.sendImpatiently("", "POST /session", api.LogIn{Name: "bea", Password: goodPassword})
		r.expect("unknown caller", "too_many_attempts").saying("Too many logins are in progress")
	}
	f.startSession("cem")
	f.Logins.forKnown <- struct{}{}
	r := f.sendImpatiently(known.Token, "PUT /password", api.NewPassword{Password: otherPassword})
	r.expect("no place to hash a new password", "too_many_attempts")
}

func TestLogIn_UpgradesAnOutdatedHash(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	verifier := f.State.Operators[f.addPasswordUser("bea").ID].Verifier
	old := f.Logins.file.password(verifier)
	f.startSession("bea")
	f.Logins.hashing.Passes++
	f.failingFile = "Write"
	f.startSession("bea")
	if f.Logins.file.password(verifier) != old || !strings.Contains(f.logs.String(), "cannot upgrade a password hash") {
		t.Fatalf("the hash has changed without being saved, or nothing was logged: %s", &f.logs)
	}
	f.failingFile = ""
	f.startSession("bea")
	if people.Outdated(f.Logins.file.password(verifier), f.Logins.hashing) {
		t.Error("the hash still has the old parameters")
	}
	f.startSession("bea")
}

func TestLogIn_AcceptsTheNameThatSentencesGiveTheFirstOperator(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	logIn := func(name, password string) *response {
		return f.send("", "POST /session", api.LogIn{Name: name, Password: password})
	}
	f.beforeCommand = func(s *state.State) {
		s.Operators["op-1"].Name = "first"
		s.Operators["op-1"].Verifier = s.Operators[bea.ID].Verifier
	}
	f.startSession("bea")
	for _, name := range []string{"first", "Administrator", "administrator"} {
		logIn(name, goodPassword).expect(name, "ok")
	}
	logIn("Administrator", "wrong").expect("a wrong password", "login_failed")

	f.addOperator("Administrator", "viewer")
	logIn("Administrator", goodPassword).expect("another account has the name", "login_failed")
}
