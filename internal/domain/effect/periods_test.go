package effect

import (
	"testing"
	"time"
)

// atHour returns the zero time for hour 0.
func atHour(hour int) time.Time {
	if hour == 0 {
		return time.Time{}
	}
	return time.Date(2026, 11, 23, hour, 0, 0, 0, time.UTC)
}

func newPeriod(from, until int) Period { return Period{atHour(from), atHour(until)} }

func TestPeriod_Intersect(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name       string
		a, b, want Period
	}{
		{"overlapping", newPeriod(1, 3), newPeriod(2, 4), newPeriod(2, 3)},
		{"both open", newPeriod(1, 0), newPeriod(2, 0), newPeriod(2, 0)},
		{"touching", newPeriod(1, 2), newPeriod(2, 3), Period{}},
	} {
		got, ok := tc.a.Intersect(tc.b)
		checkEqual(t, tc.name, ok, tc.want != Period{})
		if ok {
			checkEqual(t, tc.name, got, tc.want)
		}
	}
}

func TestAnyApplied_JoinsPeriods(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name          string
		first, second Period
		want          []Period
		gaps          time.Duration
	}{
		{"apart", newPeriod(4, 5), newPeriod(1, 2), []Period{newPeriod(1, 2), newPeriod(4, 5)}, 2 * time.Hour},
		{"touching", newPeriod(1, 2), newPeriod(2, 3), []Period{newPeriod(1, 3)}, 0},
		{"contained", newPeriod(1, 5), newPeriod(2, 3), []Period{newPeriod(1, 5)}, 0},
		{"the first is open", newPeriod(1, 0), newPeriod(2, 3), []Period{newPeriod(1, 0)}, 0},
		{"the second is open", newPeriod(1, 3), newPeriod(2, 0), []Period{newPeriod(1, 0)}, 0},
	} {
		got := AnyApplied([]*Applied{{Periods: []Period{tc.first}}, {Periods: []Period{tc.second}}})
		checkEqual(t, tc.name, *got, Applied{Periods: tc.want})
		checkEqual(t, tc.name+", gaps", got.Gaps(), tc.gaps)
	}
	uncertain := AnyApplied([]*Applied{{}, {AtMost: true}, {}})
	checkEqual(t, "the only one is certain", AnyApplied([]*Applied{{}}).AtMost, false)
	checkEqual(t, "one is uncertain", uncertain.AtMost, true)
	checkEqual(t, "never applied", uncertain.Whole(), Period{})
}
