package bus_test

import (
	"errors"
	"testing"

	"andon/internal/lib/bus"
)

func TestPublishInTerm(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		leader, gateway := w.connect(t, "control"), w.connect(t, "gateway")
		got := make(chan bus.Msg, 1)
		subscribe(t, gateway, "orders", func(m bus.Msg) { got <- m })
		for _, term := range []uint64{7, 0} {
			if err := leader.PublishInTerm("orders", term, []byte("order")); err != nil {
				t.Fatal(err)
			}
			if m := wait(t, got); m.Term != term || string(m.Data) != "order" {
				t.Errorf("term %d arrives as %+v", term, m)
			}
		}
	})
}

func TestDecline(t *testing.T) {
	each(t, func(t *testing.T, w world) {
		subscribe(t, w.connect(t, "control"), "beat", bus.Msg.Decline)
		if _, err := w.connect(t, "gateway").Request(ctx(t), "beat", []byte("hello")); !errors.Is(err, bus.ErrNoResponders) {
			t.Error(err)
		}
	})
}
