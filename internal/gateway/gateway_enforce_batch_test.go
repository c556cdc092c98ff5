package gateway

import (
	"maps"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestOrders_EachWaitingOrderEndsItsOwnStreams(t *testing.T) {
	t.Parallel()
	const blockSmall = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"models":["sim-small"]},"reason":"test"}`
	newKey := order.Order{PutKeys: []order.Key{{ID: "k-2", Hash: strings.Repeat("0", 64)}}}
	for name, c := range map[string]struct {
		orders []order.Order  // The first one has revision 2.
		cuts   map[uint64]int // by revision
	}{
		"a block and a stop":      {[]order.Order{orderOf(blockSmall), newKey, orderOf(stopLarge)}, map[uint64]int{2: 1, 4: 2}},
		"both are lifted at once": {[]order.Order{orderOf(blockSmall), {Drop: []string{"c-2"}}, orderOf(stopLarge), {Drop: []string{"c-4"}}}, map[uint64]int{2: 1, 4: 2}},
		"a revocation":            {[]order.Order{{DropKeys: []string{"k-1"}}, newKey}, map[uint64]int{2: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p := newPlane(t)
				g := p.start(startSim(t), nil)
				var streams []*stream
				for _, model := range []string{"sim-small", "sim-large", "sim-large"} {
					streams = append(streams, openStream(t, g, streamed[0].path, strings.Replace(streamed[0].body, "sim-large", model, 1)))
				}
				if err := g.agent.Do(t.Context(), func() {
					for _, o := range c.orders {
						p.issue(o)
					}
					time.Sleep(10 * time.Millisecond) // The orders queue up behind this job.
				}); err != nil {
					t.Fatal(err)
				}
				p.enforced(1)
				for i, s := range streams {
					if rest := strings.Join(s.rest(t), "\n"); !strings.Contains(rest, `"error"`) {
						t.Errorf("stream %d ended without an error: %s", i, rest)
					}
				}
				p.mu.Lock()
				defer p.mu.Unlock()
				cuts := map[uint64]int{}
				for _, ack := range p.acks {
					if ack.Cut > 0 {
						cuts[ack.Revision] += ack.Cut
					}
				}
				if !maps.Equal(cuts, c.cuts) {
					t.Errorf("the revisions ended %v streams, want %v", cuts, c.cuts)
				}
			})
		})
	}
}
