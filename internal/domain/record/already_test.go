package record

import (
	"testing"

	"andon/correction"
)

// TestWhatOthersRefuse: for a correction that is in force, a preview tells which calls other
// corrections refuse as well, including calls that were served when they were recorded.
func TestWhatOthersRefuse(t *testing.T) {
	r := New(Config{Now: fixed}, names)
	var calls []Call
	for _, org := range []string{"acme", "globex", "acme", "globex", "acme"} {
		calls = append(calls, Call{At: noon, Request: correction.Request{Model: "m", Org: org, Generates: true}})
	}
	fill(r, calls)
	stop := func(id string, scope correction.Scope) correction.Correction {
		return correction.Correction{ID: id, Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: scope, Reason: "r"}
	}
	all, some := stop("c-1", correction.Scope{All: true}), stop("c-2", correction.Scope{Orgs: []string{"globex"}})
	p, err := correction.Compile([]correction.Correction{all, some})
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		of              correction.Correction
		requests, other int64
	}{{all, 5, 2}, {some, 2, 2}} {
		got, err := r.PreviewBeside(x.of, Beside{Policy: p}, nil, correction.At(noon))
		if err != nil || !got.Others || got.Requests != x.requests || got.Already != x.other {
			t.Errorf("%s: of %d calls others refuse %d, want %d of %d (%v)", x.of.ID, got.Requests, got.Already, x.other, x.requests, err)
		}
	}
}
