package limits

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/records/usage"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/lib/words"
	"andon/order"
)

// This file finds what the callers of a new budget have already used this month.

// tableDims are the conditions of a scope that the usage table and the API keys can decide.
const tableDims = correction.DimModels | correction.DimVersions | correction.DimOrgs | correction.DimKeys | correction.DimTiers | correction.DimAttributes

// amountsByMetric has the metrics that the usage table keeps.
var amountsByMetric = map[string]func(*usage.Total) int64{
	"requests":             func(t *usage.Total) int64 { return t.Served },
	"input_tokens":         func(t *usage.Total) int64 { return t.Input },
	"output_tokens":        func(t *usage.Total) int64 { return t.Output },
	"total_tokens":         func(t *usage.Total) int64 { return t.Input + t.Output },
	correction.MetricSpend: func(t *usage.Total) int64 { return t.Millionths },
}

// FindOpening returns what a budget starts from, or nil for other corrections. cor has the names by which gateways know
// its models. The caller holds no lock.
func (c *Service) FindOpening(ctx context.Context, cor *correction.Correction) *correction.Opening {
	if !cor.IsBudget() {
		return nil
	}
	now := c.EarliestNow()
	opening := &correction.Opening{Month: correction.NameMonth(now)}
	policy := compileForTable(cor)
	if policy == nil {
		opening.Incomplete = "earlier use is only known by organization, API key and model, and only for requests, tokens and spend"
		return opening
	}
	start := correction.FindMonthStart(now)
	table, err := c.usage.Sum(ctx, usage.Query{Since: start, Orgs: cor.Scope.Orgs, SkipsEarlierBuckets: true})
	if err != nil {
		c.Log.Warn("cannot find out what the callers of a budget have already used", "error", err)
		opening.Incomplete = "the usage table could not be read"
		return opening
	}
	used, unknown := c.sumRows(cor, policy, table.Totals)
	names := slices.SortedFunc(maps.Keys(used), func(a, b string) int { return cmp.Or(cmp.Compare(used[b], used[a]), cmp.Compare(a, b)) })
	switch {
	case len(names) > correction.MaxOpeningCallers:
		opening.Incomplete = "only the " + words.Number(correction.MaxOpeningCallers) + " largest callers start from their earlier use"
		for _, name := range names[correction.MaxOpeningCallers:] {
			delete(used, name)
		}
	case unknown > 0:
		opening.Incomplete = "the use of " + words.Plural(unknown, "earlier request") + " is unknown"
	case len(table.Gaps) > 0:
		opening.Incomplete = "the usage table lacks some of this month's requests"
	case cor.StartsAt.After(now):
		opening.Incomplete = "what is used until the budget starts does not count"
	}
	if len(used) > 0 {
		opening.Used = used
	}
	return opening
}

// compileForTable returns a policy with only a budget, or nil if that depends on something that the table lacks.
func compileForTable(cor *correction.Correction) *correction.Policy {
	if amountsByMetric[cor.Params.Metric] == nil || !namesCallers(&cor.Params) && !isShared(&cor.Params) {
		return nil
	}
	return effect.CompileAlone(cor, tableDims)
}

// sumRows returns the use of each caller of a budget, and how many of their requests have none on record.
func (c *Service) sumRows(cor *correction.Correction, policy *correction.Policy, rows []usage.Total) (used map[string]int64, unknown int64) {
	models := c.registry.Catalog()
	keys := core.Read(c.Core, func(s *state.State) map[string]*state.KeyRecord { return maps.Clone(s.Keys) })
	now := correction.At(c.Cfg.Now())
	used = map[string]int64{}
	var verdict correction.Verdict
	for i := range rows {
		row := &rows[i]
		request := correction.Request{Org: row.Org, Key: row.Key, Generates: true}
		if key := keys[row.Key]; key != nil {
			request.Tier = key.Tier
			request.Attributes = key.Attributes
		}
		model := models.Model(row.Model)
		if entry := models[row.Derivative]; entry != nil {
			model = *entry
		}
		model = model.AtVersion(row.Version)
		model.Derivative = row.Derivative
		model.Describe(&request)
		policy.Decide(&request, now, &verdict)
		name := caller{org: row.Org, key: row.Key, model: request.CountedAs(cor)}.findValue(cor.Params.Per)
		if len(verdict.Limits) == 0 || order.ReservedOrg(row.Org) || name == "" && !isShared(&cor.Params) {
			continue
		}
		if amount := amountsByMetric[cor.Params.Metric](row); amount > 0 {
			used[name] += amount
		}
		if cor.IsSpendLimit() {
			unknown += row.Unpriced
		} else if cor.Params.Metric != "requests" {
			unknown += row.Uncounted
		}
	}
	return used, unknown
}

// FindExhausted returns a mistake if a new budget would refuse some of its callers at once.
func FindExhausted(cor *correction.Correction, opening *correction.Opening, now time.Time) []api.Warning {
	if opening == nil || api.IsShadow(cor) {
		return nil
	}
	var names []string
	var most int64
	for name, used := range opening.Used {
		if used >= cor.Params.Maximum() {
			names = append(names, name)
			most = max(most, used)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	use := api.FormatLimitUse(&cor.Params, limitalert.ConvertAmount(&cor.Params, most))
	detail := "The callers of this budget have already used " + use + " this month"
	if names[0] != "" {
		detail = "This budget is already used up by " + words.AndFew(names, 3) + ", with up to " + use + " this month"
	}
	detail += ", so it would refuse their requests until " + correction.FindMonthEnd(now).Format("2 January") + ". Choose a higher amount, or add --shadow to only get alerts."
	return []api.Warning{{Code: api.MistakeBudgetUsed, Field: "params", Detail: detail}}
}
