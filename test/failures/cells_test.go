package failures

import (
	"encoding/json/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// column has a check for each text that its cells may have.
type column struct {
	heading string
	checks  map[string]func(*world)
}

// columns are checked in this order, so gateways start after the stop, and have to enforce it.
var columns = []column{
	{"Callers get", map[string]func(*world){
		"Normal service":                   (*world).expectNormalService,
		"What `on_stale` says":             (*world).expectStaleService,
		"Status 403 in the filter's scope": (*world).expectFilterRefusals,
		"Status 503 from that gateway":     (*world).expectRevokedRefusals,
	}},
	{"To stop a model", map[string]func(*world){
		"`andon stop`":                     func(w *world) { w.stop(targetModel, 0) },
		"`andon stop`, which exits with 4": func(w *world) { w.stop(targetModel, 4) },
		"Emergency order":                  (*world).stopWithEmergencyOrder,
	}},
	{"Alert", map[string]func(*world){
		"None":                     expectAlert(alert{}),
		"Heartbeats stop":          expectAlert(alert{stopsHeartbeats: true}),
		"Page `gateway:none_left`": expectAlert(alert{page: "gateway:none_left"}),
		"Page `alarm:no_database`, and heartbeats stop":  expectAlert(alert{page: "alarm:no_database", stopsHeartbeats: true}),
		"Page `alarm:cannot_write`, and heartbeats stop": expectAlert(alert{page: "alarm:cannot_write", stopsHeartbeats: true}),
		"Page for a case":   expectAlert(alert{page: "case:t-1"}),
		"Message `alarm`":   expectAlert(alert{event: "alarm", mentions: "ClickHouse"}),
		"Message `revoked`": expectAlert(alert{event: "revoked", mentions: "was revoked"}),
		"Message `gateway`": expectAlert(alert{event: "gateway", mentions: "policy update"}),
	}},
	{"A restarted gateway", map[string]func(*world){
		"Serves":             func(w *world) { w.expectRestart(served) },
		"Follows `on_stale`": func(w *world) { w.expectRestart(stale) },
		"Waits for its disk": (*world).expectRestartWaits,
		"Still refuses":      (*world).expectRestartRefuses,
	}},
	{"A new gateway", map[string]func(*world){
		"Serves":             func(w *world) { w.expectStart(served, w.launchGateway()) },
		"Follows `on_stale`": func(w *world) { w.expectStart(stale, w.launchGateway()) },
		"Waits":              (*world).expectNewGatewayWaits,
	}},
}

func (c column) findCheck(t *testing.T, r row) func(*world) {
	t.Helper()
	check := c.checks[r[c.heading]]
	if check == nil {
		t.Fatalf("the row %q says %q below %q, and cells_test.go has no check for that text", r[failureHeading], r[c.heading], c.heading)
	}
	return check
}

// checkRow checks the cells of a failure that has just begun. It then repairs the failure, and checks the recovery.
func (w *world) checkRow(failure string, repair func()) {
	r := findRow(w.t, failure)
	time.Sleep(w.lease + time.Second) // Leases from before the failure would hide it.
	for _, c := range columns {
		bubble.Case(w.t, c.heading+": "+r[c.heading], func(t *testing.T) { c.findCheck(t, r)(w) })
	}
	repair()
	bubble.Case(w.t, "after the repair", func(*testing.T) { w.expectRecovery() })
}

func (w *world) expectNormalService() {
	for _, g := range w.listGateways() {
		w.awaitResult(g, strictModel, served)
		w.expectResult(g, backedModel, served)
		w.expectStops(g)
	}
}

func (w *world) expectStaleService() {
	for _, g := range w.listGateways() {
		w.awaitResult(g, strictModel, stale)
		w.expectResult(g, backedModel, servedByFallback)
		w.expectStops(g)
	}
}

// expectFilterRefusals sends enough requests for a case.
func (w *world) expectFilterRefusals() {
	w.expectNormalService()
	for range 5 {
		for _, apiKey := range w.apiKeys {
			for _, g := range w.listGateways() {
				if got := w.sendRequest(g, filteredModel, apiKey); got.status != http.StatusForbidden {
					w.t.Fatalf("a request in the filter's scope got %+v", got)
				}
			}
		}
		time.Sleep(time.Second)
	}
}

// stopWithEmergencyOrder first shows that andon stop is not enough.
func (w *world) stopWithEmergencyOrder() {
	output, code := w.RunCommand(formatStop(targetModel, time.Second)...)
	if code == 0 {
		w.t.Errorf("andon stop has succeeded:\n%s", output)
	}
	for _, g := range w.listGateways() {
		w.expectResult(g, targetModel, served)
	}
	file := filepath.Join(w.t.TempDir(), "order.json")
	admins := slicesx.Map(w.listGateways(), func(g gateway) string { return g.admin })
	w.expectExit(0, "emergency", "sign", "--key", w.emergencyKey, "--stop", "L3", "--model", targetModel, "--reason", "a test", "-f", file)
	w.expectExit(0, "emergency", "send", file, "--to", strings.Join(admins, ","))
	w.stopped = append(w.stopped, targetModel)
	for _, g := range w.listGateways() {
		w.expectStops(g)
	}
}

// alert is how a team with default destinations learns of a failure.
type alert struct {
	page            string // the key of the only page
	event, mentions string // of a message that does not page
	stopsHeartbeats bool
}

func expectAlert(want alert) func(*world) {
	return func(w *world) {
		var wantPages []string
		switch {
		case want.page != "":
			wantPages = []string{want.page}
			testx.WaitFor(w.t, "a page arrives", func() bool { return len(w.listPages()) > 0 })
		case want.event != "":
			isWanted := func(m message) bool {
				return m.Type == "alert."+want.event && strings.Contains(m.Data.Says, want.mentions)
			}
			testx.WaitFor(w.t, "the message arrives", func() bool { return slices.ContainsFunc(w.listProblems(), isWanted) })
		}
		before := w.heartbeats.Load()
		time.Sleep(w.quietPeriod)
		if pages := w.listPages(); !slices.Equal(pages, wantPages) {
			w.t.Errorf("the open pages are %q, want %q", pages, wantPages)
		}
		if problems := w.listProblems(); want.page == "" && want.event == "" && len(problems) > 0 {
			w.t.Errorf("the webhook got %+v", problems)
		}
		if !want.stopsHeartbeats {
			testx.WaitFor(w.t, "another heartbeat arrives", func() bool { return w.heartbeats.Load() > before })
		} else if count := w.heartbeats.Load() - before; count > 0 {
			w.t.Errorf("the monitor got %d more heartbeats", count)
		}
	}
}

func (w *world) listPages() []string {
	return slicesx.Map(w.pager.PagerDuty.ListOpen(), func(page sink.Page) string { return page.Key })
}

// message is an alert as a webhook gets it.
type message struct {
	Type string `json:"type"`
	Data struct {
		Says string `json:"says"`
	} `json:"data"`
}

// listProblems returns the webhook's alerts, except those about the test's own stops.
func (w *world) listProblems() (problems []message) {
	for _, request := range w.webhook.Taken() {
		var m message
		failOnError(w.t, json.Unmarshal(request.Payload, &m))
		if m.Type != "alert.pull" {
			problems = append(problems, m)
		}
	}
	return problems
}

func (w *world) expectRestart(forStrictModel result) {
	w.restartGateways()
	w.expectStart(forStrictModel, w.listGateways()...)
}

// expectRestartWaits is for a failure of the first gateway's disk.
func (w *world) expectRestartWaits() {
	w.restartGateways()
	gateways := w.listGateways()
	w.expectStart(served, gateways[1:]...)
	if w.checkHealth(gateways[0], "/readyz") == http.StatusOK {
		w.t.Error("the gateway is ready without having read its policy")
	}
}

func (w *world) expectRevokedRefusals() {
	w.expectNormalService()
	ready := w.checkHealth(w.revoked, "/readyz")
	got := w.sendRequest(w.revoked, heldModel, w.apiKeys[0])
	if ready != http.StatusServiceUnavailable || got.status != http.StatusServiceUnavailable {
		w.t.Errorf("the revoked gateway answers /readyz with %d, and a request with %+v", ready, got)
	}
}

func (w *world) expectRestartRefuses() {
	w.restartRevoked()
	time.Sleep(w.quietPeriod)
	w.expectRevokedRefusals()
}

// expectStart checks that gateways become ready, and enforce all stops from their first request on.
func (w *world) expectStart(forStrictModel result, gateways ...gateway) {
	for _, g := range gateways {
		w.awaitReady(g)
		w.expectStops(g)
	}
	if forStrictModel == stale {
		time.Sleep(w.lease) // A lease would have arrived by now.
	}
	for _, g := range gateways {
		w.awaitResult(g, strictModel, forStrictModel)
	}
}

func (w *world) expectNewGatewayWaits() {
	g := w.launchGateway()
	time.Sleep(w.quietPeriod)
	live := w.checkHealth(g, "/healthz")
	ready := w.checkHealth(g, "/readyz")
	if live != http.StatusOK || ready != http.StatusServiceUnavailable {
		w.t.Errorf("/healthz has the status %d and /readyz has %d, want 200 and 503", live, ready)
	}
	if got := w.sendRequest(g, heldModel, w.apiKeys[0]); got.status == http.StatusOK {
		w.t.Error("the gateway has served a request without a policy")
	}
}

// expectRecovery checks that Andon returns to normal without an operator, and has lost no stop.
func (w *world) expectRecovery() {
	for _, g := range slices.Backward(w.listGateways()) { // A gateway that has waited is checked as soon as it is ready.
		w.awaitReady(g)
		w.expectStops(g)
		w.awaitResult(g, strictModel, served)
	}
	before := w.heartbeats.Load()
	testx.WaitFor(w.t, "another heartbeat arrives", func() bool { return w.heartbeats.Load() > before })
	w.stop(laterModel, 0)
	testx.WaitFor(w.t, "all pages are resolved", func() bool { return len(w.listPages()) == 0 })
}
