package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
	"andon/order"
)

// expectToHaveRead checks that a destination's messages have all wanted texts, and none of the secret ones.
func (r *received) expectToHaveRead(t *testing.T, wanted []string, secrets ...string) {
	t.Helper()
	time.Sleep(10 * time.Second)
	all := fmt.Sprint(slicesx.Map(r.Taken(), func(m sink.Request) string { return string(m.Payload) }))
	for _, text := range slices.Concat(wanted, secrets) {
		if strings.Contains(all, text) != slices.Contains(wanted, text) {
			t.Errorf("%s is wrong about %q: %s", r.Name, text, all)
		}
	}
}

func TestNews_EveryChatAndPagerHidesAMarkedIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		tokens := w.rules(liftRules(authority.Stay), nil)
		pager := w.addDestination(api.AlertPagerDuty, true)
		late := w.addDestination(api.AlertTeams, true)
		must(t, late.Answer(sink.Answer{Status: 503}))
		w.open(`{"title":"Project Zebra leaks","severity":"SEV-1"}`)
		pager.expectToHaveRead(t, []string{"Project Zebra leaks"})
		w.step("i-1/marking", `{"marking":{"need_to_know":{"roles":["administrator","commander","approver"]}},"reason":"unreleased"}`)
		must(t, late.Answer(sink.Answer{}))

		chat := w.addDestination(api.AlertSlack, true)
		secondPager := w.addDestination(api.AlertPagerDuty, false)
		w.open(`{"title":"Zebra again","severity":"SEV-1","marking":{"tlp":"RED","need_to_know":{"operators":["op-1"]}}}`)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"incident":"i-1","reason":"r"}`)
		w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
		w.good(tokens["com"], "POST", "/corrections/c-1/lift?break_glass=true", `{"reason":"cannot wait"}`, nil)
		time.Sleep(time.Minute)
		for _, r := range []*received{chat, late, secondPager} {
			r.expectToHaveRead(t, []string{"confidential news"}, "Zebra", "sim-large", "was opened", "needs approval")
		}
		secondPager.expectToHaveRead(t, []string{`"incident:i-2"`, `"critical"`})
	})
}

func TestNews_TitlesAndLawsAreDetails(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.listRegimes("eu-gpai-code")
		plain := w.addDestination(api.AlertSlack, false)
		detailed := w.addDestination(api.AlertSlack, true)
		webhook := w.addDestination(api.AlertWebhook, true)
		w.open(`{"title":"Project Zebra leaks","severity":"SEV-1","harm":[{"harm":"cyber_breach"}]}`)
		law := w.expectFiling("f-1", "draft").Law
		detailed.expectToHaveRead(t, []string{"Title: Project Zebra leaks", "report on incident i-1 under " + law})
		plain.expectToHaveRead(t, []string{"report on incident i-1."}, "Zebra", law)
		webhook.expectToHaveRead(t, []string{"filing:f-1"}, "Zebra", law)
	})
}

func TestNews_AStopThatWillLapseNamesItsDeadline(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newSlackWorld(t)
		administrators := []authority.Role{authority.Administrator}
		w.rules([]authority.Rule{
			{Name: "lapses", Acts: []authority.Act{authority.Tighten}, Roles: administrators, Approvals: 1, Within: anHour, Then: authority.Lapse},
			{Name: "rest", Acts: []authority.Act{authority.Loosen, authority.ApplyPlan}, Roles: administrators},
		}, nil)
		chat := w.addDestination(api.AlertTeams, false)
		w.receiveSignals(1, dropSignal("run-17"))
		w.click(sink.SlackWorkspace, sink.SlackUser, w.awaitButton("Stop this agent"))
		message := w.awaitText("applied stop c-1")
		deadline := w.get("c-1").Ratification.Until.UTC().Format(time.RFC3339) + ". Otherwise it lapses"
		if !strings.Contains(string(message.Blocks), deadline) {
			t.Errorf("the case's message lacks the deadline: %s", message.Blocks)
		}
		w.clock.advance(15 * time.Second)
		chat.expectToHaveRead(t, []string{") needs confirmation from 1 other operator", deadline})
	})
}

func TestNews_ACrashingGatewayPagesUntilItIsStable(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		pager := w.addDestination(api.AlertPagerDuty, false)
		wakeUpsBefore := pager.PagerDuty.CountWakeUps()
		expectOpen := func(want int) {
			t.Helper()
			time.Sleep(3 * time.Second)
			var overview api.Overview
			w.ok(200, "GET", "/overview", "", &overview)
			listed := slicesx.Count(overview.Waiting, func(item api.WaitingItem) bool { return item.Kind == "crashing" })
			if listed != want || len(pager.PagerDuty.ListOpen()) != want {
				t.Errorf("want %d problems, but the status has %d, and PagerDuty has: %s", want, listed, pager.PagerDuty.String())
			}
		}
		for boot, step := range []struct{ crashes, open int }{{0, 0}, {0, 0}, {0, 0}, {2, 0}, {3, 1}, {4, 1}, {1, 1}} {
			w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: fmt.Sprint(boot), Crashes: step.crashes})
			expectOpen(step.open)
		}
		w.restart()
		expectOpen(1)
		w.c.fleet.Heartbeat(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "stable"})
		expectOpen(0)
		if pager.PagerDuty.CountWakeUps() != wakeUpsBefore+1 {
			t.Errorf("the crashes should wake someone once: %s", pager.PagerDuty.String())
		}
	})
}

func TestNews_AnExpiryIsNotCalledResolvedInAChat(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		chat := w.addDestination(api.AlertSlack, false)
		webhook := w.addDestination(api.AlertWebhook, false)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"1h","reason":"r"}`)
		for _, step := range []time.Duration{50 * time.Minute, 15 * time.Minute, time.Minute} {
			w.clock.advance(step)
			time.Sleep(time.Minute)
		}
		chat.expectToHaveRead(t, []string{"expires at", "has ended"}, "Resolved: Correction")
		webhook.expectToHaveRead(t, []string{"has ended", "Resolved: Correction c-1 has expired"})
	})
}
