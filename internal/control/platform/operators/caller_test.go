package operators

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/plan"
)

func TestEnter_SaysWhyARequestIsNotAuthenticated(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bearer := "Bearer " + f.admin
	basic := func(password string) string {
		r := f.newRequest("", "GET /whoami", nil)
		r.SetBasicAuth("anyone", password)
		return r.Header.Get("Authorization")
	}
	for _, tc := range []struct {
		name          string
		authorization []string
		acceptsBasic  bool
		want          string // part of the error; "" if the caller is accepted
	}{
		{"bearer token", []string{bearer}, false, ""},
		{"bearer token where Basic works too", []string{bearer}, true, ""},
		{"no header", nil, false, "You are not logged in"},
		{"two headers", []string{bearer, bearer}, false, "more than one"},
		{"another scheme", []string{"Token " + f.admin}, false, "Bearer scheme"},
		{"another kind of token", []string{"Bearer ak_1"}, false, "not a token for Andon's control plane"},
		{"unknown token", []string{bearer + "x"}, false, "unknown, expired"},
		{"Basic", []string{basic(f.admin)}, true, ""},
		{"Basic on another route", []string{basic(f.admin)}, false, "Bearer scheme"},
		{"Basic with a password", []string{basic(goodPassword)}, true, "as the password"},
		{"Basic with a second header", []string{basic(f.admin), bearer}, true, "more than one"},
	} {
		spec := *ops.GetCurrentOperator.Spec
		spec.AcceptsBasic = tc.acceptsBasic
		r := f.newRequest("", "GET /whoami", nil)
		r.Header["Authorization"] = tc.authorization
		_, err := f.authenticateFor(&core.Route{Spec: &spec}, r)
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.name, err, tc.want)
		}
	}
}

func TestEnter_ChallengesOnlyUnauthenticatedRequests(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	crossSite := f.newRequest("", "DELETE /session", nil)
	crossSite.AddCookie(&http.Cookie{Name: SessionCookie, Value: SessionPrefix})
	crossSite.Header.Set("Sec-Fetch-Site", "cross-site")
	for want, r := range map[string]*http.Request{
		`Bearer realm="andon"`:                        f.newRequest("", "GET /whoami", nil),
		`Bearer realm="andon", error="invalid_token"`: f.newRequest("op_unknown", "GET /whoami", nil),
		"": crossSite,
	} {
		if got := f.serve(r).Header().Get("WWW-Authenticate"); got != want {
			t.Errorf("got the challenge %q, want %q", got, want)
		}
	}
}

func TestEnter_SavesTimesOfUseAtIntervals(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.failingFile = "Write"
	for _, step := range []struct {
		pause    time.Duration
		attempts int
	}{{seenPace - time.Second, 0}, {time.Second, 1}, {time.Second, 1}} {
		f.advance(step.pause)
		f.send(f.admin, "GET /whoami", nil).expect("while the disk fails", "ok")
		if got := strings.Count(f.logs.String(), "cannot save when login sessions were last used"); got != step.attempts {
			t.Fatalf("got %d failed attempts to save, want %d", got, step.attempts)
		}
	}
}

// The state normally drops such credentials. These checks are a second line of defense.
func TestByToken_RefusesEndedCredentialsThatAreStillIndexed(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*state.Operator, *state.Credential){
		"removed owner": func(op *state.Operator, _ *state.Credential) { op.Removed = op.Created },
		"ended token":   func(_ *state.Operator, k *state.Credential) { k.Ended = k.Made },
		"another hash":  func(_ *state.Operator, k *state.Credential) { k.Hash[0]++ },
	} {
		f := newFixture(t)
		token := f.addToken(f.admin, "viewer")
		change(f.State.Operators["op-1"], f.State.People.ByID[token.ID])
		if f.TokenValid(token.Token) {
			t.Errorf("%s: the token is accepted", name)
		}
	}
}

func TestGone(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addOperator("bea", "administrator")
	caller, err := f.ByToken(bea.Token, false)
	must(t, err)
	must(t, caller.MayCall(ops.CreateOperator.Spec))
	if f.Gone(nil) || f.Gone(&state.Operator{}) || f.Gone(caller) {
		t.Error("a caller who has lost nothing is gone")
	}
	must(t, f.send(f.admin, "POST /operators/bea/roles", api.NewRoles{Roles: []string{"viewer"}, Reason: "rota"}).err)
	if !f.Gone(caller) {
		t.Error("a caller who has lost the role is not gone")
	}
}

func TestStillMay_RefusesARemovedActor(t *testing.T) {
	t.Parallel()
	for actor, want := range map[string]string{"op-1": "ok", "op-2": "unauthenticated", core.System: "ok"} {
		if got := describeError(new(Service).StillMay(t.Context(), stateWithNames(), actor)); got != want {
			t.Errorf("%s: got %s, want %s", actor, got, want)
		}
	}
}

func addToState(s *state.State, name string, role authority.Role) {
	id := "op-" + strconv.Itoa(len(s.OperatorList)+1)
	s.Operators[id] = &state.Operator{ID: id, Name: name, Roles: authority.SetOf(role)}
	s.OperatorList = append(s.OperatorList, id)
}

func TestPersonOrTeam(t *testing.T) {
	t.Parallel()
	s := stateWithNames()
	s.Plan.Current.Teams = []plan.Team{{Name: "safety"}}
	addToState(s, "twin", authority.Viewer)
	addToState(s, "Twin", authority.Viewer)
	everyone := []string{"local", "twin", "Twin", "safety"}
	for _, tc := range []struct {
		who, id string
		refusal string
		allowed []string
	}{
		{who: "op-1", id: "op-1"},
		{who: "LOCAL", id: "op-1"},
		{who: "safety", id: "safety"},
		{who: "op-2", refusal: "was deleted", allowed: everyone},
		{who: "former", refusal: "There is no operator", allowed: everyone},
		{who: "safty", refusal: "Did you mean safety?", allowed: everyone},
		{who: "twin", refusal: "several operators", allowed: []string{"op-4", "op-5", "safety"}},
	} {
		who := tc.who
		err := PersonOrTeam(s, "owner", &who)
		if err == nil {
			if who != tc.id {
				t.Errorf("%s: got %s, want %q", tc.who, who, tc.id+tc.refusal)
			}
			continue
		}
		if p := api.AsProblem(err); !strings.Contains(p.Detail, tc.refusal) || !slices.Equal(p.Allowed, tc.allowed) {
			t.Errorf("%s: got %+v", tc.who, p)
		}
	}
}

func TestPersonOrTeam_ListsALimitedNumberOfOperators(t *testing.T) {
	t.Parallel()
	s := state.New()
	for i := range mostNamed + 1 {
		addToState(s, "responder-"+strconv.Itoa(i), authority.Responder)
	}
	p := api.AsProblem(PersonOrTeam(s, "owner", new("x")))
	if len(p.Allowed) != mostNamed || p.Detail != `There is no operator "x".` {
		t.Errorf("got %q with %d names", p.Detail, len(p.Allowed))
	}
}

func TestMayLead(t *testing.T) {
	t.Parallel()
	s := state.New()
	for _, role := range authority.Roles {
		addToState(s, string(role), role)
	}
	for who, want := range map[string]bool{"responder": true, "commander": true, "administrator": true, "viewer": false, "auditor": false, "nobody": false} {
		if err := MayLead(s, "commander", new(who)); (err == nil) != want {
			t.Errorf("%s: got %v", who, err)
		}
	}
}

func TestHolder_FindsOnlyWhoHasTheRoleNow(t *testing.T) {
	t.Parallel()
	in := &incident.Incident{Roles: []incident.RoleHeld{
		{Role: "scribe", Operator: "op-1", Until: time.Unix(1, 0)},
		{Role: "scribe", Operator: "op-2"},
		{Role: "commander", Operator: "op-3"},
	}}
	for who, want := range map[string]string{"local": "local", "Former": "op-2", "moved": "moved"} {
		if got := Holder(stateWithNames(), in, "scribe", who); got != want {
			t.Errorf("%s: got %s, want %s", who, got, want)
		}
	}
}
