package console

import (
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/order"
)

func TestAgents_ListMarksPausedSessions(t *testing.T) {
	a := answers{
		"/overview": api.Overview{},
		"/agents":   api.AgentList{Agents: []api.Agent{{ID: "run-17", Org: "acme"}, {ID: "run-18", Org: "acme"}}},
		"/holds":    map[string][]order.Hold{"holds": {{ID: "h-1", Paused: true, Org: "acme", Session: "run-17"}}},
	}
	if count := strings.Count(a.markup(t, "/agents"), ">Paused<"); count != 1 {
		t.Errorf("%d sessions are marked as paused, want 1", count)
	}
}

func TestAgents_NamesStayText(t *testing.T) {
	const name = "<img src=x>\x1b[2J\u202e"
	agent := api.Agent{ID: name, Org: "acme", Key: "k-2", App: name, Steps: 3, Spend: 67, Tools: []order.ToolTotal{
		{Name: name, Calls: 83, Matched: 10, Patterns: []string{"cloud"}},
		{Name: "bash", Calls: 2, Unchecked: 1},
	}}
	agent.Rules = []order.RuleTotal{{Name: name, Calls: 1}}
	step := order.RecordedRequest{ID: "r-1", Session: name, Outcome: order.OutcomeServed, Tools: []order.CalledTool{{Name: name, Matched: []string{"cloud"}}}}
	a := answers{
		"/overview": api.Overview{},
		"/agents":   api.AgentList{Agents: []api.Agent{agent}, Total: 1},
		"/agents/x": api.AgentTree{Sessions: []api.Agent{agent}, Timeline: []order.RecordedRequest{step}, TimelineTotal: 1},
	}
	says(t, a.page(t, "/agents"), "$67.00", "85")
	says(t, a.page(t, "/agents/x"), "10 matched", "Matched cloud", "cloud patterns", "Stop session", "arguments of 1 call")
	for _, path := range []string{"/agents", "/agents/x"} {
		page := a.markup(t, path)
		if strings.Contains(page, "<img") || strings.ContainsAny(page, "\x1b\u202e") || !strings.Contains(page, "&lt;img") {
			t.Errorf("%s does not show the name as text: %s", path, page)
		}
	}
	if count := strings.Count(a.markup(t, "/agents/x"), "hold_tools="); count != 1 {
		t.Errorf("%d tools can be held, but only one has a name that a filter accepts", count)
	}
	for key, isHeld := range map[string]bool{"k-2": true, "k-3": false} {
		hold := correction.Correction{ID: "c-4", Kind: correction.Capability, Scope: correction.Scope{Keys: []string{key}}}
		hold.Params.Filter = correction.NewToolHold([]string{"bash"})
		a["/corrections"] = api.CorrectionList{Corrections: []api.Correction{{Correction: hold, State: "active"}}}
		page := a.page(t, "/agents/x")
		if strings.Contains(page, "Held by c-4") != isHeld || strings.Contains(page, "Hold every call") == isHeld {
			t.Errorf("with a hold for %s, the page says: %s", key, page)
		}
	}
}

func TestApprovals_HeldCallsComeFirstAndAreCounted(t *testing.T) {
	a := answers{
		"/overview":    api.Overview{},
		"/approvals":   api.ApprovalList{},
		"/corrections": api.CorrectionList{},
		"/holds":       api.HoldList{Holds: []order.Hold{{ID: "h-2", Correction: "c-1", Tool: "bash", Session: "run-17"}, {ID: "h-3", Correction: "c-1"}}},
	}
	held, rest, _ := strings.Cut(a.page(t, "/approvals"), "Approval requests")
	if !strings.Contains(held, "2 held requests") || strings.Count(held, "Reject and stop this agent") != 1 || rest == "" {
		t.Errorf("the page begins with: %s", held)
	}
	says(t, strings.Join(strings.Fields(tags.ReplaceAllString(a.wholePage(t, "/approvals"), " ")), " "), "Approvals 2")
}

func TestHolds_ARejectedSessionOffersAnIncidentForItsStop(t *testing.T) {
	for incident, isOffered := range map[string]bool{"": true, "i-1": false} {
		var stop api.Correction
		stop.Incident = incident
		stop.ID = "c-4"
		stop.Kind = correction.Stop
		stop.Scope.Sessions = []string{"run-17"}
		a := answers{
			"/overview":        api.Overview{},
			"/holds":           api.HoldList{},
			"/holds/h-1":       api.HoldStatus{ID: "h-1", Paused: true, Stop: "c-4", Decision: order.HoldRejected},
			"/corrections/c-4": stop,
			"/incidents":       map[string]any{"incidents": []map[string]string{{"id": "i-2", "title": "Deleted files"}}},
		}
		page := a.page(t, "/holds?decided=reject&hold=h-1")
		if strings.Contains(page, "Add to i-2") != isOffered || strings.Contains(page, "Create incident") != isOffered {
			t.Errorf("with the incident %q, the page says: %s", incident, page)
		}
	}
}

func TestHolds_OnlyPagesThatShowStepsAskForThem(t *testing.T) {
	paused := order.Hold{ID: "h-1", Paused: true, Org: "acme", Session: "run-17"}
	withSteps := paused
	withSteps.Steps = []order.HoldStep{{Kind: "user", Text: "delete the bucket", New: true}}
	agent := api.Agent{ID: "run-17", Org: "acme"}
	a := answers{ // Any other request for the holds fails.
		"/overview":         api.Overview{},
		"/agents":           api.AgentList{Agents: []api.Agent{agent}},
		"/agents/run-17":    api.AgentTree{Sessions: []api.Agent{agent}},
		"/holds?steps=none": api.HoldList{Holds: []order.Hold{paused}},
		"/holds?steps=h-1":  api.HoldList{Holds: []order.Hold{withSteps}},
	}
	says(t, a.page(t, "/holds?hold=h-1"), "delete the bucket")
	says(t, a.page(t, "/agents/run-17"), "delete the bucket")
	delete(a, "/holds?steps=h-1")
	says(t, a.page(t, "/agents"), "Paused")
	if page := a.page(t, "/agents/run-17"); !strings.Contains(page, "Review the steps") || strings.Contains(page, "Reject") {
		t.Errorf("without the steps, the page says: %s", page)
	}
}
