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

// listServedOrgs returns those of acme, globex and hospital that a gateway serves if it lacks a feature.
func listServedOrgs(t *testing.T, c *Correction, lacks string) (served []string) {
	t.Helper()
	enforced, _ := StandIn(c, slices.DeleteFunc(KnownNeeds(), func(name string) bool { return name == lacks }))
	if lacks == NeedsReturnedJudges && enforced.hasJudges() || lacks == NeedsReturnedExcept && enforced.hasExceptedOrgs() {
		t.Errorf("a gateway without %s would reject %+v", lacks, enforced.Returned)
	}
	policy, err := Compile([]Correction{*enforced})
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

func TestJudges_AnOlderGatewayServesOnlyProvenStages(t *testing.T) {
	judges := []Judge{{Eval: "ev-1", Filter: Filter{Detector: DetectorPatterns, Patterns: []string{"heron"}}}}
	c := makeStagedStop(
		Clause{Stage: "1", Scope: Scope{Orgs: []string{"acme"}}, Proven: true, Judges: judges},
		Clause{Stage: "2", Scope: Scope{All: true}, Judges: judges})
	if got := listServedOrgs(t, c, NeedsReturnedJudges); !slices.Equal(got, []string{"acme"}) {
		t.Errorf("an older gateway serves %v", got)
	}
	if got := listServedOrgs(t, c, ""); len(got) != 3 {
		t.Errorf("a current gateway serves %v", got)
	}
	if shown := c.WithoutJudges(); shown.hasJudges() || !c.hasJudges() {
		t.Error("WithoutJudges must remove the judges from the copy, and only there")
	}
}

func TestExceptOrgs_StayRestrictedOnEveryGateway(t *testing.T) {
	for _, scope := range []Scope{{All: true}, {When: `org != "initech"`}} {
		c := makeStagedStop(Clause{Stage: "1", Scope: scope, ExceptOrgs: []string{"hospital"}})
		for _, lacks := range []string{"", NeedsReturnedExcept} {
			if got := listServedOrgs(t, c, lacks); !slices.Equal(got, []string{"acme", "globex"}) {
				t.Errorf("a gateway that lacks %q serves %v", lacks, got)
			}
		}
		if c.BackTo("hospital") != BackToNone || c.BackTo() != BackToSome {
			t.Errorf("access is back to %d for the hospital, and to %d for all", c.BackTo("hospital"), c.BackTo())
		}
	}
}
