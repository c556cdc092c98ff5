package requeststore

import (
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/paged"
	"andon/internal/lib/store"
	"andon/ledger"
)

func TestGaps_ARestartBeforeTheFirstDeliveryLosesOnlyAnotherDisk(t *testing.T) {
	t.Parallel()
	left := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	before := left.Add(-time.Minute)
	after := left.Add(time.Minute)
	for name, test := range map[string]struct {
		leftWith string
		oldest   time.Time
		gaps     int
	}{
		"the same disk":               {"disk", time.Time{}, 0},
		"another disk":                {"other", before, 1},
		"an upgrade on the same disk": {"", before, 0},
		"an upgrade on a new disk":    {"", after, 1},
		"an upgrade on an empty disk": {"", time.Time{}, 1},
	} {
		s := state.New()
		paged.Append(&s.Fleet.Departures, state.Departure{Gateway: "gw-1", Joined: before, Left: left, RecordStore: test.leftWith})
		k, err := core.New(core.Config{Log: struct{ ledger.Log }{}, State: s, Store: new(store.Memory),
			Now: func() time.Time { return after }, Requests: controlconfig.Requests{Store: "http://clickhouse/andon"}})
		if err != nil {
			t.Fatal(err)
		}
		c := New(k, registry.New(k))
		c.putProgress([]warehouse.Progress{
			{Gateway: "gw-1", Store: "disk", Oldest: test.oldest, Through: after, FirstSeen: after, LastSeen: after, Finished: "boot"},
		})
		gaps := c.registry.ListStoredLosses(s, registry.Period{Since: before})
		if len(gaps) != test.gaps {
			t.Errorf("With %s, the gaps are %+v, want %d.", name, gaps, test.gaps)
		}
	}
}
