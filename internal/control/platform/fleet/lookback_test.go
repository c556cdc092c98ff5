package fleet

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/recovery/evaluation"
	"andon/order"
)

func TestLookBack_PrefersExactRecords(t *testing.T) {
	t.Parallel()
	var v api.Incident
	v.OpenedAt = time.Date(2027, 1, 3, 10, 0, 0, 0, time.UTC)
	long := &registry.Period{Since: v.OpenedAt.AddDate(0, 0, -90)}
	short := &registry.Period{Since: v.OpenedAt.AddDate(0, 0, -7)}
	ofVersion := correction.Scope{Models: []string{"big"}, Versions: []string{"big-2"}}
	ofModel := correction.Scope{Models: []string{"big"}}
	for _, tc := range []struct {
		stops  []correction.Scope
		stored *registry.Period
		want   string
	}{
		{[]correction.Scope{ofVersion}, long, "andon requests list --model big --version big-2 --answered --callers --since "},
		{[]correction.Scope{ofVersion, ofModel}, long, "andon requests list --model big --answered --callers --since "},
		{[]correction.Scope{ofVersion}, short, "andon callers usage --model big --since "},
		{[]correction.Scope{ofVersion}, nil, "andon callers usage --model big --since "},
	} {
		step := newLookBackStep(&v, "big", findStoppedVersion(tc.stops, "big"), tc.stored)
		if got := step.Action.Command(); !strings.HasPrefix(got, tc.want) {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

func TestExposure_NamesTheGatewayThatAsksForAFaultyVersion(t *testing.T) {
	t.Parallel()
	wrong, right := &registry.Point{Gateway: "gw-2"}, &registry.Point{Gateway: "gw-1"}
	wrong.Served = []order.ServedVersion{{Model: "big", Configured: "big-4", Requested: "big-2", Version: "big-2"}}
	right.Served = []order.ServedVersion{{Model: "big", Configured: "big-4", Requested: "big-4", Version: "big-4"}}
	c := New(nil, nil, registry.New(nil))
	c.registry.Add(right)
	c.registry.Add(wrong)
	seen := &change.Sighting{Model: "big", Version: "big-4", Upstream: "sim", Requested: "big-2", Name: "big-2"}
	e := Exposure{Fault: &evaluation.VersionResult{}, Version: "big-2", Sighting: seen, Gateways: c.listRequesters(seen)}
	if got := e.describeRoute(); got != "On gateway gw-2, the upstream_model of big-4 is big-2" {
		t.Errorf("got %q", got)
	}
	seen.Requested = "big-4"
	if got := e.describeRoute(); got != "Upstream sim answers requests for big-4 with big-2" {
		t.Errorf("got %q", got)
	}
}
