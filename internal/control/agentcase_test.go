package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/order"
)

func agentSignal(kind, session string, data map[string]string) order.GatewaySignal {
	return order.GatewaySignal{Type: kind, Source: "traffic", Count: 1, Org: "acme", Key: "k-1", Session: session, Request: "r-1", Data: data}
}

func loopSignal(session string) order.GatewaySignal {
	return agentSignal("session.loop", session, map[string]string{"cycle": "1"})
}

func dropSignal(session string) order.GatewaySignal {
	return agentSignal("session.dangerous", session, map[string]string{"rule": "DROP TABLE", "rule_kind": "named"})
}

// awaitCaseSignals waits until all cases together have a number of signals, and returns the cases, newest first.
func (w *world) awaitCaseSignals(count int) []api.TriageCase {
	w.t.Helper()
	var list api.TriageCaseList
	testx.WaitFor(w.t, fmt.Sprint("cases have ", count, " signals"), func() bool {
		list = api.TriageCaseList{}
		w.ok(200, "GET", "/cases", "", &list)
		total := 0
		for _, k := range list.Cases {
			total += k.Count
		}
		return total == count
	})
	return list.Cases
}

func (w *world) expectCase(id, severity, title, command string) {
	w.t.Helper()
	var k api.TriageCase
	w.ok(200, "GET", "/cases/"+id, "", &k)
	if string(k.Severity) != severity || k.Title != title || !strings.HasPrefix(k.Step.Action.Command(), command) {
		w.t.Errorf("case %s is %s %q with the step %s", id, k.Severity, k.Title, k.Step.Action.Command())
	}
}

func TestAgentCase_OneForASessionAndItsSubagents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const stop = "andon stop --session run-17 --org acme --reason 'runaway agent'"
		w := logWorld(t)
		w.gate("gw-1", true).reportSessions(
			order.SessionLink{Org: "acme", ID: "helper", Parent: "run-17"},
			order.SessionLink{Org: "acme", ID: "worker", Parent: "helper", Matched: "sql"},
		)
		w.receiveSignals(1, loopSignal("run-17"))
		w.awaitCaseSignals(1)
		w.expectCase("t-1", "SEV-4", "An agent of acme made the same tool call 10 times in a row", stop)

		w.restart()
		w.receiveSignals(2, dropSignal("worker"), agentSignal("session.runaway", "helper", map[string]string{"tool_calls": "500"}))
		if cases := w.awaitCaseSignals(3); len(cases) != 1 {
			t.Fatalf("the session has %d cases", len(cases))
		}
		w.expectCase("t-1", "SEV-3", "An agent of acme called DROP TABLE", stop)
		items := w.waiting("triage")
		if len(items) != 1 || items[0].Do != stop || !strings.Contains(items[0].Details, `session "run-17"`) || len(w.waiting("agent")) > 0 {
			t.Errorf("the overview has %+v and %+v", items, w.waiting("agent"))
		}
		var corrections api.CorrectionList
		w.ok(200, "GET", "/corrections", "", &corrections)
		if len(corrections.Corrections) > 0 {
			t.Errorf("nobody has asked for %+v", corrections.Corrections)
		}

		made := w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"],"orgs":["acme"]},"reason":"test"}`)
		w.expectCase("t-1", "SEV-3", "An agent of acme called DROP TABLE", "andon cases close t-1 true_positive")
		w.ok(200, "POST", "/corrections/"+made.ID+"/lift", `{"reason":"test"}`, nil)
		w.ok(200, "POST", "/cases/t-1/close", `{"reason":"benign"}`, nil)
		if items := w.waiting("agent"); len(items) > 0 {
			t.Errorf("after its case was closed, the session needs attention: %+v", items)
		}
	})
}

func TestAgentCase_Severities(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.receiveSignals(1,
			agentSignal("session.dangerous", "a", map[string]string{"rule": "HTTP DELETE", "rule_kind": "general"}),
			agentSignal("session.runaway", "auto-0123456789ab", map[string]string{"tool_calls": "600"}),
			dropSignal(""), dropSignal(""))
		w.awaitCaseSignals(4)
		w.expectCase("t-1", "SEV-4", "An agent of acme called HTTP DELETE", "andon stop --session a --org acme")
		w.expectCase("t-2", "SEV-4", "An agent of acme made 600 tool calls", "andon stop --session auto-0123456789ab --key k-1")
		w.expectCase("t-3", "SEV-3", "An agent of acme called DROP TABLE", "andon requests list r-1")
		w.ok(404, "GET", "/cases/t-4", "", nil)
	})
}

func TestAgentCase_AnIncidentStopsOnlyTheAgent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.receiveSignals(1, dropSignal("run-17"))
		w.awaitCaseSignals(1)
		var opened api.Incident
		w.ok(201, "POST", "/incidents", `{"title":"An agent dropped a table","severity":"SEV-3","cases":["t-1"]}`, &opened)
		var list api.IncidentList
		w.ok(200, "GET", "/incidents", "", &list)
		want := "andon stop --session run-17 --org acme --reason 'runaway agent' --incident " + opened.ID
		if opened.NextCommand != want || list.Incidents[0].NextCommand != want {
			t.Errorf("the next steps are %q and %q", opened.NextCommand, list.Incidents[0].NextCommand)
		}
		w.receiveSignals(2, loopSignal("run-17"))
		if cases := w.awaitCaseSignals(2); len(cases) != 1 {
			t.Errorf("the session has %d cases", len(cases))
		}
	})
}

func TestAgentCase_AFloodSharesOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const sessions = 2000
		w := logWorld(t)
		var flood []order.GatewaySignal
		for i := range sessions {
			flood = append(flood, loopSignal(fmt.Sprint("private-", i)))
		}
		w.receiveSignals(1, flood[:sessions/2]...)
		w.awaitCaseSignals(sessions / 2)
		w.restart()
		w.receiveSignals(2, flood[sessions/2:]...)
		if cases := w.awaitCaseSignals(sessions); len(cases) != 4 {
			t.Fatalf("the API key has %d cases", len(cases))
		}

		w.ok(200, "POST", "/cases/t-1/close", `{"reason":"benign"}`, nil)
		ofOtherKey := loopSignal("private-other")
		ofOtherKey.Key = "k-2"
		w.receiveSignals(3, dropSignal("private-1"), dropSignal("private-99"), ofOtherKey)
		if cases := w.awaitCaseSignals(sessions + 3); len(cases) != 5 {
			t.Fatalf("there are %d cases", len(cases))
		}
		w.expectCase("t-2", "SEV-3", "An agent of acme called DROP TABLE", "andon stop --session private-1 ")
		w.expectCase("t-4", "SEV-3", "More agents of acme need attention, and one called DROP TABLE", "andon agents list --key k-1")
		w.expectCase("t-5", "SEV-4", "An agent of acme made the same tool call 10 times in a row", "andon stop --session private-other ")

		entries := 0
		must(t, w.c.Cfg.Log.Read(t.Context(), 1, 1<<20, func(e ledger.Entry) error {
			entries++
			if strings.Contains(string(e.Body), "private-") {
				t.Errorf("the audit log has a session's ID: %s", e.Body)
			}
			return nil
		}))
		if entries < 5 || entries > 200 {
			t.Errorf("the audit log has %d entries", entries)
		}
	})
}

func TestOverview_ListsADangerousSessionOnlyWithoutCases(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for name, test := range map[string]struct {
			isOff bool
			want  int
		}{
			"usually":           {false, 0},
			"default cases off": {true, 1},
		} {
			w := newWorld(t, func(c *core.Config) { c.NoDefaultCases = test.isOff })
			g := w.gate("gw-1", true)
			g.reportSessions(order.SessionLink{Org: "acme", ID: "run-17", Matched: "git"})
			if items := w.waiting("agent"); len(items) != test.want {
				t.Errorf("%s: %+v", name, items)
			}
		}
	})
}

func TestAgentCase_ObserveModeStopsNoAgent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		g.reportSessions(order.SessionLink{Org: "acme", ID: "run-17"})
		w.receiveSignals(1, dropSignal("run-17"))
		w.awaitCaseSignals(1)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["run-17"],"orgs":["acme"]},"reason":"test"}`)
		awaitStep := func(isStopped bool, says string) {
			t.Helper()
			testx.WaitFor(t, "the case says "+says, func() bool {
				var k api.TriageCase
				w.ok(200, "GET", "/cases/t-1", "", &k)
				return k.Agents[0].Stopped == isStopped && strings.Contains(k.Step.Says, says)
			})
		}
		awaitStep(true, "the agent is stopped")
		g.beatAs(order.ModeObserve)
		awaitStep(false, "a stop has no effect in observe mode")
		w.gate("gw-2", true)
		awaitStep(true, "gateways in observe mode do not enforce the stop")
	})
}

func TestAgentCase_ASharedCaseSaysWhichSessionDidWhat(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := logWorld(t)
		w.receiveSignals(1, loopSignal("a"), loopSignal("b"), loopSignal("c"), loopSignal("d"), dropSignal("e"))
		w.awaitCaseSignals(5)
		w.receiveSignals(2, dropSignal("d"))
		w.awaitCaseSignals(6)
		var k api.TriageCase
		w.ok(200, "GET", "/cases/t-4", "", &k)
		want := []api.CaseAgent{
			{ID: "d", Org: "acme", Key: "k-1", Finding: "called DROP TABLE, and made the same tool call 10 times in a row"},
			{ID: "e", Org: "acme", Key: "k-1", Finding: "called DROP TABLE"},
		}
		if !slices.Equal(k.Agents, want) {
			t.Errorf("the shared case has %+v", k.Agents)
		}
	})
}
