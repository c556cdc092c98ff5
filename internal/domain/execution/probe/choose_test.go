package probe_test

import (
	"slices"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/probe"
	"andon/order"
)

func TestNeighbors_NameAVersionThatSendsTheStoppedOne(t *testing.T) {
	t.Parallel()
	stop, err := correction.Parse([]byte(`{"reason":"r","kind":"stop","params":{"level":"L2"},"scope":{"models":["big"],"versions":["big-2"]}}`))
	if err != nil {
		t.Fatal(err)
	}
	stop.ID = "c-1"
	for currentSource, want := range map[string]string{
		"source-2": "version big-4, whose upstream_model wrongly names a restricted version",
		"source-4": "another version",
	} {
		gateway := probe.Gateway{Knows: order.Knows{Identity: "keys"}, Models: []order.ModelNames{{
			Name:     "big",
			Wire:     "openai",
			Current:  "big-4",
			Versions: map[string]string{"big-2": "big-2", "big-4": "big-4"},
			Sources:  []order.ModelSource{{ID: currentSource}, {Version: "big-2", ID: "source-2"}},
		}}}
		var labels []string
		for _, check := range probe.For(&stop, &gateway, &probe.World{}).Checks {
			if check.Want.Neighbour {
				labels = append(labels, check.Says)
			}
		}
		if !slices.Equal(slices.Compact(labels), []string{want}) {
			t.Errorf("with %s, the neighbors are %q, want only %q", currentSource, labels, want)
		}
	}
}
