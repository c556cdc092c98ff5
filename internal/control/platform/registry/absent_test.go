package registry

import (
	"testing"

	"andon/plan"
)

func TestIsInPlan(t *testing.T) {
	t.Parallel()
	p := &plan.Plan{Models: []plan.Model{{Name: "m-own", Derivatives: []plan.Derivative{{Name: "m-tuned", Kind: "fine-tune"}, {Name: "m-latest", Kind: "alias"}}}}}
	for name, want := range map[string]bool{"m-own": true, "m-tuned": true, "m-latest": false, "m-owm": false} {
		if isInPlan(p, name) != want || isInPlan(nil, name) {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
