package control

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/records/reconcile"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// The first commands after a start wait until gateways have reported their state, but only
// for a short time. Stops do not wait.
func TestFirstCommandsHearGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "one"})
		eventually := time.Now().Add(30 * time.Second)
		for known := false; !known; time.Sleep(time.Millisecond) {
			w.c.View(func(s *state.State) {
				known = s.Points["gw-1"] != nil
			})
			if time.Now().After(eventually) {
				t.Fatal("the ledger does not learn of the gateway")
			}
		}
		w.config = func(c *core.Config) { c.Hearing = time.Minute }
		w.restart()
		if begun := time.Now(); w.create(stopLarge).ID != "c-1" || time.Since(begun) > 30*time.Second {
			t.Error("a stop has waited for gateways")
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`)
		}()
		select {
		case <-done:
			t.Error("a block has not waited for the gateway that the ledger knows")
		case <-time.After(50 * time.Millisecond):
		}
		var at uint64
		var head order.Hash
		w.c.View(func(s *state.State) {
			at = s.Revision
			head = s.Head
		})
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "two", Revision: at, Head: head})
		select {
		case <-done:
		case <-time.After(30 * time.Second):
			t.Fatal("the gateway has spoken, and the command still waits")
		}
	})
}

// A restored control plane logs which gateways have not reported their state yet, since
// they may have newer entries, and finally that none had any.
func TestStartWarnsOfWhatIsMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var said bytes.Buffer
		w := newWorld(t, func(c *core.Config) {
			c.Restored, c.Logger = "restored by a test", slog.New(slog.NewTextHandler(&said, nil))
		})
		if how := w.c.reconcile.SayMissing(""); how != reconcile.HeardNone {
			t.Error(how)
		}
		var at uint64
		var head order.Hash
		w.c.View(func(s *state.State) {
			at = s.Revision
			head = s.Head
		})
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "one", Revision: at, Head: head})
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "one", Revision: at + 9, Head: order.Hash{1}})
		var v api.RecoveredList
		if w.ok(200, "GET", "/recovered", "", &v); v.Heard != reconcile.HeardSome || v.NothingNewer || len(v.Awaited) > 0 { // gw-2 is connected
			t.Errorf("%+v", v)
		}
		how := w.c.reconcile.SayMissing(reconcile.HeardNone)
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "one", Revision: at, Head: head})
		if how != reconcile.HeardSome || w.c.reconcile.SayMissing(how) != reconcile.HeardAll {
			t.Error(how)
		}
		v = api.RecoveredList{}
		if w.ok(200, "GET", "/recovered", "", &v); v.Heard != reconcile.HeardAll || !v.NothingNewer || len(v.Awaited) > 0 {
			t.Errorf("%+v", v)
		}
		w.stop()
		text := said.String()
		for _, want := range []string{"no gateway has connected yet", "no gateway has sent anything newer so far", "work again; repeat"} {
			_, after, found := strings.Cut(text, want)
			if !found {
				t.Errorf("%q is not said, or too early: %s", want, said.String())
			}
			text = after
		}
	})
}

// A revoked gateway cannot report, so a restored control plane does not wait for it.
func TestARevokedGatewayIsNotAwaited(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newJoiners(t)
		tok := j.make("gw-2", "")
		_, csr := request(t)
		j.good("", "POST", "/join", joinText(tok.Gateway, tok.Secret, csr), nil)
		j.stop()
		joining := j.config
		j.config = func(c *core.Config) { joining(c); c.Restored = "restored by a test" }
		j.start()
		j.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "one", Revision: 9, Head: order.Hash{1}})
		j.c.Update(func(*state.State) {
			j.c.registry.Points["gw-2"].Lease = time.Time{} // it has gone away again
		})
		var before, after api.RecoveredList
		j.ok(200, "GET", "/recovered", "", &before)
		j.ok(200, "POST", "/points/gw-2/revoke", `{"reason":"r"}`, nil)
		if j.ok(200, "GET", "/recovered", "", &after); len(before.Awaited) != 1 || len(after.Awaited) != 0 {
			t.Error(before.Awaited, after.Awaited)
		}
	})
}

// A gateway that followed a rotation after the backup refuses the restored key. The overview and
// the gateway's note name that, and the command that ends it.
func TestAKeyThatWasRotatedAfterTheBackupIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Restored = "restored by a test" })
		for key, refuses := range map[string]bool{"0123456789abcdef": true, w.c.OrderKey().ID(): false} {
			w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "one", Revision: 9, Head: order.Hash{1}, Trusts: []string{key}})
			var o api.Overview
			w.ok(200, "GET", "/overview", "", &o)
			named := func(text string) bool {
				return strings.Contains(text, key) && strings.Contains(text, "andon gateways signing-keys rotate")
			}
			says := ""
			for _, item := range o.Waiting {
				says += item.Says + "\n"
			}
			if named(o.Points[0].Error) != refuses || named(says) != refuses || strings.Contains(says, "gateways remove") {
				t.Errorf("key %s: note %q, waiting:\n%s", key, o.Points[0].Error, says)
			}
		}
	})
}
