package app

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

func TestRestart_CorrectionThatAModelEscapedIsNotCalledEnforced(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFleet(t, "gw-1")
		restart := func(sameAs string) {
			f.stopGateway("gw-1")
			f.models = []settings.Model{{Name: "sim-large", Upstream: "sim", OnStale: "hold"}, {Name: "sim-small", Upstream: "sim", OnStale: "hold", SameAs: sameAs}}
			f.startGateway("gw-1")
		}
		awaitEffect := func(what string, ok func(api.Effect) bool) {
			t.Helper()
			testx.WaitFor(t, what, func() bool {
				var c api.Correction
				f.do("GET", "/corrections/c-1", "", &c)
				return ok(c.Effect)
			})
		}
		isEnforced := func(e api.Effect) bool { return e.Enforcing == 1 }
		restart("sim-large")
		f.correct(stopOfLarge)
		awaitEffect("the stop is enforced", isEnforced)

		restart("")
		testx.WaitFor(t, "the model has escaped", func() bool { return f.call("gw-1", f.key, "sim-small") == 200 })
		awaitEffect("the gateway counts as limited", func(e api.Effect) bool {
			return e.Enforcing == 0 && e.Limited == 1 && strings.Contains(e.Points[0].Gap, "same_as")
		})

		restart("sim-large")
		awaitEffect("the stop is enforced again", isEnforced)
	})
}
