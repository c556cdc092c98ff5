package people

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// Scopes are the actions that a token may be used for: "correction.create", or all actions
// with a prefix: "correction.*". No scopes allow nothing.
type Scopes []string

// Limits of scopes.
const (
	MaxScopes   = 32
	maxScopeLen = 64
)

// ParseScopes validates scopes. Each one has to match at least one of the known actions.
func ParseScopes(names []string, actions []string) (Scopes, error) {
	if len(names) == 0 || len(names) > MaxScopes {
		return nil, fmt.Errorf("the API token has %d scopes, but needs 1 to %d, such as correction.* or correction.create", len(names), MaxScopes)
	}
	for _, n := range names {
		if len(n) > maxScopeLen || !slices.ContainsFunc(actions, Scopes{n}.Allow) {
			if len(n) > maxScopeLen {
				n = n[:maxScopeLen]
			}
			return nil, fmt.Errorf("the token scope %q matches no action; use an action such as correction.create, or a prefix such as correction.* for a group", n)
		}
	}
	out := slices.Clone(names)
	return slicesx.SortUnique(out), nil
}

// Allow reports whether the scopes include an action.
func (s Scopes) Allow(action string) bool {
	for _, one := range s {
		if head, below := strings.CutSuffix(one, ".*"); one == action || below && head != "" && strings.HasPrefix(action, head+".") {
			return true
		}
	}
	return false
}
