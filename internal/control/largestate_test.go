package control

import (
	"context"
	"encoding/json/v2"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/netx"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// Through a NATS server with its default limit of 1 MiB per message, gateways get a larger
// state and learn about a larger order at once. A gateway of release 4d5ee7b gets what
// fits, and an alarm reports that it does not get the rest.
func TestAStateThatIsLargerThanAMessage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		ns, err := server.NewServer(&server.Options{DontListen: true, NoLog: true, NoSigs: true})
		must(t, err)
		go ns.Start()
		t.Cleanup(func() { ns.Shutdown(); ns.WaitForShutdown() })
		if !ns.ReadyForConnections(30 * time.Second) {
			t.Fatal("the server is not ready")
		}
		url := relayToNATS(t, ns)
		w := newWorld(t, func(c *core.Config) {
			b, err := bus.Dial(bubble.Network(t), url, "control", "")
			must(t, err)
			t.Cleanup(b.Close)
			testx.WaitFor(t, "the bus is there", b.Connected)
			c.Bus = b
		})
		gw, err := bus.Dial(bubble.Network(t), url, "gw", "")
		must(t, err)
		t.Cleanup(gw.Close)
		testx.WaitFor(t, "the bus is there", gw.Connected)
		heard := make(chan []byte, 16)
		_, err = gw.Subscribe(order.SubjectOrder, func(m bus.Msg) { heard <- m.Data })
		must(t, err)
		must(t, gw.Flush(t.Context()))
		old, err := nats.Connect("", nats.InProcessServer(ns))
		must(t, err)
		t.Cleanup(old.Close)
		syncAsOld := func(timeout time.Duration) (*nats.Msg, error) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			return old.RequestWithContext(ctx, order.SubjectSync, []byte(`{}`))
		}

		w.create(stopLarge)
		if m, err := syncAsOld(30 * time.Second); err != nil || len(m.Data) == 0 {
			t.Fatalf("a state that fits: %v", err)
		}
		users := make([]string, 10_000)
		for i := range users {
			users[i] = strings.Repeat("u", 120) + string(rune('a'+i%26)) + string(rune('a'+i/26%26)) + string(rune('a'+i/676))
		}
		large, err := json.Marshal(map[string]any{"kind": "access", "params": map[string]any{"mode": "block"}, "scope": map[string]any{"users": users}, "reason": "many"})
		must(t, err)
		for len(heard) > 0 {
			<-heard
		}
		w.create(string(large))
		ask, err := json.Marshal(order.SyncRequest{Protocol: order.Protocol})
		must(t, err)
		answer, err := gw.Request(t.Context(), order.SubjectSync, ask)
		if err != nil || len(answer) < 1<<20 {
			t.Fatalf("%d bytes, %v", len(answer), err)
		}
		f, err := order.OpenFollower(t.TempDir(), order.Trust{Control: []order.PublicKey{w.signer.Public()}})
		must(t, err)
		signed, _ := order.CutCheckpoint(answer)
		must(t, resync(f, signed))
		if n := len(f.State().Corrections); n != 2 {
			t.Errorf("%d corrections", n)
		}
		select {
		case m := <-heard:
			if len(m) > 1<<20 {
				t.Errorf("%d bytes", len(m))
			}
		case <-time.After(30 * time.Second):
			t.Error("nobody hears that there is something new")
		}
		if _, err := syncAsOld(100 * time.Millisecond); err == nil {
			t.Error("half a state was answered")
		}
		testx.WaitFor(t, "it is an alarm", func() bool {
			return strings.Contains(w.logs.String(), "ALARM: cannot send a reply to a gateway") && strings.Contains(w.logs.String(), "max_payload")
		})
	})
}

// relayToNATS makes a server reachable on the test's network, and returns its URL.
func relayToNATS(t *testing.T, ns *server.Server) string {
	listener, err := bubble.Listen(t, "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	go netx.RelayAll(listener, ns.InProcessConn)
	return "nats://" + listener.Addr().String()
}
