package people

import (
	"slices"
	"strings"
	"testing"
)

func TestParseScopes_Bounds(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("a", maxScopeLen)
	actions := []string{"plan.apply", longest, longest + "a"}
	for _, tc := range []struct {
		name   string
		scopes []string
		valid  bool
	}{
		{"most scopes", slices.Repeat([]string{"plan.apply"}, MaxScopes), true},
		{"too many scopes", slices.Repeat([]string{"plan.apply"}, MaxScopes+1), false},
		{"longest scope", []string{longest}, true},
		{"scope too long", []string{longest + "a"}, false},
	} {
		_, err := ParseScopes(tc.scopes, actions)
		if (err == nil) != tc.valid {
			t.Errorf("%s: got the error %v", tc.name, err)
		}
		if err != nil && strings.Contains(err.Error(), longest+"a") {
			t.Errorf("%s: the error repeats all of the input: %v", tc.name, err)
		}
	}
}

func TestScopes_OnlyAPrefixWithAStarAllowsAGroup(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		scope, action string
		want          bool
	}{
		{"plan.*", "plan.apply", true},
		{"plan", "plan.apply", false},
		{"plan.*", "planet.apply", false},
		{".*", ".apply", false},
	} {
		if got := (Scopes{tc.scope}).Allow(tc.action); got != tc.want {
			t.Errorf("%+v: got %t", tc, got)
		}
	}
}
