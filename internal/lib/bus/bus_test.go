package bus_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/netx"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is a server and a way to connect to it. Each test below runs in both worlds.
type world struct {
	server  *embedded.Server
	connect func(t *testing.T, name string) *bus.Bus
}

func each(t *testing.T, test func(t *testing.T, w world)) {
	start := func(t *testing.T, o embedded.Options) *embedded.Server {
		s, err := embedded.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		return s
	}
	t.Run("in process", func(t *testing.T) {
		s := start(t, embedded.Options{Token: "s3cret"})
		test(t, world{s, func(t *testing.T, name string) *bus.Bus {
			b, err := s.Connect(name)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(b.Close)
			return b
		}})
	})
	t.Run("tcp", func(t *testing.T) {
		s := start(t, embedded.Options{Listen: "127.0.0.1:0", Token: "s3cret"})
		test(t, world{s, func(t *testing.T, name string) *bus.Bus { return dial(t, s.URL(), name, "s3cret") }})
	})
}

func dial(t *testing.T, url, name, token string) *bus.Bus {
	t.Helper()
	up := make(chan struct{}, 1)
	b, err := bus.Dial(netx.Network{}, url, name, token)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	b.OnReconnect(func() {
		select {
		case up <- struct{}{}:
		default:
		}
	})
	if !b.Connected() {
		wait(t, up)
	}
	return b
}

func ctx(t *testing.T) context.Context {
	c, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return c
}

func wait[T any](t *testing.T, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(30 * time.Second):
		t.Fatal("nothing came")
		panic("unreachable")
	}
}

func subscribe(t *testing.T, b *bus.Bus, subject string, f func(bus.Msg)) {
	t.Helper()
	stop, err := b.Subscribe(subject, f)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	if err := b.Flush(ctx(t)); err != nil {
		t.Fatal(err)
	}
}

func TestPublishReachesEverySubscriberInOrder(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		const n = 2000
		var got [3]chan string
		for i := range got {
			got[i] = make(chan string, n)
			subscribe(t, w.connect(t, fmt.Sprint("sub ", i)), "andon.order", func(m bus.Msg) { got[i] <- string(m.Data) })
		}
		pub := w.connect(t, "pub")
		for i := range n {
			if err := pub.Publish("andon.order", fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
		}
		for i := range got {
			for j := range n {
				if s := wait(t, got[i]); s != fmt.Sprint(j) {
					t.Fatalf("subscriber %d: message %d is %s", i, j, s)
				}
			}
		}
	})
}

func TestRequest(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		a, b := w.connect(t, "a"), w.connect(t, "b")
		if _, err := a.Request(ctx(t), "andon.sync", nil); !errors.Is(err, bus.ErrNoResponders) {
			t.Fatalf("without a subscriber: %v", err)
		}
		subscribe(t, b, "andon.sync", func(m bus.Msg) { m.Respond(append([]byte("re: "), m.Data...)) })
		answer, err := a.Request(ctx(t), "andon.sync", []byte("hello"))
		if err != nil || string(answer) != "re: hello" {
			t.Fatalf("%q, %v", answer, err)
		}
	})
}

func TestRequestEndsWithItsContext(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		a := w.connect(t, "a")
		asked := make(chan struct{})
		subscribe(t, w.connect(t, "b"), "andon.sync", func(bus.Msg) { close(asked) })
		c, cancel := context.WithCancel(t.Context())
		go func() { <-asked; cancel() }()
		if _, err := a.Request(c, "andon.sync", nil); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	})
}

func wantAll(bus.Answer) bool { return true }

func TestGather(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		a := w.connect(t, "a")
		if got, err := a.Gather(ctx(t), "andon.explain", nil, 1, wantAll); err != nil || len(got) != 0 {
			t.Fatalf("without a subscriber: %q, %v", got, err)
		}
		for i := range 3 {
			subscribe(t, w.connect(t, "gw"), "andon.explain", func(m bus.Msg) { m.Respond(fmt.Append(nil, i)) })
		}
		got, err := a.Gather(ctx(t), "andon.explain", nil, 3, wantAll)
		if err != nil || len(got) != 3 {
			t.Fatalf("%q, %v", got, err)
		}
		// One more than there are responders: the context ends the call, with the responses so
		// far.
		for d := 200 * time.Millisecond; ; d *= 2 {
			c, cancel := context.WithTimeout(t.Context(), d)
			got, err = a.Gather(c, "andon.explain", nil, 4, wantAll)
			cancel()
			if err == nil && len(got) == 3 {
				break
			}
			if err != nil || len(got) > 3 || d > patience {
				t.Fatalf("%q, %v", got, err)
			}
		}
	})
}

func TestLargeMessage(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		got := make(chan []byte, 1)
		subscribe(t, w.connect(t, "sub"), "andon.order", func(m bus.Msg) { got <- m.Data })
		pub := w.connect(t, "pub")
		big := bytes.Repeat([]byte("state"), 4<<20)
		if err := pub.Publish("andon.order", big); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(wait(t, got), big) {
			t.Fatal("it changed on the way")
		}
		if err := pub.Publish("andon.order", make([]byte, bus.MaxPayload+1)); err == nil {
			t.Fatal("a message over the bound was taken")
		}
	})
}

func TestStopEndsASubscription(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		b := w.connect(t, "b")
		got := make(chan struct{}, 8)
		stop, err := b.Subscribe("andon.order", func(bus.Msg) { got <- struct{}{} })
		if err != nil {
			t.Fatal(err)
		}
		b.Publish("andon.order", nil)
		wait(t, got)
		stop()
		b.Publish("andon.order", nil)
		if err := b.Flush(ctx(t)); err != nil {
			t.Fatal(err)
		}
		if len(got) != 0 {
			t.Fatal("a message came after stop")
		}
	})
}

func TestSlowReceiverIsToldOfItsGap(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		slow, pub := w.connect(t, "slow"), w.connect(t, "pub")
		gap := make(chan error, 16)
		slow.OnGap(func(err error) { gap <- err })
		busy, done := make(chan struct{}), make(chan struct{})
		var once sync.Once
		slow.SetPendingBytes(1 << 20)
		stop, err := slow.Subscribe("andon.order", func(bus.Msg) { once.Do(func() { close(busy) }); <-done })
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		defer close(done)
		if err := slow.Flush(ctx(t)); err != nil {
			t.Fatal(err)
		}
		pub.Publish("andon.order", nil)
		wait(t, busy)
		// Fill the limit in bytes: 1 MiB waits, the rest is dropped.
		big := make([]byte, 1<<18)
		for range 8 {
			if err := pub.Publish("andon.order", big); err != nil {
				t.Fatal(err)
			}
			if err := pub.Flush(ctx(t)); err != nil {
				t.Fatal(err)
			}
		}
		if err := wait(t, gap); err == nil {
			t.Fatal("a gap without a cause")
		}
	})
}

func TestReconnects(t *testing.T) {
	s, err := embedded.Start(embedded.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	addr := s.Addr()
	b := dial(t, s.URL(), "gw", "")
	up, gap := make(chan struct{}, 8), make(chan error, 8)
	b.OnReconnect(func() { up <- struct{}{} })
	b.OnGap(func(err error) { gap <- err })
	got := make(chan string, 8)
	subscribe(t, b, "andon.order", func(m bus.Msg) { got <- string(m.Data) })

	s.Close()
	wait(t, gap)
	if b.Connected() {
		t.Fatal("connected to a server that is gone")
	}
	if err := b.Publish("andon.ack", nil); err == nil {
		t.Fatal("published without a connection")
	}

	s, err = embedded.Start(embedded.Options{Listen: addr})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	wait(t, up)
	p, err := s.Connect("pub")
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if err := b.Flush(ctx(t)); err != nil { // the client has subscribed again
		t.Fatal(err)
	}
	p.Publish("andon.order", []byte("after"))
	if s := wait(t, got); s != "after" {
		t.Fatal(s)
	}
}

func TestDialBeforeTheServerIsThere(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	l.Close()
	b, err := bus.Dial(netx.Network{}, "nats://"+addr, "gw", "")
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	up := make(chan struct{}, 8)
	b.OnReconnect(func() { up <- struct{}{} })
	got := make(chan string, 8)
	stop, err := b.Subscribe("andon.order", func(m bus.Msg) { got <- string(m.Data) })
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	s, err := embedded.Start(embedded.Options{Listen: addr})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	wait(t, up)
	if err := b.Flush(ctx(t)); err != nil {
		t.Fatal(err)
	}
	if err := b.Publish("andon.order", []byte("here")); err != nil {
		t.Fatal(err)
	}
	if s := wait(t, got); s != "here" {
		t.Fatal(s)
	}
}

func TestWrongTokenIsKeptOut(t *testing.T) {
	s, err := embedded.Start(embedded.Options{Listen: "127.0.0.1:0", Token: "right"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	b, err := bus.Dial(netx.Network{}, s.URL(), "stranger", "wrong")
	if err == nil {
		defer b.Close()
		c, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Flush(c); err == nil || b.Connected() {
			t.Fatal("let in")
		}
		if err := b.Publish("x", nil); err == nil || !strings.Contains(err.Error(), "the message bus is not connected") {
			t.Fatalf("publish: %v", err)
		}
	}
}

// If another process uses the port, this process can still use the bus. The port is opened
// once it is free.
func TestThePortIsOpenedLater(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, err := embedded.Start(embedded.Options{Listen: l.Addr().String(), Token: "s3cret", Later: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	inside, err := s.Connect("inside")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(inside.Close)
	heard := make(chan string, 1)
	subscribe(t, inside, "news", func(m bus.Msg) { heard <- string(m.Data) })
	if err := s.Listen(); err == nil || s.Addr() != "" || s.URL() != "" {
		t.Fatalf("listens at %q, error %v", s.Addr(), err)
	}
	l.Close()
	for range 2 {
		if err := s.Listen(); err != nil || s.Addr() != l.Addr().String() {
			t.Fatalf("listens at %q, error %v", s.Addr(), err)
		}
	}
	if err := dial(t, s.URL(), "outside", "s3cret").Publish("news", []byte("hello")); err != nil {
		t.Fatal(err)
	}
	if got := <-heard; got != "hello" {
		t.Error(got)
	}
}
