package formerkeys

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTakeRecord_LimitsEachKeyAndMinute(t *testing.T) {
	t.Parallel()
	l := New()
	start := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, step := range []struct {
		key   string
		after time.Duration
		want  int
	}{
		{"k-1", 0, RecordsPerMinute},
		{"k-1", 59 * time.Second, 0},
		{"k-2", 59 * time.Second, RecordsPerMinute},
		{"k-1", time.Minute, RecordsPerMinute},
		{"k-1", 59 * time.Second, 0}, // Concurrent requests can have their times out of order.
		{"k-1", -time.Hour, RecordsPerMinute},
	} {
		taken := 0
		for range 100 {
			if l.TakeRecord(step.key, start.Add(step.after)) {
				taken++
			}
		}
		if taken != step.want {
			t.Errorf("%s after %v: %d records, want %d", step.key, step.after, taken, step.want)
		}
	}
}

func TestFollow_RetriesAndKeepsTheListWhileUnanswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isUp atomic.Bool
		var asked atomic.Int64
		l := New()
		go l.Follow(t.Context(), func(context.Context) ([]byte, error) {
			asked.Add(1)
			if !isUp.Load() {
				return nil, errors.New("no control plane")
			}
			return fmt.Appendf(nil, `{"keys":[{"id":"k-1","hash":"%x"},{"id":"k-2","hash":"wrong"}]}`, sha256.Sum256([]byte("secret"))), nil
		})
		time.Sleep(time.Hour)
		isUp.Store(true)
		time.Sleep(2 * maxRetryWait)
		if key, _ := l.Find("secret"); key.ID != "k-1" {
			t.Errorf("the control plane is back, but the secret belongs to %q", key.ID)
		}

		isUp.Store(false)
		asked.Store(0)
		for range 1000 {
			l.NoteRevocation()
			time.Sleep(10 * time.Millisecond)
		}
		if n := asked.Load(); n < 10 || n > 11 {
			t.Errorf("ten seconds of revocations have caused %d fetches, want one each second", n)
		}
		if _, found := l.Find("secret"); !found {
			t.Error("a failed fetch has emptied the list")
		}
		if _, found := l.Find("another"); found {
			t.Error("an unknown secret was found")
		}
	})
}
