package failovers

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// failoverPlanner chooses the fallbacks for a failover of several models. The recommendation, the command and the
// buttons all use it. Its callers hold mu.
type failoverPlanner struct {
	*Service
	state    *state.State
	op       *state.Operator
	upstream *Upstream // It has no name if the operator has named only models.
	models   []string  // those that should move
	to       string    // the fallback that the operator has chosen, if any

	configuredOnly bool // A model moves to its configured fallback, or not at all.
}

// planFailover serves ops.PlanFailover.
func (c *Service) planFailover(cl *core.Call, request api.FailoverPlanRequest) (api.FailoverPlan, error) {
	return c.PlanFailover(cl.Op, request)
}

// PlanFailover says where several models would fail over to, as far as an operator may see. The caller holds no lock.
func (c *Service) PlanFailover(op *state.Operator, request api.FailoverPlanRequest) (api.FailoverPlan, error) {
	return core.ReadPair(c.Core, func(s *state.State) (plan api.FailoverPlan, err error) {
		p := failoverPlanner{Service: c, state: s, op: op, upstream: c.SurveyUpstream(s, op, request.Upstream)}
		if err := p.readRequest(request); err != nil {
			return plan, err
		}
		if len(request.Models) == 0 && len(p.upstream.Outages) > 0 {
			plan.Skipped = p.skipServedModels()
		}
		for _, model := range p.models {
			move, skipped := p.planMove(model)
			if skipped != nil {
				p.offerRecommendedMove(skipped)
				plan.Skipped = append(plan.Skipped, *skipped)
			} else {
				plan.Moves = append(plan.Moves, move)
			}
		}
		return plan, nil
	})
}

// readRequest checks the names in a request, and sets the models and the fallback.
func (p *failoverPlanner) readRequest(request api.FailoverPlanRequest) (err error) {
	all := p.listModelsAt(request.Upstream)
	if len(all) == 0 && (request.Upstream != "" || len(request.Models) == 0) {
		return api.BadField("upstream", "No model has an upstream named "+words.QuoteInput(request.Upstream)+".", p.listUpstreams()...)
	}
	for _, name := range request.Models {
		model, err := p.registry.ModelNamesLocked().FindEntry("models", name, nil)
		if err != nil {
			return err
		}
		if request.Upstream != "" && !p.isAtProviderOf(request.Upstream, model) {
			return api.BadField("models", "Upstream "+request.Upstream+" does not serve "+model+". Name only its own models.", all...)
		}
		p.models = slicesx.AppendUnique(p.models, model)
	}
	if len(p.models) == 0 {
		p.models = all
	}
	if request.To != "" && request.ConfiguredOnly {
		return api.BadField("to", "A failover cannot both name a fallback and use only the configured ones. Remove --to or --configured-only.")
	}
	p.configuredOnly = request.ConfiguredOnly
	if request.To != "" {
		p.to, err = p.registry.ModelNamesLocked().FindEntry("to", request.To, p.models)
	}
	return err
}

// listUpstreams returns the upstreams that have a model, sorted.
func (c *Service) listUpstreams() (names []string) {
	for _, m := range c.registry.ModelNamesLocked().Models {
		if m.Upstream != "" {
			names = append(names, m.Upstream)
		}
	}
	return slicesx.SortUnique(names)
}

// skipServedModels removes the models whose callers are served despite the outage, so that outdated advice is harmless.
func (p *failoverPlanner) skipServedModels() (skipped []api.SkippedModel) {
	skip := func(models []string, why string) {
		for _, model := range models {
			skipped = append(skipped, api.SkippedModel{Model: model, Why: why + " To move it anyway, name it in the command."})
		}
		p.models = slices.DeleteFunc(p.models, func(model string) bool { return slices.Contains(models, model) })
	}
	skip(p.upstream.Served, "The provider is serving it.")
	skip(p.upstream.Rescued, "Gateways already fail over automatically.")
	return skipped
}

// planMove returns where a model goes, or else why it stays.
func (p *failoverPlanner) planMove(model string) (api.FailoverMove, *api.SkippedModel) {
	stop := p.fleet.FindStop(p.state, p.op, model)
	switch {
	case stop == nil:
	case !stop.IsFailover():
		return api.FailoverMove{}, &api.SkippedModel{Model: model, Why: "It is stopped by " + stop.ID + "."}
	case p.to == stop.Fallback, p.to == "" && !p.fleet.JudgeFailover(stop).IsFailing:
		why := "It has already failed over to " + cmp.Or(stop.Fallback, "its fallback") + " (" + stop.ID + ")."
		return api.FailoverMove{}, &api.SkippedModel{Model: model, Why: why, Failover: stop.ID}
	}
	fallback, whyNot := p.chooseFallback(model)
	if whyNot != "" {
		return api.FailoverMove{}, &api.SkippedModel{Model: model, Why: whyNot}
	}
	return api.FailoverMove{Model: model, Fallback: fallback.name, Says: model + " to " + fallback.describe()}, nil
}

// offerRecommendedMove adds the command for a failing model that stays only because it has no working configured fallback.
func (p failoverPlanner) offerRecommendedMove(skipped *api.SkippedModel) {
	if !p.configuredOnly || !slices.Contains(p.upstream.Failing, skipped.Model) {
		return
	}
	p.configuredOnly = false
	if move, stillSkipped := p.planMove(skipped.Model); stillSkipped == nil {
		skipped.Action = words.Failover.New().Bare("model", move.Model).Flag("to", move.Fallback)
		skipped.Why += " Andon recommends that you fail over " + move.Says + "."
	}
}

// chooseFallback returns the fallback of a model, or else a sentence on why there is none.
func (p *failoverPlanner) chooseFallback(model string) (fallback candidate, whyNot string) {
	configured := p.registry.ModelNamesLocked().Models[model].Fallback
	if p.to == "" && p.upstream.Name != "" {
		return p.chooseWorkingFallback(model, configured)
	}
	fallback.name = cmp.Or(p.to, configured)
	switch {
	case fallback.name == "":
		return fallback, noConfiguredFallback
	case fallback.name == model:
		return fallback, "It is the fallback of the other models."
	case p.to == "" && slices.Contains(p.models, fallback.name):
		return fallback, "You have also named its fallback " + fallback.name + ". Choose another one with --to."
	}
	if err := p.CheckFallback(p.state, draftFailover(model, fallback.name)); err != nil {
		return fallback, api.AsProblem(err).Detail
	}
	return fallback, ""
}

const noConfiguredFallback = "It has no configured fallback. Choose one with --to."

// chooseWorkingFallback is chooseFallback for a model of the upstream, if the operator has named no fallback.
func (p *failoverPlanner) chooseWorkingFallback(model, configured string) (fallback candidate, whyNot string) {
	if p.configuredOnly && configured == "" {
		return fallback, noConfiguredFallback
	}
	for _, k := range p.rankFallbacks(p.state, model) {
		mayFailToo := k.isNeighbor && len(p.upstream.Outages) > 0 && !slices.Contains(p.upstream.Served, k.name)
		isAllowed := !p.configuredOnly || k.name == configured
		if isAllowed && !mayFailToo && !slices.Contains(p.models, k.name) {
			return k, ""
		}
	}
	if p.configuredOnly {
		return fallback, "Its configured fallback " + configured + " cannot serve its requests now. Choose another model with --to."
	}
	return fallback, "No other working model can serve its requests."
}
