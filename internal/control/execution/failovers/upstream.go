package failovers

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// This file treats the outages of one upstream's models as one problem. All callers hold mu.

const (
	maxOutageModels = 4               // in a headline or a recommendation
	maxReturnWait   = 3 * time.Minute // for further models, after one is back
)

// Upstream is the state of one upstream's models. It leaves out those that are withdrawn or have an ordinary stop.
type Upstream struct {
	Name    string
	Outages []outage.Record // the open ones, the oldest first

	// Each model is in one of these lists.
	Failing []string // Callers get errors, even if too few for an outage.
	Rescued []string // Gateways fail over automatically, which helps.
	Moved   []string // An operator has failed over.
	Served  []string
	Idle    []string // It has had no request since the outage began, or since its failover ended.

	Back []outage.Recovery // of the moved models whose failovers can be lifted

	isTesting     bool // The test requests of a moved model may soon show that it is back.
	hasWholeError bool // An error does not depend on the model.

	accounts []*Upstream // Its parts, if it comes from SurveyProvider and there are several.
}

// SurveyUpstream returns the state of an upstream's models, as an operator may see it. op may be nil.
func (c *Service) SurveyUpstream(s *state.State, op *state.Operator, name string) *Upstream {
	return c.surveyOutages(s, op, name, s.ListOutagesAt(name))
}

// surveyOutages is SurveyUpstream with the given outages.
func (c *Service) surveyOutages(s *state.State, op *state.Operator, name string, outages []outage.Record) *Upstream {
	u := &Upstream{Name: name, Outages: outages}
	for _, model := range c.listModelsAt(name) {
		stop := c.fleet.FindStop(s, op, model)
		switch {
		case s.Outages[model].IsOpen() && s.Outages[model].Figures.Cause == order.CauseWithdrawn:
		case stop == nil:
			c.addUnmovedModel(s, u, model)
		case stop.IsFailover():
			c.addMovedModel(s, u, model, stop)
		}
	}
	return u
}

// listModelsAt returns the models of an upstream, sorted.
func (c *Service) listModelsAt(upstream string) []string {
	models := c.registry.ModelNamesLocked().Models
	return slicesx.Filter(slices.Sorted(maps.Keys(models)), func(name string) bool {
		return upstream != "" && models[name].Upstream == upstream
	})
}

// addUnmovedModel judges a model by its requests since the upstream began to fail.
func (c *Service) addUnmovedModel(s *state.State, u *Upstream, model string) {
	since := s.Outages[model].EndedAt
	if len(u.Outages) > 0 { // Successes in the first second may have preceded the first failure.
		since = timex.Later(since, u.Outages[0].Figures.From.Add(time.Second))
	}
	health := c.fleet.Results().JudgeHealth(model, since)
	record := u.FindOutage(model)
	switch {
	case health == sums.Serving:
		u.Served = append(u.Served, model)
	case health == sums.Idle && !record.IsOpen(), c.isUntested(model):
		u.Idle = append(u.Idle, model)
	case c.isRescued(s, model, since):
		u.Rescued = append(u.Rescued, model)
	default:
		u.Failing = append(u.Failing, model)
		u.hasWholeError = u.hasWholeError || record.Figures.AffectsWholeProvider()
	}
}

// isRescued reports whether the gateways' own failover serves the callers of a model.
func (c *Service) isRescued(s *state.State, model string, since time.Time) bool {
	v := &api.Outage{Model: model, Since: since}
	if fallback := c.registry.ModelNamesLocked().Models[model].Fallback; !c.isFailing(s, fallback) {
		v.Fallbacks = []string{fallback}
	}
	return c.describeAutomaticFailover(s, v)
}

// addMovedModel adds a model with what its test requests have found.
func (c *Service) addMovedModel(s *state.State, u *Upstream, model string, failover *state.Record) {
	u.Moved = append(u.Moved, model)
	if c.isBack(s, model, failover) {
		u.Back = append(u.Back, s.Recoveries[model])
		return
	}
	progress := c.ReadRecoveryProgress(failover.ID)
	_, err := c.fleet.FindChecker(s, fleet.ModelCheck{Model: model, IsRecovery: true})
	u.isTesting = u.isTesting || err == nil && progress.Obstacle == "" && progress.LastStatus == 0
}

// FindOutage returns a model's open outage, or the zero Record.
func (u *Upstream) FindOutage(model string) outage.Record {
	return slicesx.Find(u.Outages, func(r outage.Record) bool { return r.Model == model })
}

// IsDown reports whether the idle models must be expected to fail too.
func (u *Upstream) IsDown() bool {
	return len(u.Served) == 0 && (u.hasWholeError || len(u.Failing)+len(u.Rescued) > 1)
}

// AwaitsReturns reports whether some models are back, and others are about to follow.
func (u *Upstream) AwaitsReturns(now time.Time) bool {
	hasWaited := func(r outage.Recovery) bool { return now.Sub(r.At) >= maxReturnWait }
	return u.isTesting && len(u.Back) > 0 && !slices.ContainsFunc(u.Back, hasWaited)
}

// ListAffected returns the models that share the problem, sorted.
func (u *Upstream) ListAffected() []string {
	models := slices.Concat(u.Failing, u.Rescued, u.Moved)
	for _, record := range u.Outages {
		models = append(models, record.Model)
	}
	return slicesx.SortUnique(models)
}

// DescribeFailure returns a headline such as "Provider east is failing for large and small".
func (u *Upstream) DescribeFailure() string {
	if len(u.Moved) > 0 && len(u.Failing) > 0 { // The others no longer affect callers.
		return u.formatHeadline("is still failing for", u.Failing)
	}
	isBack := func(model string) bool { return slices.Contains(u.listBack(), model) }
	return u.formatHeadline("is failing for", slices.DeleteFunc(u.ListAffected(), isBack))
}

// DescribeReturn returns a headline such as "Provider east is back for large and small".
func (u *Upstream) DescribeReturn() string {
	return u.formatHeadline("is back for", u.listBack())
}

func (u *Upstream) formatHeadline(state string, models []string) string {
	return words.Capital(u.Describe(models...)) + " " + state + " " + nameModels(models)
}

// listBack returns the names of the models that are back.
func (u *Upstream) listBack() []string {
	return slicesx.Map(u.Back, func(r outage.Recovery) string { return r.Model })
}

// nameModels names the first few models, and counts the others.
func nameModels(models []string) string { return words.And(words.FewItems(models, maxOutageModels)) }

// SuggestLift returns the step that ends the failovers of all models that are back. There must be at least one.
func (u *Upstream) SuggestLift() *api.Step {
	var ids []string
	for _, found := range u.Back {
		ids = slicesx.AppendUnique(ids, found.Correction)
	}
	says := "end the failover of " + nameModels(u.listBack())
	others := slicesx.Filter(u.Moved, func(model string) bool { return !slices.Contains(u.listBack(), model) })
	if len(others) > 0 {
		says += ". Test requests have not shown a recovery of " + nameModels(others)
	}
	return &api.Step{Says: says, Action: outage.SuggestLift(ids...)}
}

// AwaitsReports reports whether a new outage should wait a few seconds, because its advice would move a model that may
// still be served. Gateways report failures at once, but successes later.
func (c *Service) AwaitsReports(s *state.State, began outage.Began, complete time.Time) bool {
	start := began.Figures.From
	if complete.Sub(start) > 2*outage.ReportPeriod || len(s.ListOutagesAt(began.Provider)) > 0 {
		return false
	}
	u := c.surveyOutages(s, nil, began.Provider, []outage.Record{{Began: began}})
	return slices.ContainsFunc(u.ListModelsToMove(), func(model string) bool {
		return model != began.Model && c.fleet.Results().JudgeHealth(model, start.Add(-outage.ReportPeriod)) == sums.Serving
	})
}

// ListModelsToMove returns the models that the recommended failover covers, the failing ones first.
func (u *Upstream) ListModelsToMove() []string {
	accounts := u.accounts
	if accounts == nil {
		accounts = []*Upstream{u}
	}
	models := u.Failing
	for _, account := range accounts {
		if account.IsDown() {
			models = slices.Concat(models, account.Idle)
		}
	}
	return models
}

// addUpstream gives an outage the headline and the step of its upstream, if other models share the problem.
func (c *Service) addUpstream(s *state.State, op *state.Operator, v *api.Outage) {
	u := c.SurveyProvider(s, op, v.Provider)
	if !u.FindOutage(v.Model).IsOpen() {
		return
	}
	if v.State == api.OutageFailing && v.Stop == "" && !c.allGatewaysObserve() {
		c.recommendUpstreamFailover(s, op, u.selectPartToMove(v.Provider), v)
	}
	if len(u.ListAffected()) < 2 {
		return
	}
	v.Models = u.ListAffected()
	v.Headline = u.DescribeFailure()
	if v.IsBack() && len(u.Back) > 0 {
		v.Headline = u.DescribeReturn()
		v.Step = u.SuggestLift()
	}
}
