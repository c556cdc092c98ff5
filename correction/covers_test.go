package correction

import (
	"strings"
	"testing"
)

// newCoveringStop returns a stop that also covers the requests which the entry legacy sends under its own name.
func newCoveringStop(scope Scope) Correction {
	covers := []CoveredName{{Model: "legacy", Version: Latest("legacy"), SentAs: "legacy"}}
	return Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: scope, Reason: "test", Covers: covers}
}

func refusesRequest(t *testing.T, c *Correction, r Request) bool {
	t.Helper()
	policy, err := Compile([]Correction{*c})
	if err != nil {
		t.Fatal(err)
	}
	var verdict Verdict
	policy.Decide(&r, Span{}, &verdict)
	return !verdict.Allowed()
}

func TestCovers_RefuseOnlyRequestsUnderThatName(t *testing.T) {
	for name, scope := range map[string]Scope{
		"a model":                     {Models: []string{"flash"}, Orgs: []string{"acme", "globex"}},
		"a version":                   {Models: []string{"flash"}, Versions: []string{"flash-2026-12-01"}, Orgs: []string{"acme", "globex"}},
		"a version of whichever name": {Versions: []string{"flash-2026-12-01"}, Orgs: []string{"acme", "globex"}},
	} {
		stop := newCoveringStop(scope)
		stop.Except = &Scope{Orgs: []string{"globex"}}
		for _, c := range []struct {
			request   Request
			isRefused bool
		}{
			{Request{Org: "acme", Model: "flash", Version: "flash-2026-12-01"}, true},
			{Request{Org: "acme", Model: "legacy", BaseVersion: "legacy-latest", SentAs: "legacy"}, true},
			{Request{Org: "acme", Model: "legacy", BaseVersion: "legacy-latest"}, true},
			{Request{Org: "acme", Model: "legacy", BaseVersion: "legacy-latest", SentAs: "renamed"}, false},
			{Request{Org: "acme", Model: "legacy", Version: "legacy-2025-01-01", SentAs: "legacy-2025-01-01"}, false},
			{Request{Org: "acme", Model: "legacy", Version: "ft:legacy:a::1", Derivative: "ft:legacy:a::1", Features: FineTuneServe}, false},
			{Request{Org: "acme", Model: "spare", BaseVersion: "spare-latest", SentAs: "legacy"}, false},
			{Request{Org: "globex", Model: "legacy", BaseVersion: "legacy-latest", SentAs: "legacy"}, false},
			{Request{Org: "initech", Model: "legacy", BaseVersion: "legacy-latest", SentAs: "legacy"}, false},
		} {
			if got := refusesRequest(t, &stop, c.request); got != c.isRefused {
				t.Errorf("%s: refused is %v for %+v", name, got, c.request)
			}
		}
	}
}

func TestCovers_BadInput(t *testing.T) {
	for want, spoil := range map[string]func(*Correction){
		"L2 or above":    func(c *Correction) { c.Params.Level = "L1" },
		"the limit is":   func(c *Correction) { c.Covers = make([]CoveredName, MaxCovers+1) },
		"must each have": func(c *Correction) { c.Covers[0].SentAs = "" },
	} {
		stop := newCoveringStop(Scope{Models: []string{"flash"}})
		spoil(&stop)
		_, err := Compile([]Correction{stop})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}
