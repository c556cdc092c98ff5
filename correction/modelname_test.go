package correction

import (
	"cmp"
	"fmt"
	"testing"
)

func TestNamesThatCallersUseBecomeWhatGatewaysDecideBy(t *testing.T) {
	find := func(name string) []ModelName {
		return map[string][]ModelName{"best": {{Model: "big"}}, "big": {{Model: "big"}}, "mid": {{Model: "mid"}}, "either": {{Model: "big"}, {Model: "mid"}},
			"big-1": {{Model: "big", Version: "big-1"}}, "big-one": {{Model: "big", Version: "big-1"}}, "mid-1": {{Model: "mid", Version: "mid-1"}}}[name]
	}
	calls := []Request{{Model: "big", Version: "big-1"}, {Model: "big", Version: "big-2"}, {Model: "mid", Version: "mid-1"}, {Model: "mid", Version: "big-1"}, {Model: "odd"},
		{Model: "big", Version: "ft:big-1:acme::x", Derivative: "ft:big-1:acme::x", BaseVersion: "big-1"}} // reached with its version, and not spared with it
	for _, c := range []struct {
		scope Scope
		want  string // which of the calls are reached
		spare string // which of the calls are spared; "": the same
	}{
		{Scope{Models: []string{"best"}}, "[0 1 5]", ""},
		{Scope{Models: []string{"big-1"}}, "[0 5]", "[0]"},
		{Scope{Models: []string{"big-1", "big-one"}}, "[0 5]", "[0]"},
		{Scope{Models: []string{"big-1", "best"}}, "[0 1 5]", ""},
		{Scope{Models: []string{"big-1", "mid"}}, "[0 2 3 5]", "[0 2 3]"},
		{Scope{Models: []string{"big-1", "mid-1"}}, "[0 2 5]", "[0 2]"},
		{Scope{Models: []string{"big-1", "odd"}}, "[0 4 5]", "[0 4]"},
		{Scope{Models: []string{"big-1"}, Versions: []string{"big-2"}}, "[]", ""},
		{Scope{Models: []string{"mid", "big-1"}, When: `version == "big-1" || false`}, "[0 3]", ""},
		{Scope{Models: []string{"odd"}}, "[4]", ""},
		{Scope{Models: []string{"either"}}, "[0 1 2 3 5]", "[]"},
	} {
		cor := Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: c.scope, Fallback: "best", Reason: "test"}
		spare := Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{All: true}, Except: &c.scope, Reason: "test"}
		before := fmt.Sprint(c.scope)
		cor.NameModels(find, noAliases)
		spare.NameModels(find, noAliases)
		if fmt.Sprint(c.scope) != before {
			t.Errorf("%v was written to", before)
		}
		if cor.Fallback != "big" {
			t.Errorf("fallback %s", cor.Fallback)
		}
		reached, rest := []int{}, []int{}
		for i := range calls {
			if refuses(t, cor, &calls[i]) {
				reached = append(reached, i)
			}
			if !refuses(t, spare, &calls[i]) {
				rest = append(rest, i)
			}
		}
		spared := cmp.Or(c.spare, c.want)
		if fmt.Sprint(reached) != c.want || fmt.Sprint(rest) != spared {
			t.Errorf("%+v: reaches %v and spares %v, want %s (%+v)", c.scope, reached, rest, c.want, cor.Scope)
		}
	}
}

func noAliases(string) []string { return nil }

func refuses(t *testing.T, c Correction, r *Request) bool {
	t.Helper()
	p, err := Compile([]Correction{c})
	if err != nil {
		t.Fatal(err)
	}
	var v Verdict
	p.Decide(r, Span{}, &v)
	return !v.Allowed()
}

func TestNameModels_ReachesLatestOnlyWithTheCurrentVersion(t *testing.T) {
	t.Parallel()
	find := func(name string) []ModelName {
		if name == "mid" {
			return []ModelName{{Model: "mid"}}
		}
		return []ModelName{{Model: "big", Version: name, Current: name == "big-003"}}
	}
	for _, c := range []struct {
		models []string
		want   bool
	}{
		{[]string{"big-001", "big-002", "mid"}, false},
		{[]string{"big-001", "big-003", "mid"}, true},
		{[]string{"big-003", "big-001", "mid"}, true},
	} {
		stop := Correction{ID: "c-1", Kind: Stop, Params: Params{Level: "L3"}, Scope: Scope{Models: c.models}, Reason: "test"}
		stop.NameModels(find, noAliases)
		if got := refuses(t, stop, &Request{Model: "big", Version: "big-latest"}); got != c.want {
			t.Errorf("a stop of %v reaches big-latest: %v, want %v", c.models, got, c.want)
		}
	}
}
