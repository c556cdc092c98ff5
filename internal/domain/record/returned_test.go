package record

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"andon/correction"
	"andon/order"
)

func TestPreviewOfAStageIsWhatIsEnforced(t *testing.T) {
	var givenBack int
	for seed := range 150 {
		calls := rapid.SliceOfN(rapid.Custom(anyCall), 20, 40).Example(seed)
		cl := correction.Clause{Stage: "1", Scope: rapid.Custom(func(t *rapid.T) correction.Scope { return anyScope(t, true) }).Example(seed),
			Share: []float64{1, 0.5}[seed%2], Seed: "s", By: correction.ByOrg, Cap: &correction.Cap{Metric: "concurrent", Limit: 1}}
		if seed%4 == 1 || cl.Validate() != nil {
			cl.Scope = correction.Scope{All: true}
		}
		for i := range calls {
			calls[i].Request.Key = "k-1" // no call is drawn by its user, of which there is only a pseudonym
		}
		c := correction.Correction{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Returned: []correction.Clause{cl}}
		r := New(Config{Now: fixed}, names)
		fill(r, calls)
		got, err := r.Preview(c, nil, correction.At(noon))
		policy, _ := Alone(c, nil)
		if err != nil {
			t.Fatal(err)
		}
		var v correction.Verdict
		var refused int64
		for i := range calls {
			if policy.Decide(&calls[i].Request, correction.At(noon), &v); v.Allowed() {
				givenBack++
			} else {
				refused++
			}
		}
		if got.Refused != refused || got.Undecided != 0 {
			t.Fatalf("%+v: the preview refuses %d and cannot decide %d; %d are refused", cl, got.Refused, got.Undecided, refused)
		}
	}
	if givenBack == 0 {
		t.Error("no call was given back")
	}
}

func TestBaseline(t *testing.T) {
	call := func(model string, ago time.Duration, outcome Outcome, status int) Call {
		return Call{Request: correction.Request{Model: model}, ID: "r-1", Name: model, At: noon.Add(-ago), Took: 256 * time.Millisecond, Outcome: outcome, Status: status}
	}
	r := New(Config{Now: fixed, Boot: "r-"}, names)
	fill(r, []Call{call("large", 2*time.Hour, Failed, 500), call("large", 30*time.Minute, Served, 200), call("large", 30*time.Minute, Served, 400),
		call("large", 20*time.Minute, Failed, 503), call("large", 20*time.Minute, Refused, 403), call("small", 20*time.Minute, Failed, 500), call("large", time.Minute, Failed, 500)})
	got := r.Baseline(&order.BaselineAsk{Models: []string{"large"}, From: noon.Add(-time.Hour), Until: noon.Add(-10 * time.Minute)})
	if p95, _ := got.Latency.Quantile(0.95); got.Served != 1 || got.Errors != 1 || p95 != 256 {
		t.Errorf("%+v, p95 %v", got, p95)
	}
}
