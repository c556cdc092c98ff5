package bus_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"andon/internal/lib/bus"
)

// outside starts a separate NATS server with its default configuration.
func outside(t *testing.T) string {
	t.Helper()
	ns, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	go ns.Start()
	t.Cleanup(func() { ns.Shutdown(); ns.WaitForShutdown() })
	if !ns.ReadyForConnections(patience) {
		t.Fatal("the server is not ready")
	}
	return ns.ClientURL()
}

// A response that is larger than the server's limit arrives in parts, for Request and for
// Gather.
func TestLargeAnswersThroughAServerWithItsDefaults(t *testing.T) {
	url := outside(t)
	a := dial(t, url, "a", "")
	large := func(i int) []byte { return bytes.Repeat(fmt.Append(nil, i), 3<<20+i) }
	for i := range 3 {
		subscribe(t, dial(t, url, "b", ""), "andon.all", func(m bus.Msg) {
			if err := m.Respond(large(i)); err != nil {
				t.Errorf("respond: %v", err)
			}
		})
	}
	subscribe(t, dial(t, url, "c", ""), "andon.sync", func(m bus.Msg) { m.Respond(append(large(7), m.Data...)) })
	for range 2 {
		got, err := a.Request(ctx(t), "andon.sync", []byte("x"))
		if err != nil || !bytes.Equal(got, append(large(7), 'x')) {
			t.Fatalf("%d bytes, %v", len(got), err)
		}
	}
	all, err := a.Gather(ctx(t), "andon.all", nil, 3, wantAll)
	if err != nil || len(all) != 3 {
		t.Fatalf("%d answers, %v", len(all), err)
	}
	for _, one := range all {
		if !bytes.Equal(one.Data, large(int(one.Data[0]-'0'))) {
			t.Errorf("an answer of %d bytes changed on the way", len(one.Data))
		}
	}
}

// A client that cannot join parts, such as release 4d5ee7b, gets responses that fit. A larger
// one is an error for the responder, and so is a larger published message.
func TestWhatDoesNotFitIsAnError(t *testing.T) {
	url := outside(t)
	b := dial(t, url, "b", "")
	said := make(chan error, 4)
	subscribe(t, b, "andon.sync", func(m bus.Msg) { said <- m.Respond(make([]byte, len(m.Data)*1000)) })
	old, err := nats.Connect(url)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	if m, err := old.Request("andon.sync", make([]byte, 1000), patience); err != nil || len(m.Data) != 1_000_000 || wait(t, said) != nil {
		t.Fatalf("what fits: %v", err)
	}
	if _, err := old.Request("andon.sync", make([]byte, 2000), 50*time.Millisecond); err == nil {
		t.Fatal("a part was taken for an answer")
	}
	var large *bus.TooLarge
	if err := wait(t, said); !errors.As(err, &large) || !strings.Contains(err.Error(), "needs an upgrade") || !strings.Contains(err.Error(), "max_payload") {
		t.Errorf("%v", err)
	}
	if err := b.Publish("andon.order", make([]byte, 1<<20+1)); !errors.As(err, &large) {
		t.Errorf("published: %v", err)
	}
}
