package outages

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/sim"
)

// expectImpact checks the totals of the case t-1, and that its customers and its chart agree with them.
func (w *world) expectImpact(failed, requests int64) {
	w.t.Helper()
	impact := fetch(w, ops.Call(ops.GetOutageImpact, "t-1"))
	var ofCustomers int64
	for _, customer := range impact.Customers {
		ofCustomers += customer.Failed
	}
	charted := impact.Traffic.Models[0].Sum("failed")
	if impact.Failed != failed || impact.Requests != requests || ofCustomers != failed || charted != failed || impact.Truncated {
		w.t.Fatalf("the impact is %+v, want %d of %d requests", impact, failed, requests)
	}
}

func TestHang_OutlastsARollingUpdate(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.expect(200, 12, chat("big"))
		w.east.Hang("big")
		finish := w.begin(24, chat("big"))
		time.Sleep(40 * time.Second)
		w.expectImpact(24, 36)
		w.expectPatterns(w.run("status --all"), "36 requests, 24 errors")

		w.run("failover big --to small")
		for _, gateway := range w.ListGateways() {
			w.ReplaceGateway(gateway)
			for range 20 {
				if outage := w.readOutage("big", api.OutageStopped); outage.Step.Action.Is(words.Restore) {
					t.Fatalf("Andon advises a restoration: %s", outage.Says)
				}
				time.Sleep(time.Second)
			}
		}
		finish()
		w.expectImpact(0, 36) // The failover has moved the requests that were waiting.
		w.expectPatterns(w.run("status --all"), "36 requests")
		w.expectPatterns(w.run("cases show t-1"), `answer_within on the upstream\s+east`)
		if hasGot(w.Alerts, "serves model big again") {
			t.Error("the provider still hangs, but an alert says that it has recovered")
		}

		w.east.Recover("big")
		time.Sleep(3 * time.Minute)
		w.readOutage("big", api.OutageBack)
	})
}

func TestRecoveryChecks_ContinueAfterTheirGatewayHasLeft(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 24, chat("big"))
		w.east.Recover("big")
		w.east.Hang("big")
		w.run("failover big --to small")
		time.Sleep(5 * time.Second)
		for _, gateway := range w.ListGateways() {
			w.RemoveGateway(gateway)
		}
		time.Sleep(time.Minute)
		w.AddGateway()
		for range 20 {
			outage := fetch(w, ops.Call(ops.GetTriageCase, "t-1")).Outage
			if outage.Step.Action.Is(words.Restore) || !strings.Contains(outage.Says, "repeats its last test request") {
				t.Fatalf("%s: %s", outage.Says, outage.Step.Line())
			}
			time.Sleep(time.Second)
		}
	})
}

func TestImpact_CountsTimeoutsAndRejectionsOfTheFallback(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		r := chat("big", `,"temperature":1`)
		r.patience = 45 * time.Second
		w.expect(200, 6, r)
		w.east.Hang("big")
		w.expect(0, 24, r)
		w.other.SetTraits("small", sim.Traits{RejectsTemperature: true})
		w.run("failover big --to small")
		w.expect(400, 9, r)
		w.expect(200, 3, chat("big"))
		w.expectImpact(33, 42)
		w.expectPatterns(w.run("cases show t-1"), `acme +14 +11 +1`)
	})
}

func TestImpact_CountsRequestsThatAShutdownEndedEarly(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 24, chat("big"))
		w.east.Recover("big")
		w.east.Hang("big")
		finish := w.begin(1, chat("big"))
		w.RemoveGateway(w.ListGateways()[0])
		if got := finish(); got[503] != 1 {
			t.Fatalf("the statuses are %v, but the shutdown should have ended the request", got)
		}
		awaitReports()
		w.expectImpact(25, 25)
		w.expectPatterns(w.run("status --all"), "25 requests, 25 errors")
	})
}

func TestImpact_SpansEveryRelapse(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		for round := range int64(3) {
			w.east.Fail("big", sim.Overloaded)
			w.expect(503, 24, chat("big"))
			w.readOutage("big", api.OutageFailing)
			w.expectImpact(24*(round+1), 24+54*round)
			w.east.Recover("big")
			time.Sleep(time.Minute)
			w.expect(200, 30, chat("big"))
			if round == 0 {
				time.Sleep(5 * time.Minute) // The first outage must lie outside the margin around the next.
			}
		}
		w.RestartControl()
		w.expectImpact(72, 162)
	})
}
