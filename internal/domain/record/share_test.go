package record

import (
	"fmt"
	"slices"
	"testing"

	"andon/correction"
)

func TestPreview_AShareDrawsTheCallersThatEnforcementDraws(t *testing.T) {
	t.Parallel()
	r := New(Config{Now: fixed}, names)
	var calls []Call
	for i := range 200 {
		q := correction.Request{Model: "m", Org: "acme", Key: fmt.Sprint("k-", i), Generates: true}
		if i%4 > 0 {
			q.AddUser(fmt.Sprint("User-", i))
		}
		calls = append(calls, Call{At: noon, Request: q})
	}
	fill(r, calls)
	block := correction.Correction{ID: "c-7", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{All: true}, Reason: "r"}
	for _, block.Share = range []float64{0.2, 0.4, 0.6} {
		policy, err := correction.Compile([]correction.Correction{block})
		if err != nil {
			t.Fatal(err)
		}
		var want int64
		var v correction.Verdict
		for i := range calls {
			if policy.Decide(&calls[i].Request, correction.At(noon), &v); !v.Allowed() {
				want++
			}
		}
		if got, err := r.Preview(block, nil, correction.At(noon)); err != nil || got.Refused != want || len(got.Notes) > 0 {
			t.Errorf("share %g: the preview refuses %d with notes %q, enforcement %d (%v)", block.Share, got.Refused, got.Notes, want, err)
		}
	}
	r.users = recentUsers{} // as after a restart
	if got, err := r.Preview(block, nil, correction.At(noon)); err != nil || !slices.Contains(got.Notes, noteShareEstimated) {
		t.Errorf("without the names, the notes are %q (%v)", got.Notes, err)
	}
}
