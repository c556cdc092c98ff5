package observe

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"andon/signaltype"
)

func TestFlush_EndsWhenTheTotalsAreStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPlane(t)
		p.away(true)
		c, _ := p.start(t.TempDir(), "a", nil)
		c.Ended(&Call{Model: "m", Org: "acme"})
		var isDone atomic.Bool
		c.Flush(func() { isDone.Store(true) })
		time.Sleep(time.Second)
		if isDone.Load() {
			t.Error("The flush has ended without a control plane.")
		}
		p.away(false)
		time.Sleep(trafficPeriod - 2*time.Second)
		if counted, _, _ := p.totals(signaltype.TrafficCalls); counted != 1 || !isDone.Load() {
			t.Errorf("The control plane has %d requests, and the flush has ended: %t.", counted, isDone.Load())
		}
	})
}

func TestTraffic_KeepsEveryOrganizationUntilShutdown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const orgs = 20_000
		p := newPlane(t)
		c, stop := p.start(t.TempDir(), "a", nil)
		for i := range orgs {
			c.Ended(&Call{Model: "m", Org: fmt.Sprint("org-", i), User: "user"})
			if i%1000 == 0 {
				time.Sleep(100 * time.Millisecond)
			}
		}
		stop()
		reported := map[string]bool{}
		for _, s := range p.listSignals(signaltype.TrafficCalls) {
			reported[s.Org] = true
		}
		if len(reported) != orgs {
			t.Errorf("The totals name %d of %d organizations.", len(reported), orgs)
		}
	})
}
