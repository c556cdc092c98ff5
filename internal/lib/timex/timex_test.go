package timex

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestComparisons_InEitherOrder(t *testing.T) {
	t.Parallel()
	var zero time.Time
	early, late := time.Unix(1, 0), time.Unix(2, 0)
	for _, tc := range []struct {
		name       string
		pick       func(a, b time.Time) time.Time
		a, b, want time.Time
	}{
		{"Later", Later, early, late, late},
		{"Earlier", Earlier, early, late, early},
		{"Earlier with a zero time", Earlier, zero, late, zero},
		{"EarlierNonZero", EarlierNonZero, early, late, early},
		{"EarlierNonZero with a zero time", EarlierNonZero, zero, late, late},
	} {
		if x, y := tc.pick(tc.a, tc.b), tc.pick(tc.b, tc.a); !x.Equal(tc.want) || !y.Equal(tc.want) {
			t.Errorf("%s: got %v and %v, want %v", tc.name, x, y, tc.want)
		}
	}
}

func TestSleep_EndsWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := Sleep(ctx, time.Second); err != nil || time.Since(start) != time.Second {
			t.Errorf("a short sleep returned %v after %s", err, time.Since(start))
		}
		if err := Sleep(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Minute {
			t.Errorf("a long sleep returned %v after %s", err, time.Since(start))
		}
	})
}
