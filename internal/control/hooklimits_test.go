package control

import (
	"net/http"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestHookLimits_AnAssessmentSaysThatAgentsMayNotAsk(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		g.beatAs(order.ModeEnforce, order.NewAgentHooks(false))
		stop := w.create(strings.Replace(stopBigAtOnce, `["big"]`, `["big"],"unknown":"include"`, 1)).ID
		limit := w.create(limitEveryone).ID
		check := func(id string, want bool) {
			t.Helper()
			var v api.Correction
			w.ok(http.StatusOK, "GET", "/corrections/"+id, "", &v)
			if strings.Contains(v.Assessment.Limits, "untrusted folder") != want {
				t.Errorf("%s has the limits %q", id, v.Assessment.Limits)
			}
		}
		check(stop, true)
		check(limit, false) // Hooks never enforce it, which is a doubt.

		g.beatAs(order.ModeObserve, order.NewAgentHooks(false))
		check(stop, false)
	})
}
