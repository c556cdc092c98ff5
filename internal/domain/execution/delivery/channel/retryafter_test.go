package channel_test

import (
	"net/http"
	"testing"
	"time"

	"andon/internal/domain/execution/delivery/channel"
)

func TestRetryAfter(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 26, 12, 0, 0, 0, time.UTC)
	in := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, tc := range []struct {
		after, date string
		want        time.Duration
	}{
		{"", "", 0}, {"7", "", 7 * time.Second}, {"-7", "", 0}, {"1.5", "", 0}, {"4294967296", "", 0}, {"86400", "", channel.MaxRetryAfter}, {"soon", "", 0},
		{in(time.Minute), "", time.Minute}, {in(-time.Minute), "", 0}, {in(48 * time.Hour), "", channel.MaxRetryAfter},
		{in(time.Hour + time.Minute), in(time.Hour), time.Minute}, // relative to the endpoint's own clock, which is wrong
	} {
		h := http.Header{"Retry-After": {tc.after}, "Date": {tc.date}}
		if got := channel.RetryAfter(h, now); got != tc.want {
			t.Errorf("%q %q: %s, want %s", tc.after, tc.date, got, tc.want)
		}
	}
}
