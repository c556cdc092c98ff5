package control

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"andon/internal/control/state"
	"andon/internal/lib/paged/pagedtest"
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
	compare(w.c.State, !*cacheEverywhere) // some tests set its fields, and the ledger reorders raw JSON
	compare(w.openCachedState(), true)
}

func TestStateCache_RandomCommandsGiveTheSameAnswers(t *testing.T) {
	t.Parallel()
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
	const kinds = 8
	for n := range 80 {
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
	paths := []string{"/corrections", "/corrections?state=lifted", "/corrections/c-1", "/incidents", "/incidents/i-1", "/incidents/i-2", "/incidents/i-1/timeline"}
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
}
