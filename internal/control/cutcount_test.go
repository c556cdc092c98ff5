package control

import (
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// A heartbeat that overtakes the acknowledgements completes the measurements, with their counts.
func TestAHeartbeatHasTheRequestsThatWereCut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		g := w.gate("gw-1", false)
		first := w.create(stopLarge)
		g.next()
		second := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`)
		g.next()
		s := g.state()
		g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: s.Revision, Head: s.Head, Models: []string{"sim-large", "sim-small"}, Version: "test",
			Cuts: map[uint64]int{first.Revision: 3, second.Revision: 5}})
		for id, want := range map[string]int{first.ID: 3, second.ID: 5} {
			if p := w.get(id).Effect.Points; len(p) != 1 || p[0].Cut != want {
				t.Errorf("%s: %+v, want %d cut", id, p, want)
			}
		}
	})
}
