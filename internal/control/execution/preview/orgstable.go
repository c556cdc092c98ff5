package preview

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/records/usage"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// audiencePeriod is how long before a correction a customer must have used a model to be affected. It covers weekends
// and weekly jobs.
const audiencePeriod = 7 * 24 * time.Hour

// The conditions that a row of the table answers by itself, and those that need its API key.
const (
	rowDims = correction.DimModels | correction.DimVersions | correction.DimOrgs | correction.DimKeys | correction.DimLists
	keyDims = correction.DimTiers | correction.DimAttributes
)

// addUsers completes the gateways' answers from the table of who used what. If the table decides the correction, the
// records that gateways have lost no longer matter.
func (c *Service) addUsers(ctx context.Context, o *Orgs, cor *correction.Correction, since time.Time) {
	judge := c.newRowJudge(cor)
	if judge == nil && o.Complete && !o.Unsure && len(o.Gaps) == 0 && len(o.scopeModels) <= 1 {
		return
	}
	named := effect.OuterScope(cor).Orgs
	table, err := c.usage.Sum(ctx, usage.Query{Since: since, Orgs: named})
	if err != nil { // The customers whom gateways know must not wait for the table.
		c.Log.Warn("cannot read which customers have used a model", "correction", cor.ID, "error", err)
		o.Gaps = append(o.Gaps, api.MissingRecord{Gateway: "all", Kind: api.GapOther, Why: "the control plane cannot read its totals of earlier requests"})
		return
	}
	rows := slicesx.Filter(table.Totals, func(row usage.Total) bool { return !order.ReservedOrg(row.Org) })
	o.noteUsers(rows)
	o.knowsUsers = len(rows) > 0
	if judge == nil || !c.addRefused(o, judge, rows, len(named) == 0) {
		hasLoss := slices.ContainsFunc(o.Gaps, func(gap api.MissingRecord) bool { return gap.Kind.IsLoss() })
		if hasLoss && o.knowsUsers && affectsMostUsers(cor) {
			o.Complete = false
		}
		return
	}
	o.Complete = o.Complete || o.knowsUsers
	added := slicesx.Filter(table.Gaps, func(gap api.MissingRecord) bool {
		return gap.Kind != api.GapNotKept // A younger table only shortens the audiencePeriod.
	})
	coversRecords := !table.CompleteSince.After(c.registry.FindKeptPeriod().Since) // not right after an upgrade
	o.Gaps = slices.DeleteFunc(o.Gaps, func(gap api.MissingRecord) bool {
		return gap.Kind.IsLoss() && coversRecords || gap.Kind == api.GapOther && o.knowsUsers
	})
	o.Gaps = append(o.Gaps, added...)
}

// affectsMostUsers reports whether a user of a correction's models is probably affected, unlike by a limit or a filter.
func affectsMostUsers(cor *correction.Correction) bool {
	return SharedOf(cor) == 1 && (cor.Level() > 0 || cor.Kind == correction.Access || cor.Params.Pin != "" || cor.Params.Instruct != nil)
}

// noteUsers records who has used which of the scope's models.
func (o *Orgs) noteUsers(rows []usage.Total) {
	o.used = map[string][]string{}
	for _, row := range rows {
		for _, name := range []string{row.Model, row.Derivative} {
			if len(o.scopeModels) == 0 || slices.Contains(o.scopeModels, name) {
				o.used[row.Org] = slicesx.AppendUnique(o.used[row.Org], name)
			}
		}
	}
}

// addRefused adds the organizations of the rows that a correction refuses, and reports whether it could decide every row.
func (c *Service) addRefused(o *Orgs, judge *rowJudge, rows []usage.Total, isAllTraffic bool) (isDecided bool) {
	isDecided = true
	models := c.registry.Catalog()
	now := correction.At(c.Cfg.Now())
	refused := map[string]int64{}
	var total int64
	var verdict correction.Verdict
	for _, row := range rows {
		total += row.Requests
		request := correction.Request{Org: row.Org, Key: row.Key, Generates: true}
		if judge.needsKey && !c.addKeyFacts(&request) {
			isDecided = false
			continue
		}
		model := models.Model(row.Model)
		if entry := models[row.Derivative]; entry != nil {
			model = *entry
		}
		if judge.needsVersion && row.Version == "" && model.Version != "" { // The totals of early releases have no versions.
			isDecided = false
			continue
		}
		model = model.AtVersion(row.Version)
		model.Derivative = row.Derivative
		model.Describe(&request)
		judge.policy.Decide(&request, now, &verdict)
		if !verdict.Allowed() {
			refused[row.Org] += row.Requests
		}
	}
	for org, n := range refused {
		share := o.Shares[org]
		if isAllTraffic {
			share = min(1, Part(n, total))
		}
		o.Shares[org] = share
	}
	return isDecided
}

// addKeyFacts gives a request the tier and the attributes of its API key. It reports false unless Andon issued that key.
func (c *Service) addKeyFacts(request *correction.Request) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		key := s.Keys[request.Key]
		if key == nil || key.Org != request.Org {
			return false
		}
		request.Tier = key.Tier
		request.Attributes = key.Attributes
		return true
	})
}

// rowJudge is a correction that is compiled to decide rows of the table.
type rowJudge struct {
	policy       *correction.Policy
	needsKey     bool // It depends on tiers or attributes.
	needsVersion bool
}

// newRowJudge returns nil if a correction depends on something that the table lacks, such as end users or rates.
func (c *Service) newRowJudge(cor *correction.Correction) *rowJudge {
	if cor.Kind != correction.Access && cor.Level() < 2 || SharedOf(cor) < 1 {
		return nil
	}
	scopes := []*correction.Scope{&cor.Scope}
	for _, except := range cor.Except.Alternatives() {
		scopes = append(scopes, except)
	}
	judge := &rowJudge{needsKey: len(cor.Links) > 0}
	lists := correction.Lists{}
	for _, scope := range scopes {
		if !scope.HasOnly(rowDims | keyDims) {
			return nil
		}
		judge.needsKey = judge.needsKey || scope.Has(keyDims)
		judge.needsVersion = judge.needsVersion || scope.Has(correction.DimVersions)
		for _, name := range scope.Lists {
			list := c.lists.ReadKeyList(name)
			if list == nil {
				return nil
			}
			lists[name] = list
			judge.needsKey = judge.needsKey || list.Dimension() == "tiers" || list.Dimension() == "attributes"
		}
	}
	alone := cor.Ordered()
	alone.Mode = correction.Enforce
	alone.StartsAt = time.Time{}
	alone.ExpiresAt = time.Time{}
	policy, err := correction.CompileWith([]correction.Correction{alone}, lists)
	if err != nil { // The gateways' answers and gaps then stand.
		return nil
	}
	judge.policy = policy
	return judge
}
