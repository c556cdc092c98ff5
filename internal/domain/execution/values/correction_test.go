package values

import (
	"reflect"
	"testing"

	"andon/correction"
)

// Operators and approvers must not see two corrections as the same if they have different effects.
func TestListCorrection_ShowsEveryEffect(t *testing.T) {
	t.Parallel()
	type cor = correction.Correction
	changes := map[string]func(*cor){
		"kind":     func(c *cor) { c.Kind, c.Params = correction.Stop, correction.Params{Level: "L3"} },
		"params":   func(c *cor) { c.Params.Mode = "allow_only" },
		"scope":    func(c *cor) { c.Scope.Models = []string{"big"} },
		"except":   func(c *cor) { c.Except = &correction.Scope{Keys: []string{"k-1"}} },
		"mode":     func(c *cor) { c.Mode = correction.Shadow },
		"share":    func(c *cor) { c.Share = 0.5 },
		"fallback": func(c *cor) { c.Fallback = "small" },
		"quiet":    func(c *cor) { c.Quiet = true },
	}
	block := cor{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Orgs: []string{"acme"}}}
	for f := range correction.Fields() {
		if f.Class != correction.EffectField || f.ReadOnly {
			continue
		}
		if changes[f.Name] == nil {
			t.Errorf("%s is new: show it in ListCorrection and in the correction's title, and add it to this test", f.Name)
			continue
		}
		changed := block
		changes[f.Name](&changed)
		if reflect.DeepEqual(ListCorrection(changed), ListCorrection(block)) {
			t.Errorf("approvers do not see %s: add it to ListCorrection", f.Name)
		}
		if changed.Title() == block.Title() && f.Name != "fallback" { // The fallback is shown beside the title.
			t.Errorf("the title %q does not show %s: add it to describeConditions", block.Title(), f.Name)
		}
	}
}

func TestDescribeParts(t *testing.T) {
	t.Parallel()
	for want, parts := range map[string][]string{
		"":                      nil,
		"Reasoning, tool calls": {correction.InReasoning, correction.InToolCalls},
		"Tool calls, together with the earlier steps of their agent session": {correction.InSession},
	} {
		if got := describeParts(&correction.Filter{In: parts}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
