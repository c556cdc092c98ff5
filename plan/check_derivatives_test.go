package plan

import "testing"

func TestCheck_AliasOfAServedModelIsServed(t *testing.T) {
	t.Parallel()
	for name, isServed := range map[string]bool{"large-latest": true, "flagship": true, "large-newest": false} {
		p := loadText(t, goodPlan)
		p.Models[0].Derivatives = []Derivative{{Name: "large-tuned", Kind: "fine-tune"}, {Name: name, Kind: "alias"}}
		seen := goodSeen()
		seen.Bases["flagship"] = "large"
		var found []string
		for _, f := range Check(p, seen, checkedAt).Findings {
			if f.Subject == "derivative/"+name {
				found = append(found, f.Rule)
			}
		}
		if isServed && found != nil || !isServed && (len(found) != 1 || found[0] != ruleDerivative) {
			t.Errorf("%s: the findings are %v", name, found)
		}
	}
}
