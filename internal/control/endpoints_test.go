package control

import (
	"slices"
	"testing"

	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestGaps_AnEndpointIsProvenOnlyByARequestThere(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		proxy := order.Endpoint{Type: order.EndpointProxy, Capabilities: order.AllCapabilities()}
		g.beatAs(order.ModeEnforce, proxy, onlyGuardrail)
		id := w.create(`{"kind":"stop","params":{"level":"L1"},"scope":{"models":["big"]},"reason":"r"}`).ID
		for endpoint, want := range map[string][]string{order.EndpointProxy: {order.EndpointGuardrail}, order.EndpointGuardrail: nil} {
			g.beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: []string{"big"}, Endpoints: []order.Endpoint{proxy, onlyGuardrail},
				Hits: map[string]order.Hits{id: {Calls: 1, Endpoints: []string{endpoint}}}})
			w.c.View(func(s *state.State) {
				if got := w.c.fleet.ListUnprovenEndpoints(s, w.c.registry.Points["gw-1"], s.Correction(id)); !slices.Equal(got, want) {
					t.Errorf("after a request at the %s, the unproven endpoints are %v, want %v", endpoint, got, want)
				}
			})
		}
	})
}
