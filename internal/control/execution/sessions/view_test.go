package sessions

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/state"
)

func TestASessionWithoutAnOrgIsWarnedAbout(t *testing.T) {
	acme, globex := correction.Session{Org: "acme", ID: "run-17"}, correction.Session{Org: "globex", ID: "run-17"}
	for want, c := range map[string]correction.Correction{
		"(acme, globex), so this correction covers all of them": {Reached: []correction.Session{globex, acme}},
		"": {Reached: []correction.Session{acme}, Scope: correction.Scope{Orgs: []string{"acme"}}},
	} {
		c.Kind, c.Params.Level, c.Scope.Sessions = correction.Stop, "L3", []string{"run-17"}
		got := ""
		for _, w := range orgWarnings(&c) {
			got += w.Detail
		}
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestOnlyACorrectionInForceReachesASession(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]correction.Correction{
		"in force":  {},
		"scheduled": {StartsAt: now.Add(time.Hour)},
		"expired":   {ExpiresAt: now},
		"excepted":  {Except: &correction.Scope{Orgs: []string{"acme"}}},
		"suspended": {Returned: []correction.Clause{{Scope: correction.Scope{All: true}}}},
	} {
		c.ID, c.Scope.Sessions, c.Reached = "c-1", []string{"run-17"}, []correction.Session{{Org: "acme", ID: "run-17"}}
		s := &state.State{Unended: []*state.Record{{Correction: c}}}
		if got := reaching(s, nil, now)[c.Reached[0]]; (len(got) == 1) != (name == "in force") {
			t.Errorf("%s: %v", name, got)
		}
	}
}
