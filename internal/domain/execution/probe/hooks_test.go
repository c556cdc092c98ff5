package probe_test

import (
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/probe"
	"andon/order"
)

func TestHookProbes_NoneForOlderGateways(t *testing.T) {
	t.Parallel()
	older := probe.Gateway{Knows: order.Knows{Identity: "keys"}, Models: []order.ModelNames{{Name: "sim-large", Wire: "openai"}}}
	c, err := correction.Parse([]byte(`{"reason":"r","kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]}}`))
	if err != nil {
		t.Fatal(err)
	}
	c.ID = "c-1"
	checks := probe.For(&c, &older, &probe.World{}).Checks
	if len(checks) == 0 {
		t.Fatal("the gateway gets no probes at all")
	}
	for _, k := range checks {
		if k.Wire != "openai" {
			t.Errorf("the gateway gets a probe for %s", k.Wire)
		}
	}
}
