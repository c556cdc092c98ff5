package traffic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
	"andon/order"
)

// WarnOfEarlierSpend says that a spend limit starts at zero, if the callers in its scope have spent something within
// its window. It names the API key that has spent most. The caller must not hold the state's lock.
func (c *Service) WarnOfEarlierSpend(ctx context.Context, cor *correction.Correction) []api.Warning {
	isEnforced := api.NewCorrectionStatus(cor, "active", time.Time{}).Enforced()
	if !cor.IsSpendLimit() || cor.Counter != "" || cor.IsBudget() || !isEnforced {
		return nil
	}
	now := c.Cfg.Now().UTC()
	window := time.Duration(cor.Params.Window)
	ask := &order.RequestsAsk{Since: now.Add(-window), Until: cor.AppliedAt, Usage: &order.UsageAsk{By: "key", Slots: 1}}
	scope := &cor.Scope
	if len(scope.Models) == 1 {
		ask.Model = scope.Models[0]
	}
	if len(scope.Orgs) == 1 {
		ask.Org = scope.Orgs[0]
	}
	usage, err := c.sumUsage(ctx, recordQuery{ask: ask, isUrgent: true}, now)
	if err != nil {
		c.Log.Warn("cannot find out what the callers of a spend limit have already spent", "error", err)
		return nil
	}
	detail := core.Read(c.Core, func(s *state.State) string { return describeEarlierSpend(s, cor, usage.Figures.Rows) })
	if detail == "" {
		return nil
	}
	return []api.Warning{{Code: "already_spent", Field: "params.amount", Detail: detail}}
}

// describeEarlierSpend returns the warning for the spend of each API key, or "" if none in the scope has spent anything.
func describeEarlierSpend(s *state.State, cor *correction.Correction, byKey []api.UsageRow) string {
	scope := &cor.Scope
	spenders := slices.DeleteFunc(slices.Clone(byKey), func(row api.UsageRow) bool {
		return row.Cost == nil || *row.Cost <= 0 || !mayCoverKey(s, scope, row.Name)
	})
	if len(spenders) == 0 {
		return ""
	}
	amount := words.Dollars(cor.Params.Amount)
	top := slices.MaxFunc(spenders, func(a, b api.UsageRow) int { return cmp.Compare(*a.Cost, *b.Cost) })
	const wholeKeys = correction.DimKeys | correction.DimOrgs | correction.DimAttributes | correction.DimModels
	if top.Name == "" || !effect.AppliesToWholeScope(cor) || len(scope.Models) > 1 || !scope.HasOnly(wholeKeys) {
		return "Earlier spending does not count toward the limit, so these callers can spend " + amount + " more. To stop them now, block them."
	}
	name := "API key " + top.Name
	if app := s.FindApp(top.Name); app != "" {
		name += " (" + app + ")"
	}
	more := "so it can spend " + amount + " more"
	if len(spenders) > 1 && cor.Params.Per != "key" {
		more = "so the whole " + amount + " is still available"
	}
	block := words.Block.New().Condition("key", top.Name).Flag("reason", "spends too much")
	return fmt.Sprintf("%s has already spent %s in the last %s. That does not count, %s. To stop it now, run: %s",
		name, words.Cost(*top.Cost), nameWindow(cor.Params.Window), more, block.Command())
}

func nameWindow(window correction.Window) string {
	switch time.Duration(window) {
	case time.Minute:
		return "minute"
	case time.Hour:
		return "hour"
	case 24 * time.Hour:
		return "24 hours"
	}
	return window.String()
}

// mayCoverKey reports whether the keys, organizations and attributes of a scope allow it to match an API key.
func mayCoverKey(s *state.State, scope *correction.Scope, id string) bool {
	if scope.Keys != nil && !slices.Contains(scope.Keys, id) {
		return false
	}
	key := s.Keys[id]
	if key == nil { // A proxy has named it, so only the question to the gateways knows its organization.
		return scope.Attributes == nil && len(scope.Orgs) <= 1
	}
	hasAttribute := slices.ContainsFunc(key.Attributes, func(a string) bool { return slices.Contains(scope.Attributes, a) })
	return (scope.Orgs == nil || slices.Contains(scope.Orgs, key.Org)) && (scope.Attributes == nil || hasAttribute)
}
