package limit

import (
	"testing"
	"time"
)

func TestWiden_TakesWhatIsLeftAndReturnsTheRest(t *testing.T) {
	t.Parallel()
	key, spec := Key{Rule: "r"}, Spec{Limit: 100, Window: time.Hour}
	for _, later := range []int64{0, int64(10 * time.Minute)} {
		l := New()
		g, _, _ := l.Reserve(key, spec, 0, 10, true)
		g.Widen(later, 1000)
		if _, no := l.Look(key, spec, later, 1); g.Reserved() != 100 || !no.Held {
			t.Errorf("%d are reserved, and the next request gets %+v", g.Reserved(), no)
		}
		g.Settle(later, 5)
		if s, _ := l.Look(key, spec, later, 1); s.Remaining != 95 {
			t.Errorf("%d are left, want 95", s.Remaining)
		}
	}
}

func TestResume_SettlesWhatAnEarlierProcessReserved(t *testing.T) {
	t.Parallel()
	key, spec := Key{Rule: "r"}, Spec{Limit: 100, Window: time.Hour}
	for _, crashed := range []bool{false, true} {
		before := New()
		before.Reserve(key, spec, 1, 50, false)
		stored := before.Keep(nil, 2, 0)
		g, _, _ := before.Reserve(key, spec, 3, 40, true)
		ticket := g.Ticket(3)
		if !crashed {
			stored = before.Keep(nil, 4, 0)
		}
		after := New()
		if _, err := after.Restore(stored, 0); err != nil {
			t.Fatal(err)
		}
		now := after.Now(10)
		g = after.Resume(&ticket, now)
		g.Settle(now, 5)
		if s, _ := after.Look(key, spec, now, 1); s.Remaining != 45 {
			t.Errorf("crashed %t: %d are left, want 45", crashed, s.Remaining)
		}
	}
}
