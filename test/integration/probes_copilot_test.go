package integration

import (
	"slices"
	"testing"

	"andon/api"
	"andon/internal/gateway"
	"andon/internal/lib/testx/bubble"
)

func TestProbes_ReachCopilotsRoute(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		in.configure = func(c *gateway.Config) { c.Hooks.Agents = true }
		in.gateways("gw-1")
		id := in.apply("capability", `{"disable":["shell"]}`, `{"all":true}`)
		in.await("the probe of Copilot's route", func() bool {
			verified := callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Verified
			return verified != nil && slices.ContainsFunc(verified.Points, func(p api.VerifiedPoint) bool {
				return p.Wire == "hooks/copilot-cli" && p.State == "effective"
			})
		})
	})
}
