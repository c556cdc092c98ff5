package bus_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
)

func TestAppendServers(t *testing.T) {
	t.Parallel()
	got := bus.AppendServers("tls://secret@a:1, tls://b:1", []string{"nats://b:1", "nats://c:1", "tls://c:1", "", "%"})
	if got != "tls://secret@a:1, tls://b:1,tls://secret@c:1" {
		t.Error(got)
	}
}

func TestClientFollowsTheLeader(t *testing.T) {
	t.Parallel()
	asked := make(chan bool, 1)
	start := func(standby bool) *embedded.Server {
		s, err := embedded.Start(embedded.Options{Listen: "127.0.0.1:0", Standby: standby})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		inner, err := s.Connect("control")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(inner.Close)
		subscribe(t, inner, "who", func(m bus.Msg) { m.Respond([]byte(s.URL())) })
		subscribe(t, inner, "unanswered", func(bus.Msg) { asked <- true })
		return s
	}
	leader, standby := start(false), start(true)
	frozen, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, and nobody reads them
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	b := dial(t, leader.URL(), "gateway", "")
	if err := b.SetServers(bus.AppendServers(leader.URL(), []string{"nats://" + frozen.Addr().String(), standby.URL()})); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		pending := make(chan error, 1)
		go func() { _, err := b.Request(ctx(t), "unanswered", nil); pending <- err }()
		wait(t, asked)
		leader, standby = standby, leader
		standby.SetStandby(true)
		if err := wait(t, pending); err == nil || errors.Is(err, context.DeadlineExceeded) {
			t.Fatal("a request outlasted its connection:", err)
		}
		leader.SetStandby(false)
		for limit := ctx(t); ; time.Sleep(10 * time.Millisecond) {
			who, err := b.Request(limit, "who", nil)
			if string(who) == leader.URL() {
				break
			}
			if err == nil || limit.Err() != nil {
				t.Fatalf("the answer came from %q: %v", who, err)
			}
		}
	}
}
