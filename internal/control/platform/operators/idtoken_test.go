package operators

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"andon/api"
	"andon/internal/control/state"
)

func TestIDToken_Claims(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		changes object
		cause   string // in the log; "" if the login succeeds
	}{
		{"longest subject", object{"sub": strings.Repeat("s", maxSubject)}, ""},
		{"subject too long", object{"sub": strings.Repeat("s", maxSubject+1)}, "subject is missing or too long"},
		{"no subject", object{"sub": nil}, "subject is missing or too long"},
		{"two audiences, issued for Andon", object{"aud": []string{"andon", "wiki"}, "azp": "andon"}, ""},
		{"two audiences", object{"aud": []string{"andon", "wiki"}}, "another client"},
		{"issued for another client", object{"azp": "wiki"}, "another client"},
		{"issued in the future", object{"iat": time.Now().Add(time.Hour).Unix()}, "issued in the future"},
		{"claim of the wrong type", object{"auth_time": "noon"}, "auth_time"},
		{"one group as a text", object{"groups": "on-call"}, ""},
		{"most groups", object{"groups": slices.Repeat([]string{"on-call"}, maxClaimRoles)}, ""},
		{"too many groups", object{"groups": slices.Repeat([]string{"on-call"}, maxClaimRoles+1)}, "the limit is"},
		{"groups as a number", object{"groups": 1}, "must be a string or a list"},
		{"groups left out for their size", object{"groups": nil, "hasgroups": "true"}, "in too many groups"},
		{"groups despite a note on their size", object{"hasgroups": true}, ""},
	} {
		p := newProvider(t)
		p.claims.merge(tc.changes)
		want := "oidc_failed"
		if tc.cause == "" {
			want = "ok"
		}
		p.completeLogin("").expect(tc.name, want)
		p.expectLog(tc.name, tc.cause)
	}
}

func TestIDToken_StepUpNeedsARecentAuthenticationOfTheRightClass(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name          string
		age           time.Duration
		class, wanted string
		want          string
	}{
		{"recent", state.StepUpFor - time.Second, "password", "", "ok"},
		{"too old", state.StepUpFor, "", "", "oidc_failed auth_time"},
		{"within the difference of the clocks", -issuerSkew, "", "", "ok"},
		{"in the future", -issuerSkew - time.Second, "", "", "oidc_failed"},
		{"right class", 0, "mfa", "mfa", "ok"},
		{"another class", 0, "password", "mfa", "oidc_failed auth_time"},
	} {
		p := newProvider(t)
		p.Logins.Issuer.StepUpACR = tc.wanted
		p.claims.merge(object{"auth_time": p.now.Add(-tc.age).Unix(), "acr": tc.class})
		p.completeLogin("fresh=true").expect(tc.name, tc.want)
	}
}

func TestUserInfo_AddsOnlyWhatTheIDTokenLacks(t *testing.T) {
	t.Parallel()
	unnamedToken := object{"preferred_username": nil}
	withEmail := object{"preferred_username": nil, "email": "cem@acme.example"}
	for _, tc := range []struct {
		name         string
		claims, info object
		want         string // the name and the roles
		asked        int
	}{
		{"complete token", nil, object{"groups": "audit"}, "bea responder", 0},
		{"name", unnamedToken, object{"preferred_username": "cem", "groups": "audit"}, "cem responder", 1},
		{"roles", object{"groups": nil}, object{"preferred_username": "cem", "groups": "audit"}, "bea auditor", 1},
		{"failure that costs only the name", unnamedToken, object{"error": "busy"}, "person responder", 1},
		{"verified address", unnamedToken, object{"email": "cem@acme.example", "email_verified": true}, "cem responder", 1},
		{"verification of the token's address", withEmail, object{"email": "cem@acme.example", "email_verified": true}, "cem responder", 1},
		{"verification of another address", withEmail, object{"email": "dan@acme.example", "email_verified": true}, "cem-2 responder", 1},
	} {
		p := newProvider(t)
		p.Logins.Issuer.NameDomains = []string{"acme.example"}
		p.claims.merge(tc.claims)
		p.answers["/userinfo"].merge(tc.info)
		must(t, p.completeLogin("").err)
		op := p.State.Operators["op-2"]
		if got := op.Name + " " + op.Roles.String(); got != tc.want || len(p.requests["/userinfo"]) != tc.asked {
			t.Errorf("%s: got %q after %d requests, want %q", tc.name, got, len(p.requests["/userinfo"]), tc.want)
		}
	}
}

func TestUserInfo_FailureIsNotTakenForMissingRoles(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	p.claims.merge(object{"groups": nil})
	p.answers["/userinfo"].merge(object{"error": "busy"})
	p.completeLogin("").expect("failing endpoint", "oidc_failed").saying("Your account keeps its roles")

	p = newProvider(t)
	p.claims.merge(object{"groups": nil})
	p.answers[discoveryPath].merge(object{"userinfo_endpoint": nil})
	p.completeLogin("").expect("no endpoint", "login_failed").saying("none of your groups")
}

func TestRoleClaim_MayHaveDotsInItsName(t *testing.T) {
	t.Parallel()
	i := &issuer{}
	i.RoleClaim = "acme.roles"
	for _, claims := range []string{`{"acme.roles":"audit"}`, `{"acme":{"roles":"audit"}}`} {
		if got := i.claimed(parseClaims(t, claims)); got != "audit" {
			t.Errorf("%s: got %v", claims, got)
		}
	}
}

func TestOverage_OfANestedClaim(t *testing.T) {
	t.Parallel()
	i := &issuer{}
	i.RoleClaim = "realm.roles"
	for name, want := range map[string]bool{"realm.roles": true, "realm": true, "roles": false} {
		if got := i.isOverage(parseClaims(t, `{"_claim_names":{"`+name+`":"source"}}`)); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestDiscovery_NeedsEncryptedEndpoints(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		changes object
		want    api.Issuer
	}{
		{"complete", nil, api.Issuer{Reachable: true, Device: true}},
		{"no optional endpoints", object{"device_authorization_endpoint": nil, "userinfo_endpoint": nil}, api.Issuer{Reachable: true}},
		{"no keys", object{"jwks_uri": nil}, api.Issuer{}},
		{"plaintext for tokens", object{"token_endpoint": "http://login.acme.example/token"}, api.Issuer{}},
		{"plaintext for UserInfo", object{"userinfo_endpoint": "http://login.acme.example/userinfo"}, api.Issuer{}},
		{"unreadable URL", object{"token_endpoint": "https://login:port"}, api.Issuer{}},
		{"member of the wrong type", object{"scopes_supported": "email"}, api.Issuer{}},
	} {
		p := newProvider(t)
		p.answers[discoveryPath].merge(tc.changes)
		tc.want.Enabled = true
		tc.want.Issuer = providerURL
		if got := decode[api.Issuer](p.send("", "GET /oidc", nil)); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", tc.name, got, tc.want)
		}
	}
}

func TestDiscovery_PausesAfterAFailure(t *testing.T) {
	t.Parallel()
	for later, want := range map[time.Duration]string{0: "oidc_unavailable", issuerRest - 1: "oidc_unavailable", issuerRest: "ok", -1: "ok"} {
		p := newProvider(t)
		p.isDown = true
		p.send("", "GET /oidc/login", nil).expect("while it is down", "oidc_unavailable")
		p.isDown = false
		p.advance(later)
		p.send("", "GET /oidc/login", nil).expect("after "+later.String(), want)
	}
}

func TestDiscovery_AsksOnlyForSupportedScopes(t *testing.T) {
	t.Parallel()
	for want, supported := range map[string][]string{"openid profile email": nil, "openid email": {"openid", "email"}} {
		p := newProvider(t)
		p.answers[discoveryPath]["scopes_supported"] = supported
		target, err := url.Parse(p.send("", "GET /oidc/login", nil).Header().Get("Location"))
		must(t, err)
		if got := target.Query().Get("scope"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// fixedBody is a transport that answers with the content of a reader.
type fixedBody struct{ io.Reader }

func (b fixedBody) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{Body: io.NopCloser(b.Reader)}, nil
}

func TestBounded_RefusesLargeAndIncompleteResponses(t *testing.T) {
	t.Parallel()
	largest := strings.Repeat(" ", maxIssuerBody)
	for _, tc := range []struct {
		name  string
		body  io.Reader
		valid bool
	}{
		{"largest", strings.NewReader(largest), true},
		{"too large", strings.NewReader(largest + " "), false},
		{"incomplete", iotest.ErrReader(errors.New("reset")), false},
	} {
		if _, err := (bounded{fixedBody{tc.body}}).RoundTrip(httptest.NewRequest("GET", "/", nil)); (err == nil) != tc.valid {
			t.Errorf("%s: got the error %v", tc.name, err)
		}
	}
}
