package correction

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// An added condition is described, and the operator's expression before it is shown unchanged.
func FuzzSplitWhen(f *testing.F) {
	f.Add(`tier == "free" || (user == ")")`, "sim-large", "v1")
	f.Add(`a) || (b`, `"`, `", "`)
	f.Fuzz(func(t *testing.T, expression, model, version string) {
		if given, added := splitWhen(expression); !strings.Contains(expression, given) || added == nil && given != expression {
			t.Fatalf("%q is shown as %q and %q", expression, given, added)
		}
		if expression == "" || model == "" || strings.Contains(expression, "(model != ") {
			return
		}
		when := "(" + expression + ") && (model != " + strconv.Quote(model) + " || version in [" + strconv.Quote(version) + "])"
		wantGiven, wantAdded := expression, []string{model + " only in version " + version}
		if !hasBalancedParentheses(expression) {
			wantGiven, wantAdded = when, nil
		}
		if given, added := splitWhen(when); given != wantGiven || !slices.Equal(added, wantAdded) {
			t.Fatalf("%q is shown as %q and %q", when, given, added)
		}
	})
}
