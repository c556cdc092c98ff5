package operators

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"andon/api"
)

func TestBeginDevice_SuggestsABrowserIfTheProviderCannotHelp(t *testing.T) {
	t.Parallel()
	newFixture(t).send("", "POST /oidc/device", "{}").expect("without a provider", "not_found")
	p := newProvider(t)
	p.answers[discoveryPath].merge(object{"device_authorization_endpoint": nil})
	p.send("", "POST /oidc/device", api.BeginDevice{}).expect("login", "not_found").saying("auth login --browser")
	p.send("", "POST /oidc/device", api.BeginDevice{Fresh: true}).expect("step-up", "not_found").saying("auth step-up --browser")
	p = newProvider(t)
	p.answers["/device"] = object{"error": "unauthorized_client"}
	p.send("", "POST /oidc/device", "{}").expect("refused", "oidc_unavailable").saying("refused to start")
}

func TestBeginDevice_SendsOnlyWhatTheProviderNeeds(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, secret string
		methods      []string
		fresh        bool
		hasSecret    bool // in the form
	}{
		{name: "public client"},
		{name: "step-up", fresh: true},
		{name: "secret in the form", secret: "secret", methods: []string{"client_secret_post"}, hasSecret: true},
		{name: "secret in the header", secret: "secret", methods: []string{"client_secret_basic"}},
	} {
		p := newProvider(t)
		p.Logins.Issuer.ClientSecret = tc.secret
		p.answers[discoveryPath]["token_endpoint_auth_methods_supported"] = tc.methods
		must(t, p.send("", "POST /oidc/device", api.BeginDevice{Fresh: tc.fresh}).err)
		if form := p.requests["/device"][0]; form.Has("client_secret") != tc.hasSecret || form.Has("prompt") != tc.fresh {
			t.Errorf("%s: got the form %v", tc.name, form)
		}
	}
}

func TestDevice_ExpiresWithItsCodeOrAfterHalfAnHour(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for seconds, want := range map[int]time.Duration{0: maxDeviceTrip, 60: time.Minute, 3600: maxDeviceTrip} {
			p := newProvider(t)
			p.answers["/device"]["expires_in"] = seconds
			device := decode[api.Device](p.send("", "POST /oidc/device", "{}"))
			if got := device.ExpiresAt.Sub(p.now); got != want {
				t.Errorf("a code for %d seconds: the login lasts %v, want %v", seconds, got, want)
			}
			p.advance(want)
			p.send("", "POST /oidc/device/token", api.DevicePoll{Handle: device.Handle}).expect("expired", "login_failed")
		}
	})
}

func TestDevice_OutcomesOfAPoll(t *testing.T) {
	t.Parallel()
	pending := object{"error": "authorization_pending"}
	for _, tc := range []struct {
		name          string
		token, claims object
		patience      time.Duration // of the client
		want          string
		status        int
	}{
		{"logged in", nil, nil, time.Hour, "ok", http.StatusCreated},
		{"pending", pending, nil, time.Hour, "ok", http.StatusAccepted},
		{"the client gives up", pending, nil, pollFor / 2, "oidc_failed", 0},
		{"invalid ID token", nil, object{"aud": "wiki"}, time.Hour, "oidc_failed", 0},
		{"no role", nil, object{"groups": "visitors"}, time.Hour, "login_failed", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProvider(t)
			p.answers["/token"].merge(tc.token)
			p.claims.merge(tc.claims)
			device := decode[api.Device](p.send("", "POST /oidc/device", "{}"))
			ctx, cancel := context.WithTimeout(t.Context(), tc.patience)
			defer cancel()
			poll := p.newRequest("", "POST /oidc/device/token", api.DevicePoll{Handle: device.Handle})
			if r := p.serve(poll.WithContext(ctx)).expect(tc.name, tc.want); r.err == nil && r.Code != tc.status {
				t.Errorf("%s: got the status %d, want %d", tc.name, r.Code, tc.status)
			}
		})
	}
}

func TestLogins_EndWhenSingleSignOnIsSwitchedOff(t *testing.T) {
	t.Parallel()
	p := newProvider(t)
	device := decode[api.Device](p.send("", "POST /oidc/device", "{}"))
	callback := p.beginLogin("", map[string][]string{"iss": {providerURL}})
	p.Logins.Issuer = nil
	p.send("", "POST /oidc/device/token", api.DevicePoll{Handle: device.Handle}).expect("device", "not_found")
	p.serve(callback).expect("browser", "not_found")
}
