package control

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// backedUp takes a backup, and returns a function that restores it.
func (w *world) backedUp(t *testing.T) (restore func()) {
	w.stop()
	dir := t.TempDir()
	copyDir(t, w.dir, dir)
	w.start()
	return func() {
		w.stop()
		w.dir = t.TempDir()
		copyDir(t, dir, w.dir)
		config := w.config
		w.config = func(c *core.Config) { config(c); c.Restored = "restored by a test" }
		w.start()
		w.config = config
	}
}

// waitingWith returns the items of the overview that contain a text.
func (w *world) waitingWith(text string) []api.WaitingItem {
	var o api.Overview
	w.ok(200, "GET", "/overview", "", &o)
	return slices.DeleteFunc(o.Waiting, func(t api.WaitingItem) bool { return !strings.Contains(t.Effect+t.Do, text) })
}

func TestAFailedWriteOfRevocationsIsShownAndRepeated(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, restart := range []bool{false, true} {
			file := filepath.Join(t.TempDir(), "revocations")
			w := newWorld(t, func(c *core.Config) { c.Revocations = file })
			gone := w.hire("gus", "responder")
			w.clock = &clock{now: time.Now()}
			restore := w.backedUp(t)
			must(t, os.Rename(file, file+".away"))
			must(t, os.Mkdir(file, 0o700)) // can neither be written nor read, even by root
			w.good(w.token, "DELETE", "/operators/"+gone.ID+"?reason=left", "", nil)
			for range 2 {
				if got := w.waitingWith(file); len(got) != 1 || !got[0].Late {
					t.Fatalf("the failure is not shown: %+v", got)
				}
				if restart {
					w.restart()
				}
				w.clock.advance(time.Minute)
				w.c.reconcile.RetryRevocations()
			}

			if restart {
				w.stop()
			}
			must(t, os.Remove(file))
			must(t, os.Rename(file+".away", file))
			if w.clock.advance(time.Minute); restart {
				w.start()
			}
			for end := time.Now().Add(10 * time.Second); len(w.waitingWith(file)) > 0; time.Sleep(20 * time.Millisecond) {
				if w.clock.advance(time.Second); time.Now().After(end) {
					t.Fatal("the write is not repeated")
				}
			}
			restore()
			w.fails("unauthenticated", gone.Token, "GET", "/points", "")
		}
	})
}

func TestARevokedGatewayIsNotAwaitedAfterAStart(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newJoiners(t)
		config, file := j.config, filepath.Join(t.TempDir(), "revocations")
		j.config = func(c *core.Config) { config(c); c.Revocations = file }
		j.clock = &clock{now: time.Now()}
		j.restart()
		j.join(j.make("gw-2", ""))
		j.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "b"})
		for j.c.anythingToRecord() {
			time.Sleep(10 * time.Millisecond)
		}
		restore := j.backedUp(t)
		j.ok(200, "POST", "/points/gw-2/revoke", `{"reason":"r"}`, nil)
		stale := func() bool {
			var l api.PointList
			j.ok(200, "GET", "/points", "", &l)
			return l.Points[0].State == registry.PointStale
		}
		if j.restart(); stale() {
			t.Error("it is stale while its last lease can still be valid")
		}
		j.clock.advance(time.Minute)
		j.config = func(c *core.Config) { config(c); c.Revocations, c.Hearing = file, time.Hour }
		for name, start := range map[string]func(){"restart": j.restart, "restore": restore} {
			if start(); !stale() || !j.c.reconcile.HeardGateways([]core.Draft{{}}) {
				t.Errorf("it is awaited after a %s", name)
			}
			j.clock.advance(time.Minute)
		}
	})
}

func TestRolesThatARestoreLostAreNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "revocations")
		w := newWorld(t, func(c *core.Config) { c.Revocations = file })
		w.hire("bea", "responder")
		w.hire("cem", "responder")
		w.hire("dan", "responder", "commander")
		roles := func(name, list string) {
			w.good(w.token, "POST", "/operators/"+name+"/roles", `{"roles":[`+list+`],"reason":"r"}`, nil)
		}
		restore := w.backedUp(t)
		roles("bea", `"commander"`)
		roles("cem", `"responder","approver"`)
		roles("dan", `"responder"`)
		restore()
		got := w.waitingWith("andon operators roles")
		if len(got) != 2 || !got[0].Late || !strings.Contains(got[0].Says, "no role") || got[0].Do != "andon operators roles bea --role commander" ||
			got[1].Late || got[1].Do != "andon operators roles cem --role responder,approver" {
			t.Errorf("%+v", got)
		}
		roles("bea", `"viewer"`)
		if got := w.waitingWith("andon operators roles"); len(got) != 1 || got[0].ID != "cem" {
			t.Errorf("after bea's roles were set: %+v", got)
		}
	})
}
