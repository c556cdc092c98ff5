package fleet

import (
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/order"
)

func TestTakeServed_FindsTheVersionForAnOlderGateway(t *testing.T) {
	t.Parallel()
	k := &core.Core{Wake: make(chan struct{}, 1)}
	c := New(k, nil, registry.New(k))
	c.RestoreSightings(nil, nil)
	first := time.Unix(1_800_000_000, 0)
	p := c.registry.RecordHeartbeat(state.New(), &order.Beat{
		Gateway:  "gw-1",
		Names:    []order.ModelNames{{Name: "big", Current: "big-2", Versions: map[string]string{"big-1": "big-1"}}},
		Versions: map[string][]string{"big": {"big-2", "big-1"}},
		Served: []order.ServedVersion{
			{Model: "big", Requested: "big", Version: "new"},
			{Model: "big", Requested: "big-1", Version: "old"},
			{Model: "big", Requested: "either-version", Version: "unclear"},
		},
	}, first)
	c.takeServed(p, first)
	c.takeServed(p, first.Add(time.Second)) // Heartbeats repeat reports.
	for version, want := range map[string]string{"big-1": "old", "big-2": "new"} {
		if got := c.FindServed("big", version); got == nil || got.Name != want || !got.At.Equal(first) {
			t.Errorf("%s: got %+v, want %s", version, got, want)
		}
	}
}
