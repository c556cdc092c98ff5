package control

import (
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/testx/bubble"
)

// newStoringWorld returns a world without a plan, at midnight, whose ClickHouse is down.
func newStoringWorld(t *testing.T) *world {
	w := newWorldAt(t, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), func(c *core.Config) { c.Requests.Store = "http://127.0.0.1:8123/andon" })
	time.Sleep(time.Second)
	return w
}

// expectDeleted checks which days would be deleted from ClickHouse now, by how many days ago they began.
func (w *world) expectDeleted(want map[int]bool) {
	w.t.Helper()
	for age, isDeleted := range want {
		day := warehouse.Day{Oldest: w.clock.Now().AddDate(0, 0, -age)}
		cutoff := core.Read(w.c.Core, func(s *state.State) time.Time { return retention.FindCutoff(s, day, w.c.EarliestNow()) })
		if cutoff.IsZero() == isDeleted {
			w.t.Errorf("the day that began %d days ago has the cutoff %v, want deleted: %t", age, cutoff, isDeleted)
		}
	}
}

func TestStoreRetention_APlanOnlyShortensIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newStoringWorld(t)
		w.expectDeleted(map[int]bool{90: false, 91: true})
		w.applyPlan(w.keepingPlan(alone, "requests 30d"), 0)
		w.later(6 * aDay)
		w.expectDeleted(map[int]bool{90: false, 91: true})
		w.later(aDay)
		w.expectDeleted(map[int]bool{30: false, 31: true})
		if keep := w.retention("").Store.Keep; time.Duration(keep) != 30*aDay {
			t.Errorf("the API reports %s", keep)
		}
		w.applyPlan(w.keepingPlan(alone, "requests 365d"), 1)
		w.expectDeleted(map[int]bool{90: false, 91: true})
	})
}

func TestStoreRetention_AClockJumpDeletesNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newStoringWorld(t)
		token := w.token
		w.stop()
		w.clock.advance(365 * aDay)
		w.start()
		w.token = token
		w.expectDeleted(map[int]bool{366: false})
		w.later(2 * aDay) // Entries with the new time do not confirm it.
		w.expectDeleted(map[int]bool{366: false})
		w.ok(200, "POST", "/retention/clock", `{"now":"`+w.clock.Now().Format(time.RFC3339)+`","reason":"it was off"}`, nil)
		w.expectDeleted(map[int]bool{366: true})
	})
}

func TestStoreRetention_AQuietInstallationIsNoClockJump(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newStoringWorld(t)
		for range 6 {
			w.clock.advance(aDay / 2)
			time.Sleep(time.Second)
		}
		w.expectDeleted(map[int]bool{91: true})
	})
}

func TestStoreRetention_LegalHolds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newStoringWorld(t)
		w.applyPlan(w.keepingPlan(alone, "requests 10d"), 0)
		w.open(`{"title":"odd answers"}`)
		w.step("i-1/times", `{"name":"started_at","value":"2029-12-29T15:00:00Z","reason":"logs"}`)
		w.ok(201, "POST", "/retention/holds", `{"of":"i-1","reason":"court"}`, nil)
		w.step("i-1/times", `{"name":"started_at","value":"2029-12-31T15:00:00Z","reason":"this must not narrow the hold"}`)
		w.later(15 * aDay)
		w.expectDeleted(map[int]bool{11: false, 18: false, 19: true})
		w.closes("i-1")
		w.later(15 * aDay)
		w.expectDeleted(map[int]bool{14: true, 15: false, 33: false, 34: true})

		w.ok(201, "POST", "/retention/holds", `{"of":"requests","reason":"court"}`, nil)
		w.prove(w.token)
		w.bad(409, "legal_hold", "POST", "/users/erase", `{"user":"~3f9a0c1d5e7b2468","reason":"asked"}`)
		w.ok(200, "POST", "/retention/holds/lh-2/release", `{"reason":"settled"}`, nil)
		w.expectDeleted(map[int]bool{14: false, 100: false})
		w.later(aDay)
		w.expectDeleted(map[int]bool{14: true, 20: false, 100: true})
	})
}
