package control

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestGatewayReport(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, withConsole)
		w.gate("gw-1", true).recorder(func(q *order.RequestsAsk) *order.Requests {
			if q.Report == nil || q.Report.Gateway != "gw-1" {
				return &order.Requests{Gateway: "gw-1"}
			}
			r := &order.Report{Mode: order.ModeObserve, Since: q.Report.Since, Requests: 9000, WithOrg: 8000,
				Corrections:   []order.CorrectionRequests{{ID: "c-1", Requests: 2}, {ID: "dr-1-stop", Requests: 9}, {ID: "c-2", Requests: 5}},
				UnknownRoutes: []order.NamedRequests{{Name: "POST /<script>" + strings.Repeat("x", 1000), Requests: 1}}}
			for i := range int64(120) {
				r.UnknownModels = append(r.UnknownModels, order.NamedRequests{Name: fmt.Sprint("model-", i), Requests: i})
			}
			return &order.Requests{Gateway: "gw-1", Report: r}
		}, noTraffic)
		w.gate("gw-2", true).recorder(func(*order.RequestsAsk) *order.Requests { return &order.Requests{Gateway: "gw-2"} }, noTraffic)

		var r api.GatewayReport
		w.ok(200, "GET", "/points/gw-1/report", "", &r)
		if fmt.Sprint(r.Corrections) != "[{c-2 5} {c-1 2}]" || len(r.UnknownModels) != 100 || r.UnknownModels[0].Name != "model-119" ||
			len(r.UnknownRoutes[0].Name) > 210 || time.Since(r.Since).Round(time.Hour) != 24*time.Hour {
			t.Errorf("%+v", r)
		}
		w.bad(409, "no_report", "GET", "/points/gw-2/report", "")
		w.bad(404, "not_found", "GET", "/points/gw-9/report", "")
		w.bad(400, "invalid_query", "GET", "/points/gw-1/report?since=2999-01-01T00:00:00Z", "")

		browser := w.visit()
		for path, want := range map[string]string{
			"/gateways/gw-1": `href="/gateways/gw-1/report"`, "/gateways/gw-1/report": "POST /&lt;script&gt;",
		} {
			resp, err := browser.Get("http://" + w.c.Addr() + path)
			must(t, err)
			page, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err != nil || resp.StatusCode != 200 || !strings.Contains(string(page), want) {
				t.Errorf("%s: status %d, error %v, and the page should have %q", path, resp.StatusCode, err, want)
			}
		}
	})
}
