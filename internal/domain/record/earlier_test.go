package record

import (
	"slices"
	"testing"

	"andon/correction"
)

// A call of the first release is undecided if the effect depends on what its row lacks.
func TestPreviewOfCallsOfTheFirstRelease(t *testing.T) {
	all := correction.Scope{All: true}
	stop := func(scope correction.Scope, except *correction.Scope) correction.Correction {
		return correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: scope, Except: except, Reason: "r"}
	}
	clamp := correction.Correction{Kind: correction.Capability, Params: correction.Params{Clamp: map[string]float64{"reasoning_tokens": 2000}}, Scope: all, Reason: "r"}
	for name, tc := range map[string]struct {
		c                  correction.Correction
		refused, undecided int64
	}{
		"an excepted user":      {stop(all, &correction.Scope{Users: []string{"u-1"}}), 0, 1},
		"an excepted use case":  {stop(all, &correction.Scope{UseCases: []string{"legal"}}), 0, 1},
		"reasoning":             {clamp, 0, 1},
		"a fine-tune's version": {stop(correction.Scope{Models: []string{"large"}, Versions: []string{"large-1"}}, nil), 0, 1},
		"another user":          {stop(all, &correction.Scope{Users: []string{"u-2"}}), 1, 0},
		"a user in scope":       {stop(correction.Scope{Users: []string{"u-1"}}, nil), 1, 0},
		"an excepted org":       {stop(all, &correction.Scope{Orgs: []string{"acme"}}), 0, 0},
	} {
		r := New(Config{Now: fixed}, names)
		r.Add(&Call{At: noon, Request: correction.Request{Model: "large", Version: "ft:large:acme", Derivative: "tuned", Org: "acme", Users: []string{"u-1"},
			UseCases: []string{"legal"}, Features: correction.ReasoningEffort, Generates: true}}) // without an id, as that release has recorded it
		p, err := r.Preview(tc.c, nil, correction.At(noon))
		if err != nil {
			t.Fatal(name, err)
		}
		if p.Refused != tc.refused || p.Undecided != tc.undecided || slices.Contains(p.Unknown, unknownEarlier) != (tc.undecided > 0) {
			t.Errorf("%s: %d refused, %d undecided, unknown %q", name, p.Refused, p.Undecided, p.Unknown)
		}
	}
}
