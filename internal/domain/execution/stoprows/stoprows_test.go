package stoprows

import (
	"slices"
	"testing"

	"andon/api"
	"andon/correction"
)

// newStopWithCopy returns a stop that exempts acme, and acme's copy. Each has refused 5 requests.
func newStopWithCopy() []api.Correction {
	stops := make([]api.Correction, 2)
	for i, id := range []string{"c-1", "c-2"} {
		stops[i].Correction = correction.Correction{ID: id, Kind: correction.Stop, Params: correction.Params{Level: "L3"}}
		stops[i].CurrentStatus.Phase = api.PhaseEnforced
		stops[i].Assessment = &api.Assessment{Verdict: api.VerdictVerified}
		stops[i].Hits = &api.Hits{Calls: 5}
	}
	stops[0].Held = []string{"c-2"}
	stops[0].Except = &correction.Scope{Orgs: []string{"acme"}}
	stops[1].Scope.Orgs = []string{"acme"}
	return stops
}

func TestMerge_ARowHidesNoFailureOfACopy(t *testing.T) {
	stops := newStopWithCopy()
	stops[1].Assessment = &api.Assessment{Verdict: api.VerdictFailed, Doubts: []api.Doubt{{Text: "acme is still served"}}}
	rows := Merge(stops)
	if len(rows) != 1 || !rows[0].Assessment.HasFailed() || len(rows[0].Assessment.Doubts) != 1 {
		t.Fatalf("got the rows %+v", rows)
	}
	if rows[0].Except != nil || rows[0].Hits.Calls != 10 {
		t.Errorf("the row exempts %v, and counts %d requests", rows[0].Except, rows[0].Hits.Calls)
	}
	if !stops[0].Assessment.IsVerified() || stops[0].Hits.Calls != 5 || !slices.Equal(stops[0].Except.Orgs, []string{"acme"}) {
		t.Errorf("the argument was changed to %+v", stops[0])
	}
}

func TestMerge_ACopyThatDiffersKeepsItsRow(t *testing.T) {
	for name, change := range map[string]func(*api.Correction){
		"lifted":    func(c *api.Correction) { c.CurrentStatus.Phase = api.PhaseEnded },
		"exception": func(c *api.Correction) { c.Except = &correction.Scope{Keys: []string{"k-1"}} },
		"share":     func(c *api.Correction) { c.Share = 0.5 },
	} {
		stops := newStopWithCopy()
		change(&stops[1])
		if rows := Merge(stops); len(rows) != 2 || rows[0].Except == nil || len(rows[0].Held) > 0 {
			t.Errorf("%s: got the rows %+v", name, rows)
		}
	}
	if rows := Merge(newStopWithCopy()[1:]); len(rows) != 1 {
		t.Error("a copy is missing from a list without its main stop")
	}
}
