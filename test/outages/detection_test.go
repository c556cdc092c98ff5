package outages

import (
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/sim"
)

const streamed = `,"stream":true`

var unknownError = sim.Failure{Status: 400, Body: `{"error":{"code":"region_closed","message":"A secret prompt cannot be served here."}}`}

func TestHang_IsAnOutageWhileRequestsStillWait(t *testing.T) {
	hangs := map[string]func(w *world){
		"no headers":          func(w *world) { w.east.Hang("big") },
		"only opening events": func(w *world) { w.east.SetTraits("big", sim.Traits{ThinksFor: 2 * time.Minute}) },
	}
	for name, hang := range hangs {
		t.Run(name, func(t *testing.T) {
			play(t, twoRegions, func(t *testing.T, w *world) {
				w.expect(200, 6, chat("big", streamed))
				for _, gateway := range w.ListGateways() { // The new gateways have never seen the model work.
					w.ReplaceGateway(gateway)
				}
				hang(w)
				finish := w.begin(24, chat("big", streamed))
				time.Sleep(40 * time.Second)
				w.expectFallbacks("big", "big-west", "small")
				if !hasGot(w.Pager, "big is failing") {
					t.Error("nobody was paged")
				}
				w.east.Recover("big")
				if got := finish(); got[200] != 24 {
					t.Errorf("waiting requests were cut: %v", got)
				}
			})
		})
	}
}

func TestHang_CountsOnlyCallersWhoWaitedLong(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		r := chat("big")
		w.expect(200, 6, r)
		w.east.Hang("big")
		r.patience = 2 * time.Second
		w.expect(0, 30, r)
		w.expectNoCase()
		r.patience = 30 * time.Second
		w.expect(0, 24, r)
		w.readOutage("big", api.OutageFailing)
	})
}

func TestHang_SlowReasoningOpensNoCase(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.expect(200, 6, chat("big", streamed)) // Quick streams say nothing about whole responses.
		w.east.SetTraits("big", sim.Traits{ThinksFor: time.Minute})
		w.expect(200, 30, chat("big"))
		w.expect(200, 30, chat("big"))
		w.expectNoCase()
	})
}

func TestCommonError_IsAnOutageOfItsRoute(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.begin(12, chat("big"))()
		w.east.Fail("big", unknownError)
		w.expect(400, 21, chat("big"))
		outage := w.expectFallbacks("big", "big-west", "small")
		if !strings.Contains(outage.Says, "region_closed") || hasGot(w.Alerts, "secret") || hasGot(w.Chat, "secret") {
			t.Errorf("the error's code is missing, or its message was sent: %s", outage.Says)
		}
		w.east.Recover("big")
		w.expect(200, 12, embed("big"))
		w.readOutage("big", api.OutageFailing)
		w.expect(200, 12, chat("big"))
		if k := fetch(w, ops.Call(ops.GetTriageCase, outage.Case)); k.Outage.State != api.OutageRecovered {
			t.Errorf("after chats work again, the outage is %s", k.Outage.State)
		}
	})
}

func TestCommonError_NeedsSeveralOrganizationsThatWereServed(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.expect(200, 6, chat("big"))
		w.expect(200, 6, chat("small"))
		w.expect(200, 6, chat("big-west"))
		w.east.Fail("big", unknownError)
		w.expect(400, 24, respond("big")) // This route has never worked.
		flood := chat("big")
		flood.onlyKey = w.keys[0]
		w.expect(400, 30, flood)
		w.expect(400, 2, chat("big"))
		w.other.Fail("small", sim.Failure{Status: 400, Body: `{"error":{"code":"content_policy_violation","message":"No."}}`})
		w.expect(400, 24, chat("small"))
		w.west.Fail("big", unknownError)
		w.expect(400, 24, chat("big-west", `,"api_key":"own"`))
		w.expectNoCase()
	})
}

func TestOutage_SuccessOpensNoCase(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 14, chat("big"))
		w.east.Recover("big")
		w.expect(200, 7, chat("big"))
		w.expectNoCase()
	})
}

func TestOutage_IsSevereIfMostRequestsFail(t *testing.T) {
	for severity, healthyCallers := range map[string]int{"SEV-2": 0, "SEV-3": 2} {
		t.Run(severity, func(t *testing.T) {
			play(t, twoRegions, func(t *testing.T, w *world) {
				var healthy sync.WaitGroup
				for range healthyCallers {
					healthy.Go(func() { w.begin(40, chat("small"))() })
				}
				w.east.Fail("big", sim.Overloaded)
				w.expect(503, 24, chat("big"))
				healthy.Wait()
				k := fetch(w, ops.Call(ops.GetTriageCase, w.readOutage("big", api.OutageFailing).Case))
				if string(k.Severity) != severity {
					t.Errorf("the case is %s", k.Severity)
				}
			})
		})
	}
}

func TestUnlistedModel_IsCountedAndRecorded(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		r := chat("gpt-next")
		w.expect(404, 9, r)
		r.onlyKey = "wrong"
		w.expect(401, 3, r)
		recent := fetch(w, ops.Call(ops.ListModels)).Recent
		if recent.Refused != 9 || len(recent.Unlisted) != 1 || recent.Unlisted[0].Name != "gpt-next" || recent.Unlisted[0].Requests != 9 {
			t.Errorf("the recent requests are %+v", recent)
		}
		if list := w.run("requests list"); strings.Count(list, "gpt-next") != 9 {
			t.Errorf("the requests are not listed:\n%s", list)
		}
		w.expectNoCase()
	})
}

func TestHang_ReturnIsReportedAfterTheBacklogWasServed(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.expect(200, 6, chat("big"))
		w.east.Hang("big")
		finish := w.begin(24, chat("big"))
		time.Sleep(40 * time.Second)
		w.follow(w.readOutage("big", api.OutageFailing).Step.Action)
		w.east.Recover("big")
		finish()
		time.Sleep(3 * time.Minute)
		w.expectMessages(w.Alerts, 1, string(words.Lift))
		w.expectMessages(w.Chat, 1, "SEV-2: big is back")
		w.run("lift c-1 --reason back")
		awaitReports()
		w.expectMessages(w.Pager, 1, "pagerduty.trigger")
		if k := fetch(w, ops.Call(ops.GetTriageCase, "t-1")); k.IsOpen() {
			t.Error("the case has not closed itself")
		}
	})
}
