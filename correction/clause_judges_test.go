package correction

import (
	"slices"
	"testing"
	"time"
)

// makeStagedStop returns a stop of all models with these clauses.
func makeStagedStop(clauses ...Clause) *Correction {
	stop := Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{All: true}, Reason: "test", Returned: clauses}
	return new(stop.Ordered())
}

// listServedOrgs returns those of acme, globex and hospital that a gateway serves.
func listServedOrgs(t *testing.T, c *Correction) (served []string) {
	t.Helper()
	policy, err := Compile([]Correction{*c})
	if err != nil {
		t.Fatal(err)
	}
	for _, org := range []string{"acme", "globex", "hospital"} {
		var v Verdict
		policy.Decide(&Request{Model: "large", Org: org, Generates: true}, At(time.Now()), &v)
		if len(v.Refused) == 0 {
			served = append(served, org)
		}
	}
	return served
}

func TestExceptOrgs_StayRestricted(t *testing.T) {
	for _, scope := range []Scope{{All: true}, {When: `org != "initech"`}} {
		c := makeStagedStop(Clause{Stage: "1", Scope: scope, ExceptOrgs: []string{"hospital"}})
		if got := listServedOrgs(t, c); !slices.Equal(got, []string{"acme", "globex"}) {
			t.Errorf("a gateway serves %v", got)
		}
		if c.BackTo("hospital") != BackToNone || c.BackTo() != BackToSome {
			t.Errorf("access is back to %d for the hospital, and to %d for all", c.BackTo("hospital"), c.BackTo())
		}
	}
}
