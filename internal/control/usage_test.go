package control

import (
	"math"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestUsage_MergesGatewaysAndListsTheMissingOnes(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for name, load := range map[string]struct{ requests, ms int64 }{"gw-fast": {90, 100}, "gw-slow": {10, 5000}} {
			sum := order.UsageSum{Slot: 2, Outcomes: []int64{load.requests, 0, 0, 0, 0, 1}, Unpriced: load.requests}
			for range load.requests {
				sum.Latency.Add(load.ms)
			}
			w.gate(name, true).recorder(func(*order.RequestsAsk) *order.Requests {
				return &order.Requests{Gateway: name, Usage: &order.RecordedUsage{Total: sum, Rows: []order.UsageSum{sum}}}
			}, noTraffic)
		}
		w.gate("gw-without-requests", true)
		w.gate("gw-without-usage", true).recorder(func(*order.RequestsAsk) *order.Requests {
			return &order.Requests{Gateway: "gw-without-usage", Total: 7}
		}, noTraffic)

		var u api.Usage
		w.ok(200, "GET", "/usage?slot=60", "", &u)
		if len(u.Rows) != 1 || u.Rows[0].At.Sub(u.From).Minutes() != 2 || len(u.Missing) != 2 {
			t.Fatalf("%+v", u)
		}
		near := func(got int64, want float64) bool { return math.Abs(float64(got)/want-1) <= 0.05 }
		for _, row := range append(u.Rows, u.Total) {
			if row.Requests != 102 || row.Failed != 2 || row.Cost != nil || row.Unpriced != 100 || !near(row.P50MS, 100) || !near(row.P95MS, 5000) {
				t.Errorf("%+v", row)
			}
		}
		for _, query := range []string{"by=user", "slot=1", "slot=10&since=2020-01-01T00:00:00Z", "since=2999-01-01T00:00:00Z", "outcome=fine", "limit=1"} {
			w.bad(400, "invalid_query", "GET", "/usage?"+query, "")
		}
	})
}

func TestModels_PriceOnlyIfGatewaysAgree(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for _, step := range []struct {
			gateway string
			price   *order.Price
			known   bool
		}{{"gw-1", &order.Price{InputPerM: 1}, true}, {"gw-2", &order.Price{InputPerM: 2}, false}} {
			w.gate(step.gateway, true).beatWith(order.Beat{Protocol: order.Protocol, Gateway: step.gateway, Boot: "boot-1", Nonce: "n", Models: []string{"sim-large"},
				Names: []order.ModelNames{{Name: "sim-large", Price: step.price}}})
			var list api.ModelList
			if w.ok(200, "GET", "/models", "", &list); (list.Models[0].Price != nil) != step.known {
				t.Errorf("with %s: %+v", step.gateway, list.Models[0])
			}
		}
	})
}
