package control

import (
	"cmp"
	"encoding/json/v2"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/overview"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/plan"
)

// waits returns the waiting item with this id.
func waits(t *testing.T, o *api.Overview, kind, id string) api.WaitingItem {
	t.Helper()
	for _, x := range o.Waiting {
		if x.Kind == kind && x.ID == id {
			return x
		}
	}
	t.Fatalf("no %s %s waits: %s", kind, id, jsonText(o.Waiting))
	return api.WaitingItem{}
}

// noCA is a finding about all control planes of these tests.
const noCA = "the certificate authority: This control plane runs without its own certificate authority, so there is none to manage."

// overviewWorld has a correction in force, a pending approval, two open incidents, of which
// one is only for ann, a disconnected gateway, and com on call.
func overviewWorld(t *testing.T) (*world, map[string]string) {
	w := clocked(t)
	tok := w.rules(house, func(p *plan.Plan) {
		team := p.Teams[0].Name
		p.Teams[0].Members, p.Teams[0].Roles = append(p.Teams[0].Members, "com"), authority.All.List()
		p.Rosters = []plan.Roster{{Name: "duty", Team: team, Role: authority.Commander, TimeZone: "UTC", Shifts: []plan.Shift{shift("daily", "00:00", "24:00", "com")}}}
	})
	w.gate("gw-1", true)
	w.open(`{"title":"leak","entry":"under_way","severity":"SEV-2"}`)
	w.open(`{"title":"zanzibar","entry":"under_way","severity":"SEV-1","marking":{"tlp":"RED","need_to_know":{"operators":["op-1"]}}}`)
	w.create(strings.Replace(stopLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
	w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"incident":"i-2","reason":"r"}`)
	w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
	w.clock.advance(time.Minute) // the lease of gw-1 expires
	return w, tok
}

func TestStatusWarnsIfPagesReachNoOne(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		w, _ := overviewWorld(t)
		if got := jsonText(w.waiting("alerts")); !strings.Contains(got, "cannot page com") || !strings.Contains(got, "control.alerts") {
			t.Error(got)
		}
	})
}

func TestOverview(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		w, tok := overviewWorld(t)
		var o api.Overview
		w.good(tok["ap1"], "GET", "/overview", "", &o)
		if len(o.Corrections) != 2 || o.Corrections[0].ID != "c-1" || o.Corrections[0].State != "active" || o.Revision != w.revision() || !slices.Equal(o.Unread, []string{noCA}) {
			t.Errorf("%s", jsonText(o))
		}
		if len(o.Points) != 1 || o.Points[0].Name != "gw-1" || o.Points[0].State != "stale" {
			t.Errorf("gateways: %s", jsonText(o.Points))
		}
		if !slices.Equal(o.OnCall, []string{"duty com"}) || len(o.Rosters) != 1 || !slices.Equal(o.Rosters[0].OnCall, []string{"com"}) {
			t.Errorf("on call: %v %s", o.OnCall, jsonText(o.Rosters))
		}
		a := waits(t, &o, "approval", "a-1")
		const lift = "lift c-1 (Model sim-large stopped)"
		if !a.Yours || a.Says != "Request a-1 needs your approval: "+lift || a.Effect != lift || a.Do != "andon approvals approve a-1" || a.Route != "POST /api/v1/approvals/a-1/approve" || a.Due.IsZero() {
			t.Errorf("%s", jsonText(a))
		}
		if len(o.Incidents) != 1 || o.Incidents[0].Step == nil {
			t.Fatalf("incidents: %s", jsonText(o.Incidents))
		}
		for _, action := range []*api.Action{a.Action, o.Incidents[0].Step.Action} {
			if got := jsonText(action); got != `{"verb":"approval.approve","id":"a-1"}` {
				t.Errorf("action: %s", got)
			}
		}
		r := waits(t, &o, "ratification", "c-1")
		if !r.Yours || r.Effect != "Model sim-large stopped; stays active until it is lifted" || r.Route != "POST /api/v1/corrections/c-1/ratify" {
			t.Errorf("%s", jsonText(r))
		}
		if len(o.Incidents) != 1 || o.Incidents[0].ID != "i-1" || o.Incidents[0].NextStep != "approval request a-1 is pending ("+lift+"): "+a.Do || o.Incidents[0].InForce != 1 {
			t.Errorf("incidents: %s", jsonText(o.Incidents))
		}
		if i := waits(t, &o, "incident", "i-1"); i.Yours || !strings.HasPrefix(i.Says, "SEV-2 incident i-1: \"leak\" (open, 1 active correction)") {
			t.Errorf("%s", jsonText(i))
		}

		// The listed routes work, and completed items are no longer listed.
		for _, who := range []string{"ap1", "ap2"} {
			method, path, _ := strings.Cut(a.Route, " ")
			w.good(tok[who], method, strings.TrimPrefix(path, apiRoot), `{"reason":"looked"}`, nil)
		}
		w.good(tok["ap1"], "GET", "/overview", "", &o)
		if len(o.Corrections) != 1 || slices.ContainsFunc(o.Waiting, func(x api.WaitingItem) bool { return x.Kind == "approval" }) {
			t.Errorf("after the lift: %s", jsonText(o))
		}
		w.bad(400, "invalid_query", "GET", "/overview?x=1", "")
	})
}

// TestOverviewShowsWhatTheSingleRoutesDo checks that the overview shows a viewer, and an
// operator without access to an incident, no more than the single routes do.
func TestOverviewShowsWhatTheSingleRoutesDo(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		w, tok := overviewWorld(t)
		var o api.Overview
		w.good(tok["ann"], "GET", "/overview", "", &o)
		if len(o.Incidents) != 2 || o.Corrections[1].Incident != "i-2" {
			t.Errorf("who may see all: %s", jsonText(o))
		}
		for _, who := range []string{"vie", "com"} {
			var o api.Overview
			w.good(tok[who], "GET", "/overview", "", &o)
			if text := jsonText(o); strings.Contains(text, "zanzibar") || strings.Contains(text, "i-2") {
				t.Errorf("%s sees the incident of others: %s", who, text)
			}
			if len(o.Corrections) != 2 || len(o.Points) != 1 || len(o.OnCall) != 1 {
				t.Errorf("%s: %s", who, jsonText(o))
			}
			if who == "com" {
				if a := waits(t, &o, "approval", "a-1"); a.Yours || a.Route != "GET /api/v1/approvals/a-1" {
					t.Errorf("who asked: %s", jsonText(a))
				}
				continue
			}
			w.fails("forbidden", tok[who], "GET", "/approvals", "")
			w.fails("forbidden", tok[who], "GET", "/incidents", "")
			if len(o.Incidents) != 0 || slices.ContainsFunc(o.Waiting, func(x api.WaitingItem) bool { return x.Kind == "approval" || x.Kind == "incident" }) {
				t.Errorf("a viewer sees %s", jsonText(o))
			}
		}
		// A machine's token sees what its scopes allow.
		var token api.Token
		w.good(tok["com"], "POST", "/tokens", `{"name":"ci","roles":["commander"],"scopes":["point.read","correction.read"],"expires_in":"1d"}`, &token)
		var few api.Overview
		w.good(token.Token, "GET", "/overview", "", &few)
		if len(few.Corrections) != 2 || len(few.OnCall) != 0 || len(few.Incidents) != 0 || slices.ContainsFunc(few.Waiting, func(x api.WaitingItem) bool { return x.Kind != "ratification" && x.Kind != "gateway" }) {
			t.Errorf("beyond its scopes: %s", jsonText(few))
		}
		w.good(tok["com"], "POST", "/tokens", `{"name":"co","roles":["commander"],"scopes":["point.read"],"expires_in":"1d"}`, &token)
		w.fails("forbidden", token.Token, "GET", "/overview", "")
	})
}

// known returns a function that reports whether "METHOD path" is a route of the API.
func known(table []core.Route) func(route string) bool {
	mux := http.NewServeMux()
	for _, rt := range table {
		mux.HandleFunc(rt.Method()+" "+rt.Path(), func(http.ResponseWriter, *http.Request) {})
	}
	return func(route string) bool {
		method, path, _ := strings.Cut(route, " ")
		r, err := http.NewRequest(method, "http://x"+path, nil)
		if err != nil {
			return false
		}
		_, pattern := mux.Handler(r)
		return strings.HasPrefix(pattern, method+" ")
	}
}

// TestWhatTheOverviewNamesIsThere creates waiting items of most kinds and checks that every
// route that the overview names for them exists.
func TestWhatTheOverviewNamesIsThere(t *testing.T) {
	now := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	answers := map[string]string{
		"/points": `{"revision":7,"trouble":"the disk is full","cluster":{"warning":"no standby"},"points":[{"name":"gw-1","state":"refused"}]}`,
		"/corrections": `{"corrections":[{"id":"c-1","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r","ratification":{"state":"pending","approvals":1,"until":"2026-11-20T13:00:00Z","then":"lapse"}},
			{"id":"c-2","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r","review_by":"2026-11-20T10:00:00Z"}]}`,
		"/corrections?lapsed=true": `{"corrections":[{"id":"c-3","state":"lifted","status":{"phase":"ended","lifted":true},"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r","created_by":"op-1","lifted_at":"2026-11-20T11:00:00Z"}]}`,
		"/whoami":                  `{"id":"op-1","roles":["administrator"]}`,
		"/ledger/witnesses":        `{"forks":[{"says":"two histories","said_by":["gw-1"]}]}`,
		"/holds":                   `{"holds":[{"id":"h-1","correction":"c-1","direction":"input","model":"m","until":"2026-11-20T12:01:00Z"}]}`,
		"/recovered": `{"restored_at":"2026-11-20T11:00:00Z","restored":"from a backup of noon","heard":"some","awaited":["gw-2"],"kept":[{"gateway":"gw-1","corrections":["c-9"]}],
			"recovered":[{"kind":"correction","id":"c-1","says":"s","gateway":"gw-1"}],"undone":[{"id":"c-1","links":["org=a"],"acknowledged":["key:k-1"]}]}`,
		"/approvals": `{"approvals":[{"id":"a-1","says":"x","until":"2026-11-20T13:00:00Z"},{"id":"a-2","says":"x","until":"2026-11-20T13:00:00Z","your_word":"no"},
			{"id":"a-3","says":"x","asked_by":"op-1","state":"declined","why":"not yet","ended_at":"2026-11-20T11:00:00Z"}]}`,
		"/reviews":   `{"reviews":[{"id":"v-1","says":"x","subject":"c-1","due":"2026-11-20T13:00:00Z"}]}`,
		"/custody":   `{"cases":[{"id":"case-1","state":"open","missing":["a","b"],"transfers":[{"id":"t-1","copy":"m-1","to":"op-1"}]}]}`,
		"/decisions": `{"decisions":[{"id":"d-1","question":"q","state":"open","default":"wait"}]}`,
		"/runs": `{"pending":[{"run":"r-1","do":"confirm"},{"run":"r-1","do":"done"},{"run":"r-1","do":"skip"},{"run":"r-1","do":"decide"},
			{"run":"r-1","do":"retry"},{"run":"r-1","do":"resume"},{"run":"r-1","do":"met"},{"run":"r-1","do":"end"}]}`,
		"/incidents": `{"incidents":[{"id":"i-1","title":"t","kind":"incident","status":"resolved","severity":"SEV-1","step":{"action":{"verb":"incident.close","id":"i-1","args":["resolved"]}}}]}`,
		"/tasks":     `{"tasks":[{"incident":"i-1","id":"k-1","text":"x","late":true,"due":"2026-11-20T11:00:00Z"}]}`,
		"/cases":     `{"cases":[{"id":"t-1","step":{"action":{"verb":"case.show","id":"t-1"}},"title":"t"}]}`,
		"/mutes":     `{"mutes":[{"id":"m-1","says":"drift from monitor"}]}`, "/signals/outcomes/tasks": `{"tasks":[{"source":"monitor","type":"drift","judged":10}]}`,
		"/notices": `{"notices":[{"id":"n-1","audience":"customers","recipients":3,"subject":"s"}]}`,
		"/models": `{"models":[{"name":"acme/a","failover":{"model":"acme/a","fallback":"b","cause":"failing"}},
			{"name":"big","outage":{"model":"big","state":"failing","says":"big is failing","step":{"action":{"verb":"correction.stop","args":["big"]}}}}],
			"recent":{"unlisted":[{"name":"new","requests":2}]}}`,
		"/limits":             `{"limits":[]}`,
		"/monitors":           `{"monitors":[{"name":"guard","error":"refused","gateways":[{"gateway":"gw-1","name":"guard","error":"refused"}]}]}`,
		"/traffic/sources":    `{"sources":[{"name":"own","failing_since":"2026-11-20T11:00:00Z"}]}`,
		"/actuators":          `{"actuators":[{"name":"a","overdue":true},{"name":"b","desired":"disabled","suspended":true},{"name":"c","desired":"enabled","suspended":true}]}`,
		"/filings":            `{"filings":[{"id":"f-1","state":"draft","due_at":"2026-11-21T12:00:00Z"},{"id":"f-2","state":"approved"},{"id":"f-3","state":"sent"}]}`,
		"/notices/unanswered": `{"contacts":[{"notice":"n-2","contact":"desk","channel":"email"}],"more":9,"overdue":[{"id":"n-3"}]}`,
		"/probes": `{"findings":[{"correction":"c-1","state":"ineffective","why":"served","next":{"says":"stop it","action":{"verb":"correction.stop","args":["sim-large"]}}},
			{"surface":"help-desk","state":"bypassed","why":"no gateway","next":{"says":"check it","action":{"verb":"correction.probe"}}}]}`,
		"/legal-orders":          `{"orders":[{"id":"lo-1","state":"open"},{"id":"lo-2","state":"closed","standing":["c-1"]}]}`,
		"/appeals":               `{"total":1,"appeals":[{"id":"ap-1","remedies":[{"correction":"c-1","do":"except","says":"spare acme","action":{"verb":"correction.except","id":"c-1","args":["org=acme"]}}]}]}`,
		"/after-actions":         `{"reviews":[{"id":"i-1","due":"2026-11-27T12:00:00Z","disclosure_due":"2026-11-19T12:00:00Z"}]}`,
		"/after-actions/actions": `{"actions":[{"id":"ac-1","review":"i-1","text":"x","owner":"bea","due":"2026-11-19T12:00:00Z"}]}`,
		"/changes":               `{"changes":[{"id":"ch-1","kind":"` + string(api.ChangePrompt) + `","says":"s","at":"2026-11-20T11:00:00Z"}]}`,
		"/concerns":              `{"concerns":[{"id":"k-1","topic":"misuse"}]}`,
		"/agents":                `{"agents":[{"id":"run-17","org":"acme","patterns":["cloud"]}]}`,
		"/restorations":          `{"restorations":[{"id":"rs-1","state":"tightened","cause":"breach","why":"finds >= 5"},{"id":"rs-2","state":"running"}]}`,
		"/drills":                `{"schedule":[{"what":"halt","last":{"id":"dr-1","summary":"s"}},{"what":"backup","due":"2026-11-01T00:00:00Z","owner":"operations"}]}`,
		"/on-call":               `{"gaps":[{"duty":"role/approver","whom":"nobody","now":true}],"people":[{"name":"bea","now":true,"trouble":"has no account"}]}`,
		"/plan":                  `{"version":2,"plan":{"review_by":"2026-11-01"}}`,
		"/alerts":                `{"alerts":[{"name":"pager","state":"failing"}]}`,
		"/ca":                    `{"authorities":[{"fingerprint":"ab","state":"current","ends_at":"2026-12-01T00:00:00Z"}],"listeners":[{"listener":"control.listen","ends_at":"2026-11-21T00:00:00Z"}]}`,
	}
	o, err := overview.Make(fakeOverviewSource(func(address string, into any) error {
		path, _, _ := strings.Cut(address, "?")
		return json.Unmarshal([]byte(cmp.Or(answers[address], answers[path])), into)
	}), now)
	must(t, err)
	if i := waits(t, o, "incident", "i-1"); len(o.Unread) > 0 || !strings.HasSuffix(i.Effect, "next: andon incidents close i-1 resolved") {
		t.Errorf("%v %s", o.Unread, jsonText(i))
	}
	isRoute := known(core.Table(declared()))
	for _, x := range o.Waiting {
		for _, route := range []string{x.Route, x.OrRoute} {
			if route != "" && !isRoute(route) {
				t.Errorf("%s names %q, which is no route", x.Kind, route)
			}
		}
		if x.Says == "" || x.Effect == "" || (x.Do == "") != (x.Route == "") {
			t.Errorf("%s", jsonText(x))
		}
	}
}

// fakeOverviewSource returns a source whose responses are filled in by read, which gets the path below /api/v1 and the query.
func fakeOverviewSource(read func(address string, into any) error) overview.Source {
	return func(request *ops.Message) (any, error) {
		answers := request.Spec.Describe().Answers
		into := reflect.New(reflect.TypeOf(answers[len(answers)-1].Body))
		err := read(request.Target(), into.Interface())
		return into.Elem().Interface(), err
	}
}
