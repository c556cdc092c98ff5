package correction

import (
	"fmt"
	"testing"
	"time"
)

func TestHowFarAccessIsBack(t *testing.T) {
	all, acme, limit := Scope{All: true}, Scope{Orgs: []string{"acme"}}, &Cap{Metric: "requests", Limit: 1}
	for i, x := range []struct {
		scope   Scope
		clauses []Clause
		orgs    []string
		want    Back
	}{
		{all, nil, nil, BackToNone},
		{all, []Clause{{Scope: all, Share: 0.5}}, []string{"acme"}, BackToSome},
		{all, []Clause{{Scope: all, Share: 0.5}, {Scope: all, Share: 1}}, nil, BackToAll},
		{all, []Clause{{Scope: all, Cap: limit}}, nil, BackCapped},
		{all, []Clause{{Scope: all, Cap: limit}, {Scope: all}}, nil, BackToAll},
		{all, []Clause{{Scope: acme}}, nil, BackToSome},
		{all, []Clause{{Scope: acme}, {Scope: all, Share: 0.1}}, []string{"acme"}, BackToAll},
		{all, []Clause{{Scope: acme}}, []string{"globex"}, BackToNone},
		{all, []Clause{{Scope: acme}}, []string{"acme", "globex"}, BackToSome},
		{all, []Clause{{Scope: Scope{Orgs: acme.Orgs, Tiers: []string{"free"}}}}, []string{"acme"}, BackToSome},
		{acme, []Clause{{Scope: acme}}, nil, BackToAll},
	} {
		c := Correction{Scope: x.scope, Returned: x.clauses}
		if got := c.BackTo(x.orgs...); got != x.want {
			t.Errorf("case %d: %d, want %d", i, got, x.want)
		}
	}
}

func TestAStageByOrgGivesBackAllOrNothingAsGatewaysDraw(t *testing.T) {
	c := stopWith("c-1", Clause{Stage: "1", Scope: Scope{All: true}, Share: 0.5, By: ByOrg, Seed: "seed"})
	p, err := Compile([]Correction{c})
	if err != nil {
		t.Fatal(err)
	}
	seen := map[Back]bool{}
	for i := range 40 {
		org, want := fmt.Sprint("org-", i), BackToNone
		var v Verdict
		if p.Decide(&Request{Model: "m", Org: org, Key: "k-1", Users: []string{"ann"}, Generates: true}, At(time.Now()), &v); v.Allowed() {
			want = BackToAll
		}
		if seen[want] = true; c.BackTo(org) != want {
			t.Errorf("%s: %d, want %d", org, c.BackTo(org), want)
		}
	}
	if len(seen) != 2 || c.BackTo() != BackToSome {
		t.Errorf("%v, for all %d", seen, c.BackTo())
	}
}
