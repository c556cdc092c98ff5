package fleet

import (
	"testing"
	"time"

	"andon/order"
)

func TestTakeServed_FindsTheVersionForAnOlderGateway(t *testing.T) {
	t.Parallel()
	c := &Service{}
	c.RestoreSightings(nil, nil)
	p := &Point{}
	p.names = []order.ModelNames{{Name: "big", Current: "big-2", Versions: map[string]string{"big-1": "big-1"}}}
	p.Versions = map[string][]string{"big": {"big-2", "big-1"}}
	reports := []order.ServedVersion{
		{Model: "big", Requested: "big", Version: "new"},
		{Model: "big", Requested: "big-1", Version: "old"},
		{Model: "big", Requested: "either-version", Version: "unclear"},
	}
	first := time.Unix(1_800_000_000, 0)
	c.takeServed(p, reports, first)
	c.takeServed(p, reports, first.Add(time.Second)) // Heartbeats repeat reports.
	for version, want := range map[string]string{"big-1": "old", "big-2": "new"} {
		if got := c.FindServed("big", version); got == nil || got.Name != want || !got.At.Equal(first) {
			t.Errorf("%s: got %+v, want %s", version, got, want)
		}
	}
}
