package control

import (
	"sync/atomic"
	"testing"

	"andon/internal/control/core"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestTerm_DeposedLeaderIsSilent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var leading atomic.Bool
		leading.Store(true)
		w := newWorld(t, func(c *core.Config) { c.Leading = leading.Load })
		orders := make(chan string, 16)
		_, err := w.bus.Subscribe(order.SubjectOrder, func(m bus.Msg) {
			signed, _ := order.CutCheckpoint(m.Data)
			orders <- string(signed)
		})
		must(t, err)
		for _, role := range []string{"deposed", "leader"} {
			leading.Store(role == "leader")
			for _, subject := range []string{order.SubjectBeat, order.SubjectSync} {
				answered := false
				w.c.fleet.Module().Bus[subject](bus.Msg{Subject: subject, Data: []byte(`{"gateway":"gw-1"}`), Respond: func([]byte) error { answered = true; return nil }})
				if answered != leading.Load() {
					t.Errorf("%s, %s: answered is %v", role, subject, answered)
				}
			}
			w.c.fleet.Send([]byte(role))
		}
		if first := <-orders; first != "leader" {
			t.Errorf("the first order is %q", first)
		}
	})
}
