package outages

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/order"
)

const (
	withFallback = `name: big, upstream: east, fallback: small, on_failing: fallback
		name: small, upstream: west`

	flex = `,"service_tier":"flex"`
)

var (
	stalls     = sim.Behavior{Pause: time.Hour}
	staysEmpty = sim.Behavior{IsEmpty: true}
)

// useOneOrganization replaces the keys by some of acme.
func (w *world) useOneOrganization(keys int) {
	w.keys = nil
	for range keys {
		w.keys = append(w.keys, w.CreateKey("acme"))
	}
}

func (w *world) countErrors() int64 { return fetch(w, ops.Call(ops.ListModels)).Recent.Failed }

// expectPage checks that big has an outage with a text, and that someone was paged.
func (w *world) expectPage(state, text string) {
	w.t.Helper()
	if says := w.readOutage("big", state).Says; !strings.Contains(says, text) {
		w.t.Errorf("the outage lacks %q: %s", text, says)
	}
	if !hasGot(w.Pager, "big is failing") {
		w.t.Error("nobody was paged")
	}
}

// expectTrouble checks the outcome and the trouble in the record of the latest request.
func (w *world) expectTrouble(outcome, trouble string) {
	w.t.Helper()
	latest := fetch(w, ops.Call(ops.ListRequests)).Requests[0]
	if latest.Outcome != outcome || latest.Trouble != trouble {
		w.t.Errorf("the record has the outcome %q and the trouble %q, want %q and %q", latest.Outcome, latest.Trouble, outcome, trouble)
	}
}

// countReceived returns how many requests a provider has got.
func countReceived(provider *sim.Sim) int {
	return slicesx.Count(provider.Requests(), func(r sim.Request) bool { return strings.Contains(string(r.Body), "sim: ") })
}

func TestWorseOff_CallersWithShortTimeouts(t *testing.T) {
	for patience, isOutage := range map[time.Duration]bool{9 * time.Second: false, 10 * time.Second: true, 25 * time.Second: true} {
		t.Run(patience.String(), func(t *testing.T) {
			play(t, withFallback, func(t *testing.T, w *world) {
				r := chat("big")
				w.expect(200, 30, r)
				w.east.Hang("big")
				r.patience = patience
				w.expect(0, 30, r)
				if !isOutage {
					w.expectNoCase()
					w.expectTrouble(order.OutcomeClientGone, "")
					return
				}
				w.expectPage(api.OutageFailing, "sent no response to 30 of 30 requests")
				w.expectTrouble(order.OutcomeClientGone, order.TroubleStalled)
				if got := w.countErrors(); got != 30 {
					t.Errorf("the status counts %d errors, want 30", got)
				}
			})
		})
	}
}

func TestWorseOff_StreamsThatStallAfterAWord(t *testing.T) {
	play(t, withFallback, func(t *testing.T, w *world) {
		r := chat("big", streamed)
		w.expect(200, 30, r)
		w.east.Misbehave("big", stalls)
		r.patience = 2 * time.Minute
		finish := w.begin(30, r)
		time.Sleep(40 * time.Second)
		w.expectPage(api.OutageFailing, "stalled on 30 of 30 requests")
		if got := w.countErrors(); got != 30 {
			t.Errorf("while the streams stall, the status counts %d errors, want 30", got)
		}
		finish()
		awaitReports()
		w.expectTrouble(order.OutcomeClientGone, order.TroubleStalled)
		w.east.Recover("big")
		w.expect(200, 12, r)
		if k := fetch(w, ops.Call(ops.GetTriageCase, "t-1")); k.Outage.State != api.OutageRecovered {
			t.Errorf("after streams work again, the outage is %s", k.Outage.State)
		}
	})
}

func TestWorseOff_SlowButSteadyStreamsAreServed(t *testing.T) {
	play(t, withFallback, func(t *testing.T, w *world) {
		r := chat("big", streamed)
		w.expect(200, 30, r)
		r.body = strings.Replace(r.body, "tokens=2", "tokens=100 interval=8s", 1)
		r.patience = 90 * time.Second
		w.expect(0, 30, r)
		w.expectNoCase()
		w.expectTrouble(order.OutcomeClientGone, "")
	})
}

func TestWorseOff_EmptyResponsesMoveOnceNearlyAllAreEmpty(t *testing.T) {
	streamedResponse := respond("big")
	streamedResponse.body = strings.Replace(streamedResponse.body, "{", `{"stream":true,`, 1)
	requests := map[string]request{"chat": chat("big"), "stream": chat("big", streamed), "response": respond("big"), "streamed response": streamedResponse}
	for name, r := range requests {
		t.Run(name, func(t *testing.T) {
			play(t, withFallback, func(t *testing.T, w *world) {
				w.expect(200, 30, r)
				w.east.Misbehave("big", staysEmpty)
				w.expect(200, 34, r) // Each of the two gateways has now seen 17.
				w.expectPage(api.OutageFailing, "returned an empty response to 34 of 34 requests")
				w.expectTrouble(order.OutcomeServed, order.TroubleEmpty)
				if got := countReceived(w.west); got != 0 {
					t.Errorf("%d requests have moved too early", got)
				}
				w.expect(200, 60, r)
				w.readOutage("big", api.OutageFailedOver)
				w.expectTrouble(order.OutcomeFallback, "")
				w.east.Recover("big")
				w.expect(200, 12, r)
				if got := countReceived(w.west); got != 60 {
					t.Errorf("%d requests have moved, want the 60 whose responses were empty", got)
				}
			})
		})
	}
}

func TestWorseOff_SomeEmptyResponsesAreGenuine(t *testing.T) {
	play(t, withFallback, func(t *testing.T, w *world) {
		w.expect(200, 30, chat("big"))
		w.east.Misbehave("big", sim.Behavior{IsEmpty: true, Share: 0.05})
		w.expect(200, 200, chat("big"))
		w.east.Recover("big")
		oneKey := chat("big")
		oneKey.body = strings.Replace(oneKey.body, "tokens=2", "tokens=0", 1)
		oneKey.onlyKey = w.keys[0]
		w.expect(200, 60, oneKey)
		w.expectTrouble(order.OutcomeServed, order.TroubleEmpty)
		w.expectNoCase()
		if got := countReceived(w.west); got != 0 {
			t.Errorf("%d requests have moved", got)
		}
	})
}

func TestWorseOff_RejectionsOfOneOrganization(t *testing.T) {
	play(t, withFallback, func(t *testing.T, w *world) {
		w.useOneOrganization(3)
		w.expect(200, 30, chat("big"))
		w.east.Fail("big", unknownError)
		w.expect(400, 60, chat("big"))
		w.expectPage(api.OutageFailing, "returned status 400 (code region_closed) to 60 of 60 requests")
	})
}

func TestWorseOff_ALoneKeysRejectionsPageOnlyIfItGetsWorse(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.useOneOrganization(1)
		w.expect(200, 30, chat("big"))
		w.east.Fail("big", unknownError)
		w.expect(400, 30, chat("big"))
		outage := w.readOutage("big", api.OutageFailing)
		if !strings.Contains(outage.Says, "its own requests may have changed") || !hasGot(w.Chat, "big is failing") || len(w.Pager.Taken()) > 0 {
			t.Fatalf("want a message in the chat and no page, but the pager has %d events: %s", len(w.Pager.Taken()), outage.Says)
		}
		w.east.Fail("big", sim.Overloaded)
		w.expect(503, 40, chat("big"))
		w.expectPage(api.OutageFailing, "big is failing")
		if cases := fetch(w, ops.Call(ops.ListCases)).Cases; len(cases) != 1 {
			t.Errorf("there are %d cases, want 1", len(cases))
		}
	})
}

func TestWorseOff_OneKindOfRequestAmongManyOthers(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.expect(200, 30, chat("big", streamed))
		w.east.Misbehave("big", sim.Behavior{Failure: sim.Overloaded, OnlyStreamed: true})
		for range 3 {
			go func() { w.begin(40, chat("big"))() }()
		}
		w.expect(503, 30, chat("big", streamed))
		w.expectPage(api.OutageFailing, "30 of 30 streamed requests on the route openai.chat")
	})
}

func TestFlex_OpensNoOutageAndMovesNoOtherRequest(t *testing.T) {
	for name, behavior := range map[string]sim.Behavior{
		"429":  {Tier: "flex", Failure: sim.Failure{Status: 429, Body: `{"error":{"code":"flex_unavailable","message":"No capacity."}}`}},
		"503":  {Tier: "flex", Failure: sim.Overloaded},
		"slow": {Tier: "flex", Delay: 70 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, withFallback, func(t *testing.T, w *world) {
				w.expect(200, 6, chat("big"))
				w.east.Misbehave("big", behavior)
				w.begin(240, chat("big", flex))()
				moved := countReceived(w.west)
				w.expect(200, 24, chat("big"))
				w.expectNoCase()
				if got := countReceived(w.west) - moved; got != 0 {
					t.Errorf("%d standard requests went to the fallback", got)
				}
			})
		})
	}
}

func TestFlex_IsComparedWithItsOwnPast(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.expect(200, 30, chat("big", flex))
		w.east.Misbehave("big", sim.Behavior{Tier: "flex", Failure: sim.Overloaded})
		w.expect(503, 120, chat("big", flex))
		w.expectNoCase()
		w.expect(503, 60, chat("big", flex))
		if !hasGot(w.Chat, "best-effort tier") || len(w.Pager.Taken()) > 0 || strings.Contains(w.run("status"), "andon failover") {
			t.Errorf("want a message in the chat, and neither a page nor a failover:\n%s", w.run("status"))
		}
	})
}

// measureKeepAlives returns for how long a stream gets any bytes.
func (w *world) measureKeepAlives(r request, limit time.Duration) (last time.Duration) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(w.t.Context(), limit)
	defer cancel()
	response, err := w.SendRequest(ctx, w.keys[0], r.path, r.body)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	for {
		if _, err := io.ReadFull(response.Body, make([]byte, 1)); err != nil {
			return last
		}
		last = time.Since(began)
	}
}

func TestKeepAlives_StopSoThatTheCallersTimeoutWorks(t *testing.T) {
	const interval = 15 * time.Second
	for limit, otherStreams := range map[time.Duration]int{10 * time.Minute: 0, time.Minute: 30} {
		t.Run(limit.String(), func(t *testing.T) {
			play(t, twoRegions, func(t *testing.T, w *world) {
				r := chat("big", streamed)
				w.expect(200, 30, r)
				w.east.Misbehave("big", stalls)
				finish := w.begin(otherStreams, r)
				if last := w.measureKeepAlives(r, 12*time.Minute); last > limit || last < limit-2*interval {
					t.Errorf("the last keep-alive came after %s", last)
				}
				finish()
			})
		})
	}
}
