package bedrock

import (
	"testing"

	"andon/internal/wire"
	"andon/order"
)

func TestConverse_NamesItsTier(t *testing.T) {
	rt := wire.Route{API: Converse, Op: wire.OpGenerate, Model: "m"}
	var e wire.Envelope
	if err := readConverse(rt, []byte(`{"serviceTier":{"type":"default"},"performanceConfig":{"latency":"optimized"}}`), &e); err != nil {
		t.Fatal(err)
	}
	if got := e.ListOptions(rt, nil); got != (order.Breakdown{Tier: "optimized"}) {
		t.Errorf("the request asks for %+v", got)
	}

	const members = `{"usage":{"inputTokens":1,"cacheWriteInputTokens":9,"cacheDetails":[{"ttl":"1h","inputTokens":7},{"ttl":"5m","inputTokens":2}]},
		"serviceTier":{"type":"priority"},"performanceConfig":{"latency":"standard"}}`
	for _, response := range []string{members, `{"metadata":` + members + `}`} {
		var u wire.Usage
		found := api{}.Usage(rt, []byte(response), &u)
		if !found || u.Input != 10 || u.Breakdown != (order.Breakdown{Tier: "priority", CacheWrite1h: 7}) {
			t.Errorf("%s: read as %+v", response, u)
		}
	}
}
