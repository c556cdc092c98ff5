package operators

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/authority"
	"andon/internal/control/state"
	"andon/plan"
)

func TestRoutes_RefuseAPITokensWhatOnlyAPersonMayDo(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	body := newTokenBody("administrator")
	body.Scopes = nil
	for _, route := range f.Module().Routes {
		if slices.Contains(f.Logins.actions, route.Permission.Name) {
			body.Scopes = append(body.Scopes, route.Permission.Name)
		}
	}
	token := decode[api.Token](f.send(f.admin, "POST /tokens", body)).Token
	for line, body := range map[string]any{
		"POST /enrol":                nil,
		"POST /operators":            api.NewOperator{Name: "bea", Role: "viewer"},
		"POST /operators/op-1/roles": api.NewRoles{Roles: []string{"administrator"}, Reason: "rota"},
		"POST /session/link":         nil,
		"POST /step-up":              api.StepUp{Password: goodPassword},
		"POST /tokens":               newTokenBody("viewer"),
		"PUT /password":              api.NewPassword{Password: goodPassword},
	} {
		f.send(token, line, body).expect(line, "forbidden").saying("An API token cannot")
	}
}

func TestRoutes_RefuseUnknownFields(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for _, line := range []string{
		"POST /operators", "POST /operators/op-1/roles", "POST /session", "POST /step-up", "POST /tokens", "PUT /password",
		"POST /oidc/device", "POST /oidc/device/token",
	} {
		f.send(f.admin, line, `{"typo":1}`).expect(line, "unknown_field typo")
	}
}

func TestRoutes_LimitTheReasonOfADeletion(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	session := f.startSession("bea")
	token := f.addToken(f.admin, "viewer")
	query := "?reason=" + strings.Repeat("r", api.MaxReason)
	for _, path := range []string{"/sessions/" + session.ID, "/tokens/" + token.ID, "/operators/bea/password", "/operators/bea"} {
		f.send(f.admin, "DELETE "+path+query+"r", nil).expect(path, "invalid_field reason").saying("too long")
		f.send(f.admin, "DELETE "+path+query, nil).expect(path, "ok")
	}
}

func TestRoutes_ReportThatTheLedgerCannotBeWritten(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	session := f.startSession("bea")
	token := f.addToken(f.admin, "viewer")
	f.log.err = errDisk
	for _, tc := range []struct {
		token, line string
		body        any
	}{
		{bea.Token, "POST /enrol", nil},
		{f.admin, "POST /operators", api.NewOperator{Name: "cem", Role: "viewer"}},
		{f.admin, "POST /operators/bea/roles", api.NewRoles{Roles: []string{"viewer"}, Reason: "rota"}},
		{f.admin, "DELETE /operators/bea", nil},
		{f.admin, "DELETE /operators/bea/password?reason=lost", nil},
		{f.admin, "POST /tokens", newTokenBody("viewer")},
		{f.admin, "DELETE /tokens/" + token.ID, nil},
		{session.Token, "PUT /password", api.NewPassword{Password: otherPassword}},
		{session.Token, "POST /step-up", api.StepUp{Password: goodPassword}},
		{session.Token, "DELETE /session", nil},
		{session.Token, "DELETE /sessions/" + session.ID, nil},
		{"", "POST /session", api.LogIn{Name: "bea", Password: goodPassword}},
	} {
		f.send(tc.token, tc.line, tc.body).expect(tc.line, "ledger_unavailable")
	}
	if _, err := f.ReplaceToken("bea"); !errors.Is(err, errDisk) {
		t.Errorf("replacing a token: got %v", err)
	}
	if token, created, err := f.EnsureOperator("cem"); token != "" || created || !errors.Is(err, errDisk) {
		t.Errorf("ensuring an operator: got %q, %t and %v", token, created, err)
	}
}

func TestCreateOperator_ChecksItsFields(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	viewer := []string{"viewer"}
	for _, tc := range []struct {
		name string
		body api.NewOperator
		want string
	}{
		{"no name", api.NewOperator{Role: "viewer"}, "invalid_field name"},
		{"two lines", api.NewOperator{Name: "a\nb", Role: "viewer"}, "invalid_field name"},
		{"name like an ID", api.NewOperator{Name: "op-7", Role: "viewer"}, "invalid_field name"},
		{"taken name", api.NewOperator{Name: "ann", Role: "viewer"}, "operator_exists"},
		{"role and roles", api.NewOperator{Name: "bea", Role: "viewer", Roles: viewer}, "invalid_field role"},
		{"no role", api.NewOperator{Name: "bea"}, "invalid_field role"},
		{"unknown role", api.NewOperator{Name: "bea", Role: "boss"}, "invalid_field roles"},
		{"valid", api.NewOperator{Name: "bea", Role: "viewer"}, "ok"},
	} {
		f.send(f.admin, "POST /operators", tc.body).expect(tc.name, tc.want)
	}
}

func TestCreateOperator_FollowsTheRulesForGivingRoles(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		allowed   authority.Role
		approvals int
		role      string
		want      string
	}{
		{"allowed", authority.Administrator, 0, "responder", "ok"},
		{"needs an approval", authority.Administrator, 1, "responder", "approval_needed"},
		{"needs another role", authority.Auditor, 1, "responder", "not_authorised"},
		{"only a viewer", authority.Auditor, 1, "viewer", "ok"},
	} {
		f := newFixture(t)
		rule := authority.Rule{Name: "staff", Acts: []authority.Act{authority.Staff}, Roles: []authority.Role{tc.allowed}, Approvals: tc.approvals}
		f.State.Plan.Current = &plan.Plan{Authority: []authority.Rule{rule}}
		f.send(f.admin, "POST /operators", api.NewOperator{Name: "bea", Role: tc.role}).expect(tc.name, tc.want)
	}
}

func TestChangeRoles(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addOperator("bea", "responder")
	for _, tc := range []struct {
		name, who, role, reason string
		want                    string
		entries                 uint64
	}{
		{"no reason", "bea", "viewer", "", "invalid_field reason", 0},
		{"unknown role", "bea", "boss", "rota", "invalid_field roles", 0},
		{"unknown operator", "cem", "viewer", "rota", "not_found", 0},
		{"the same role", "bea", "responder", "rota", "ok", 0},
		{"another role", "bea", "viewer", "rota", "ok", 1},
	} {
		before := f.log.size
		body := api.NewRoles{Roles: []string{tc.role}, Reason: tc.reason}
		f.send(f.admin, "POST /operators/"+tc.who+"/roles", body).expect(tc.name, tc.want)
		if got := f.log.size - before; got != tc.entries {
			t.Errorf("%s: %d entries were written, want %d", tc.name, got, tc.entries)
		}
	}
	roles := api.NewRoles{Roles: []string{"administrator", "auditor"}, Reason: "rota"}
	f.send(f.admin, "POST /operators/ann/roles", roles).expect("another role for the last administrator", "ok")
}

func TestRemoveOperator(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addOperator("bea", "administrator")
	f.send(f.admin, "DELETE /operators/bee", nil).expect("unknown name", "not_found").saying("Did you mean bea?")
	f.send(f.admin, "DELETE /operators/"+bea.ID, nil).expect("one of two administrators", "ok")
	f.send(f.admin, "DELETE /operators/"+bea.ID, nil).expect("again", "ok")
	f.send(f.admin, "DELETE /operators/ann", nil).expect("the remaining administrator", "last_operator")
	for name, want := range map[string]bool{"ann": false, "bea": true, "cem": false} {
		if got := Removed(f.State, name); got != want {
			t.Errorf("%s counts as removed: %t", name, got)
		}
	}
	f.addOperator("bea", "viewer")
	if Removed(f.State, "bea") {
		t.Error("a name that is in use again counts as removed")
	}
}

func TestAdministratorRemains_ProtectsOnlyLocalAdministrators(t *testing.T) {
	t.Parallel()
	external := &state.Operator{ID: "op-1", Roles: authority.SetOf(authority.Administrator)}
	external.Subject = "a user of the provider"
	for _, op := range []*state.Operator{external, {ID: "op-2", Roles: authority.SetOf(authority.Viewer)}} {
		if err := AdministratorRemains(state.New(), op); err != nil {
			t.Errorf("%s: %v", op.ID, err)
		}
	}
}

func TestListOperators_ShowsHowEachLogsIn(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.addPasswordUser("bea")
	f.startSSOSession("cem")
	var got []string
	for _, op := range decode[api.OperatorList](f.send(f.admin, "GET /operators", nil)).Operators {
		got = append(got, strings.Join(append([]string{op.Name, op.Source}, op.Factors...), " "))
	}
	if want := []string{"ann local", "bea local password", "cem issuer oidc"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRecoveryThroughTheDataFolder(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.startSSOSession("cem")
	expectRefusal := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for name, want := range map[string]string{"": "1 to 200 bytes", "a\nb": "1 to 200 bytes", "op-7": "choose another name"} {
		_, _, err := f.EnsureOperator(name)
		expectRefusal(err, want)
	}
	if token, created, err := f.EnsureOperator("ann"); token != "" || created || err != nil {
		t.Errorf("an existing operator: got %q, %t and %v", token, created, err)
	}
	_, err := f.ReplaceToken("bea")
	expectRefusal(err, "no operator with that name")
	for name, want := range map[string]string{"bea": "no operator with that name", "cem": "uses single sign-on"} {
		_, _, err := f.Readmit(name)
		expectRefusal(err, want)
	}
	for _, name := range []string{"ann", "op-1"} {
		id, token, err := f.Readmit(name)
		if id != "op-1" || err != nil || !f.TokenValid(token) || f.TokenValid(f.admin) {
			t.Errorf("%s: got %s and %v, or the token was not replaced", name, id, err)
		}
	}
}

func TestEnroll_WorksOnce(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	initial := f.addOperator("bea", "approver").Token
	own := decode[api.NamedOperator](f.send(initial, "POST /enrol", nil)).Token
	f.send(initial, "POST /enrol", nil).expect("initial token", "unauthenticated")
	f.send(own, "POST /enrol", nil).expect("new token", "enrolled")
}
