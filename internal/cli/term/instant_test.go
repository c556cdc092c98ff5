package term

import (
	"testing"
	"time"
)

func TestRatesAsPeopleWriteThem(t *testing.T) {
	for in, want := range map[string]string{
		"10/1m": "1m", "10/min": "1m", "10/minute": "1m", "10/m": "1m", "10/s": "1s", "10/h": "1h", "10/hour": "1h", "10/day": "1d", "10/week": "7d", "10 per hour": "1h", "10 / 2h": "2h", "10/30 days": "30d",
	} {
		if n, window, ok := ReadRate(in); !ok || n != 10 || window.String() != want {
			t.Errorf("ReadRate(%q) = %d, %s, %v; want 10, %s", in, n, window, ok, want)
		}
	}
	for _, in := range []string{"", "10", "/min", "ten/min", "10/", "10/M", "10/2months", "1.5/min", "10/1"} {
		if n, window, ok := ReadRate(in); ok {
			t.Errorf("ReadRate(%q) = %d, %s; want an error", in, n, window)
		}
	}
}

func TestTimesAsPeopleWriteThem(t *testing.T) {
	now := time.Date(2026, 11, 20, 10, 30, 0, 0, time.FixedZone("", 3600)) // a Friday
	for in, want := range map[string][2]string{                            // the next, and the last
		"2026-12-01T14:00:00Z": {"2026-12-01T14:00:00Z"}, "2026-12-01 14:00": {"2026-12-01T13:00:00Z"}, "2026-12-01T14:00": {"2026-12-01T13:00:00Z"},
		"2026-12-01 14:00 UTC": {"2026-12-01T14:00:00Z"}, "2026-12-01 14:00Z": {"2026-12-01T14:00:00Z"}, "2026-12-01": {"2026-11-30T23:00:00Z"}, "1 Dec 2026, 14:00": {"2026-12-01T13:00:00Z"},
		"now": {"2026-11-20T09:30:00Z"}, "tomorrow 12:00": {"2026-11-21T11:00:00Z"}, "Tomorrow at 3pm": {"2026-11-21T14:00:00Z"}, "yesterday": {"2026-11-18T23:00:00Z"}, "today 9:00": {"2026-11-20T08:00:00Z"},
		"12:00": {"2026-11-20T11:00:00Z", "2026-11-19T11:00:00Z"}, "9:00": {"2026-11-21T08:00:00Z", "2026-11-20T08:00:00Z"}, "12:00 UTC": {"2026-11-20T12:00:00Z", "2026-11-19T12:00:00Z"},
		"monday 9:00": {"2026-11-23T08:00:00Z", "2026-11-16T08:00:00Z"}, "fri 9:00": {"2026-11-27T08:00:00Z", "2026-11-20T08:00:00Z"},
	} {
		if want[1] == "" {
			want[1] = want[0]
		}
		for i, past := range []bool{false, true} {
			if got, ok := parseTime(in, now, past); !ok || got.Format(time.RFC3339) != want[i] {
				t.Errorf("parseTime(%q, past %v) = %s, %v; want %s", in, past, got.Format(time.RFC3339), ok, want[i])
			}
		}
	}
	for _, in := range []string{"", "soon", "12", "25:00", "2026-13-01", "01/12/2026", "tomorrow noon"} {
		if got, ok := parseTime(in, now, false); ok {
			t.Errorf("parseTime(%q) = %s; want an error", in, got)
		}
	}
}
