package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const filterWithRules = `{"kind":"capability","params":{"ready":["git"],"filter":{"direction":"output","detector":"patterns","action":"block"}},` +
	`"scope":{"all":true},"reason":"r"}`

// beatAsOlder sends the heartbeat of release 0.7, which states no protocol.
func (g *gate) beatAsOlder() order.Lease {
	return g.beatWith(order.Beat{Gateway: g.name, Boot: "boot-1", Nonce: "n", Revision: g.revision(), Head: g.state().Head, Models: []string{"sim-large"}})
}

// Gateways read signed messages strictly, so one of release 0.7 would lose its lease.
func TestProtocol_IsOnlyStatedToAGatewayThatStatesOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newWorld(t, nil).gate("gw-1", true)
		if older, current := g.beatAsOlder(), g.beat(); older.Protocol != 0 || current.Protocol != order.Protocol {
			t.Errorf("the leases have the protocols %d and %d", older.Protocol, current.Protocol)
		}
	})
}

func TestProtocol_AnOlderGatewayCountsUntilItIsUpgradedOrDeleted(t *testing.T) {
	t.Parallel()
	for name, resolve := range map[string]func(*world){
		"upgraded": func(w *world) { w.gate("gw-2", true) },
		"deleted": func(w *world) {
			time.Sleep(time.Minute) // Andon waits that long for it after a restart.
			w.ok(204, "DELETE", "/points/gw-2", "", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w := newWorld(t, nil)
				w.gate("gw-1", true)
				w.gate("gw-2", false).beatAsOlder()
				id := w.create(stopLarge).ID
				hasDoubt := func() bool {
					return slices.ContainsFunc(w.get(id).Assessment.ListDoubts(), func(d api.Doubt) bool { return d.Code == api.DoubtOlderGateway })
				}
				w.eventually(hasDoubt)
				w.restart()

				problem := w.bad(409, "upgrade_required", "POST", "/corrections", filterWithRules)
				if !strings.Contains(problem.Detail, "gw-2") || strings.Contains(problem.Detail, "gw-1") || !hasDoubt() {
					t.Errorf("after a restart, the doubt exists: %t, and the refusal is %q", hasDoubt(), problem.Detail)
				}
				resolve(w)
				if created := w.create(filterWithRules); created.Params.Filter.Regexps != nil || hasDoubt() {
					t.Errorf("the doubt exists: %t, and the filter is %+v", hasDoubt(), created.Params.Filter)
				}
			})
		})
	}
}
