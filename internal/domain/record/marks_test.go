package record

import (
	"context"
	"testing"

	"andon/correction"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/markcheck"
	"andon/order"
)

func TestDeclined_SurvivesAnErasureAndARestart(t *testing.T) {
	t.Parallel()
	cfg := Config{Now: fixed, Dir: t.TempDir(), Boot: "r-1-"}
	r := New(cfg, names)
	for id, verdict := range map[string]mark.Verdict{"r-1-1": mark.Unchecked, "r-1-2": mark.Absent, "r-1-3": mark.Present} {
		r.Add(&Call{ID: id, At: noon, Name: "m", Status: 200, Session: "s-1", Marks: markcheck.NewKnown(verdict),
			Request: correction.Request{Model: "m", Org: "acme", Users: []string{"u-1"}, Generates: true}})
	}
	r.Erase(order.ErasedUsers{{User: names.number("u-1")}: {}})
	ctx, stop := context.WithCancel(t.Context())
	stop()
	r.Run(ctx)

	got := New(cfg, names).Requests(&order.RequestsAsk{Declined: true, Limit: 5})
	if got.Total != 1 || *got.Unchecked != 1 {
		t.Fatalf("%d declined and %d unchecked, want one of each", got.Total, *got.Unchecked)
	}
	if first := got.Requests[0]; first.ID != "r-1-3" || first.Session != "" || first.ToolsIncomplete || first.Repeated {
		t.Errorf("got %+v", first)
	}
}
