package record

import (
	"context"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

func TestBlockedResponse_ReplacesItsRequest(t *testing.T) {
	t.Parallel()
	cfg, names := Config{Dir: t.TempDir(), Boot: "r-a-", Now: fixed}, NewPseudonyms([]byte("a secret"), nil)
	first := New(cfg, names)
	call := Call{Request: correction.Request{Model: "m"}, Name: "m", At: noon.Add(-2 * time.Minute), Status: 200}
	for _, call.ID = range []string{"r-a-1", "r-a-2"} {
		first.Add(&call)
	}
	call.Outcome, call.Code, call.Corrections, call.Took = Cut, ResponseBlocked, []string{"c-1"}, 70*time.Second
	first.Add(&call)

	check := func(r *Recorder) {
		t.Helper()
		ask := &order.RequestsAsk{Limit: 10}
		for what, got := range map[string]*order.Requests{"list": r.Requests(ask), "export": r.Export(ask, order.ExportPlace{})} {
			outcomes := map[string]string{}
			for _, q := range got.Requests {
				outcomes[q.ID] += q.Outcome
			}
			if outcomes["r-a-1"] != "served" || outcomes["r-a-2"] != "cut" {
				t.Errorf("the %s has %v", what, outcomes)
			}
		}
		if got := r.Request("r-a-2"); got == nil || got.Outcome != "cut" {
			t.Errorf("the request is %+v", got)
		}
		for _, slot := range []int{10, 60} {
			got := r.Traffic(&order.TrafficAsk{Since: noon.Add(-3 * time.Minute), Slot: slot, Slots: 20}).Models[0]
			if sumSlots(got.Served) != 1 || sumSlots(got.Cut) != 1 {
				t.Errorf("slots of %d s count %+v", slot, got)
			}
		}
		if got := r.Rates(noon.Add(-time.Hour), func(string) bool { return true })[0].Outcomes; got[Served] != 1 || got[Cut] != 1 {
			t.Errorf("the rates are %v", got)
		}
		stop := correction.Correction{ID: "c-2", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "test"}
		if got, err := r.Preview(stop, nil, correction.Span{}); err != nil || got.Recorded != 2 {
			t.Errorf("the preview is %+v, %v", got, err)
		}
	}
	check(first)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	first.Run(ended)
	cfg.Boot = "r-b-"
	check(New(cfg, names))
}

func sumSlots(slots []int64) (sum int64) {
	for _, n := range slots {
		sum += n
	}
	return sum
}
