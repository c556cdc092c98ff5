package restorations

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

func TestView_NamesTheGatewayThatHasNotOpenedTheStage(t *testing.T) {
	for name, tc := range map[string]struct {
		report  order.Stage
		isStale bool
	}{
		"it says so": {order.Stage{Waiting: new(true)}, false},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		// watchFor lets both gateways report for some seconds.
		watchFor := func(seconds int, second order.Stage, isStale bool) (v *api.Restoration) {
			for range seconds {
				f.wait(time.Second)
				f.report("gw-1", order.Stage{Waiting: new(false)})
				f.beat(order.Beat{Gateway: "gw-2", Stale: isStale, Stages: map[string]order.Stage{f.record().Count.Name: second}})
				v = f.view(f.State, f.admin, f.record())
			}
			return v
		}
		v := watchFor(30, tc.report, tc.isStale)
		if v.Counts.WatchedMS != 0 || !slices.Equal(v.AwaitsGateways, []string{"gw-2"}) || v.AwaitsTraffic != "" || !v.Next.At.IsZero() {
			t.Errorf("%s: watched for %d ms, awaits %q and %q, next at %v", name, v.Counts.WatchedMS, v.AwaitsGateways, v.AwaitsTraffic, v.Next.At)
		}
		for _, text := range []string{v.Says, v.Next.Says, strings.Join(v.Needs, "; ")} {
			if !strings.Contains(text, "gateway gw-2") {
				t.Errorf("%s: %q does not name the gateway", name, text)
			}
		}
		v = watchFor(3, order.Stage{Waiting: new(false)}, tc.isStale)
		if v.Counts.WatchedMS != 2000 || v.AwaitsGateways != nil || strings.Contains(v.Says+v.Next.Says, "gw-2") {
			t.Errorf("%s: once it is open, watched for %d ms, awaits %q: %s", name, v.Counts.WatchedMS, v.AwaitsGateways, v.Says)
		}
	}
}
