package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/control/state"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestAlerts_Correction(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pager, login := newReceived(t, "pager"), newReceived(t, "login", "correction")
		w := timed(t, pager, login)
		in := func(d time.Duration) string { return w.clock.Now().Add(d).UTC().Format(time.RFC3339) }
		block := func(more string) {
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]},"reason":"zanzibar",` + more + `}`)
		}
		block(`"expires_at":"` + in(time.Hour) + `"`)
		block(`"mode":"shadow"`)
		block(`"starts_at":"` + in(time.Hour) + `","expires_at":"` + in(3*time.Hour) + `"`)
		block(`"starts_at":"` + in(time.Hour) + `"`)
		w.ok(200, "POST", "/corrections/c-4/lift", `{"reason":"it never began"}`, nil)
		w.ok(200, "POST", "/corrections/c-1/extend", `{"reason":"r","expires_at":"`+in(2*time.Hour)+`"}`, nil)
		w.ok(200, "POST", "/corrections/c-1/except", `{"reason":"r","except":{"orgs":["acme"]}}`, nil)
		w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
		for n := 4; n < 6; n++ {
			login.wait(t, n)
			w.clock.advance(2 * time.Hour)
		}
		login.wait(t, 6)
		w.open(`{"title":"t","marking":{"tlp":"RED","need_to_know":{"operators":["op-1"]}}}`)
		block(`"incident":"i-1"`)
		login.wait(t, 7)
		var got []string
		for _, q := range login.Taken() {
			d := payload(t, q).Data
			got = append(got, fmt.Sprint(d.Correction, " ", d.Change, " ", d.Scope.Users, d.Except != nil))
			if q.Type != "alert.correction" || d.Kind != "access" || strings.Contains(string(q.Payload), "zanzibar") {
				t.Errorf("%s", q.Payload)
			}
		}
		if !slices.Equal(got, []string{"c-1 began [u-1] false", "c-1 changed [u-1] false", "c-1 changed [u-1] true", "c-1 ended [u-1] true",
			"c-3 began [u-1] false", "c-3 ended [u-1] false", "c-5 began [[hidden]] false"}) {
			t.Errorf("%q", got)
		}
		w.create(stopLarge)
		testx.WaitFor(t, "the pager has the stop", func() bool { return strings.Contains(fmt.Sprint(pager.told(t)), "alert.pull") })
		if told := fmt.Sprint(pager.told(t)); strings.Contains(told, "alert.correction") {
			t.Errorf("an endpoint that did not list the event got it: %s", told)
		}
	})
}

func TestFailover_OutlastsRestartsAndSparesOlderGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := timed(t)
		beat := func(name string, failovers ...order.Failover) order.Lease {
			return w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: name, Models: []string{"a", "b"}, Failovers: failovers, Knows: &order.Knows{Failover: failovers != nil}})
		}
		expectOpen := func(want int) {
			t.Helper()
			beat("older")
			w.c.recordOnce(t.Context())
			w.c.View(func(s *state.State) {
				if got := len(s.Failovers.Open); got != want {
					t.Errorf("%d failovers are open, want %d", got, want)
				}
			})
		}
		f := order.Failover{Model: "a", Fallback: "b", Cause: order.CauseFailing}
		beat("newer", f)
		expectOpen(1)
		w.clock.advance(time.Minute)
		expectOpen(1)
		w.restart()
		expectOpen(1)
		w.clock.advance(time.Hour)
		expectOpen(0)
		w.bad(422, "unknown_model", "POST", "/models/c/retry", "")
		w.ok(200, "POST", "/models/a/retry", "", nil)
		if beat("older").Retries != nil || beat("newer", f).Retries["a"] == 0 {
			t.Error("only the gateway that can read retries must get them")
		}
	})
}
