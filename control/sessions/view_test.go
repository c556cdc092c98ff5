package sessions

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestASessionWithoutAnOrgIsWarnedAbout(t *testing.T) {
	acme, globex := correction.Session{Org: "acme", ID: "run-17"}, correction.Session{Org: "globex", ID: "run-17"}
	for want, c := range map[string]correction.Correction{
		"only acme has it; for acme alone: andon stop --session run-17 --org acme": {Reached: []correction.Session{acme}},
		"(acme, globex), and all of them are reached":                              {Reached: []correction.Session{globex, acme}},
		"in every org: add --org NAME":                                             {},
		"":                                                                         {Reached: []correction.Session{acme}, Scope: correction.Scope{Orgs: []string{"acme"}}},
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
