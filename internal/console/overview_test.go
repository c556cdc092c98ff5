package console

import (
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/order"
)

func TestTrafficChart_StacksOutcomes(t *testing.T) {
	c := newTrafficChart(&api.Traffic{Since: night, Until: night.Add(2 * time.Minute), Slot: 60, Missing: []api.MissingRecord{{Until: night.Add(time.Minute)}},
		Models: []order.ModelTraffic{{Served: []int64{500, 0}, Failed: []int64{0, 1}}, {Refused: []int64{500, 0}}}}, nil)
	for i, want := range []string{"M1 100h8v-100h-8z", "", "M1 200h8v-100h-8z", "M11 200h8v-2h-8z"} {
		if c.Paths[i].D != want {
			t.Errorf("%+v, want %s", c.Paths[i], want)
		}
	}
	if c.Incomplete() != 50 {
		t.Errorf("%v%% is shaded, want half", c.Incomplete())
	}
	says(t, c.Description(), "Requests per minute, 03:14 to 03:16 UTC: 500 served, 0 modified, 500 refused, 1 failed. The data is incomplete.")
}

func TestLineChart_LeavesGaps(t *testing.T) {
	c := newLineChart("Latency", night, time.Minute, abbreviateLatency, nil, chartSeries{Values: []float64{0, 2, math.NaN(), 1}})
	if got := c.Paths[1].D; got != "M5 200 15 0M35 100m-4 0h8" {
		t.Error(got)
	}
}

func TestOverview_DoesNotWaitForSilentGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := answers{"/overview": silentFleet(), "/whoami": api.Operator{Name: "ann"}}
		h, err := New(Config{Now: time.Now, Log: slog.New(slog.DiscardHandler), API: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/v1/traffic" || r.URL.Path == "/api/v1/usage" {
				<-t.Context().Done()
			}
			a.ServeHTTP(w, r)
		})})
		if err != nil {
			t.Fatal(err)
		}
		w, start := httptest.NewRecorder(), time.Now()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
		if took := time.Since(start); took > gatewayPatience {
			t.Errorf("the page took %s", took)
		}
		says(t, w.Body.String(), "The gateways did not respond in time.", "<span>Error rate</span> <b>–</b>", "Organization globex blocked")
	})
}

func TestOverview_ShowsErrorsThatOutcomesHide(t *testing.T) {
	t.Parallel()
	o := silentFleet()
	o.Recent = &api.RecentRequests{Failed: 121, Says: "Last 5 minutes: 170 requests, 121 errors"}
	says(t, answers{"/overview": o}.markup(t, "/"), o.Recent.Says, "include empty, stalled and rejected requests")
}

func TestOverview_ShowsDeclinedResponsesBesideErrors(t *testing.T) {
	o := silentFleet()
	o.Recent = &api.RecentRequests{Declined: 73, Says: "Last 5 minutes: 170 requests, 0 errors, 73 declined by the model"}
	says(t, answers{"/overview": o}.markup(t, "/"), o.Recent.Says, `href="/requests?declined=true"`)
}

func TestOverview_OneRowForEachKind(t *testing.T) {
	o := silentFleet()
	o.Waiting = []api.WaitingItem{
		{Kind: "triage", ID: "t-2", Yours: true}, {Kind: "triage", ID: "t-1", Yours: true},
		{Kind: "approval", ID: "a-1", For: "bea"}, {Kind: "approval", ID: "a-2", Yours: true},
		{Kind: "unheard-of", Says: "Something is broken", Late: true, For: "bea"},
	}
	mine, others, _ := strings.Cut(answers{"/overview": o}.markup(t, "/"), "1 item is waiting for someone else")
	says(t, mine, "2 cases", `href="/triage/t-2" aria-label="View case"`, `href="/approvals/a-2" aria-label="View approval request"`, "Something is broken")
	says(t, others, "/approvals/a-1", "Waiting for bea")
}

func TestOverview_OverdueFilingComesFirst(t *testing.T) {
	row := groupAttention([]api.WaitingItem{{Kind: "filing", ID: "f-1", Yours: true}, {Kind: "filing", ID: "f-2", Late: true}}, nil)[0]
	if row.First.ID != "f-2" || row.Title != "2 filings" {
		t.Errorf("%+v", row)
	}
}

func TestOverview_FiguresSwitchTheChart(t *testing.T) {
	a, cost := traffic(), 1.5
	row := api.UsageRow{At: night, Requests: 9, InputTokens: 1000, OutputTokens: 500, P50MS: 820, P95MS: 2400, Cost: &cost, Unpriced: 2}
	a["/overview"], a["/usage"] = silentFleet(), api.Usage{From: night, Until: night.Add(time.Minute), Slot: 60, Total: row, Rows: []api.UsageRow{row}}
	says(t, a.page(t, "/"), "Requests 732 17% refused", "2.4 s Median 820 ms", "Tokens 1.5k", "$1.50 Excludes 2 unpriced requests", "Missing all requests of gw-3")
	for query, want := range map[string]string{
		"chart=errors": "Provider errors per minute", "chart=latency": "p95 up to 2.4 s", "chart=tokens": "Input up to 1k", "chart=spend&since=7d": "up to $1.5",
		"chart=pie": "The chart must be", "since=soon": "time range",
	} {
		says(t, a.markup(t, "/?"+query), want)
	}
}

func TestGateways_Paged(t *testing.T) {
	var list api.PointList
	for i := range 1000 {
		list.Points = append(list.Points, api.Point{Name: fmt.Sprintf("gw-%03d", i), State: "synced"})
	}
	list.Points[999].State = "stale"
	a := answers{"/overview": api.Overview{}, "/points": list, "/corrections": api.CorrectionList{}}
	page := a.markup(t, "/gateways")
	if says(t, page, "gw-999", "?from=gw-099"); len(page) > 80_000 {
		t.Errorf("%d bytes", len(page))
	}
	says(t, a.page(t, "/gateways?from=gw-099"), "gw-099", "gw-198")
}

func TestModels_MarkStops(t *testing.T) {
	for _, tc := range []struct {
		level string
		orgs  []string
		want  string
	}{
		{"L3", nil, "sim-large Stopped 1 correction"},
		{"L3", []string{"acme"}, "sim-large 1 correction"},
		{"L1", nil, "sim-large Stop active 1 correction"},
		{"L0", nil, "sim-large 1 correction"},
	} {
		stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: tc.level}, Scope: correction.Scope{Models: []string{"sim-large"}, Orgs: tc.orgs}}
		a := traffic()
		a["/models/corrections"] = api.RestrictedModels{Models: []api.RestrictedModel{{Model: "sim-large", Total: 1, Corrections: []api.Correction{{Correction: stop}}}}}
		says(t, a.page(t, "/models"), tc.want)
	}
}

func TestOverview_KeepsTheRankAndFoldsChores(t *testing.T) {
	o := silentFleet()
	o.Incidents = []api.OpenIncident{{ID: "i-1", Status: incident.StatusResolved}}
	o.Waiting = []api.WaitingItem{
		{Kind: "hold", Says: "A call is held", Yours: true},
		{Kind: "triage", Case: "t-2", Title: "An agent called DROP TABLE", Late: true, Step: &api.Step{Action: words.Stop.With("--session", "s")}},
		{Kind: "outage", Case: "t-1", Title: "m is failing", Late: true, Step: &api.Step{Action: words.Failover.With("m", "--to", "n")}},
		{Kind: "notice", Says: "An email was not delivered", Yours: true, Late: true, Chore: true},
		{Kind: "incident", ID: "i-1", Says: "Write the postmortem", Yours: true, Chore: true},
	}
	page := answers{"/overview": o}.markup(t, "/")
	saysNone(t, page, "incident-banner", "more open incident")
	for _, text := range []string{
		`primary" href="/holds"`, "An agent called DROP TABLE", `"/triage/t-2">Stop this agent`, "m is failing", `"/triage/t-1">Fail over to n`,
		"<summary>2 chores", "An email was not delivered", "Write the postmortem",
	} {
		_, rest, found := strings.Cut(page, text)
		if !found {
			t.Fatalf("%q is missing or comes too early. The rest of the page is: %s", text, page)
		}
		page = rest
	}
}
