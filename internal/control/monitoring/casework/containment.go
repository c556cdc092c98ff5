package casework

import (
	"context"
	"slices"

	"andon/api"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// This file adds what the recorded requests say to cases and incidents.

// Containment says how far a case or an incident is contained. It is shared, so it must not be changed.
type Containment struct {
	advice.Advice
	Matching     *api.MatchingRequests // nil: it has no subject
	HasNoSubject bool                  // and no rule of its own, as an outage has
	HasPrompt    bool                  // One of its subjects is a prompt.

	Agent          *api.CaseAgent // the session that Next stops, if any
	IsAboutReports bool           // Next rolls back a change that the requests of victims share.
	IsAboutSurge   bool           // Its subject is an API key whose usage has surged.
	OldSecretOf    string         // that key, if its old secret still works after a rotation
	HasVictims     bool           // Its reports are about requests whose callers are victims.
	IsAboutPrompt  bool           // Next reveals who has sent a prompt.
}

// isAboutVictims reports whether the callers of the reported requests must not be restricted. c may be nil.
func (c *Containment) isAboutVictims() bool { return c != nil && c.HasVictims && !c.HasPrompt }

// Containments knows how far open cases and incidents are contained. Each method returns nil if it knows nothing.
type Containments interface {
	// Find returns what is known now, and Await waits briefly for missing counts. The caller holds no lock.
	Find(ctx context.Context, id string) *Containment
	Await(ctx context.Context, id string) *Containment

	// Peek returns the latest result, however old. The caller may hold the state's lock.
	Peek(id string) *Containment
}

// concealContainment returns a copy with only what an operator may know, or nil.
func concealContainment(s *state.State, op *state.Operator, id string, whole *Containment) *Containment {
	if whole == nil || !subjects.AreVisible(s, op, id) {
		return nil
	}
	isVisible := func(id string) bool { return !s.HiddenFrom(op, id) }
	shown := *whole
	if whole.Matching != nil {
		shown.Matching = new(*whole.Matching)
		shown.Matching.Corrections = slicesx.Filter(whole.Matching.Corrections, isVisible)
	}
	if whole.IsAboutPrompt && op.May(ops.MaySearchPrompts.Name) != nil {
		shown.Next = nil
		shown.UnusablePrompt = "your roles may not see who has sent its prompt"
	}
	return &shown
}

// addContainment adds an incident's matching requests, and chooses its step by them. The caller holds no lock.
func (c *Service) addContainment(op *state.Operator, v *api.IncidentRow, whole *Containment) {
	var agent *api.CaseAgent
	c.View(func(s *state.State) {
		shown := concealContainment(s, op, v.ID, whole)
		if shown == nil {
			return
		}
		v.MatchingRequests = shown.Matching
		v.NoSubject = shown.HasNoSubject
		v.Advice = shown.ExplainLosingFilters()
		next := c.chooseIncidentStep(s, s.Book().Incident(v.ID), shown)
		v.Restorable = next.Restorable
		setStep(v, c.preferOutageStep(s, op, v.ID, stepFor(s, op, next)))
		if v.Step != nil && v.Step.Action.Is(words.Stop) && v.Step.Action.Has("session") {
			agent = shown.Agent
		}
	})
	if agent != nil {
		v.Agent = &c.Sessions.DescribeForCase(op, []api.CaseAgent{*agent})[0]
	}
}

// chooseIncidentStep returns the next step of an incident. shown may be nil.
func (c *Service) chooseIncidentStep(s *state.State, in *incident.Incident, shown *Containment) incident.NextStep {
	facts := factsOf(s, in, c.EarliestNow())
	if shown != nil {
		facts.Advice = &shown.Advice
	}
	return facts.Next(s.Book(), in)
}

// findCaseContainment returns the containment of an open case, or of the incident that a case belongs to. A list
// shows only the cases that are counted in the background. The caller holds no lock.
func (c *Service) findCaseContainment(ctx context.Context, v *api.TriageCase, isListed bool) (id string, whole *Containment) {
	id = v.ID
	c.View(func(s *state.State) {
		if in := s.Book().Root(v.Incident); in != nil {
			id = in.ID
		}
	})
	switch {
	case !isListed:
		return id, c.Containments.Await(ctx, id)
	case c.Containments.Peek(id) != nil:
		return id, c.Containments.Find(ctx, id)
	}
	return id, nil
}

// suggestForPrompt returns the step of an open case about a prompt, a surge or reports, or nil if the recorded requests suggest none.
func suggestForPrompt(s *state.State, op *state.Operator, k *incident.Case, shown *Containment) *api.Step {
	switch {
	case shown == nil:
		return nil
	case shown.Next != nil && (shown.IsAboutPrompt || shown.IsAboutReports || shown.IsAboutSurge):
		reason := incident.SuggestedReason(words.Shorten(s.Book().Headline(k), maxSuggestedReason), k.Marking.Label(), k.Marking != nil && k.Marking.Need != nil)
		return stepFor(s, op, incident.NextStep{Step: shown.Next.Step("", reason), Permission: shown.Next.FindPermission()})
	case shown.OldSecretOf != "":
		says := "whoever has the old secret can still evade the block, so revoke it as soon as the application has the new one"
		action := words.RevokeKey.On(shown.OldSecretOf).Switch("old-secret")
		return stepFor(s, op, incident.NextStep{Says: says, Action: action, Permission: ops.RevokeKey.Spec.Permission.Name})
	case shown.IsAboutSurge && shown.IsPending:
		return &api.Step{Says: "look at the case, while Andon finds out what is new about the key's requests", Action: words.ShowCase.On(k.ID)}
	case shown.IsAboutSurge:
		says := "the key's old secret no longer works, so close the case. If you have blocked some of its requests, lift that block too"
		return stepFor(s, op, incident.NextStep{Says: says, Action: words.CloseCase.On(k.ID).Operand("result", "true_positive"), Permission: ops.CloseCase.Spec.Permission.Name})
	case shown.IsPending && !shown.HasVictims:
		return &api.Step{Says: "look at the case, while Andon finds the senders of its prompt", Action: words.ShowCase.On(k.ID)}
	case shown.HasPrompt && len(shown.Unlinked) > 0:
		open := incident.OpenFromCase(k.ID, false).Flag("correction", shown.Unlinked...)
		says := "create an incident, so that you can tell the affected customers and restore access later"
		return stepFor(s, op, incident.NextStep{Says: says, Action: open, Permission: ops.OpenIncident.Spec.Permission.Name})
	}
	return nil
}

// maxSuggestedReason keeps the reason in a suggested command short.
const maxSuggestedReason = 100

// addCounts gives the stop of an agent or the rollback that a case recommends its counts.
func addCounts(step *api.Step, shown *Containment) {
	if step == nil || shown == nil || shown.Next == nil || !slices.Equal(step.Action.ListWords(), shown.Next.Action.ListWords()) {
		return
	}
	step.Action = new(*step.Action)
	step.Action.Counts = shown.Next.Counts
}
