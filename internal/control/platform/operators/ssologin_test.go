package operators

import (
	"crypto/sha256"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/plan"
)

const testVerifier = "the secret of a program"

// programQuery returns the parameters of a login for a program that waits at a port.
func programQuery(port string) string {
	challenge := sha256.Sum256([]byte(testVerifier))
	return "challenge=" + toBase64(challenge[:]) + "&port=" + port
}

func TestBeginLogIn_ChecksItsParameters(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	for _, tc := range []struct{ name, query, want string }{
		{"not fresh", "fresh=false", "ok"},
		{"lowest port", programQuery("1024"), "ok"},
		{"port too low", programQuery("1023"), "invalid_query port"},
		{"highest port", programQuery("65535"), "ok"},
		{"port too high", programQuery("65536"), "invalid_query port"},
		{"longest state", "state=" + strings.Repeat("s", 128), "ok"},
		{"state too long", "state=" + strings.Repeat("s", 129), "invalid_query state"},
		{"short challenge", "port=1024&challenge=short", "invalid_query challenge"},
		{"program with a next page", programQuery("1024") + "&next=/", "invalid_query"},
		{"port without a challenge", "port=1024", "invalid_query"},
		{"fresh twice", "fresh=true&fresh=true", "invalid_query fresh"},
		{"next twice", "next=/&next=/", "invalid_query next"},
		{"state twice", "state=s&state=s", "invalid_query state"},
		{"port twice", programQuery("1024") + "&port=1024", "invalid_query port"},
		{"challenge twice", programQuery("1024") + "&challenge=c", "invalid_query challenge"},
	} {
		p.send("", "GET /oidc/login?"+tc.query, nil).expect(tc.name, tc.want)
	}
	newFixture(t).send("", "GET /oidc/login", nil).expect("without a provider", "not_found")
}

func TestBeginLogIn_AsksForAnotherAuthenticationOnlyForAStepUp(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ query, class, prompt string }{
		{"fresh=false", "", ""},
		{"fresh=true", "", "login"},
		{"fresh=true", "mfa", "login"},
	} {
		p := newProvider(t)
		p.Logins.Issuer.StepUpACR = tc.class
		target, err := url.Parse(p.send("", "GET /oidc/login?"+tc.query, nil).Header().Get("Location"))
		must(t, err)
		if got := target.Query(); got.Get("prompt") != tc.prompt || got.Has("acr_values") != (tc.class != "") {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

func TestLocalPath(t *testing.T) {
	t.Parallel()
	longest := "/" + strings.Repeat("a", 1023)
	for path, want := range map[string]bool{
		"/incidents?state=open": true, longest: true, longest + "a": false, "incidents": false, "/%zz": false,
		"//globex.example": false, "///globex.example": false, `/\globex.example`: false,
	} {
		if got := LocalPath(path); got != want {
			t.Errorf("%.40s: got %t", path, got)
		}
	}
}

func TestEndLogIn_ChecksTheProvidersAnswer(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		answer url.Values
		token  object
		cause  string // in the log; "" if the login succeeds
	}{
		{"named issuer", url.Values{"iss": {providerURL}}, nil, ""},
		{"another state", url.Values{"state": {"another"}}, nil, "state parameter does not match"},
		{"error", url.Values{"error": {"access_denied"}}, nil, "returned the error"},
		{"no code", url.Values{"code": nil}, nil, "no authorization code"},
		{"longest code", url.Values{"code": {strings.Repeat("c", 4096)}}, nil, ""},
		{"code too long", url.Values{"code": {strings.Repeat("c", 4097)}}, nil, "no authorization code"},
		{"refused code", nil, object{"error": "invalid_grant", "error_description": "confidential"}, "rejected the request"},
		{"Entra ID's code", nil, object{"error": "invalid_client", "error_description": "confidential", "error_codes": []int{7000218}}, "(AADSTS7000218). For device codes"},
		{"no ID token", nil, object{"id_token": ""}, "has no ID token"},
	} {
		p := newProvider(t)
		p.answers["/token"].merge(tc.token)
		r := p.serve(p.beginLogin("", tc.answer))
		p.expectLog(tc.name, tc.cause)
		if (r.err == nil) != (tc.cause == "") || strings.Contains(p.logs.String(), "confidential") {
			t.Errorf("%s: got %v, and the log %q", tc.name, r.err, &p.logs)
		}
	}
}

func TestEndLogIn_WorksOnceAndForTenMinutes(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	late := p.beginLogin("", nil)
	callback := p.beginLogin("", nil)
	p.advance(tripFor - time.Second)
	p.serve(callback).expect("in time", "ok")
	p.serve(callback).expect("again", "oidc_failed")
	p.expectLog("again", "was already used")
	p.advance(time.Second)
	p.serve(late).expect("too late", "oidc_failed").saying("within the last ten minutes")
}

func TestEndLogIn_LogsAConnectionErrorWithoutTheURL(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	callback := p.beginLogin("", nil)
	p.isDown = true
	p.serve(callback).expect("provider is down", "oidc_failed")
	p.expectLog("provider is down", `error="the connection was refused"`)
}

func TestEndLogIn_ShowsTheHintOnTheLoginPage(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	p.claims["groups"] = "visitors"
	callback := p.beginLogin("", nil)
	callback.Header.Set("Accept", "text/html")
	r := p.serve(callback)
	cookies := strings.Join(r.Header().Values("Set-Cookie"), " ")
	if r.Code != http.StatusFound || !strings.Contains(cookies, url.QueryEscape("in Andon. Ask an administrator")) {
		t.Errorf("got the status %d and the cookies %s", r.Code, cookies)
	}
}

func TestGrant_ExpiresAfterAMinute(t *testing.T) {
	t.Parallel()
	for later, want := range map[time.Duration]string{grantFor - time.Second: "ok", grantFor: "login_failed"} {
		p := newProvider(t)
		target, err := url.Parse(p.completeLogin(programQuery("1024")).Header().Get("Location"))
		must(t, err)
		p.advance(later)
		p.send("", "POST /session", api.LogIn{Grant: target.Query().Get("grant"), Verifier: testVerifier}).expect(later.String(), want)
	}
}

func TestLogInAs_RecordsOnlyChangesOfRoles(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	for _, step := range []struct {
		name, group string
		diskErr     error
		want        string
		entries     uint64
	}{
		{"first login", "on-call", nil, "ok", 2},
		{"same roles", "on-call", nil, "ok", 1},
		{"no roles while the disk fails", "visitors", errDisk, "ledger_unavailable", 0},
		{"no roles, which ends both sessions", "visitors", nil, "login_failed", 3},
		{"still no roles", "visitors", nil, "login_failed", 0},
	} {
		before := p.log.size
		p.claims["groups"] = step.group
		p.log.err = step.diskErr
		p.completeLogin("").expect(step.name, step.want)
		if got := p.log.size - before; got != step.entries {
			t.Errorf("%s: %d entries were written, want %d", step.name, got, step.entries)
		}
	}
}

func TestNames_WarningsInTheLog(t *testing.T) {
	t.Parallel()
	const withheld, unverified = "got a different operator name", "is not verified. Check who owns"
	f := newFixture(t)
	f.State.Plan.Current = &plan.Plan{Teams: []plan.Team{{Members: []string{"lead", "lead-3"}}}}
	for _, tc := range []struct {
		account string
		who     identity
		want    string
	}{
		{"bea", identity{Name: "bea"}, ""},
		{"bea-2", identity{Name: "bea"}, withheld},
		{"bea-2", identity{Name: "cem"}, ""},
		{"person-2", identity{Name: unnamed}, ""},
		{"lead", identity{Name: "lead", Verified: true}, ""},
		{"lead", identity{Name: "lead"}, unverified},
		{"lead-3", identity{Name: "lead"}, ""},
	} {
		f.logs.Reset()
		f.warnAboutName(tc.account, tc.who)
		f.expectLog(tc.account+" for "+tc.who.Name, tc.want)
	}
}

func TestNames_OfRemovedAccountsAreFreeUnlessThePlanHasThem(t *testing.T) {
	t.Parallel()
	s := stateWithNames()
	s.Plan.Current = nil
	if got := freeName(s, identity{Name: "former"}); got != "former" {
		t.Errorf("got %q", got)
	}
}

func TestNames_ThatUsersChooseAreNotVerified(t *testing.T) {
	t.Parallel()
	if _, verified := new(issuer).nameOf(parseClaims(t, `{"name":"lead","email_verified":true}`)); verified {
		t.Error("a display name counts as verified")
	}
}
