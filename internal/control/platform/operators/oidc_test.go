package operators

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"andon/internal/control/state"
	"andon/plan"
)

func parseClaims(t *testing.T, text string) (claims map[string]any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &claims); err != nil {
		t.Fatal(err)
	}
	return claims
}

func stateWithNames() *state.State {
	s := state.New()
	s.Plan.Current = &plan.Plan{Teams: []plan.Team{{Members: []string{"lead", "former", "moved", "local-2", "person-7"}}},
		SignalSenders: map[string][]string{"alert.firing": {"monitor"}}}
	removed := time.Unix(1, 0)
	for i, op := range []*state.Operator{{Name: "local"}, {Name: "former", Removed: removed}, {Name: "moved", Removed: removed}} {
		op.ID = fmt.Sprint("op-", i+1)
		s.Operators[op.ID], s.OperatorList = op, append(s.OperatorList, op.ID)
	}
	s.Operators["op-2"].Subject = "a user of the provider"
	return s
}

func TestNames_OnlyItsOwnerGetsANameInThePlan(t *testing.T) {
	t.Parallel()
	i := &issuer{NameDomains: []string{"acme.example"}}
	for claims, want := range map[string]string{
		`{}`: "person",
		`{"preferred_username":"a\nb","name":"On Call"}`:       "On Call-2",
		`{"email":"oncall@globex.example"}`:                    "oncall-2",
		`{"preferred_username":"lead"}`:                        "lead",
		`{"preferred_username":"lead@ACME.example"}`:           "lead",
		`{"email":"lead@acme.example","email_verified":true}`:  "lead",
		`{"email":"lead@acme.example","email_verified":false}`: "lead-2",
		`{"preferred_username":"lead@globex.example"}`:         "lead-2",
		`{"name":"Lead"}`:                 "Lead-2",
		`{"preferred_username":"former"}`: "former-2",
		`{"preferred_username":"moved"}`:  "moved-2",
		`{"preferred_username":"Local"}`:  "Local-3",
	} {
		var who identity
		who.Name, who.Verified = i.nameOf(parseClaims(t, claims))
		who.Outsider = i.isOutsider(who)
		if got := freeName(stateWithNames(), who); got != want {
			t.Errorf("%s is called %q, want %q", claims, got, want)
		}
	}
}

func TestNames_WithoutNameDomains(t *testing.T) {
	t.Parallel()
	i := &issuer{}
	for claims, want := range map[string]string{
		`{"preferred_username":"oncall@acme.example"}`: "oncall",
		`{"email":"oncall@acme.example"}`:              "oncall",
		`{"name":"On Call"}`:                           "On Call",
		`{"name":"lead"}`:                              "lead-2",
		`{"name":"monitor"}`:                           "monitor-2",
	} {
		var who identity
		who.Name, who.Verified = i.nameOf(parseClaims(t, claims))
		who.Outsider = i.isOutsider(who)
		if got := freeName(stateWithNames(), who); got != want {
			t.Errorf("%s is called %q, want %q", claims, got, want)
		}
	}
}

func TestNames_OnlyPlaceholdersAreReplaced(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ stored, sent, want string }{
		{"person", "lead", "lead"}, {"person-3", "local", "local-3"}, {"moved-2", "moved", ""}, {"free-2", "free", "free"},
		{"person-7", "lead", ""}, {"oncall", "lead", ""}, {"local-3", "local", ""}, {"person-3", "person", ""},
	} {
		if got := betterName(stateWithNames(), &state.Operator{Name: tc.stored}, identity{Name: tc.sent, Verified: true}); got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestOverage_OnlyOfTheRoleClaim(t *testing.T) {
	t.Parallel()
	for claims, want := range map[string]bool{`{}`: false, `{"hasgroups":true}`: true, `{"_claim_names":{"groups":"src1"}}`: true} {
		groups, roles := &issuer{RoleClaim: "groups"}, &issuer{RoleClaim: "roles"}
		if groups.isOverage(parseClaims(t, claims)) != want || roles.isOverage(parseClaims(t, claims)) {
			t.Error(claims)
		}
	}
}

func TestDevice_SendsTheSecretAsTheProviderWantsIt(t *testing.T) {
	t.Parallel()
	const secret = "a+b:c"
	for _, want := range []oauth2.AuthStyle{oauth2.AuthStyleInParams, oauth2.AuthStyleInHeader} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, header, _ := r.BasicAuth()
			form := r.PostFormValue("client_secret")
			if want == oauth2.AuthStyleInParams && (form != secret || header != "") ||
				want == oauth2.AuthStyleInHeader && (form != "" || header != url.QueryEscape(secret)) {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprint(w, `{"device_code":"d"}`)
		}))
		defer server.Close()
		i := &issuer{ClientID: "andon", ClientSecret: secret, http: server.Client()}
		conf := &oauth2.Config{ClientID: "andon", Endpoint: oauth2.Endpoint{DeviceAuthURL: server.URL}}
		if _, got, err := i.beginDevice(t.Context(), conf, nil); err != nil || got != want {
			t.Errorf("got style %d and %v, want style %d", got, err, want)
		}
	}
}
