package core_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/control/core"
)

func TestEvery_RunsUntilContextEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5500*time.Millisecond)
		defer cancel()
		start := time.Now()
		var got []time.Duration
		core.Every(ctx, time.Second, func(context.Context) {
			if got = append(got, time.Since(start)); len(got) == 2 {
				time.Sleep(2500 * time.Millisecond) // misses two periods, of which one is made up for
			}
		})
		want := []time.Duration{time.Second, 2 * time.Second, 4500 * time.Millisecond, 5 * time.Second}
		if !slices.Equal(got, want) {
			t.Errorf("rounds at %v, want %v", got, want)
		}
	})
}
