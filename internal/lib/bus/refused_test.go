package bus_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/bus"
)

// TestARefusedMessageIsNoGap: a gateway asks for the whole state after each gap, and the server of an
// older release refuses its signals again and again.
func TestARefusedMessageIsNoGap(t *testing.T) {
	b := newGuarded(t, false).own("gw-1")
	if !connected(b, patience) {
		t.Fatal("not connected")
	}
	gaps := make(chan error, 2)
	b.OnGap(func(err error) { gaps <- err })
	if err := b.Publish("x.newer", nil); err != nil {
		t.Fatal(err)
	}
	if err := b.Flush(t.Context()); err != nil { // its answer comes after the refusal
		t.Fatal(err)
	}
	if _, err := b.Subscribe("x.secret", func(bus.Msg) {}); err != nil {
		t.Fatal(err)
	}
	if err := <-gaps; !strings.Contains(err.Error(), "x.secret") {
		t.Errorf("the first gap: %v", err)
	}
}

// TestARefusedClientKnowsIt: its errors must not point to the network.
func TestARefusedClientKnowsIt(t *testing.T) {
	g, name := newGuarded(t, false), "gw-1"
	g.shut.Store(&name)
	b := g.own(name)
	for end := time.Now().Add(patience); ; time.Sleep(5 * time.Millisecond) {
		err := b.Publish("x.beat", nil)
		if errors.Is(err, bus.ErrRefused) {
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
