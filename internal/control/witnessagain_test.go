package control

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/witness"
	"andon/ledger"
	"andon/order"
)

// skipping returns a world with the ledger's key, and a function that moves its clock forward.
func skipping(t *testing.T) (*world, func(time.Duration)) {
	var ahead atomic.Int64
	w := withKey(t, func(c *core.Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	return w, func(d time.Duration) { ahead.Add(int64(d)) }
}

// forkAgain returns gw-1 and the evidence of a new fork with gw-2, as after both were reset.
func (w *world) forkAgain() (*vouches, order.Fork) {
	w.create(stopLarge)
	a := w.fooled("gw-1", w.log)
	held, _ := a.keeper.Held()
	return a, a.against(w.fooled("gw-2", w.impostor(int(held.Size))))
}

func TestEachForkOfAPairIsRecordedUpToABound(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, skip := skipping(t)
		for i := 1; i <= 18; i++ {
			a, fork := w.forkAgain()
			for range 2 {
				a.beatForks(fork)
				w.c.audit.KeepSeen(t.Context())
			}
			if n := len(w.entriesOf(entry.TypeWitnessForked)); n != min(i, 16) {
				t.Fatalf("fork %d: %d entries", i, n)
			}
			v := w.witnesses().Forks
			if v[0].Sides[0].Note != fork.Own || len(v[0].SaidBy) != 1 || (v[0].Entry != nil) != (i <= 16) || i > 1 && len(v[1].SaidBy) != 0 {
				t.Fatalf("fork %d: %s", i, jsonText(v))
			}
		}
		skip(25 * time.Hour)
		w.c.audit.KeepSeen(t.Context())
		if n := len(w.entriesOf(entry.TypeWitnessForked)); n != 17 {
			t.Errorf("a day later: %d entries", n)
		}
	})
}

func TestAForkIsListedOnceAndNamesARestoreThatCanExplainIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, _ := skipping(t)
		a, fork := w.forkAgain()
		a.beatForks(fork)
		b := w.vouching("gw-2") // reports the same fork from its side
		b.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "boot-1", Nonce: "n", Revision: b.revision(), Head: b.state().Head, Witness: order.Witness{Key: fork.PeerKey, Note: fork.Theirs},
			Forks: []order.Fork{{Peer: witness.GatewayName("gw-1"), PeerKey: a.keeper.Key(), Own: fork.Theirs, Theirs: fork.Own, LogKey: w.vkey, PeerLogKey: w.vkey}}})
		if v := w.witnesses().Forks; len(v) != 1 || len(v[0].SaidBy) != 2 {
			t.Fatal(jsonText(v))
		}
		if forks, gateways := w.waiting("ledger"), w.waiting("gateway"); len(forks) != 1 || strings.Contains(jsonText(gateways), "different versions") {
			t.Errorf("%s %s", jsonText(forks), jsonText(gateways))
		}
		for since, explains := range map[time.Duration]bool{-time.Hour: false, time.Hour: true} {
			w.eventually(func() bool { // A background job may record a restore of its own between these steps.
				w.changeState(func(s *state.State) {
					s.Restored.Reserved = time.Now().Add(since)
				})
				hasTime := strings.Contains(jsonText(w.witnesses()), "restored_at")
				hasExplanation := strings.Contains(jsonText(w.waiting("ledger")), "restoring the backup")
				return hasTime == explains && hasExplanation == explains
			})
		}
	})
}

func TestEachAlarmOfAGatewayIsRecordedUpToABound(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w, skip := skipping(t)
		g := w.vouching("gw-1")
		report := func(alarm, shown string, want int) {
			t.Helper()
			skip(time.Second)
			g.tell(func(s *order.Witness) { s.Alarm, s.Shown = alarm, shown })
			w.c.audit.KeepSeen(t.Context())
			if n := len(w.entriesOf(entry.TypeWitnessAlarmed)); n != want {
				t.Fatalf("%q of %q: %d entries, not %d", alarm, shown, n, want)
			}
		}
		report("rolled back", "a", 1)
		w.restart()
		g = w.vouching("gw-1")
		report("rolled back", "a", 1)
		report("rolled back", "b", 2) // another checkpoint
		report("", "", 2)
		report("rolled back", "b", 3) // it had ended
		report("rolled back", "b", 3)
		for i := 4; i < 20; i++ {
			report(strings.Repeat("x", i), "", min(i, 16))
		}
		skip(25 * time.Hour)
		report("another key", "", 17)
	})
}

func TestAReviewThatNobodyCanDoSendsNoAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.create(stopLarge)
		w.clock.advance(73 * time.Hour)
		_, err := w.c.Execute(t.Context(), core.System, func(*state.State, time.Time) ([]core.Draft, error) {
			return []core.Draft{{Kind: entry.TypeReviewDue, Body: entry.ReviewDueBody{ID: "v-1"}}}, nil
		})
		must(t, err)
		var got api.ReviewList
		if w.ok(200, "GET", "/reviews", "", &got); len(got.Reviews) != 1 || !got.Reviews[0].NoReviewer {
			t.Fatal(jsonText(got))
		}
		must(t, w.log.Read(t.Context(), 0, w.log.Size(), func(e ledger.Entry) error {
			return core.Read(w.c.Core, func(s *state.State) error {
				if a := alertOf(s, e); e.Type == entry.TypeReviewDue && a.Event != "" {
					t.Errorf("%+v", a)
				}
				return nil
			})
		}))
	})
}

func TestWitnessAlarm_NotRepeatedAfterUpgrade(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.writeEntry(entry.TypeWitnessAlarmed, entry.AlarmedBody{Gateway: "gw-1", Detail: "it has seen another history of 7 entries"})
		for i, text := range []string{"the gateway has seen another history of 7 entries", "the gateway has seen another history of 8 entries"} {
			w.c.audit.NoteWitness("gw-1", order.Witness{Alarm: text})
			w.c.audit.KeepSeen(t.Context())
			if got := w.entriesOf(entry.TypeWitnessAlarmed); len(got) != i+1 {
				t.Errorf("after %q: got %q, want %d entries", text, got, i+1)
			}
		}
	})
}
