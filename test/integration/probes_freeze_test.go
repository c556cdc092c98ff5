package integration

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func TestAssessment_ANewModelUnderAFreezeIsADoubt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		var cfg gateway.Config
		in.configure = func(c *gateway.Config) { cfg = *c }
		g := in.gateways("gw-1")[0]
		deploy := func(added ...settings.Model) {
			changed := cfg
			changed.Models = append(added, cfg.Models...)
			require(0, g.Reload(t.Context(), &changed))
			time.Sleep(time.Minute) // The gateway reports its models.
		}
		freeze := func(scope string) string { return in.apply("stop", `{"level":"L0"}`, scope) }
		all := freeze(`{"all":true}`)
		one := freeze(`{"models":["sim-large"]}`)
		deploy(settings.Model{Name: "sim-large-eu", Upstream: "sim", SameAs: "sim-large"})
		in.expectDoubts(all)

		deploy(settings.Model{Name: "sim-new", Upstream: "sim"})
		in.expectDoubts(all, api.DoubtVersionChanged)
		in.expectDoubts(one)
		in.restartControl()
		time.Sleep(time.Minute)
		in.awaitDoubt(all, api.DoubtVersionChanged, "Model sim-new was added")
		later := freeze(`{"all":true}`)

		deploy()
		in.expectDoubts(all)
		deploy(settings.Model{Name: "sim-new", Upstream: "sim"})
		in.expectDoubts(later)
	})
}
