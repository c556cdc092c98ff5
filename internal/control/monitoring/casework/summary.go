package casework

import (
	"cmp"
	"context"
	"slices"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/signaltype"
)

// SummarizeCase returns the headline, the severity and the recommended action of a case, as an administrator sees
// them. It returns false if there is no such case. The caller holds no lock.
func (c *Service) SummarizeCase(id string) (triage.Summary, bool) {
	administrator := &state.Operator{Roles: authority.SetOf(authority.Administrator)}
	v, err := c.describeCase(context.Background(), administrator, id, false)
	if err != nil {
		return triage.Summary{}, false
	}
	summary := triage.Summary{Headline: v.Title, Severity: v.Severity, Step: v.Step, Label: triage.ViewLabel, Open: v.IsOpen()}
	summary.New = v.Status == incident.CaseNew
	if v.Outage != nil {
		summary.Stop = v.Outage.Stop
	}
	var agentSignal string
	c.View(func(s *state.State) {
		b := s.Book()
		k := b.Case(id)
		if len(v.Agents) == 1 && v.Agents[0].Stopped {
			summary.Stop = findAgentStop(s, &v.Agents[0])
		}
		summary.Marked = triage.IsMarked(b, k)
		summary.AnonymousHeadline = triage.DescribeAnonymously(b, k)
		signal := b.FindMainSignal(k)
		if model := c.findChangedModel(signal); model != "" && !summary.Marked {
			summary.AnonymousHeadline = "The version of " + model + " changed"
		}
		if signal != nil && defaultcase.IsCopy(signal.By, signal.Dedup) && defaultcase.IsAboutAgent(signal.Type) {
			agentSignal = signal.Dedup
		}
	})
	if summary.Marked {
		return summary, true
	}
	if v.Outage != nil {
		c.summarizeOutage(&summary, v.Outage)
	}
	if v.MatchingRequests.IsComplying() {
		summary.AnonymousHeadline = advice.Complies
		summary.Complies = true
	}
	if v.Step != nil {
		summary.Label = triage.LabelAction(v.Step.Action)
	}
	// Only the signal log says what an agent did without naming its owner. The general sentence is true without it.
	original, err := c.Inbox.store.FindSubject(agentSignal)
	if err == nil && defaultcase.IsAboutAgent(original.Type) {
		summary.AnonymousHeadline = "An agent " + defaultcase.DescribeFinding(original.Type, original.Data)
	}
	return summary, true
}

// summarizeOutage adds the state of its outage to a case's summary. The texts name only configured models and
// providers. The caller holds no lock.
func (c *Service) summarizeOutage(summary *triage.Summary, o *api.Outage) {
	summary.Unrecovered = o.State != api.OutageRecovered
	summary.SellerNote = c.describeOtherSeller(o)
	switch {
	case o.State == api.OutageRecovered:
		summary.Headline = outage.RecoveredHeadline(o.Model)
		summary.AnonymousHeadline = summary.Headline
	case o.IsBack():
		summary.AnonymousHeadline = summary.Headline
	case o.IsFailing() && o.Stop != "":
		summary.OutageNote = "The failover is not helping, because its fallback fails too."
	case o.IsFailing(): // With the current figures, a message in Slack would be edited every few seconds.
		first := core.Read(c.Core, func(s *state.State) outage.Figures { return s.Outages[o.Model].Figures })
		summary.OutageNote = words.Capital(first.DescribeErrors(o.Provider)) + "."
	case o.State == api.OutageStopped && summary.Open && o.Step != nil && o.Step.Says != "":
		summary.OutageNote = words.Capital(o.Step.Says) + "."
	}
}

// describeOtherSeller returns a sentence if an outage's requests go to another seller or region, or would with its
// next step. The caller holds no lock.
func (c *Service) describeOtherSeller(o *api.Outage) string {
	names := c.registry.ModelNames()
	says := "Gateways fail over to "
	fallback := names.Models[o.Model].Fallback
	switch {
	case o.State == api.OutageFailedOver:
	case o.Step != nil && o.Step.Action.Is(words.Failover) && !o.Step.Action.Has("upstream"): // That step names its own.
		says = "Andon recommends a failover to "
		fallback = o.Step.Action.Get("to")
	default:
		return ""
	}
	seller := names.DescribeOtherSeller(o.Model, fallback)
	if seller == "" {
		return ""
	}
	return says + fallback + " at " + seller + "."
}

// describeCase returns a case with its headline, its severity and its one recommended action. Every output shows this
// result. The caller holds no lock.
func (c *Service) describeCase(ctx context.Context, op *state.Operator, id string, withSignals bool) (api.TriageCase, error) {
	var v api.TriageCase
	err := core.Read(c.Core, func(s *state.State) error {
		k, err := seenCase(s, op, id)
		if err != nil {
			return err
		}
		v = c.queueFor(s, op).view(k, withSignals)
		v.Outage = c.Failovers.ViewOutageOfCase(s, op, id)
		return nil
	})
	if err != nil {
		return api.TriageCase{}, err
	}
	c.recommendAction(ctx, op, &v, false)
	return v, nil
}

// recommendAction sets the step of a case, which is the narrowest action that helps, and the agents that the case is
// about. A case in an incident has the incident's step, and a closed case has none. The caller holds no lock.
func (c *Service) recommendAction(ctx context.Context, op *state.Operator, v *api.TriageCase, isListed bool) {
	if v.Outage.IsBack() { // The headline must not contradict the action.
		v.Title = outage.BackHeadline(v.Outage.Model)
	}
	isShared := c.addAgents(op, v)
	id, whole := c.findCaseContainment(ctx, v, isListed)
	c.View(func(s *state.State) {
		k := s.Book().Case(v.ID)
		shown := concealContainment(s, op, id, whole)
		if shown != nil {
			v.MatchingRequests = shown.Matching
		}
		if v.MatchingRequests.IsComplying() { // The headline must not say that the model declines the prompt.
			v.Title = advice.Complies
		}
		rises := c.listRises(s, op, k)
		v.Quality = viewRises(rises)
		switch {
		case !v.IsOpen():
			ofIncident := nextOf(s, op, k, c.EarliestNow())
			if shown != nil && k.Incident != "" {
				ofIncident = stepFor(s, op, c.chooseIncidentStep(s, s.Book().Root(k.Incident), shown))
			}
			v.Step = c.suggestForBypass(s, op, k, c.preferOutageStep(s, op, k.Incident, ofIncident))
			return
		case v.Outage != nil && v.Outage.Step != nil:
			v.Step = addressStep(s, op, *v.Outage.Step)
		case len(v.Agents) > 0:
			v.Step = addressStep(s, op, suggestForAgents(s, v.ID, v.Agents, isShared))
		default:
			v.Step = cmp.Or(suggestForRefusals(s, op, k.ID), c.suggestForRises(s, op, k, rises), suggestForPrompt(s, op, k, shown), c.suggestForBypass(s, op, k, c.suggestInvestigation(s, op, k)))
		}
		addCounts(v.Step, shown)
	})
	v.NextStep = v.Step.Line()
}

// suggestInvestigation returns the step of an open case for which Andon knows no correction.
func (c *Service) suggestInvestigation(s *state.State, op *state.Operator, k *incident.Case) *api.Step {
	if stop := c.suggestFaultyVersionStop(s, op, k); stop != nil {
		return stop
	}
	if rollback := c.suggestRollback(s, op, k); rollback != nil {
		return rollback
	}
	look := &api.Step{Says: "look at the case", Action: words.ShowCase.On(k.ID)}
	newest := findNewestSignal(s, op, k, func(*incident.Signal) bool { return true })
	if newest == nil || !defaultcase.IsCopy(newest.By, newest.Dedup) {
		return look
	}
	if newest.Type == signaltype.ModelChanged && len(newest.Subject.Models) > 0 {
		if t := s.Changes.FindVersion(newest.Subject.Models[0], newest.LastAt); t != nil {
			if c.isRolledBack(s, op, t.ID) {
				const says = "the new version has been rolled back, so close the case if nothing is left to do"
				return addressStep(s, op, api.Step{Says: says, Action: words.CloseCase.On(k.ID).Operand("result", "true_positive")})
			}
			if pin := s.FindPinOfAll(op, newest.Subject.Models[0], c.EarliestNow()); pin != nil && pin.Params.Pin != t.Version.To {
				says := "pin " + pin.ID + " keeps callers from the new version, so close the case if nothing is left to do"
				return addressStep(s, op, api.Step{Says: says, Action: words.CloseCase.On(k.ID).Operand("result", "true_positive")})
			}
			return &api.Step{Says: "see who got the new version, and roll it back if it is bad", Action: words.ShowChange.On(t.ID)}
		}
	}
	if findNewestSignal(s, op, k, func(x *incident.Signal) bool { return x.Type == signaltype.TrafficDeclined }) != nil {
		if k.Finding != nil { // The search has been done.
			return nextOf(s, op, k, c.EarliestNow())
		}
		return &api.Step{Says: "list the callers who sent a similar prompt", Action: words.FindRelated.New().Flag("like", k.ID)}
	}
	return cmp.Or(defaultcase.SuggestStep(newest.Type, newest.Request, &newest.Subject), look)
}

// isRolledBack reports whether an enforced correction that an operator may see undoes a change.
func (c *Service) isRolledBack(s *state.State, op *state.Operator, changeID string) bool {
	return slices.ContainsFunc(c.Unended(s), func(r *state.Record) bool {
		isPartial := r.Params.Pin != "" && len(r.Scope.Orgs) > 0
		return r.RollsBack == changeID && !isPartial && r.Status(c.EarliestNow()).Enforced() && !s.HiddenFrom(op, r.ID)
	})
}

// findChangedModel returns the model whose version a built-in signal reports as changed. It returns "" for any other
// signal, and for a model that is not configured, because a caller may have chosen its name. The caller holds mu.
func (c *Service) findChangedModel(signal *incident.Signal) string {
	if signal == nil || signal.Type != signaltype.ModelChanged || !defaultcase.IsCopy(signal.By, signal.Dedup) || len(signal.Subject.Models) != 1 {
		return ""
	}
	return c.registry.ModelNamesLocked().Models[signal.Subject.Models[0]].Name
}

// findNewestSignal returns the newest matching signal of a case that an operator may see, or nil.
func findNewestSignal(s *state.State, op *state.Operator, k *incident.Case, matches func(*incident.Signal) bool) *incident.Signal {
	reader := s.ReaderOf(op)
	for _, v := range slices.Backward(k.Signals) {
		signal := s.Book().Signal(v)
		if matches(signal) && s.Book().SeesSignal(reader, signal) {
			return signal
		}
	}
	return nil
}

// addressStep returns the step of an outage or an agent, with who can take it if the operator cannot.
func addressStep(s *state.State, op *state.Operator, step api.Step) *api.Step {
	switch {
	case step.Action.Is(words.Lift):
		return stepFor(s, op, incident.NextStep{Step: step, Permission: ops.LiftCorrection.Spec.Permission.Name})
	case step.Action.Is(words.Failover, words.Stop):
		return stepFor(s, op, incident.NextStep{Step: step, Permission: ops.CreateCorrection.Spec.Permission.Name})
	case step.Action.Is(words.Rollback):
		return stepFor(s, op, incident.NextStep{Step: step, Permission: ops.CreateRollback.Spec.Permission.Name})
	case step.Action.Is(words.CloseCase):
		return stepFor(s, op, incident.NextStep{Step: step, Permission: ops.CloseCase.Spec.Permission.Name})
	}
	return &step // The other steps change nothing.
}
