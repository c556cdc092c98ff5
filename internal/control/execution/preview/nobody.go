package preview

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
)

// MatchesNobody returns the warning that explains why no known caller is in a correction's scope, or ""
// if one may be. That is so if all values of one condition are unknown, or if no live gateway can
// tell them. Keys are checked by fleet.MatchesNoKey. The caller holds the core's lock.
func MatchesNobody(s *state.State, cor *correction.Correction, live []*registry.Point) string {
	scope := &cor.Scope
	if cor.Action() == correction.ActionAllowOnly || scope.Unknown == "include" {
		return "" // It restricts callers who do not have the values.
	}
	warnings := slices.Concat(namedlist.ShortenedWarnings(cor), useWarnings(cor))
	if len(s.Keys) > 0 { // Otherwise a proxy names the callers.
		warnings = slices.Concat(warnings, unknownCallers(s, "scope", scope, false), keysAsUsers(s, scope))
	}
	for _, condition := range []struct {
		name   string
		values []string
	}{{"orgs", scope.Orgs}, {"tiers", scope.Tiers}, {"attributes", scope.Attributes}, {"users", scope.Users}, {"use_cases", scope.UseCases}} {
		unknown := slicesx.Filter(warnings, func(w api.Warning) bool { return strings.HasPrefix(w.Field, "scope."+condition.name+"[") })
		if len(unknown) > 0 && len(unknown) >= len(condition.values) {
			return unknown[0].Detail
		}
	}
	if len(live) == 0 {
		return ""
	}
	for _, a := range asked(s, scope) {
		if !slices.ContainsFunc(live, func(pt *registry.Point) bool { return cannotTell(s, pt, &a, false) == "" }) {
			return "no connected gateway can identify " + a.words + ", so the correction affects no callers (" + cannotTell(s, live[0], &a, false) + ")"
		}
	}
	return ""
}
