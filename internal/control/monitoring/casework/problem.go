package casework

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/timex"
	"andon/signaltype"
)

// This file observes what corrections and traffic do to the problems of cases. Package triage has the rules.

// maxProblemChanges is how many entries one round writes. Later rounds write the rest.
const maxProblemChanges = 500

// maxAssessedAge is how long after its assessment Andon still notices who applies a case's action.
const maxAssessedAge = 24 * time.Hour

// watchedProblem is a problem as a round has read it.
type watchedProblem struct {
	triage.Problem
	signals triage.Activity
	entries int // entries counts those of the case, which shows whether it has changed since.
	seen    triage.Observation
	change  *triage.Observed
}

// watchProblems records the changes of problems until the control plane stops.
func (c *Service) watchProblems(ctx context.Context) {
	started := c.Cfg.Now()
	core.Every(ctx, time.Second, func(ctx context.Context) {
		err := c.recordProblemChanges(ctx, started)
		if ctx.Err() == nil {
			c.NoteFault("the state of a case's problem cannot be recorded; retrying", err)
		}
	})
}

// recordProblemChanges is one round of watchProblems, which began at the time started.
func (c *Service) recordProblemChanges(ctx context.Context, started time.Time) error {
	var changed []watchedProblem
	for _, w := range core.Read(c.Core, c.listWatchedProblems) {
		switch w.Harm {
		case triage.HarmAgent:
			w.seen = c.observeAgents(&w)
		case triage.HarmOutage: // A new process does not know when the model got its last request.
			w.seen.LastActive = timex.Later(w.seen.LastActive, started)
		}
		w.change = w.Judge(w.seen, &w.signals, c.Cfg.Now())
		if w.change != nil && len(changed) < maxProblemChanges {
			changed = append(changed, w)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		for _, w := range changed {
			k := s.Book().Case(w.Case)
			current, _ := s.Triage().FindProblem(s.Book(), w.Case)
			if current.ChangedEntry != w.ChangedEntry || len(k.Entries) != w.entries || !s.Book().Active(k) {
				continue // The next round looks again.
			}
			for _, in := range s.RestrictedIncidents(w.change.Correction) {
				w.change.Incidents = append(w.change.Incidents, in.ID)
			}
			w.change.Alerts = w.change.Relapse && k.Status == incident.CaseTriaged && s.Triage().Muting(c.Inbox.Counts, k, now) == nil
			drafts = append(drafts, core.Draft{Kind: w.change.Kind(), Body: w.change})
		}
		return drafts, nil
	})
	return err
}

// listWatchedProblems returns the problems that can change without a command, with all observations but those of
// agents. The caller holds mu.
func (c *Service) listWatchedProblems(s *state.State) (watched []watchedProblem) {
	b := s.Book()
	problems := s.Triage().ListProblems(b)
	for _, record := range s.Outages {
		if !record.IsOpen() {
			continue
		}
		p, found := s.Triage().FindProblem(b, record.Case)
		if found && p.State == triage.ProblemOver && b.Active(b.Case(p.Case)) { // It can relapse.
			problems = append(problems, p)
		}
	}
	problems = append(problems, s.Triage().ListAssessed(b, c.Cfg.Now().Add(-maxAssessedAge))...)
	for _, p := range problems {
		c.YieldReadLock()
		k := b.Case(p.Case)
		w := watchedProblem{Problem: p, entries: len(k.Entries)}
		isOpen := p.State == triage.ProblemOpen
		switch {
		case p.Harm == triage.HarmOutage:
			if record := s.FindOutageOfCase(k.ID); record.IsOpen() {
				w.seen = c.Failovers.ObserveOutage(s, record, p.BeganAt)
			}
		case p.Harm == triage.HarmAgent && isOpen && len(s.Unended) == 0:
			continue
		case p.Harm == triage.HarmUnobservable && (isOpen || p.End == triage.EndAssessed):
			w.seen = c.observeAction(s, k)
			if w.seen.By == "" {
				continue
			}
		}
		w.signals = c.Inbox.Counts.Activity(b, k)
		watched = append(watched, w)
	}
	return watched
}

// observeAgents returns whether the agents of a case are stopped or active. The caller holds no lock.
func (c *Service) observeAgents(w *watchedProblem) (seen triage.Observation) {
	agents, isShared := c.listLatestAgents(nil, w.Case, incident.MaxCaseSignals)
	hasUnlistedAgents := isShared && w.signals.Logged > 0
	areStopped := len(agents) > 0
	lastActive := c.Sessions.FindLastActivity(agents)
	c.View(func(s *state.State) {
		for _, stop := range c.Sessions.FindStops(s, agents) {
			if stop == nil {
				areStopped = false
				continue
			}
			if !c.fleet.IsEnforcedEverywhere(stop) || hasUnlistedAgents && stop.Scope.Sessions != nil {
				areStopped = false
			}
			if stop.Created().After(seen.AppliedAt) {
				seen = describeApplied(stop)
			}
		}
	})
	seen.LastActive = lastActive
	if areStopped {
		seen.End = triage.EndStopped
	}
	return seen
}

// observeAction returns who has carried out the action of a case about a prompt, a bypass, a change or a faulty version.
// Other cases recommend nothing that changes traffic. The caller holds mu.
func (c *Service) observeAction(s *state.State, k *incident.Case) (seen triage.Observation) {
	if len(k.Signals) == 0 {
		return seen
	}
	measured := c.Containments.Peek(k.ID)
	signal := s.Book().Signal(k.Signals[len(k.Signals)-1])
	models := signal.Subject.Models
	var isAction func(*state.Record) bool
	switch {
	case measured != nil && measured.HasPrompt && k.IsOpen():
		isAction = func(r *state.Record) bool { return slices.Contains(measured.Unlinked, r.ID) }
	case k.OpenedBy != core.System || signal.By != core.System || len(models) == 0:
		return seen
	case defaultcase.IsBypass(signal.By, signal.Type):
		if command := s.Actuators.Records[c.fleet.FindActuator(models)]; command.Desired == api.ActuatorDisabled {
			return triage.Observation{By: command.By, AppliedAt: command.At}
		}
		return seen
	case signal.Type == signaltype.ModelChanged:
		change := s.Changes.FindVersion(models[0], signal.LastAt)
		isAction = func(r *state.Record) bool { return change != nil && r.RollsBack == change.ID }
	case defaultcase.FindRegressedChange(signal) != "":
		isAction = func(r *state.Record) bool { return r.RollsBack == defaultcase.FindRegressedChange(signal) }
	case signal.Type == signaltype.ModelFaultyVersion:
		isAction = func(r *state.Record) bool {
			return r.Kind == correction.Stop && slices.Contains(r.Scope.Models, models[0]) && !r.Scope.Has(correction.CallerDims)
		}
	default:
		return seen
	}
	for _, r := range c.Unended(s) {
		if isAction(r) && r.Status(c.EarliestNow()).Enforced() && c.fleet.IsEnforcedEverywhere(r) && r.Created().After(seen.AppliedAt) {
			seen = describeApplied(r)
		}
	}
	return seen
}

// describeApplied returns the observation that a correction carries out a case's action.
func describeApplied(r *state.Record) triage.Observation {
	return triage.Observation{By: r.CreatedBy, Correction: r.ID, AppliedAt: r.Created()}
}

// viewProblem returns the problem of a case as an operator may see it, or nil for an exercise.
func viewProblem(s *state.State, op *state.Operator, caseID string) *api.CaseProblem {
	p, found := s.Triage().FindProblem(s.Book(), caseID)
	if !found {
		return nil
	}
	v := &api.CaseProblem{State: p.State, Since: p.ChangedAt, Episode: p.Episode}
	if s.HiddenFrom(op, p.Correction, p.Incident) {
		return v
	}
	v.By = p.By
	v.Correction = p.Correction
	v.End = p.End
	v.Says = p.Describe(s.NameOf(p.By))
	return v
}
