package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/order"
)

// traffic returns answers with 10 served and 2 refused requests a minute, by two of three gateways.
func traffic() answers {
	stop := api.Correction{ID: "c-1", Kind: correction.Stop, Scope: correction.Scope{Models: []string{"sim-large"}}, State: "active"}
	t := api.Traffic{Since: night.Add(-time.Hour), Until: night.Add(time.Minute), Slot: 60, Missing: []api.MissingRecord{{Gateway: "gw-3", Why: "it has been silent since 03:10"}}}
	m := order.ModelTraffic{Model: "sim-large"}
	for slot := range t.Slots() {
		m.Add("served", t.Slots(), slot, 10)
		m.Add("refused", t.Slots(), slot, 2)
	}
	t.Models = []order.ModelTraffic{m}
	refused := order.RecordedRequest{ID: "r-0a1b2c3d-1", At: night.Add(-time.Second), Gateway: "gw-1", Model: "sim-large", Org: "<b>acme", Key: "k-1", User: "00112233445566aa", Outcome: "refused", Status: 503, Corrections: []string{"c-1"}}
	failed := order.RecordedRequest{ID: "r-0a1b2c3d-2", At: night.Add(-25 * time.Hour), Gateway: "gw-1", Model: "sim-large", Outcome: "failed", Status: 502, Code: "upstream_unreachable"}
	list := api.RequestList{Requests: []order.RecordedRequest{refused, failed}, Total: 2931, Since: night.Add(-time.Hour), Next: "7/r-0a1b2c3d-2", Corrections: []api.Correction{stop}, Missing: t.Missing,
		Callers: []order.RequestCaller{{Org: "<b>acme", Key: "k-1", User: "00112233445566aa", Requests: 38, NotServed: 38}, {Org: "globex", Requests: 9}}, CallerCount: 23}
	return answers{"/traffic": t, "/requests": list, "/overview": api.Overview{}, "/plan": api.NewProblem("no_plan", "no plan is in force yet"),
		"/models/corrections": api.RestrictedModels{Models: []api.RestrictedModel{{Model: "sim-large", Total: 1, Corrections: []api.Correction{stop}}}}, "/models": api.ModelList{Models: []api.Model{{Name: "sim-large", Fallback: "sim-small"}, {Name: "org/new"}}},
		"/usage": api.Usage{Since: t.Since, From: t.Since, Until: t.Until, Slot: t.Slot, Missing: t.Missing}, "/corrections": api.CorrectionList{},
		"/requests/r-0a1b2c3d-1": api.Request{Decisions: []order.Decision{{Revision: 841, Detail: "withdrawn for now"}}}}
}

func TestThePageAboutRequests(t *testing.T) {
	a := traffic()
	page := a.page(t, "/requests?outcome=not_served&since=6h")
	says(t, page, "03:14:06 r-0a1b2c3d-1 Refused sim-large <b>acme k-1 1 ms – –", "20 Dec 02:14:07 r-0a1b2c3d-2 Failed", "Showing 2 of 2,931. Totals cover the time since 02:14",
		"Requests –", "Spend –", "Top callers", "<b>acme k-1 00112233445566aa 38 38", "And 21 other callers", "Missing all requests of gw-3: it has been silent since 03:10", "andon requests list --outcome not_served --since 6h")
	says(t, a.page(t, "/requests?id=r-0a1b2c3d-1"), "The caller got status 503 withdrawn for now", "sim-large stopped", "Organization <b>acme API key k-1 User 00112233445566aa", "gw-1 revision 841", "Callers affected by c-1", "Block this user", "andon explain r-0a1b2c3d-1")
	says(t, a.page(t, "/requests/r-0a1b2c3d-2"), "Failed. The provider was unreachable.")
	says(t, a.page(t, "/models"), "1 with active corrections", "sim-large 1 correction Model sim-large stopped", "org/new Unrestricted", "Missing all requests of gw-3")
	says(t, a.page(t, "/models/sim-large"), "Latest requests that were not served", "Served 610 Refused 122", "andon traffic sim-large --since 1h")
	says(t, a.page(t, "/models/org%2Fnew"), "org/new", "Fallback None", "No corrections apply")
	says(t, a.page(t, "/models/none"), `No model is called "none"`)

	// Who may not see requests sees the models without them.
	forbidden := api.NewProblem("forbidden", "this takes a responder")
	a["/traffic"], a["/requests"] = forbidden, forbidden
	says(t, a.page(t, "/models"), "sim-large", "Traffic is unavailable. Your role cannot view")
	if page := a.page(t, "/models/sim-large"); strings.Contains(page, "Latest requests") || !strings.Contains(page, "Active corrections") {
		t.Error(page)
	}
	says(t, a.page(t, "/requests"), "This takes a responder")
}

func TestRequestsPage_Declined(t *testing.T) {
	a := traffic()
	request := order.RecordedRequest{ID: "r-0a1b2c3d-1", At: night, Model: "sim-large", Outcome: "served", Status: 200, Declined: new(true)}
	a["/requests"] = api.RequestList{Requests: []order.RecordedRequest{request}, Total: 1, Unchecked: 12}
	says(t, a.page(t, "/requests?outcome=declined"), "Served Declined sim-large", "did not check 12 responses", "andon requests list --since 1h --mark declined")
	says(t, a.page(t, "/requests/r-0a1b2c3d-1"), "Model declined Yes")
}

func TestWhatIsMissingIsSaidShortly(t *testing.T) {
	var all []api.MissingRecord
	for i := range 100 {
		all = append(all, api.MissingRecord{Gateway: fmt.Sprint("gw-", i), Why: "it runs an earlier release"})
	}
	if got := lacks(all, all[0].Until); len(got) != 1 || got[0].Gateways != "all requests of gw-0, gw-1, gw-2, 97 other gateways" {
		t.Errorf("%+v", got)
	}
	for i := range all {
		all[i].Why = fmt.Sprint("reason ", i)
	}
	if got := lacks(all, all[0].Until); len(got) != 4 || got[3].Gateways != "requests of 97 other gateways" {
		t.Errorf("%+v", got)
	}
	for i := range all {
		all[i].Why = "it left"
		all[i].Until = time.Date(2026, 11, 20, 11, 0, i, 0, time.UTC)
	}
	const want = "the requests before 11:01:39 of gw-99 (and earlier ones of gw-0, gw-1, gw-2 and 96 more)"
	if got := lacks(all, all[0].Until); len(got) != 1 || got[0].Gateways != want {
		t.Errorf("after a rolling update: %+v", got)
	}
}

func TestRequests_OffersToSearchFurther(t *testing.T) {
	a := traffic()
	list := a["/requests"].(api.RequestList)
	list.UnreadBefore = night.Add(-time.Hour)
	list.CallerCountEstimated = true
	a["/requests"] = list
	says(t, a.page(t, "/requests?since=6h"), "The search got back to 02:14 UTC. Search for up to 30 seconds Search earlier requests", "And about 21 other callers")
	says(t, a.page(t, "/requests?since=6h&budget=30"), "02:14 UTC. Search earlier requests", "--budget 30s")
}

func TestCustomerUsage_ShowsItsGapsAndItsCommand(t *testing.T) {
	a := traffic()
	a["/usage/customers"] = api.CustomerUsage{Missing: []api.MissingRecord{{Gateway: "gw-3", Why: "the gateway did not respond"}}}
	says(t, a.page(t, "/customers?model=sim-large&since=7d"),
		"may omit some requests from gateway gw-3, because the gateway did not respond.", "andon callers usage --model sim-large --since 7d")
}

func TestRequests_OffersMonthsAndDatesGapsWithClickHouse(t *testing.T) {
	a := traffic()
	if page := a.page(t, "/requests"); strings.Contains(page, "90d") {
		t.Errorf("without ClickHouse, the page offers 90 days:\n%s", page)
	}
	yesterday := night.Add(-24 * time.Hour)
	a["/requests"] = api.RequestList{FromClickHouse: true, Missing: []api.MissingRecord{
		{Gateway: "gw-1", Why: "it was killed", Since: yesterday, Until: yesterday.Add(2 * time.Second)},
		{Gateway: "gw-2", Why: "it is silent", Since: night},
	}}
	says(t, a.page(t, "/requests?since=30d"), "90d", "Show the last 90 days",
		"between 20 Dec 03:14:07 and 20 Dec 03:14:09 of gw-1", "the latest requests of gw-2")
	a["/requests"] = api.RequestList{Missing: []api.MissingRecord{{Gateway: api.StoreName, Kind: api.GapStoreDown, Why: "it is down"}}}
	says(t, a.page(t, "/requests"), "Missing the requests that only ClickHouse has: it is down")
}
