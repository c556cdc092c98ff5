package control

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
	"andon/internal/lib/syncx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// Each read of a start fails in turn. No file may change, and the number of calls does not depend on the files.
func TestStore_FailedReadAtStart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		shared := new(store.Memory)
		w := newWorld(t, func(c *core.Config) { c.Store, c.Evidence, c.Notices.Enabled = shared, true, true })
		for i := range 20 {
			w.do("PUT", fmt.Sprint(apiRoot, "/lists/l", i, "?dimension=users&reason=r"), fmt.Sprint("user-", i), nil)
			must(t, errors.Join(w.c.signals.Append([]signallog.Record{{Type: "a", Source: "s"}}), w.c.signals.Store.Close()))
		}
		must(t, w.c.signals.Tidy(time.Time{}))
		cfg := w.c.Cfg
		w.stop()
		if lists, _ := shared.List("lists/"); len(lists) != 40 {
			t.Fatalf("the lists have %d files", len(lists))
		}
		must(t, store.WriteJSON(shared, "signals/cases.json", triage.Checkpoint{Through: 19}))
		log, err := ledger.OpenSQLite(filepath.Join(w.dir, "ledger.db"), w.noteKey)
		must(t, err)
		defer log.Close()
		before, _ := shared.List("")
		for failAt := 1; failAt <= 24; failAt++ {
			calls, failed := 0, ""
			cfg.Log, cfg.Bus, cfg.Store = log, nil, storetest.Remote{Store: shared, Before: func(method, name string) error {
				if calls++; calls != failAt {
					return nil
				}
				failed = method + " " + name
				return storetest.ErrDown
			}}
			_, err := New(cfg)
			if after, _ := shared.List(""); !reflect.DeepEqual(before, after) {
				t.Fatalf("the files changed after a failure of %q", failed)
			}
			if failed == "" {
				must(t, err)
				t.Logf("a start makes %d calls", calls)
				return
			}
			// The sweep of evidence can be left out, and the files for peers are opened again when they are needed.
			optional := failed == "List evidence/" || failed == "ReadRange peer.key" || failed == "List peers/bundles/"
			if !errors.Is(err, storetest.ErrDown) && !optional {
				t.Errorf("after a failure of %q, New returns %v", failed, err)
			}
		}
		t.Error("a start makes 24 or more calls")
	})
}

func TestStore_StopWhileItHangs(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var gate syncx.LongMutex
		var hanging atomic.Int32
		w := newWorld(t, func(c *core.Config) {
			c.Evidence, c.Notices.Enabled = true, true
			c.Store = storetest.Remote{Store: new(store.Memory), Before: func(string, string) error {
				hanging.Add(1)
				gate.Lock()
				defer gate.Unlock()
				hanging.Add(-1)
				return nil
			}}
		})
		gate.Lock()
		defer gate.Unlock()
		w.create(stopLarge)
		w.eventually(func() bool { return hanging.Load() > 0 })
		w.create(strings.ReplaceAll(stopLarge, "sim-large", "sim-small"))
		if s := w.c.Storage(); s.FreeKnown || !s.Writable {
			t.Errorf("the local disk is taken for that of the store: %+v", s)
		}
	})
}
