package change

import (
	"testing"
	"time"

	"andon/order"
)

func TestServed_ReportsVersionsNotSeenIn30Days(t *testing.T) {
	t.Parallel()
	s, began := Served{}, time.Now()
	for _, step := range []struct {
		days                         time.Duration
		requested, version, wantFrom string
	}{{0, "m", "a", ""}, {0, "pinned", "old", ""}, {1, "m", "b", "a"}, {20, "m", "a", ""}, {40, "m", "a", ""}, {40, "m", "b", "a"}, {90, "m", "b", ""}, {200, "m", "c", "b"}} {
		report := order.ServedVersion{Model: "m", Upstream: "u", Requested: step.requested, Version: step.version}
		got, changed := s.Add([]order.ServedVersion{report, report}, nil, began.Add(step.days*day)) // from two gateways
		if !changed || len(got) != min(len(step.wantFrom), 1) || len(got) == 1 && got[0].Version != (VersionChange{"provider", step.wantFrom, step.version}) {
			t.Errorf("%+v: %+v", step, got)
		}
	}
}

func TestServed_ReturnToAnOlderVersionCountsUnderAFreeze(t *testing.T) {
	t.Parallel()
	s := Served{}
	frozenSince := map[string]time.Time{}
	now := noon
	serve := func(versions ...string) (records []Record) {
		for _, version := range versions {
			now = now.Add(time.Minute)
			added, _ := s.Add([]order.ServedVersion{{Model: "m", Upstream: "u", Requested: "m", Version: version}}, frozenSince, now)
			records = append(records, added...)
		}
		return records
	}
	serve("v1", "v2")
	frozenSince["m"] = now.Add(time.Second)
	got := serve("v2", "v1", "v2", "v1")
	if len(got) != 1 || got[0].Version != (VersionChange{"provider", "v2", "v1"}) {
		t.Errorf("want one change from v2 to v1, but got %+v", got)
	}
}
