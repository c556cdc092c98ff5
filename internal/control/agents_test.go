package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func (g *gate) reportSessions(links ...order.SessionLink) {
	g.w.t.Helper()
	_, err := g.bus.Request(g.w.t.Context(), order.SubjectSessions, core.Body(order.SessionLinks{Gateway: g.name, Links: links}))
	must(g.w.t, err)
}

// recordsSessions makes a gateway answer with those of the totals that it is asked for.
func (g *gate) recordsSessions(totals ...order.SessionTotal) {
	g.recorder(func(ask *order.RequestsAsk) *order.Requests {
		answer := &order.Requests{Gateway: g.name, Sessions: &order.SessionTotals{}}
		for _, total := range totals {
			if ask.Sessions != nil && slices.Contains(ask.Sessions.IDs, total.ID) {
				answer.Sessions.Sessions = append(answer.Sessions.Sessions, total)
			}
		}
		return answer
	}, noTraffic)
}

func TestAgents_AddUpGatewaysAndSubsessions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const derived = "auto-0123456789ab"
		w := newWorld(t, nil)
		total := func(org, id string, matched int64) order.SessionTotal {
			return order.SessionTotal{Org: org, ID: id, Last: time.Now(), Steps: 10, Spend: 1.5, Tools: []order.ToolTotal{{Name: "bash", Calls: 4, Matched: matched}}}
		}
		first := w.gate("gw-1", true)
		first.recordsSessions(total("acme", "run-17", 1), total("globex", "run-17", 3), total("acme", derived, 0))
		w.gate("gw-2", true).recordsSessions(total("acme", "run-17", 1), total("acme", "helper", 0))
		first.reportSessions(
			order.SessionLink{Org: "acme", ID: "run-17"},
			order.SessionLink{Org: "acme", ID: "helper", Parent: "run-17"},
			order.SessionLink{Org: "acme", ID: "resp_1", Parent: derived, Response: true},
		)
		describe := func(a api.Agent) string { return fmt.Sprint(a.ID, " ", a.Steps, " ", a.Spend, " ", a.Tools) }

		var list api.AgentList
		w.ok(200, "GET", "/agents", "", &list)
		if len(list.Agents) != 1 || describe(list.Agents[0]) != "run-17 30 4.5 [{bash 12 2 [] [] 0}]" {
			t.Errorf("the list has %+v", list.Agents)
		}
		if len(list.Missing) != 0 {
			t.Errorf("the list lacks %+v", list.Missing)
		}
		var tree api.AgentTree
		w.ok(200, "GET", "/agents/run-17", "", &tree)
		if len(tree.Sessions) != 2 || describe(tree.Sessions[0]) != describe(list.Agents[0]) || tree.Sessions[1].Steps != 10 || tree.TimelineTotal != 0 {
			t.Errorf("the tree is %+v", tree)
		}
		w.bad(404, "not_found", "GET", "/agents/auto-ffffffffffff", "")
	})
}

func TestAgents_OnlyRecordsKnowAFirstStep(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.gate("gw-1", true).recordsSessions(order.SessionTotal{Org: "acme", ID: "auto-0123456789ab", Key: "k-1", Last: time.Now(), Steps: 1})
		var tree api.AgentTree
		w.ok(200, "GET", "/agents/auto-0123456789ab", "", &tree)
		if s := tree.Sessions[0]; s.Steps != 1 || s.Key != "k-1" {
			t.Errorf("%+v", s)
		}
	})
}

func TestOverview_LeadsToADangerousSessionUntilItIsStopped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.NoDefaultCases = true })
		key := w.key(`{"org":"acme","attributes":["app=nightly-agent"]}`)
		w.gate("gw-1", true).reportSessions(
			order.SessionLink{Org: "acme", ID: "run-16", Key: key},
			order.SessionLink{Org: "acme", ID: "run-17", Key: key, Matched: "git"},
			order.SessionLink{Org: "acme", ID: "run-17", Key: key, Matched: "cloud"},
		)
		w.restart()
		items := w.waiting("agent")
		if len(items) != 1 || items[0].Do != "andon agents show run-17 --org acme" || !strings.Contains(items[0].Says, "nightly-agent made dangerous tool calls (cloud, git)") {
			t.Fatalf("%+v", items)
		}
		for correction, stops := range map[string]bool{
			`"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"],"orgs":["acme"]}`:   true,
			`"kind":"access","params":{"mode":"block"},"scope":{"keys":["` + key + `"]}`:              true,
			`"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"],"orgs":["globex"]}`: false,
			`"kind":"stop","params":{"level":"L1"},"scope":{"sessions":["run-17"]}`:                   false,
			`"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"]},"mode":"shadow"`:   false,
		} {
			made := w.create(`{` + correction + `,"reason":"test"}`)
			if items := w.waiting("agent"); (len(items) == 0) != stops {
				t.Errorf("under %s: %+v", correction, items)
			}
			w.ok(200, "POST", "/corrections/"+made.ID+"/lift", `{"reason":"test"}`, nil)
		}
	})
}

func TestOverview_NamesTheRulesOfASessionWithoutACase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.NoDefaultCases = true })
		w.gate("gw-1", true).reportSessions(
			order.SessionLink{Org: "acme", ID: "run-17", Matched: "cloud", Rule: "terraform destroy"},
			order.SessionLink{Org: "acme", ID: "run-17", Matched: "sql", Rule: "DROP TABLE"},
		)
		w.restart()
		if items := w.waiting("agent"); len(items) != 1 || !strings.Contains(items[0].Says, "called DROP TABLE and terraform destroy") {
			t.Errorf("%+v", items)
		}
	})
}

func TestSpendLimit_SaysWhatDoesNotCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		agent := w.key(`{"org":"acme","attributes":["app=nightly-agent"]}`)
		idle := w.key(`{"org":"acme"}`)
		w.gate("gw-1", true).recorder(func(ask *order.RequestsAsk) *order.Requests {
			rows := []order.UsageSum{{Name: agent, Outcomes: []int64{9}, Cost: 48, Priced: 9}}
			return &order.Requests{Gateway: "gw-1", Usage: &order.RecordedUsage{Rows: rows}}
		}, noTraffic)
		for key, want := range map[string]string{
			agent: "(nightly-agent) has already spent $48.00 in the last 24 hours. That does not count, so it can spend $40 more. To stop it now, run: andon block key=" + agent,
			idle:  "",
		} {
			limit := `{"kind":"rate","params":{"metric":"spend","amount":"40","window":"1d"},"scope":{"keys":["` + key + `"]},"reason":"test","accept_older":true}`
			got := ""
			for _, warning := range w.create(limit).Warnings {
				if warning.Code == "already_spent" {
					got = warning.Detail
				}
			}
			if !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: got %q, want %q", key, got, want)
			}
		}

		// A replacement keeps the amount already spent, so it must not say that the count starts at zero.
		limitOfAcme := func(amount, more string) string {
			return `{"kind":"rate","params":{"metric":"spend","amount":"` + amount + `","window":"1d"},"scope":{"orgs":["acme"]},"reason":"test","accept_older":true` + more + `}`
		}
		first := w.create(limitOfAcme("40", ""))
		if warnings := jsonText(first.Warnings); !strings.Contains(warnings, "already_spent") {
			t.Fatalf("the first limit: %s", warnings)
		}
		replacement := limitOfAcme("30", `,"instead_of":"`+first.ID+`"`)
		var preview api.Preview
		w.ok(200, "POST", "/corrections/preview", replacement, &preview)
		if warnings := jsonText(preview.Warnings) + jsonText(w.create(replacement).Warnings); strings.Contains(warnings, "already_spent") {
			t.Errorf("the replacement: %s", warnings)
		}
	})
}
