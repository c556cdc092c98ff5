package control

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/paged/pagedtest"
	"andon/internal/lib/paged/rowfile"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

var cacheEverywhere = flag.Bool("state-cache", false, "give every test's control plane a cache that is saved after each entry")

func (w *world) openCachedState() *state.State {
	s, err := state.Open(context.Background(), w.log, state.CacheOptions{Path: filepath.Join(w.dir, "cache", "state.db"), Interval: 1})
	must(w.t, err)
	return s
}

// closeCachedState compares the state of a stopped control plane, and its cache, with a plain replay.
func (w *world) closeCachedState() {
	plain := state.New()
	must(w.t, plain.CatchUp(context.Background(), w.log))
	compare := func(s *state.State, mustMatch bool) {
		if d := pagedtest.Diff(plain, s); d != "" && mustMatch {
			w.t.Errorf("the cached state differs from a replay: State%s", d)
		}
		must(w.t, s.Save())
		must(w.t, s.Close())
	}
	compare(w.state, !*cacheEverywhere) // some tests set its fields, and the ledger reorders raw JSON
	compare(w.openCachedState(), true)
}

func TestStateCache_RandomCommandsGiveTheSameAnswers(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		restart := func(cached bool) {
			w.stop()
			w.cached = cached
			w.start()
		}
		w.stop()
		w.clock = &clock{now: time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)}
		restart(true)
		random, accepted := rand.New(rand.NewPCG(1, 2)), map[int]bool{}
		const kinds = 11
		for n := range 110 {
			c, i, kind := fmt.Sprint("c-", 1+random.IntN(1+n/kinds)), fmt.Sprint("i-", 1+random.IntN(1+n/kinds/2)), random.IntN(kinds)
			block := fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-%d"]},"reason":"r"`, n)
			command := [kinds][2]string{
				{"/corrections", block + `}`},
				{"/corrections", block + `,"incident":"` + i + `"}`},
				{"/corrections/" + c + "/lift", `{"reason":"r"}`},
				{"/restore", `{"reason":"r","before":"` + c + `"}`},
				{"/incidents", `{"title":"t"}`},
				{"/incidents", `{"title":"t","corrections":["` + c + `"]}`},
				{"/incidents/" + i + "/close", `{"reason":"false_positive","text":"t"}`},
				{"/incidents/" + i + "/reopen", `{"reason":"r"}`},
				{"/signals", `{"type":"safety.alert","source":"monitor","title":"t","severity":"SEV-4","group":"` + c + `"}`},
				{"/cases/t-1/close", `{"reason":"false_positive","text":"t"}`},
				{"/cases/t-1/reopen", `{"reason":"r"}`},
			}[kind]
			if status := w.do("POST", apiRoot+command[0], command[1], nil).StatusCode; status >= 500 {
				t.Fatalf("%v: status %d", command, status)
			} else if status < 300 {
				accepted[kind] = true
			}
			if n%30 == 29 {
				restart(true)
			} else if n%20 == 0 {
				runtime.GC() // so that evicted records are read again
			}
		}
		if len(accepted) < kinds {
			t.Errorf("only these kinds of commands were accepted: %v", accepted)
		}
		paths := []string{"/corrections", "/corrections?state=lifted", "/corrections/c-1", "/incidents", "/incidents/i-1", "/incidents/i-2", "/incidents/i-1/timeline", "/signals/s-1", "/cases", "/cases?status=open"}
		read := func(cached bool) (answers []string) {
			restart(cached)
			for _, path := range paths {
				resp := w.do("GET", apiRoot+path, "", nil)
				body, _ := io.ReadAll(resp.Body)
				if answers = append(answers, string(body)); resp.StatusCode != 200 {
					t.Fatalf("%s: %s", path, body)
				}
			}
			return answers
		}
		for { // until no background job writes an entry between the two readings
			size, got, want := w.log.Size(), read(true), read(false)
			if size != w.log.Size() {
				continue
			}
			for i, path := range paths {
				if got[i] != want[i] {
					t.Errorf("%s:\nwith the cache %s\nwithout it     %s", path, got[i], want[i])
				}
			}
			return
		}
	})
}

// containUsers has a trigger restrict users one after the other. Each restriction ends, and its incident is closed.
func (w *world) containUsers(count int) {
	for range count {
		r := w.observed("k-1", 5, 0)
		r.Subject.Users = []string{fmt.Sprintf("~%016x", w.log.Size())}
		fired := w.stores(r).Latest[0]
		if fired.Run == "" {
			w.t.Fatalf("the trigger applied nothing: %s", fired.Why)
		}
		w.clock.advance(25 * time.Hour)
		w.c.recordOnce(w.t.Context())
		w.closesAs(fired.Incident, "resolved")
	}
}

func TestStateCache_TriggeredBlocksStayOnDisk(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const blocks = 64 // one page of a list, so that both snapshots have equally long tails
		w := triggerWorld(t, func(t *plan.Trigger) { t.Per, t.Playbook, t.Severity = "user", "misused-user", 3 })
		var rows sync.Map
		options := state.CacheOptions{Path: filepath.Join(w.dir, "history.db"), Interval: 20, OnRead: func(key string) { rows.Store(key, true) }}
		growSnapshot := func() int {
			w.containUsers(blocks)
			s, err := state.Open(t.Context(), w.log, options)
			must(t, err)
			firings, err := paged.Attach(&s.Triggers).Save(1) // these have a limit of their own
			must(t, errors.Join(err, s.Close()))
			file, err := rowfile.Open(options.Path)
			must(t, err)
			_, snapshot, err := file.ReadSnapshot()
			must(t, errors.Join(err, file.Close()))
			return len(snapshot) - len(firings.Snapshot)
		}
		before, after := growSnapshot(), growSnapshot()
		if t.Logf("the snapshot has %d bytes, then %d", before, after); after-before > 50*blocks {
			t.Error("the snapshot grows with each block") // a signal, a case or a run takes more than 200 bytes
		}

		w.config = func(c *core.Config) {
			s, err := state.Open(t.Context(), c.Log, options)
			must(t, err)
			t.Cleanup(func() { w.stop(); must(t, s.Close()) })
			c.State = s
		}
		w.restart()
		w.ok(200, "GET", "/overview", "", nil)
		must(t, w.c.signals.Append([]signallog.Record{w.observed("k-1", 5, 0)}))
		w.c.triggers.Sync(t.Context())
		w.run(fmt.Sprint("r-", 2*blocks+1))
		w.c.recordOnce(t.Context())
		if keys := slices.Collect(maps.Keys(maps.Collect(rows.Range))); len(keys) >= 2*blocks {
			t.Errorf("a start, the overview and a firing read %d rows of history: %q", len(keys), keys)
		}
		w.stop()
		w.config, w.cached = nil, true // so that the last stop compares the cache with a replay
		w.start()
		w.containUsers(1)
	})
}
