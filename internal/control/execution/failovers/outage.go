package failovers

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
	"andon/recovery/stage"
)

// ViewOutageOfCase returns the outage for which a case was opened, or nil. The caller holds mu.
func (c *Service) ViewOutageOfCase(s *state.State, op *state.Operator, caseID string) *api.Outage {
	for _, record := range s.Outages {
		if record.Case == caseID {
			return c.ViewOutage(s, op, record)
		}
	}
	return nil
}

// ViewOutage says what has become of an outage, and what to do next. The caller holds mu.
func (c *Service) ViewOutage(s *state.State, op *state.Operator, record outage.Record) *api.Outage {
	figures := c.MeasureOutage(record)
	v := &api.Outage{
		Model:    record.Model,
		Provider: record.Provider,
		Cause:    figures.Cause,
		Since:    record.Figures.From,
		EndedAt:  record.EndedAt,
	}
	book, reader := s.Book(), s.ReaderOf(op)
	k := book.Case(record.Case)
	if k != nil && book.SeesCase(reader, k) {
		v.Case = k.ID
		if in := book.Root(k.Incident); in != nil && book.Active(k) && book.Sees(reader, in) {
			v.Incident = in.ID
		}
	}
	stop := c.fleet.FindStop(s, op, record.Model)
	switch {
	case !record.IsOpen():
		describeEnd(v, record)
		v.Hints = c.suggestSettings(s, v, figures)
	case stop == nil && c.isUntested(record.Model):
		describeWait(v)
	case stop == nil:
		c.describeFailure(s, op, v, figures)
	}
	if stop != nil {
		c.describeStop(s, v, stop, figures)
	} else if !record.IsOpen() && v.Case != "" && k.IsOpen() {
		v.Step = &api.Step{Says: "close the case if nothing is left to do", Action: words.CloseCase.On(v.Case).Operand("result", "true_positive")}
	}
	c.addUpstream(s, op, v)
	return v
}

// MeasureOutage returns the current figures of an outage, or else those with which it began.
func (c *Service) MeasureOutage(record outage.Record) outage.Figures {
	if !record.IsOpen() {
		return record.Figures
	}
	return cmp.Or(c.fleet.Results().Measure(record.Model, record.Figures.From), record.Figures)
}

func describeEnd(v *api.Outage, record outage.Record) {
	v.State = api.OutageIdle
	v.Says = v.Model + " no longer gets requests, so it is unknown whether provider " + v.Provider + " has recovered"
	if record.Recovered {
		v.State = api.OutageRecovered
		v.Says = outage.RecoveredHeadline(v.Model) + ": provider " + v.Provider + " was serving it again at " + outage.FormatTime(record.EndedAt)
	}
}

// isUntested reports whether a model with an outage has not failed since it was last stopped.
func (c *Service) isUntested(model string) bool {
	return c.FindLastStopped(model).After(c.fleet.Results().ReadActivity(model, time.Time{}).LastFailure)
}

// describeWait describes a model whose stop has ended. Gateways report failures at once, but successes seconds later.
func describeWait(v *api.Outage) {
	v.State = api.OutageRestoring
	v.Says = v.Model + " has not failed since its stop ended, and Andon is waiting for enough requests to confirm a recovery"
	v.Step = &api.Step{Action: words.ListRequests.New().Flag("model", v.Model)}
}

func (c *Service) describeFailure(s *state.State, op *state.Operator, v *api.Outage, figures outage.Figures) {
	v.State = api.OutageFailing
	v.Says = outage.Headline(v.Model, v.Cause) + ": " + figures.Describe(v.Provider)
	if figures.Error == outage.ErrorNoCredit {
		v.Hints = append(v.Hints, api.Step{Says: "add credit or raise the spending cap of your account at provider " + v.Provider})
	}
	if v.Cause == order.CauseWithdrawn {
		v.Hints = append(v.Hints, c.suggestUnpinning(s, op, v.Model)...)
	}
	listFailed := c.suggestListing(v).Flag("outcome", order.OutcomeFailed)
	if figures.IsSilent {
		listFailed = c.suggestListing(v) // Records have other outcomes for stalls, empty responses and rejections.
	}
	if c.allGatewaysObserve() {
		v.Step = &api.Step{Says: "all gateways are in observe mode, so Andon cannot fail over", Action: listFailed}
		return
	}
	candidates := c.rankFallbacks(s, v.Model)
	v.Fallbacks = slicesx.Map(candidates, func(k candidate) string { return k.name })
	switch {
	case figures.IsOneCallersRejection:
		v.Step = &api.Step{Says: "check what has changed in that application, because another model may reject its requests too", Action: listFailed}
		if len(candidates) > 0 {
			says := "if nothing has changed there, fail over to " + candidates[0].describe()
			v.Hints = append(v.Hints, api.Step{Says: says, Action: suggestFailover(v, candidates[0].name)})
		}
	case c.describeAutomaticFailover(s, v):
	case len(candidates) > 0:
		recommendFallback(v, candidates, c.registry.ModelNamesLocked().Models[v.Model].Fallback)
	case c.listRoutesOf(v.Model)[0].Task == outcomes.Embed:
		v.Step = &api.Step{Says: "embeddings can move only to another deployment of the same model, so there is nothing to fail over to", Action: listFailed}
	case c.isProviderDown(s, v.Model, figures):
		v.Step = &api.Step{
			Says:   "this error usually affects all models of a provider, and no other provider has a working model with the same API",
			Action: listFailed,
		}
	default:
		v.Step = &api.Step{Says: "no other working model can serve these requests, so there is nothing to fail over to", Action: listFailed}
	}
}

// suggestListing returns the action that lists the requests of an outage, under the model that their callers asked for.
func (c *Service) suggestListing(v *api.Outage) *words.Action {
	asked := cmp.Or(c.fleet.Results().ReadActivity(v.Model, v.Since).FallbackFor, v.Model)
	return words.ListRequests.New().Flag("model", asked)
}

// describeAutomaticFailover says what the gateways' own failover does for the callers, and reports whether it helps.
func (c *Service) describeAutomaticFailover(s *state.State, v *api.Outage) (helps bool) {
	moved := c.fleet.Results().JudgeMoved(sums.Automatically(v.Model), v.Since)
	if moved.IsFailing {
		v.Says += ". The automatic failover is not helping: " + moved.DescribeFailure()
		return false
	}
	fallback := cmp.Or(moved.Fallback, c.registry.ModelNamesLocked().Models[v.Model].Fallback)
	isReported := c.fleet.Failovers(s)[v.Model] != nil && slices.Contains(v.Fallbacks, fallback) // A heartbeat says this before any results arrive.
	if !isReported && !c.fleet.Results().IsRescued(v.Model, v.Since) {
		return false
	}
	v.State = api.OutageFailedOver
	v.Says += ", so gateways fail over to " + words.Join(" at ", fallback, c.registry.ModelNamesLocked().DescribeOtherSeller(v.Model, fallback))
	says := "check that " + fallback + " serves the requests"
	if moved.Recent.Total() > 0 {
		says = fleet.DescribeSuccesses(&moved)
	}
	v.Step = &api.Step{Says: says + ". They return to " + v.Model + " once it works again", Action: c.suggestListing(v)}
	return true
}

// recommendFallback makes the best candidate the step of an outage. It offers the others too, unless the best is the
// configured fallback.
func recommendFallback(v *api.Outage, candidates []candidate, configured string) {
	best := candidates[0]
	v.Step = &api.Step{Says: "fail over to " + best.describe(), Action: suggestFailover(v, best.name)}
	if best.name == configured {
		v.Fallbacks = v.Fallbacks[:1]
		return
	}
	if configured != "" {
		v.Step.Says = best.whyNotUsual + ", so " + v.Step.Says
	}
	for _, other := range candidates[1:] {
		v.Hints = append(v.Hints, api.Step{Says: "you can also use " + other.describe(), Action: suggestFailover(v, other.name)})
	}
}

// suggestUnpinning returns a hint for each pin of a model that seems withdrawn. The caller holds mu.
func (c *Service) suggestUnpinning(s *state.State, op *state.Operator, model string) (hints []api.Step) {
	for _, r := range c.Unended(s) {
		pinsModel := r.Params.Pin != "" && slices.Contains(r.Scope.Models, model)
		if pinsModel && r.Status(c.EarliestNow()).Enforced() && !s.HiddenFrom(op, r.ID) {
			says := "the provider may have retired only the pinned version " + r.Params.Pin + ". To use the current version"
			hints = append(hints, api.Step{Says: says, Action: words.Lift.On(r.ID)})
		}
	}
	return hints
}

// isProviderDown reports whether the other models of a model's provider must be expected to fail too. They need not if
// one of them serves as the fallback, as happens when a spending cap applies to one model. The caller holds mu.
func (c *Service) isProviderDown(s *state.State, model string, figures outage.Figures) bool {
	failover := c.fleet.Failovers(s)[model]
	neighborServes := failover != nil && !s.Outages[failover.Fallback].IsOpen() && c.sharesProviderWithFallback(s, model)
	return figures.AffectsWholeProvider() && !neighborServes
}

// sharesProviderWithFallback reports whether a model has a fallback that shares its failures. The caller holds mu.
func (c *Service) sharesProviderWithFallback(s *state.State, model string) bool {
	models := c.registry.ModelNamesLocked().Models
	fallback, exists := models[models[model].Fallback]
	return exists && c.sharesFailures(s, model, fallback.Name)
}

// allGatewaysObserve reports whether gateways are live and all of them are in observe mode. The caller holds mu.
func (c *Service) allGatewaysObserve() bool {
	found := false
	for _, p := range c.registry.Live() {
		if !p.Observes {
			return false
		}
		found = true
	}
	return found
}

// suggestSettings returns the hint on automatic failover, if a setting is missing and would help. It is not shown
// while callers get errors, because the failover comes first. The caller holds mu.
func (c *Service) suggestSettings(s *state.State, v *api.Outage, figures outage.Figures) []api.Step {
	missing := figures.ListMissingSettings(c.listFailoverSettings(v.Model))
	if len(missing) == 0 {
		return nil
	}
	if v.Cause == order.CauseWithdrawn { // The settings come too late for this model.
		return []api.Step{{Says: "to fail over automatically next time, set " + words.And(missing) + " on your models before they are withdrawn"}}
	}
	settings := outage.DescribeSettings(missing, v.Provider)
	if c.isProviderDown(s, v.Model, figures) && c.sharesProviderWithFallback(s, v.Model) {
		return []api.Step{{Says: "to fail over automatically, choose a fallback at another provider, and set " + settings}}
	}
	return []api.Step{{Says: "to fail over automatically, set " + settings}}
}

// listFailoverSettings returns what the gateways that could fail over say about a model. A gateway in observe mode
// never does. If no gateway reports the model, only its fallback is known. The caller holds mu.
func (c *Service) listFailoverSettings(model string) (reports []order.ModelNames) {
	isReported := false
	for _, p := range c.registry.Live() {
		at := slices.IndexFunc(p.Names(), func(m order.ModelNames) bool { return m.Name == model })
		if at < 0 {
			continue
		}
		isReported = true
		if !p.Observes {
			reports = append(reports, p.Names()[at])
		}
	}
	if !isReported {
		return []order.ModelNames{{Fallback: c.registry.ModelNamesLocked().Models[model].Fallback}}
	}
	return reports
}

func suggestFailover(v *api.Outage, fallback string) *words.Action {
	action := words.Failover.New().Bare("model", v.Model).Flag("to", fallback).OptionalFlag("incident", v.Incident)
	if reason := v.SuggestReason(); reason != api.FailoverReason {
		action = action.Flag("reason", reason)
	}
	return action
}

// describeStop says what to do about a stopped model. An outage that has ended keeps its state.
func (c *Service) describeStop(s *state.State, v *api.Outage, stop *state.Record, figures outage.Figures) {
	v.Stop = stop.ID
	if c.isBack(s, v.Model, stop) {
		describeReturn(v, s.Recoveries[v.Model])
		return
	}
	if restoration := findLiveRestoration(s, stop); restoration != nil {
		describeRestoration(v, stop, restoration)
		return
	}
	v.Hints = c.suggestSettings(s, v, figures)
	if v.Cause == order.CauseWithdrawn && v.EndedAt.IsZero() {
		c.describeWithdrawal(s, v, stop)
		return
	}
	v.State = cmp.Or(v.State, api.OutageStopped)
	if stop.IsFailover() {
		c.describeChecks(s, v, stop)
		c.describeFailedFailover(s, v, stop)
		return
	}
	v.Says = cmp.Or(v.Says, c.describeDiversion(s, v.Model, stop)+", so Andon cannot see whether provider "+v.Provider+" has recovered")
	v.Step = suggestStages(stop)
}

// describeFailedFailover replaces the description of a failover whose fallback fails, because callers get errors.
func (c *Service) describeFailedFailover(s *state.State, v *api.Outage, failover *state.Record) {
	moved := c.fleet.JudgeFailover(failover)
	if !moved.IsFailing || !v.EndedAt.IsZero() {
		return
	}
	v.State = api.OutageFailing
	v.Says = "the failover of " + v.Model + " (" + failover.ID + ") is not helping: " + moved.DescribeFailure()
	v.Fallbacks = c.SuggestFallbacks(s, v.Model)
	v.Step = new(c.SuggestAfterFailedFailover(s, failover))
	v.Hints = nil
}

func suggestStages(stop *state.Record) *api.Step {
	return &api.Step{
		Says:   "when the provider is back, restore the model in stages. The first stage tests it",
		Action: words.Restore.On(stop.ID).Switch("preview"),
	}
}

// describeDiversion says what a stop has done with a model's requests.
func (c *Service) describeDiversion(s *state.State, model string, stop *state.Record) string {
	fallback := cmp.Or(stop.Fallback, c.registry.ModelNamesLocked().Models[model].Fallback)
	if !stop.IsFailover() || c.allGatewaysObserve() || c.fleet.FindStop(s, nil, fallback) != nil {
		return model + " is stopped by " + stop.ID
	}
	return model + " failed over to " + fallback + " (" + stop.ID + ")"
}

// describeWithdrawal describes a stopped model that is not expected to return.
func (c *Service) describeWithdrawal(s *state.State, v *api.Outage, stop *state.Record) {
	successor := cmp.Or(stop.Fallback, c.registry.ModelNamesLocked().Models[v.Model].Fallback)
	if successor == "" || successor == correction.NoFallback {
		successor = "another model"
	}
	v.State = api.OutageStopped
	v.Says = outage.Headline(v.Model, v.Cause) + " and" + strings.TrimPrefix(c.describeDiversion(s, v.Model, stop), v.Model)
	v.Step = &api.Step{
		Says:   "move your applications to " + successor + ", and then remove " + v.Model + " from the configuration",
		Action: words.ListRequests.New().Flag("model", v.Model),
	}
	v.Hints = append(v.Hints, api.Step{Says: "if the provider offers the model again", Action: words.Restore.On(stop.ID).Switch("preview")})
}

// describeRestoration says what the restoration of a stopped model has found so far.
func describeRestoration(v *api.Outage, stop *state.Record, r *recovery.Record) {
	v.Step = &api.Step{Action: words.ShowRestoration.On(r.ID)}
	if r.State != recovery.Tightened {
		v.State = cmp.Or(v.State, api.OutageRestoring)
		v.Says = cmp.Or(v.Says, "restoration "+r.ID+" is testing whether "+v.Model+" works again")
		return
	}
	says := "restoration " + r.ID + " has stopped " + v.Model + " again"
	if isBreachedByErrors(r) {
		says = v.Model + " still fails, so restoration " + r.ID + " has stopped it again"
	}
	if r.Proven > 0 {
		says += " for some callers"
	}
	v.State = cmp.Or(v.State, api.OutageStopped)
	v.Says = cmp.Or(v.Says, DescribeRenewedFailover(stop, r), says)
}

func isBreachedByErrors(r *recovery.Record) bool {
	return r.Cause == recovery.ByBreach && slices.ContainsFunc(r.Last(recovery.TypeBreached).Gates, readsErrors)
}

// readsErrors reports whether a condition of a breach gate is about the provider's errors.
func readsErrors(condition stage.Reading) bool {
	gate, err := stage.Compile(condition.Text, stage.Breach)
	return err == nil && (slices.Contains(gate.Reads(), stage.Errors) || slices.Contains(gate.Reads(), stage.ErrorRate))
}
