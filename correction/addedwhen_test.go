package correction

import (
	"strings"
	"testing"
)

func TestSplitWhen(t *testing.T) {
	meanings := map[string]ModelName{
		"big-2407":       {Model: "big", Version: "big-2407", Current: true},
		"big-2411":       {Model: "big", Version: "big-2411"},
		"mid-latest":     {Model: "mid", Version: "mid-latest"},
		"ft:mid:acme::x": {Model: "mid", Version: "ft:mid:acme::x", Tuned: true},
		"small":          {Model: "small"},
	}
	find := func(name string) []ModelName { return []ModelName{meanings[name]} }
	for models, want := range map[string]string{
		"small big-2407":          "big only in version big-2407",
		"small big-2407 big-2411": "big only in version big-2407 or big-2411",
		"big-2411 mid-latest":     "big only in version big-2411; mid only in version mid-latest",
		"small ft:mid:acme::x":    "mid only in version ft:mid:acme::x",
	} {
		for _, when := range []string{"", `(org == "a)") || (tier == "free")`} {
			for _, aliases := range []func(string) []string{nil, func(string) []string { return nil }} {
				scope := Scope{Models: strings.Fields(models), When: when}
				scope.nameModels(find, aliases)
				given, added := splitWhen(scope.When)
				if given != when || strings.Join(added, "; ") != want {
					t.Errorf("%s is split into %q and %q, want %q", scope.When, given, added, want)
				}
			}
		}
	}
	const alternatives = `(org == "a") || (org == "b") && (model != "big" || version in ["big-1"])`
	if given, added := splitWhen(alternatives); given != alternatives || added != nil {
		t.Errorf("an operator's expression is split into %q and %q", given, added)
	}
}
