package preview

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file finds the corrections that would not do what they say. Whatever Andon cannot tell is no mistake.

// FindMistakes returns the mistakes in a correction, apart from namesakes. typed is the correction as the operator
// wrote it, and checked has its defaults and pseudonyms. The caller must not hold mu.
func (c *Service) FindMistakes(typed, checked *correction.Correction, isReplacement bool) (mistakes []api.Warning) {
	stopsModel := checked.Kind == correction.Stop && (len(checked.Scope.Models) > 0 || !checked.Scope.Has(correction.CallerDims|correction.DimSessions))
	if stopsModel || checked.Mode == correction.Shadow {
		return nil
	}
	c.View(func(s *state.State) {
		mistakes = findEmptyScope(s, typed, c.registry.Ordered())
		mistakes = append(mistakes, c.findMissingPrices(checked)...)
		if !isReplacement {
			mistakes = append(mistakes, findLooserLimit(s, typed, checked, c.EarliestNow())...)
		}
	})
	return mistakes
}

// absence says why no caller can be in a scope.
type absence struct {
	dimension string
	why       string            // a clause
	meant     *correction.Scope // the scope that was probably meant, or nil
}

// findEmptyScope returns a mistake if a correction can match nobody, or if its allowlist admits nobody.
func findEmptyScope(s *state.State, cor *correction.Correction, gateways []*registry.Point) []api.Warning {
	isAllowlist := cor.Action() == correction.ActionAllowOnly
	for at, except := range cor.Except.Alternatives() {
		if !isAllowlist && effect.Covers(except, effect.OuterScope(cor)) {
			return []api.Warning{warn(api.MistakeMatchesNobody, "except"+at, "This correction matches nobody, because its exception (%s) covers the whole scope.", except)}
		}
	}
	found := findAbsence(s, &cor.Scope, isAllowlist, gateways)
	if found == nil {
		return nil
	}
	mistake := warn(api.MistakeMatchesNobody, "scope."+found.dimension, "This correction matches nobody, because %s.", found.why)
	if isAllowlist {
		mistake = warn(api.MistakeRefusesMost, mistake.Field, "This allowlist refuses every caller, because %s.", found.why)
	}
	if found.meant != nil {
		meant := *cor
		meant.Scope = *found.meant
		mistake.Action = repeatCommand(&meant)
	}
	return []api.Warning{mistake}
}

// findAbsence returns nil if some caller may be in a scope.
func findAbsence(s *state.State, scope *correction.Scope, isAllowlist bool, gateways []*registry.Point) *absence {
	isSilent := func(p *registry.Point) bool { return p.Knows == nil }
	if len(gateways) == 0 || slices.ContainsFunc(gateways, isSilent) || scope.Unknown == "include" {
		return nil
	}
	knowsCallers := len(s.Keys) > 0 && !slices.ContainsFunc(gateways, takesNamesFromOthers)
	if knowsCallers {
		if found := cmp.Or(findUnknownValues(s, scope), findUnknownKeys(s, scope), findKeysAsUsers(s, scope)); found != nil {
			return found
		}
	}
	for _, a := range asked(s, scope) {
		canTell := func(p *registry.Point) bool { return cannotTell(s, p, &a, isAllowlist) == "" }
		if (knowsCallers || a.name == "countries") && !slices.ContainsFunc(gateways, canTell) {
			return &absence{dimension: a.name, why: "no gateway can identify " + a.words + " (" + cannotTell(s, gateways[0], &a, isAllowlist) + ")"}
		}
	}
	return nil
}

// takesNamesFromOthers reports whether a proxy or LiteLLM can tell a gateway about callers who have no API key of Andon.
func takesNamesFromOthers(p *registry.Point) bool {
	isGuardrail := func(e order.Endpoint) bool { return e.Type == order.EndpointGuardrail }
	return p.Knows.Identity == "header" || slices.ContainsFunc(p.Endpoints, isGuardrail)
}

// findUnknownValues looks for a condition on organizations, tiers or attributes that no caller meets.
func findUnknownValues(s *state.State, scope *correction.Scope) *absence {
	for _, condition := range []struct {
		dimension correction.Dimension
		field     state.KeyField
	}{{correction.DimOrgs, state.KeyOrg}, {correction.DimTiers, state.KeyTier}, {correction.DimAttributes, state.KeyAttribute}} {
		values := *scope.Values(condition.dimension)
		if len(values) == 0 || slices.ContainsFunc(values, func(v string) bool { return mayHaveValue(s, condition.field, v) }) {
			continue
		}
		name := condition.dimension.Name()
		found := &absence{dimension: name, why: fmt.Sprintf("no API key has the %s %q", effect.NameDimension(name), api.Short(values[0]))}
		near := correction.Nearest(values[0], s.KeyIndex.ListValues(condition.field))
		if near == "" || len(values) > 1 {
			found.why += namedlist.KeysHave(s.KeyIndex, condition.field, values[0])
			return found
		}
		found.why += fmt.Sprintf(" (did you mean %q?)", api.Short(near))
		found.meant = new(*scope)
		*found.meant.Values(condition.dimension) = []string{near}
		return found
	}
	return nil
}

// findUnknownKeys looks for API keys that do not exist, or that belong to other organizations than the scope's.
func findUnknownKeys(s *state.State, scope *correction.Scope) *absence {
	if len(scope.Keys) == 0 || fleet.MatchesNoKey(s, scope) == "" {
		return nil
	}
	id := slicesx.Find(scope.Keys, s.MayHaveKey)
	if id == "" {
		return &absence{dimension: "keys", why: fmt.Sprintf("there is no API key %q (to list the keys, run: andon keys list)", api.Short(scope.Keys[0]))}
	}
	meant := *scope
	meant.Orgs = nil
	return &absence{dimension: "keys", meant: &meant, why: fmt.Sprintf("API key %s belongs to the organization %q", id, api.Short(s.OrgOfKey(id)))}
}

// findKeysAsUsers looks for users that are all IDs of API keys.
func findKeysAsUsers(s *state.State, scope *correction.Scope) *absence {
	isUser := func(user string) bool { return s.Keys[user] == nil }
	if len(scope.Users) == 0 || slices.ContainsFunc(scope.Users, isUser) {
		return nil
	}
	meant := *scope
	meant.Keys = scope.Users
	meant.Users = nil
	return &absence{dimension: "users", meant: &meant, why: scope.Users[0] + " is the ID of an API key, and not of a user"}
}

// findMissingPrices returns a mistake if a cap on spending would refuse most requests because their models have no
// price. Without recent requests, each model counts once. The caller holds mu.
func (c *Service) findMissingPrices(cor *correction.Correction) []api.Warning {
	field := findSpendField(cor)
	if field == "" {
		return nil
	}
	var counted, unpriced []string
	for _, p := range c.registry.Live() {
		for _, m := range p.Names() {
			if countsSpend(cor, p, m.Name, m.Base) {
				counted = append(counted, m.Name)
			}
		}
		unpriced = append(unpriced, slicesx.Filter(p.Unpriced, func(model string) bool { return countsSpend(cor, p, model, "") })...)
	}
	unpriced = slicesx.SortUnique(unpriced)
	counted = slicesx.Union(counted, unpriced)
	refused := c.countRecentRequests(unpriced)
	all := c.countRecentRequests(counted)
	if all == 0 {
		refused = int64(len(unpriced))
		all = int64(len(counted))
	}
	if 2*refused <= all {
		return nil
	}
	return []api.Warning{warn(api.MistakeRefusesMost, field, "This limit refuses every request to %s, because it needs a model's price. "+
		"First set gateway.prices_file to a price table, or set the price in gateway.models.", listModels(unpriced))}
}

func (c *Service) countRecentRequests(models []string) (requests int64) {
	for _, model := range models {
		requests += c.fleet.Results().Measure(model, c.Cfg.Now().Add(-time.Hour)).Requests
	}
	return requests
}

// findLooserLimit returns a mistake if a lasting limit would keep a higher one from having any effect. A limit with an
// expiry or an incident will go, so the higher one may be meant for the time after it.
func findLooserLimit(s *state.State, typed, checked *correction.Correction, now time.Time) []api.Warning {
	for _, r := range listStricterLimits(s, checked, now) {
		if !r.PlannedExpiry().IsZero() || s.Book().IncidentOf(r.ID) != "" || checked.StartsAt.After(now) {
			continue
		}
		mistake := warn(api.MistakeLooserLimit, "instead_of", "%s", describeStricterLimit(r.ID))
		if command := repeatCommand(typed); command != nil {
			mistake.Action = command.Flag("instead-of", r.ID)
		}
		return []api.Warning{mistake}
	}
	return nil
}

// repeatCommand returns the command that applies a correction, or nil if that would leave out one of its options.
func repeatCommand(cor *correction.Correction) *api.Action {
	expressed := correction.Correction{Kind: cor.Kind, Params: cor.Params, Scope: cor.Scope, Incident: cor.Incident, Reason: cor.Reason}
	if !reflect.DeepEqual(expressed, *cor) {
		return nil
	}
	return commandline.NewAction(cor)
}
