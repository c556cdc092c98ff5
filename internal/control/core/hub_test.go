package core_test

import (
	"testing"

	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/order"
)

func TestASlowWatcherIsDropped(t *testing.T) {
	t.Parallel()
	h := core.NewHub()
	slow, quick := h.Watch(), h.Watch()
	for i := range core.HubRoom + 1 {
		h.Send(core.Message{Name: "ack", Data: fleet.AckEvent{Ack: order.Ack{Revision: uint64(i)}}})
		<-quick.Messages
	}
	select {
	case <-slow.Dropped:
	default:
		t.Fatal("still there")
	}
	if h.Count() != 1 {
		t.Fatal(h.Count())
	}
	h.Leave(slow)
	h.Leave(quick)
}
