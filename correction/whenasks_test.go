package correction

import (
	"strings"
	"testing"
)

func TestWhenAsks(t *testing.T) {
	t.Parallel()
	const asks = `tier == "free" && stream`
	for _, tc := range []struct {
		name, expression string
		want             bool
	}{
		{"the variable", asks, true},
		{"only its name in a text", `org == "tier"`, false},
		{"no expression", "", false},
		{"an invalid expression", "tier == 1", false},
		{"the longest expression", asks + strings.Repeat(" ", MaxWhenBytes-len(asks)), true},
		{"too long an expression", asks + strings.Repeat(" ", MaxWhenBytes), false},
	} {
		checkEqual(t, tc.name, WhenAsks(tc.expression, "tiers"), tc.want)
	}
}

func TestWhenUnknown(t *testing.T) {
	t.Parallel()
	type result struct{ holds, sure bool }
	for expression, want := range map[string]result{
		`tier != "paid"`:           {true, true},
		`tier == "free" && stream`: {false, true},
		`tier != "paid" && stream`: {},
		`int(tier) > 1`:            {},
		`tier ==`:                  {},
	} {
		holds, sure := WhenUnknown(expression, "tiers")
		checkEqual(t, expression, result{holds, sure}, want)
	}
}

func TestWhenValues(t *testing.T) {
	t.Parallel()
	for expression, want := range map[string]map[string][]string{
		`org == "acme" || "globex" != org || org in ["acme", "initech"]`: {"org": {"acme", "globex", "initech"}},
		`!stream && org < "b" && messages == 1`:                          {},
		`tools.exists(t, t == "a")`:                                      {},
		`org ==`:                                                         nil,
	} {
		checkEqual(t, expression, WhenValues(expression), want)
	}
}
