package syncx

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLongMutex_TimePassesWhileAGoroutineWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu LongMutex
		if first, second := mu.TryLock(), mu.TryLock(); !first || second {
			t.Fatalf("TryLock returned %t and then %t", first, second)
		}
		began := time.Now()
		time.AfterFunc(time.Hour, mu.Unlock)
		mu.Lock()
		if waited := time.Since(began); waited != time.Hour {
			t.Errorf("Lock returned after %s, want an hour", waited)
		}
	})
}

func TestLongMutex_UnlockingAFreeMutexPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("Unlock did not panic")
		}
	}()
	new(LongMutex).Unlock()
}
