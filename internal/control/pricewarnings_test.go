package control

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestSpendLimit_WarnsOfUnpricedOptionsAndPricesPerToken(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		names := []order.ModelNames{
			{Name: "sim-large", Price: &order.Price{InputPerM: 2, OutputPerM: 10, PerSearch: new(0.01)}},
			{Name: "sim-small", Price: &order.Price{InputPerM: 0.000003, OutputPerM: 0.000015}},
			{Name: "embedder", Price: &order.Price{InputPerM: 0.02}},
			{Name: "painter", Price: &order.Price{InputPerM: 5, OutputPerM: 40, ImageOutputPerM: new(40.0)}},
		}
		models := []string{"sim-large", "sim-small", "embedder", "painter"}
		w.gate("gw-1", true).beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Boot: "boot-1", Nonce: "n", Models: models, Names: names})
		w.gate("gw-2", true).beatWith(order.Beat{Protocol: order.Protocol, Gateway: "gw-2", Boot: "boot-1", Nonce: "n", Models: models, Names: names[:1]})
		collectWarnings := func(scope string) string {
			var text strings.Builder
			for _, warning := range w.create(`{"kind":"capability","params":{"clamp":{"session_spend":2}},"scope":` + scope + `,"reason":"r"}`).Warnings {
				text.WriteString(warning.Code + ": " + warning.Detail + "\n")
			}
			return text.String()
		}

		all := collectWarnings(`{"all":true}`)
		for _, want := range []string{"price_per_token: On gateway gw-1, the price of sim-small is", "per million tokens",
			"Requests to sim-large, sim-small will be refused", "such as code interpreter, file search or image output."} {
			if !strings.Contains(all, want) {
				t.Errorf("the warnings lack %q:\n%s", want, all)
			}
		}
		if one := collectWarnings(`{"models":["sim-large"]}`); strings.Contains(one, "sim-small") || strings.Contains(one, "web search") {
			t.Errorf("the warnings name a model outside of the scope:\n%s", one)
		}
	})
}
