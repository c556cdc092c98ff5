package change

import (
	"slices"
	"testing"
	"time"

	"andon/order"
)

func TestSightings_AMixMovesOncePerName(t *testing.T) {
	t.Parallel()
	var s Sightings
	now := time.Unix(1_800_000_000, 0)
	for i, step := range []struct {
		after time.Duration
		name  string
		moves bool
	}{
		{0, "a", false},
		{time.Minute, "a", false},
		{time.Minute, "b", true},
		{time.Minute, "a", true},
		{time.Minute, "b", false},
		{time.Minute, "a", false},
		{2 * time.Hour, "b", true},
	} {
		now = now.Add(step.after)
		s.Add(order.ServedVersion{Model: "big", Configured: "big-2", Version: step.name}, now)
		s.Add(order.ServedVersion{Model: "big", Configured: "big-1", Version: "old"}, now)
		if got := s.FindLatest("big", "big-2"); got.Name != step.name || got.MovedAt.Equal(now) != step.moves {
			t.Errorf("step %d: %+v", i, got)
		}
	}
}

func TestSelectFresh(t *testing.T) {
	t.Parallel()
	listReports := func(names string) (reports []order.ServedVersion) {
		for _, name := range names {
			reports = append(reports, order.ServedVersion{Version: string(name)})
		}
		return reports
	}
	for _, tc := range []struct{ previous, current, want string }{
		{"", "ab", "ab"}, {"ab", "ab", ""}, {"ab", "b", ""}, {"ab", "bc", "c"}, {"ab", "ba", "a"},
	} {
		if got := SelectFresh(listReports(tc.previous), listReports(tc.current)); !slices.Equal(got, listReports(tc.want)) {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}
