package operators

import (
	"crypto/sha256"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/people/passkey"
	"andon/internal/domain/people/passkey/passkeytest"
)

const consoleOrigin = "https://andon.acme.example"

func newPasskeyFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.Cfg.Passkeys = passkey.Verifier{}
	f.Cfg.URL = consoleOrigin
	return f
}

func (f *fixture) beginRegistration(token string) api.PasskeyRegistration {
	f.t.Helper()
	return decode[api.PasskeyRegistration](f.send(token, "POST /passkeys/registration", nil))
}

func (f *fixture) addPasskey(token string) (*passkeytest.Authenticator, api.Passkey) {
	f.t.Helper()
	device := passkeytest.New(consoleOrigin)
	response := device.Register("laptop", f.beginRegistration(token))
	return device, decode[api.Passkey](f.send(token, "POST /passkeys", response))
}

func (f *fixture) sign(device *passkeytest.Authenticator) *api.PasskeyAssertion {
	f.t.Helper()
	return device.Sign(decode[api.PasskeyChallenge](f.send("", "POST /passkeys/challenge", nil)))
}

func (f *fixture) logInWith(assertion *api.PasskeyAssertion) *response {
	f.t.Helper()
	return f.send("", "POST /session", api.LogIn{Passkey: assertion})
}

func TestPasskey_LogsInAndStepsUp(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	device, key := f.addPasskey(f.admin)
	session := decode[api.Session](f.logInWith(f.sign(device)))
	if session.Name != "ann" || session.Method != "passkey" || session.ProvedAt.IsZero() {
		t.Errorf("got the session %+v", session)
	}
	list := decode[api.PasskeyList](f.send(session.Token, "GET /passkeys", nil))
	if len(list.Passkeys) != 1 || list.Passkeys[0].ID != key.ID || list.Passkeys[0].LastUsedAt.IsZero() {
		t.Errorf("got the passkeys %+v", list.Passkeys)
	}

	// A stolen token must not be enough to get around the passkey.
	f.send(f.admin, "POST /passkeys/registration", nil).expect("a second passkey", "step_up_needed")
	f.send(f.admin, "PUT /password", api.NewPassword{Password: goodPassword}).expect("a first password", "step_up_needed")
	f.send(f.admin, "DELETE /passkeys/"+key.ID, nil).expect("a deletion", "step_up_needed")

	f.send(f.admin, "POST /step-up", api.StepUp{Passkey: f.sign(device)}).expect("a step-up", "ok")
	f.send(f.admin, "DELETE /passkeys/"+key.ID, nil).expect("a deletion after the step-up", "ok")
	f.send(session.Token, "GET /whoami", nil).expect("the passkey's session", "unauthenticated")
	f.logInWith(f.sign(device)).expect("the deleted passkey", "passkey_refused")
}

func TestPasskey_RefusesReplays(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	device, _ := f.addPasskey(f.admin)
	assertion := f.sign(device)
	f.logInWith(assertion).expect("the first use", "ok")
	f.logInWith(assertion).expect("a second login", "passkey_refused").saying("already used")
	f.send(f.admin, "POST /step-up", api.StepUp{Passkey: assertion}).expect("a step-up", "passkey_refused")

	f.tickets = newTickets()
	f.logInWith(assertion).expect("after a restart or failover", "passkey_refused")
	f.logInWith(f.sign(device)).expect("a new challenge", "ok")

	late := f.sign(device)
	f.advance(challengeFor)
	f.logInWith(late).expect("an expired challenge", "passkey_refused").saying("expired")

	device.SignCount = 10
	f.logInWith(f.sign(device)).expect("a higher counter", "ok")
	device.SignCount = 10
	f.logInWith(f.sign(device)).expect("the same counter", "passkey_refused").saying("copied")
}

func TestPasskey_RefusesForeignAndMalformedAssertions(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	device, _ := f.addPasskey(f.admin)
	bea := f.addOperator("bea", "responder")
	other, _ := f.addPasskey(bea.Token)
	f.send(f.admin, "POST /step-up", api.StepUp{Passkey: f.sign(other)}).expect("bea's passkey", "passkey_refused").saying("another operator")

	for name, change := range map[string]func(*api.PasskeyAssertion){
		"another origin": func(a *api.PasskeyAssertion) {
			phished := *device
			phished.Origin = "https://andon.globex.example"
			*a = *f.sign(&phished)
		},
		"another host name": func(a *api.PasskeyAssertion) {
			*a = *device.Sign(api.PasskeyChallenge{Challenge: a.Challenge, RPID: "acme.example"})
		},
		"no user verification": func(a *api.PasskeyAssertion) {
			careless := *device
			careless.SkipVerification = true
			*a = *f.sign(&careless)
		},
		"another operator's signature": func(a *api.PasskeyAssertion) {
			a.Signature = other.Sign(api.PasskeyChallenge{Challenge: a.Challenge, RPID: "andon.acme.example"}).Signature
		},
		"another operator's handle": func(a *api.PasskeyAssertion) { a.UserHandle = f.sign(other).UserHandle },
		"another challenge":         func(a *api.PasskeyAssertion) { a.Challenge = f.sign(device).Challenge },
		"an invented challenge":     func(a *api.PasskeyAssertion) { a.Challenge = "AAAA" },
		"an unknown passkey":        func(a *api.PasskeyAssertion) { *a = *f.sign(passkeytest.New(consoleOrigin)) },
		"no content":                func(a *api.PasskeyAssertion) { *a = api.PasskeyAssertion{Signature: "AA"} },
		"no base64":                 func(a *api.PasskeyAssertion) { a.Signature = "?!" },
		"no JSON":                   func(a *api.PasskeyAssertion) { a.ClientData = "AAAA" },
		"truncated data":            func(a *api.PasskeyAssertion) { a.AuthenticatorData = a.AuthenticatorData[:40] },
		"oversized data":            func(a *api.PasskeyAssertion) { a.ClientData = strings.Repeat("A", 20_000) },
	} {
		assertion := f.sign(device)
		change(assertion)
		f.logInWith(assertion).expect(name, "passkey_refused")
	}
	if len(f.tickets.used["op-1"]) != 1 {
		t.Errorf("refused assertions take memory: %v", f.tickets.used)
	}
	f.logInWith(f.sign(device)).expect("a valid assertion", "ok")
}

func TestPasskey_Registration(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	bea := f.addOperator("bea", "responder")
	program := f.addToken(f.admin, "responder")
	f.send(program.Token, "POST /passkeys/registration", nil).expect("an API token", "forbidden")
	f.send(f.startSSOSession("cem").Token, "POST /passkeys/registration", nil).expect("single sign-on", "forbidden")

	options := f.beginRegistration(f.admin)
	device := passkeytest.New(consoleOrigin)
	f.send(bea.Token, "POST /passkeys", device.Register("laptop", options)).expect("another's challenge", "passkey_refused")
	f.send(f.admin, "POST /passkeys", device.Register("", options)).expect("no name", "invalid_field name")
	foreign := passkeytest.New("https://andon.globex.example")
	f.send(f.admin, "POST /passkeys", foreign.Register("laptop", options)).expect("another origin", "passkey_refused")
	f.send(f.admin, "POST /passkeys", device.Register("laptop", options)).expect("a valid response", "ok")
	second := passkeytest.New(consoleOrigin)
	f.send(f.admin, "POST /passkeys", second.Register("phone", options)).expect("a used challenge", "passkey_refused")
	copied := *device
	f.send(bea.Token, "POST /passkeys", copied.Register("copy", f.beginRegistration(bea.Token))).expect("a known credential", "passkey_refused")

	session := decode[api.Session](f.logInWith(f.sign(device)))
	for range maxPasskeys - 1 {
		f.addPasskey(session.Token)
	}
	f.send(session.Token, "POST /passkeys/registration", nil).expect("one too many", "too_many_passkeys")
}

func TestRequirePasskey_PasswordOnlyRegistersTheFirst(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	bea := f.addPasswordUser("bea")
	program := f.addToken(bea.Token, "responder")
	session := f.startSession("bea")
	f.Cfg.RequirePasskey = true

	for _, route := range f.Module().Routes {
		isAllowed := route.Open || route.ID == "whoami" || route.ID == "logOut" || route.Permission.Name == "passkey.create"
		if !isAllowed {
			err := f.send(session.Token, strings.ReplaceAll(route.Route, "{id}", "x"), nil).err
			if got := describeError(err); got != "passkey_required" && got != "forbidden" {
				t.Errorf("%s with a password alone: got %s", route.Route, got)
			}
		}
	}
	f.send(session.Token, "POST /session/link", nil).expect("a login link", "passkey_required")
	f.send(bea.Token, "POST /step-up", api.StepUp{Password: goodPassword}).expect("a step-up by password", "passkey_required")
	f.send(program.Token, "GET /operators", nil).expect("an API token", "ok")

	spare := f.beginRegistration(session.Token)
	device, key := f.addPasskey(session.Token)
	second := passkeytest.New(consoleOrigin).Register("phone", spare)
	f.send(session.Token, "POST /passkeys", second).expect("a second passkey", "passkey_required")
	f.send(session.Token, "GET /operators", nil).expect("the password's session afterward", "passkey_required")
	f.send("", "POST /session", api.LogIn{Name: "bea", Password: goodPassword}).expect("a login by password", "passkey_required")
	full := decode[api.Session](f.logInWith(f.sign(device)))
	f.send(full.Token, "GET /operators", nil).expect("the passkey's session", "ok")

	// Bea loses the passkey.
	f.send(f.admin, "DELETE /passkeys/"+key.ID+"?reason=lost", nil).expect("an administrator's token alone", "step_up_needed")
	adminDevice, _ := f.addPasskey(f.admin)
	f.send(f.admin, "POST /step-up", api.StepUp{Passkey: f.sign(adminDevice)}).expect("a step-up", "ok")
	colleague := f.addOperator("cem", "commander")
	f.send(colleague.Token, "DELETE /passkeys/"+key.ID+"?reason=lost", nil).expect("a colleague", "not_found")
	f.send(f.admin, "DELETE /passkeys/"+key.ID, nil).expect("no reason", "invalid_field reason")
	f.send(f.admin, "DELETE /passkeys/"+key.ID+"?reason=lost", nil).expect("an administrator", "ok")
	f.addPasskey(f.startSession("bea").Token)
}

func TestRequirePasskey_TokenAloneGrantsNoAccess(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	bea := f.addPasswordUser("bea")
	cem := f.addOperator("cem", "commander")
	changeRoles := "POST /operators/" + cem.ID + "/roles"
	f.send(f.admin, changeRoles, api.NewRoles{Roles: []string{"commander", "auditor"}, Reason: "r"}).expect("without the setting", "ok")
	f.Cfg.RequirePasskey = true
	f.send(f.admin, changeRoles, api.NewRoles{Roles: []string{"auditor"}, Reason: "r"}).expect("fewer roles", "ok")
	f.send(cem.Token, "PUT /password", api.NewPassword{Password: goodPassword}).expect("accepting an invitation", "ok")
	f.send(cem.Token, "PUT /password", api.NewPassword{Password: goodPassword, Current: goodPassword}).expect("a new password", "step_up_needed")

	grantAccess := func(want string) {
		t.Helper()
		token := map[string]any{"name": "ci", "roles": []string{"viewer"}, "scopes": []string{"operator.read"}, "expires_in": "1h"}
		f.send(f.admin, "POST /tokens", token).expect("an API token", want)
		f.send(f.admin, "POST /operators", api.NewOperator{Name: "dan", Role: "administrator"}).expect("an operator", want)
		f.send(f.admin, changeRoles, api.NewRoles{Roles: []string{"administrator"}, Reason: "r"}).expect("another role", want)
		f.send(f.admin, "DELETE /operators/"+bea.ID+"/password?reason=lost", nil).expect("removing a password", want)
	}
	grantAccess("step_up_needed")
	device, _ := f.addPasskey(f.admin)
	grantAccess("step_up_needed")
	f.send(f.admin, "POST /step-up", api.StepUp{Passkey: f.sign(device)}).expect("a step-up", "ok")
	grantAccess("ok")
}

func TestPasskey_EndsWithTheAccountsOtherCredentials(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*fixture, api.NamedOperator) error{
		"enrollment": func(f *fixture, op api.NamedOperator) error { return f.send(op.Token, "POST /enrol", nil).err },
		"deletion": func(f *fixture, op api.NamedOperator) error {
			return f.send(f.admin, "DELETE /operators/"+op.ID, nil).err
		},
		"readmission": func(f *fixture, op api.NamedOperator) error {
			_, _, err := f.Readmit(op.Name)
			return err
		},
	} {
		f := newPasskeyFixture(t)
		bea := f.addOperator("bea", "responder")
		device, _ := f.addPasskey(bea.Token)
		must(t, end(f, bea))
		f.logInWith(f.sign(device)).expect(name, "passkey_refused")
		if got := f.readOperator(bea.ID).Factors; len(got) > 0 {
			t.Errorf("%s left the factors %v", name, got)
		}
	}
}

func TestPasskeyGrant(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	device, key := f.addPasskey(f.admin)
	sum := sha256.Sum256([]byte("secret"))
	newGrant := func() string {
		body := api.NewPasskeyGrant{Passkey: *f.sign(device), CodeChallenge: encodeBinary(sum[:])}
		return decode[api.PasskeyGrant](f.send("", "POST /passkeys/grant", body)).Grant
	}
	logIn := func(grant, verifier string) *response {
		return f.send("", "POST /session", api.LogIn{Grant: grant, Verifier: verifier})
	}
	grant := newGrant()
	logIn(grant, "guess").expect("a wrong verifier", "passkey_refused")
	logIn(grant, "secret").expect("the right verifier", "ok")
	logIn(grant, "secret").expect("a second use", "passkey_refused")

	grant = newGrant()
	f.advance(time.Minute)
	logIn(grant, "secret").expect("an expired grant", "passkey_refused")

	grant = newGrant()
	f.send(f.admin, "POST /step-up", api.StepUp{Grant: newGrant(), Verifier: "secret"}).expect("a step-up", "ok")
	f.send(f.admin, "DELETE /passkeys/"+key.ID, nil).expect("the deletion", "ok")
	logIn(grant, "secret").expect("the grant of a deleted passkey", "passkey_refused")
}

func TestTickets_AreBoundedForEachOperator(t *testing.T) {
	t.Parallel()
	all := newTickets()
	now := time.Now()
	later := now.Add(challengeFor)
	for range maxUsedTickets {
		must(t, all.use(all.issue(later), "op-1", now))
	}
	if got := describeError(all.use(all.issue(later), "op-1", now)); got != "too_many_attempts" {
		t.Errorf("one too many: got %s", got)
	}
	must(t, all.use(all.issue(later), "op-2", now))
	must(t, all.use(all.issue(later.Add(challengeFor)), "op-1", later))
	if got := len(all.used["op-1"]); got != 1 {
		t.Errorf("%d tickets are kept, want 1", got)
	}
}

func TestPasskeySettings_Origin(t *testing.T) {
	t.Parallel()
	f := newPasskeyFixture(t)
	for _, tc := range []struct{ url, host, origin, detail string }{
		{"https://Andon.acme.example:443", "andon.globex.example", consoleOrigin, ""},
		{consoleOrigin + ":7070", "127.0.0.1:7070", consoleOrigin + ":7070", ""},
		{"", "127.0.0.1:7070", "http://localhost:7070", ""},
		{"", "[::1]:7071", "http://localhost:7071", ""},
		{"https://192.0.2.1:7070", "localhost", "http://localhost", ""},
		{"https://192.0.2.1:7070", "192.0.2.1:7070", "", "the IP address 192.0.2.1"},
		{"", "andon.globex.example", "", "control.url"},
	} {
		f.Cfg.URL = tc.url
		r := f.newRequest("", "GET /passkeys/settings", nil)
		r.Host = tc.host
		got := decode[api.PasskeySettings](f.serve(r))
		if got.Origin != tc.origin || !strings.Contains(got.Detail, tc.detail) {
			t.Errorf("control.url %q, host %q: got %+v", tc.url, tc.host, got)
		}
	}
}

func TestPasskey_WithUnsortedKeysRegistersAndSigns(t *testing.T) {
	t.Parallel()
	const rpID = "andon.acme.example"
	var verifier passkey.Verifier
	device := passkeytest.New(consoleOrigin)
	device.UnsortedKeys = true
	created := device.Register("laptop", api.PasskeyRegistration{Challenge: "AAAA", RPID: rpID})
	publicKey, _, err := verifier.VerifyRegistration(consoleOrigin, rpID, created)
	must(t, err)
	signed := device.Sign(api.PasskeyChallenge{Challenge: "AAAA", RPID: rpID})
	_, err = verifier.VerifyAssertion(consoleOrigin, rpID, publicKey, *signed)
	must(t, err)
}

// FuzzPasskeyResponses checks that no response causes a panic, and that only the signed one is accepted.
func FuzzPasskeyResponses(f *testing.F) {
	const rpID = "andon.acme.example"
	var verifier passkey.Verifier
	device := passkeytest.New(consoleOrigin)
	created := device.Register("laptop", api.PasskeyRegistration{Challenge: "AAAA", RPID: rpID})
	publicKey, _, err := verifier.VerifyRegistration(consoleOrigin, rpID, created)
	must(f, err)
	signed := *device.Sign(api.PasskeyChallenge{Challenge: "AAAA", RPID: rpID})
	f.Add(signed.ClientData, signed.AuthenticatorData)
	f.Add(created.ClientData, created.Attestation)
	f.Fuzz(func(t *testing.T, clientData, data string) {
		registration := created
		registration.ClientData = clientData
		registration.Attestation = data
		_, _, _ = verifier.VerifyRegistration(consoleOrigin, rpID, registration)

		assertion := signed
		assertion.ClientData = clientData
		assertion.AuthenticatorData = data
		_, err := verifier.VerifyAssertion(consoleOrigin, rpID, publicKey, assertion)
		if (err == nil) != (assertion == signed) {
			t.Errorf("got %v for %+v", err, assertion)
		}
	})
}
