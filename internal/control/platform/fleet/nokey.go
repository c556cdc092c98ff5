package fleet

import (
	"slices"

	"andon/correction"
	"andon/internal/control/state"
)

// MatchesNoKey returns the warning of UnknownKeys if it holds for every key of a scope; else "".
func MatchesNoKey(s *state.State, scope *correction.Scope) string {
	matches := func(id string) bool {
		k := s.Keys[id]
		return k != nil && (k.Org == "" || len(scope.Orgs) == 0 || slices.Contains(scope.Orgs, k.Org))
	}
	if slices.ContainsFunc(scope.Keys, matches) {
		return ""
	}
	return UnknownKeys(s, scope)
}
