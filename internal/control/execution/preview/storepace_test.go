package preview

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestStorePace_AbandonsAndBoundsLongComputations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pace := &storePace{running: make(chan struct{}, maxStoreQueries)}
		var started atomic.Int64
		for range 2 * maxStoreQueries {
			start := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := runPaced(ctx, pace, func(context.Context) error { return nil }, func() (int, error) {
				started.Add(1)
				time.Sleep(time.Minute)
				return 0, nil
			})
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
				t.Errorf("got %v after %s", err, time.Since(start))
			}
		}
		time.Sleep(2 * time.Minute)
		if started.Load() != maxStoreQueries || len(pace.running) != 0 {
			t.Errorf("%d queries have started, and %d still hold their turn", started.Load(), len(pace.running))
		}
	})
}

func TestStorePace_RecoversFromSilenceAndSlowness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pace storePace
		answer := func(context.Context) error { return nil }
		hang := func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
		pace.noteSlow()
		if pace.checkAlive(t.Context(), hang) == nil || pace.checkAlive(t.Context(), answer) == nil || pace.limitRecords(maxGrouped) != maxGrouped/4 {
			t.Error("the next preview would wait for the same fault")
		}
		time.Sleep(slowPause)
		if pace.checkAlive(t.Context(), answer) != nil || pace.limitRecords(maxGrouped) != maxGrouped {
			t.Error("previews do not return to normal")
		}
	})
}
