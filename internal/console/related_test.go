package console

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/order"
	"andon/signaltype"
)

func TestThePageAboutRelatedCallers(t *testing.T) {
	device := api.Shared{Kind: "account", Value: "device=<b>7", Callers: 2, Links: true}
	network := api.Shared{Kind: "network", Value: "203.0.~70/24", Callers: 900, AtLeast: true}
	who := order.RequestCaller{Org: "acme", User: "~00112233445566aa", Requests: 38, NotServed: 3, Last: night}
	a := traffic()
	a["/requests/like"] = api.RequestList{Callers: []order.RequestCaller{who}, CallerCount: 12, Missing: []api.MissingRecord{{Gateway: "gw-3", Why: "it runs an earlier release"}},
		Like: &api.Likeness{Like: "c-1", Others: 12, Known: 900, Traits: []api.Shared{device, network}, Notes: []string{"gw-1 has skipped some prompts"},
			Gateways: []api.GatewaySpan{{Gateway: "gw-1", Since: night.Add(-time.Hour)}},
			Callers:  []api.RelatedCaller{{RequestCaller: who, First: night, Displaced: true, Shares: []api.Shared{device, network}, InForce: []string{"c-2"}}}}}
	says(t, a.page(t, "/related?like=c-1&by=account,network"), "12 other callers like c-1", "New since the block Same account: device=<b>7", "Restricted by c-2 38 (3 not served)", "omits 11 other callers",
		"Too common to link callers 900+", "Missing all requests of gw-3", "has skipped some prompts", "gw-1 has tracked callers since", "Create list of 12 callers", "Show the name",
		"andon requests related c-1 --since 7d --by account,network")
	a["/requests/like"] = api.NewProblem("not_found", "no gateway has a record of request r-1")
	says(t, a.page(t, "/related?like=r-1"), "gateway has a record of request r-1")

	requests, share := int64(40), 0.25
	a = stopPage()
	a["/lists/campaign"], a["/corrections/preview"] = api.List{Name: "campaign", Dimension: "users", Entries: 12}, api.Preview{Requests: &requests, ShareOfTraffic: &share, Users: &requests}
	says(t, a.page(t, "/related/block?list=campaign&org=acme"), "campaign has 12 entries (users)", "Affected 40 Of all traffic 25%", "Block callers of acme on list campaign", "andon block --org acme --list campaign")
}

func TestCase_OfABadReleaseOffersNoBlockOfItsUsers(t *testing.T) {
	t.Parallel()
	caller := order.RequestCaller{Org: "acme", User: "~00112233445566aa", Requests: 38, Last: night}
	for kind, want := range map[string]bool{signaltype.ChangeRegressed: false, signaltype.TrafficDeclined: true} {
		signal := api.Signal{ID: "s-1", Type: kind, Text: "The model declined."}
		a := caseRecommending(nil)
		a["/cases/t-1"] = api.TriageCase{ID: "t-1", Status: incident.CaseNew, Signals: []api.Signal{signal}}
		a["/requests/like"] = api.RequestList{
			Callers:     []order.RequestCaller{caller},
			CallerCount: 1,
			Like:        &api.Likeness{Like: "t-1", Callers: []api.RelatedCaller{{RequestCaller: caller, First: night}}},
		}
		page := a.page(t, "/triage/t-1")
		says(t, page, signal.Text)
		if strings.Contains(page, caller.User) != want {
			t.Errorf("a case about %s should list its callers: %v\n%s", kind, want, page)
		}
	}
}
