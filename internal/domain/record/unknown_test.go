package record

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

// A limit per user counts calls without a user by their key, else by their org; a preview
// tells how many there are.
func TestAPreviewCountsUnknownUsersByKey(t *testing.T) {
	var calls []Call
	for i := range 20 { // 5 of each
		who := []correction.Request{{Key: "a1", Org: "acme"}, {Key: "c1", Org: "clinic"}, {Org: "acme"}, {Key: "c1", Org: "clinic", Users: []string{"ann"}}}[i%4]
		who.Model = "large"
		calls = append(calls, Call{At: noon.Add(time.Duration(i-60) * time.Second), Request: who})
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	limit := int64(4)
	c := correction.Correction{Kind: correction.Rate, Reason: "x", Scope: correction.Scope{All: true},
		Params: correction.Params{Metric: "requests", Limit: &limit, Window: correction.Window(time.Hour), Per: "user"}}
	got, err := r.Preview(c, nil, correction.At(noon))
	if err != nil || got.Limited != 4 || len(got.Known) != 1 || got.Known[0] != (order.Known{Dimension: "users", Unknown: 15}) {
		t.Errorf("%+v %v", got, err)
	}
}

// A clamp on what sessions spend refuses models without a price, and a preview says so.
func TestAPreviewCountsModelsWithoutAPriceAsRefused(t *testing.T) {
	var calls []Call
	for i := range 10 {
		calls = append(calls, Call{At: noon.Add(time.Duration(i-60) * time.Second), Request: correction.Request{Model: []string{"priced", "free"}[i%2], Generates: true}})
	}
	r := New(Config{Now: fixed}, names)
	fill(r, calls)
	beside := Beside{Unpriced: func(model, _ string) bool { return model == "free" }}
	for clamp, want := range map[string]int64{"session_spend": 5, "session_steps": 0} {
		c := correction.Correction{Kind: correction.Capability, Reason: "x", Scope: correction.Scope{All: true}, Params: correction.Params{Clamp: map[string]float64{clamp: 2}}}
		got, err := r.PreviewBeside(c, beside, nil, correction.At(noon))
		if err != nil || got.Refused != want || strings.Contains(strings.Join(got.Notes, "\n"), "no price in gateway.models: free") != (want > 0) {
			t.Errorf("%s: %+v %v", clamp, got, err)
		}
	}
}

// A block of all callers needs the approvals for all traffic, however many calls evaluations have made.
func TestCallsOfEvaluationsAreNoTraffic(t *testing.T) {
	var calls []Call
	for i := range 10 {
		calls = append(calls, Call{At: noon.Add(time.Duration(i-60) * time.Second), ID: "r-1-" + strconv.Itoa(i+1), Status: 200, Name: "large", Request: correction.Request{Model: "large", Org: []string{"acme", order.EvalOrg}[i%2]}})
	}
	r := New(Config{Boot: "r-1-", Now: fixed}, names)
	fill(r, calls)
	got, err := r.Preview(correction.Correction{Kind: correction.Access, Reason: "x", Scope: correction.Scope{All: true}, Params: correction.Params{Mode: "block"}}, nil, correction.At(noon))
	if err != nil || got.Recorded != 5 || got.Refused != 5 {
		t.Errorf("%+v %v", got, err)
	}
	if rates := r.Rates(noon.Add(-time.Hour), func(string) bool { return true }); len(rates) != 1 || rates[0].Outcomes[Served] != 5 {
		t.Errorf("rates: %+v", rates)
	}
	if n := r.traffic.coarse.slots[0].models[0].n[kindServed]; n != 5 {
		t.Errorf("%d served calls in the chart", n)
	}
	if listed := r.Requests(&order.RequestsAsk{Limit: 20}); len(listed.Requests) != 10 {
		t.Errorf("%d calls are listed", len(listed.Requests))
	}
	if exposed := r.Requests(&order.RequestsAsk{Limit: 20, Answered: true}); len(exposed.Requests) != 5 {
		t.Errorf("%d calls count as exposure", len(exposed.Requests))
	}
}
