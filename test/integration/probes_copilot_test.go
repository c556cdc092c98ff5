package integration

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"andon/api"
	"andon/internal/gateway"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// withoutCopilot is the bus of a gateway that passes for one without the route of Copilot CLI.
type withoutCopilot struct{ gateway.Bus }

func (b withoutCopilot) Request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	return b.Bus.Request(ctx, subject, bytes.Replace(data, []byte(`,"`+order.FeatureCopilotHooks+`"`), nil, 1))
}

func TestProbes_ReachCopilotsRouteOnlyWhereItExists(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, isOlder := range []bool{false, true} {
			in, _ := startServingFleet(t)
			in.configure = func(c *gateway.Config) {
				c.Hooks.Agents = true
				if isOlder {
					c.Bus = withoutCopilot{c.Bus}
				}
			}
			in.gateways("gw-1")
			id := in.apply("capability", `{"disable":["shell"]}`, `{"all":true}`)
			var points []api.VerifiedPoint
			isProbed := func(wire string) bool {
				return slices.ContainsFunc(points, func(p api.VerifiedPoint) bool { return p.Wire == wire && p.State == "effective" })
			}
			in.await("the probes", func() bool {
				if verified := callControl[api.Correction](in, "GET", "/corrections/"+id, nil).Verified; verified != nil {
					points = verified.Points
				}
				return isProbed("hooks/codex")
			})
			if isProbed("hooks/copilot-cli") == isOlder {
				t.Errorf("older %v: got the probes %+v", isOlder, points)
			}
		}
	})
}
