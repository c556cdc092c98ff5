package durable

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestBound_WaitsOnceForAnOperationThatHangs(t *testing.T) {
	t.Parallel()
	name := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		began := time.Now()
		for range 3 {
			err := Bound(name, func() error {
				<-release
				return nil
			})
			if !errors.Is(err, ErrHanging) || time.Since(began) != patience {
				t.Errorf("got %v after %s", err, time.Since(began))
			}
		}
		close(release)
		synctest.Wait()
		if got, err := BoundResult(name, func() (int, error) { return 7, nil }); got != 7 || err != nil {
			t.Errorf("after the disk has recovered, got %d and %v", got, err)
		}
	})
}
