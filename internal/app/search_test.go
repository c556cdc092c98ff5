package app

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops/kinds"
	"andon/order"
)

// searchResult is a record with what the console's search shows for its ID.
type searchResult struct {
	id   string
	says string
	at   string // where the result leads; "" if it shows a command instead
}

// createOneOfEachKind creates a record of every kind. It also returns the tokens of the team, by name.
func (in *installation) createOneOfEachKind() (map[*kinds.Kind]searchResult, map[string]string) {
	in.t.Helper()
	tokens := in.team(listInitechAsPeer, map[string]string{"responder-1": "responder"})
	post := func(path, body string) {
		in.t.Helper()
		in.command(in.a.OperatorToken, "POST", path, body, nil)
	}
	post("/signals", `{"type":"misuse","source":"billing","severity":"SEV-4","title":"More calls than usual",
		"subject":{"orgs":["globex"]}}`)
	in.makeOldEnoughToMute("misuse", "billing")
	post("/mutes", `{"case":"t-1","for":"2h","reason":"a load test"}`)
	post("/incidents", `{"title":"Wrong doses","subject":{"models":["sim-small"]},"harm":[{"harm":"serious_health","status":"suspected"}]}`)
	post("/incidents/i-1/regimes/eu-ai-act", `{"answer":"yes","reason":"people were harmed"}`)
	var withTask api.Incident
	in.command(in.a.OperatorToken, "POST", "/incidents/i-1/tasks", `{"text":"Call the provider"}`, &withTask)
	task := withTask.Tasks[len(withTask.Tasks)-1].ID
	post("/evidence", `{"incident":"i-1","reason":"before the fix"}`)
	in.addCase()
	post("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"incident":"i-1","reason":"an overdose"}`)
	post("/corrections/c-1/lift", `{"reason":"it is fixed"}`)
	post("/decisions", `{"question":"Does the stop stay?","incident":"i-1","within":"1h","options":[{"title":"Lift it","lift":["c-1"]},{"title":"Keep it"}]}`)
	post("/notices", `{"to":["globex-desk"],"incident":"i-1","hold":true,"text":"We are looking into it."}`)
	post("/runs", `{"incident":"i-1","reason":"to find the cause","inline":{"name":"cause","exit":["the cause is known"],
		"steps":[{"name":"ask","task":{"do":"Ask the provider."}}]}}`)
	post("/corrections", `{"kind":"capability","params":{"clamp":{"output_tokens":500}},"scope":{"orgs":["globex"]},"reason":"long answers"}`)
	post("/restorations", `{"corrections":["c-2"],"reason":"answers are short again","steps":[{"share":1,"soak":"1h"}]}`)
	post("/legal-orders", `{"issuer":"Example Authority","basis":"Act","deadline":"2020-01-15T12:00:00Z","scope":{"orgs":["initech"]},"text":"Block them."}`)
	post("/custody", `{"level":"L5","models":["sim-small"],"reason":"an exercise in sealing","legal_basis":"Act","exercise":true}`)
	post("/customer-contacts", `{"org":"example-shop","email":"desk@shop.example"}`)
	post("/concerns", `{"topic":"process","text":"Nobody reviews the stops."}`)
	in.writes(core.Draft{Kind: entry.TypeJoinToken, Body: entry.JoinBody{ // The API issues join tokens only over TLS.
		ID:        "jt-1",
		Gateway:   "remote",
		Hash:      strings.Repeat("0", 64),
		ExpiresAt: time.Now().Add(time.Hour).UTC(),
	}})
	in.command(tokens["lead-1"], "POST", "/tokens", `{"name":"pager","roles":["commander"],"scopes":["correction.read"],"expires_in":"1h"}`, nil)
	in.visitor(in.a.control.LocalLink("lead-1", false))
	in.pastDrills()
	in.postToInbox(http.StatusNoContent, in.signAsInitech(newAdvisory("Prompt leak", "Seen since Monday.")))

	header, _ := in.expect("a request", http.StatusOK, in.d.CallerKey, "sim-large")
	request := header.Get("Andon-Request-Id")
	in.recorded("who="+request, 1)
	in.sendPublicReport(request)
	var reports api.ReportList
	in.command(in.a.OperatorToken, "GET", "/reports", "", &reports)
	report := reports.Reports[0].ID
	_, appeal := in.sendAppeal(request, "a mistake")
	signal := in.awaitSignalFromGateway()
	emergency := in.sendEmergencyBlock()
	var deployed api.RecentChange
	in.command(in.a.OperatorToken, "POST", "/changes", `{"says":"Deployed 4.2"}`, &deployed)

	return map[*kinds.Kind]searchResult{
		kinds.Correction:          {"c-1", "c-1: an overdose", "/corrections/c-1"},
		kinds.EmergencyCorrection: {emergency, emergency + ": no control plane", "/corrections/" + emergency},
		kinds.Approval:            {"a-1", "a-1: ", "/approvals/a-1"},
		kinds.Review:              {"v-1", "v-1: ", "/reviews#review-v-1"},
		kinds.Incident:            {"i-1", "i-1: Wrong doses", "/incidents/i-1"},
		kinds.Decision:            {"d-1", "d-1: Does the stop stay?", "/decisions/d-1"},
		kinds.Evidence:            {"e-1", "e-1: before the fix", "/incidents/i-1/details#files"},
		kinds.Signal:              {"s-1", "s-1: More calls than usual", "/triage/t-1#signals"},
		kinds.GatewaySignal:       {signal, "andon signals show " + signal, ""},
		kinds.TriageCase:          {"t-1", "t-1: More calls than usual", "/triage/t-1"},
		kinds.Mute:                {"m-1", "m-1: ", "/mutes#m-1"},
		kinds.Report:              {report, report + ": harmful-output", "/reports?report=" + report},
		kinds.Appeal:              {appeal.ID, appeal.ID + ": a mistake", "/appeals#" + appeal.ID},
		kinds.Notice:              {"n-1", "n-1: ", "/notices/n-1"},
		kinds.CustomerContact:     {"cc-1", "cc-1: example-shop", "/settings/contacts#cc-1"},
		kinds.Filing:              {"f-1", "f-1: ", "/filings/f-1"},
		kinds.Bundle:              {"x-1", "x-1: Prompt leak", "/peers/bundles/x-1"},
		kinds.LegalOrder:          {"lo-1", "lo-1: Example Authority", ""},
		kinds.Custody:             {"case-1", "case-1: an exercise in sealing", ""},
		kinds.Run:                 {"r-1", "r-1: to find the cause", "/runs/r-1"},
		kinds.Drill:               {"dr-1", "dr-1: ", "/drills/dr-1"},
		kinds.Eval:                {"ev-1", "ev-1: ", "/incidents/i-1/evals#ev-1"},
		kinds.Restoration:         {"rs-1", "rs-1: ", "/restorations/rs-1"},
		kinds.APIKey:              {"k-1", "API key k-1", "/requests?since=24h&who=k-1"},
		kinds.Concern:             {"k-1", "k-1: process", ""},
		kinds.Task:                {task, task + ": Call the provider", "/incidents/i-1/details#tasks"},
		kinds.Operator:            {"op-1", "op-1: " + firstOperator, "/settings/operators"},
		kinds.APIToken:            {"t-1", "t-1: pager", ""},
		kinds.LoginSession:        {"s-1", "s-1: lead-1", ""},
		kinds.JoinToken:           {"jt-1", "jt-1: remote", ""},
		kinds.Change:              {deployed.ID, deployed.ID + ": Deployed 4.2", "/changes/" + deployed.ID},
		kinds.Request:             {request, request, "/requests/" + request},
	}, tokens
}

// awaitSignalFromGateway makes a filter match, and returns the ID of the gateway's signal about that.
func (in *installation) awaitSignalFromGateway() string {
	in.t.Helper()
	in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"capability","mode":"shadow","scope":{"models":["sim-large"]},"reason":"a leak",
		"params":{"filter":{"direction":"input","detector":"patterns","patterns":["project zebra"],"action":"block"}}}`, nil)
	in.sendPromptAs(in.d.CallerKey, "bob", "project zebra", false)
	var list api.SignalList
	in.eventually("the gateway reports the match", func() bool {
		in.command(in.a.OperatorToken, "GET", "/signals?type=filter.matched", "", &list)
		return len(list.Signals) > 0
	})
	return list.Signals[0].ID
}

// sendEmergencyBlock sends an emergency order to the gateway, and returns the ID of its correction once the control
// plane has that.
func (in *installation) sendEmergencyBlock() string {
	in.t.Helper()
	key, err := order.LoadOrCreate(in.a.cfg.Layout().EmergencyKey())
	if err != nil {
		in.t.Fatal(err)
	}
	emergency, err := order.NewEmergency("a test", time.Now(), time.Hour, correction.Correction{
		Kind:   correction.Access,
		Params: correction.Params{Mode: "block"},
		Scope:  correction.Scope{Orgs: []string{"initech"}},
		Reason: "no control plane",
	})
	if err != nil {
		in.t.Fatal(err)
	}
	signed, err := order.Sign(emergency, key)
	if err != nil {
		in.t.Fatal(err)
	}
	if status, _, answer := in.do("POST", in.a.AdminURL()+"/emergency", "", string(signed)); status >= http.StatusBadRequest {
		in.t.Fatal(status, answer)
	}
	id := emergency.Corrections[0].ID
	in.awaitText("/corrections", id)
	return id
}

// finds checks that the search shows a result, and that the result leads to a page or names a command.
func (v *visitor) finds(want searchResult) error {
	v.t.Helper()
	v.opens("/find?q=" + strings.ToUpper(want.id))
	for _, item := range elements(v.main(), "li") {
		if !strings.Contains(textOf(item), want.says) {
			continue
		}
		links := elements(item, "a")
		if want.at == "" && len(links) == 0 && strings.Contains(textOf(item), "run andon ") {
			return nil
		}
		if len(links) == 1 && attr(links[0], "href") == want.at {
			return v.reaches(want.at)
		}
	}
	return fmt.Errorf("no result is %+v: %s", want, textOf(v.main()))
}

// reaches checks that an address has a page, and that the page has the address's anchor.
func (v *visitor) reaches(address string) error {
	v.t.Helper()
	if v.opens(address).status != http.StatusOK {
		return fmt.Errorf("%s has the status %d", address, v.status)
	}
	_, anchor, hasAnchor := strings.Cut(address, "#")
	if !hasAnchor {
		return nil
	}
	for node := range v.main().Descendants() {
		if attr(node, "id") == anchor {
			return nil
		}
	}
	return fmt.Errorf("the page lacks the anchor of %s", address)
}

func TestSearch_FindsEveryKindOfRecord(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		records, _ := in.createOneOfEachKind()
		administrator := in.visitor(in.a.control.LocalLink(firstOperator, false))
		for _, kind := range kinds.All {
			want, ok := records[kind]
			if !ok {
				t.Errorf("createOneOfEachKind must create a %s", kind.Name)
			} else if err := administrator.finds(want); err != nil {
				t.Errorf("%s: %v", kind.Name, err)
			}
		}

		// The search asks the API as the reader, so roles, owners and need-to-know apply.
		owner := in.visitor(in.a.control.LocalLink("lead-1", false))
		for _, kind := range []*kinds.Kind{kinds.APIToken, kinds.LoginSession} {
			if err := owner.finds(records[kind]); err != nil {
				t.Errorf("%s, for its owner: %v", kind.Name, err)
			}
		}
		viewer := in.colleague("viewer-1", "viewer")
		for _, kind := range []*kinds.Kind{kinds.Incident, kinds.Task, kinds.Concern, kinds.APIToken, kinds.Request} {
			viewer.opens("/find?q=" + records[kind].id).reads("Search").misses(records[kind].says)
		}
		responder := in.visitor(in.a.control.LocalLink("responder-1", false))
		responder.opens("/find?q=i-1").reads("Wrong doses")
		in.command(in.a.OperatorToken, "POST", "/incidents/i-1/marking", `{"marking":{"tlp":"RED","need_to_know":{"roles":["auditor"]}},"reason":"it is sensitive"}`, nil)
		responder.opens("/find?q=i-1").misses("Wrong doses")
		responder.opens("/find?q=" + records[kinds.Task].id).misses("Call the provider")
	})
}
