package control

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

// insertKeys adds API keys without ledger entries. Each organization gets five.
func insertKeys(s *state.State, count int) {
	for i := range count {
		s.InsertKey(order.Key{
			ID:         fmt.Sprint("k-", i+1),
			Hash:       fmt.Sprintf("%064x", i),
			Org:        fmt.Sprint("acme-", i/5),
			User:       fmt.Sprint("u-", i),
			Attributes: []string{fmt.Sprint("device=d-", i)},
		}, ledger.Entry{})
	}
}

func TestStop_OvertakesWaitingRevocations(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		var ids []string
		for range 20 {
			ids = append(ids, w.key(`{"org":"acme"}`))
		}
		before := w.revision()
		var clients sync.WaitGroup
		var stop api.Correction
		w.c.BetweenCommands(func(*state.State) {
			for _, id := range ids {
				clients.Go(func() { w.ok(200, "DELETE", "/keys/"+id, "", nil) })
			}
			time.Sleep(time.Second)
			clients.Go(func() { stop = w.create(stopLarge) })
			time.Sleep(time.Second)
		})
		clients.Wait()
		if ahead := stop.Revision - before - 1; ahead != 1 {
			t.Errorf("the stop waited for %d revocations, want 1", ahead)
		}
	})
}

// The test counts allocations, so it cannot run in parallel.
func TestKeyLookups_DoNotReadOtherKeys(t *testing.T) {
	countAllocations := func(keys int) float64 {
		s := state.New()
		insertKeys(s, keys)
		block := correction.Correction{ID: "c-1", Kind: correction.Access, Reason: "abuse",
			Params: correction.Params{Mode: "block", Linked: []string{"device"}}, Scope: correction.Scope{Users: []string{"U-7"}}}
		s.Insert(&state.Record{Correction: block})
		block.Scope = correction.Scope{Orgs: []string{"globex"}}
		return testing.AllocsPerRun(5, func() {
			if links, _ := callers.Keyed(s, order.Key{ID: "k-0", User: "u-7", Attributes: []string{"device=new"}}); len(links) != 1 {
				t.Errorf("a new key of a blocked user adds the links %v", links)
			}
			if preview.MatchesNobody(s, &block, nil) == "" {
				t.Error("a block of an unknown organization has no warning")
			}
		})
	}
	few := countAllocations(50)
	if many := countAllocations(5000); many > 2*few {
		t.Errorf("%.0f allocations with 5,000 keys, but %.0f with 50", many, few)
	}
}

// newLargeWorld returns a control plane with API keys, and with blocks of their users and organizations.
func newLargeWorld(b *testing.B, keys, blocks int) *world {
	w := newWorld(b, func(c *core.Config) { c.Logger = slog.New(slog.DiscardHandler) })
	w.changeState(func(s *state.State) { insertKeys(s, keys) })
	var drafts []core.Draft
	for i := range blocks {
		block := correction.Correction{ID: fmt.Sprint("c-", i+1), Kind: correction.Access, Params: correction.Params{Mode: "block"}, Reason: "abuse"}
		if i%2 == 0 {
			block.Scope.Orgs = []string{fmt.Sprint("acme-", i)}
		} else {
			block.Scope.Users = []string{fmt.Sprint("u-", i)}
		}
		drafts = append(drafts, core.Draft{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: block}})
	}
	for batch := range slices.Chunk(drafts, 100) {
		_, err := w.c.Execute(b.Context(), "op-1", func(*state.State, time.Time) ([]core.Draft, error) { return batch, nil })
		must(b, err)
	}
	return w
}

// measureLockWait runs the benchmark's loop, and reports the longest time that a stop would have waited for the locks.
func measureLockWait(b *testing.B, w *world, work func()) {
	var longest time.Duration
	var watcher sync.WaitGroup
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	watcher.Go(func() {
		core.Every(ctx, time.Millisecond, func(context.Context) {
			began := time.Now()
			w.changeState(func(*state.State) { longest = max(longest, time.Since(began)) })
		})
	})
	for b.Loop() {
		work()
	}
	cancel()
	watcher.Wait()
	b.ReportMetric(longest.Seconds()*1000, "ms-longest-lock-wait")
}

// BenchmarkLargePolicy measures commands and reads with many API keys and many blocks.
func BenchmarkLargePolicy(b *testing.B) {
	for _, size := range []struct{ keys, blocks int }{{1000, 0}, {100_000, 0}, {100_000, 3000}} {
		b.Run(fmt.Sprintf("keys=%d,blocks=%d", size.keys, size.blocks), func(b *testing.B) {
			w := newLargeWorld(b, size.keys, size.blocks)
			run := func(name string, work func()) { b.Run(name, func(b *testing.B) { measureLockWait(b, w, work) }) }
			run("create and revoke", func() { w.ok(200, "DELETE", "/keys/"+w.key(`{"org":"acme"}`), "", nil) })
			run("stop and lift", func() { w.ok(200, "POST", "/corrections/"+w.create(stopLarge).ID+"/lift", `{"reason":"done"}`, nil) })
			run("clock tick", func() { w.c.recordOnce(b.Context()) })
			run("overview", func() { w.ok(200, "GET", "/overview", "", nil) })
			run("whole policy", func() {
				w.key(`{"org":"acme"}`)
				_, _, err := w.c.fleet.SignedState()
				must(b, err)
			})
		})
	}
}
