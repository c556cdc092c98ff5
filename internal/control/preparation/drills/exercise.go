package drills

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/preparation/drill"
	"andon/plan"
)

// scoring is the compiled score of the exercise that runs.
type scoring struct {
	id     string
	scorer drill.Scorer
	size   uint64 // of the ledger at the last evaluation
}

func (c *Service) startExercise(ctx context.Context, actor, text string) (id string, err error) {
	scenario, err := drill.ParseScenario("scenario", []byte(text))
	if err != nil {
		return "", api.BadField("scenario", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	_, err = c.Execute(ctx, actor, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		id = s.Drills.NextID()
		return []core.Draft{{Kind: drill.TypeStarted, Body: drill.Started{ID: id, What: plan.DrillTabletop, Subject: scenario.Name, Scenario: scenario}}}, mayStart(s, plan.DrillTabletop)
	})
	return id, err
}

// exercise returns a copy of the exercise that runs; nil if none does.
func (c *Service) exercise() *drill.Drill {
	return core.Read(c.Core, func(s *state.State) *drill.Drill {
		if d := s.Drills.Running(plan.DrillTabletop); d != nil {
			return new(*d)
		}
		return nil
	})
}

// advance gives the injects that are due, scores, and ends the exercise when its time is over or its
// incidents are closed.
func (c *Service) advance(ctx context.Context) error {
	c.exerciseMu.Lock()
	defer c.exerciseMu.Unlock()
	d := c.exercise()
	if d == nil {
		return nil
	}
	after, next := c.Cfg.Now().Sub(d.StartedAt), len(d.Injected)
	for ; next < len(d.Scenario.Injects) && after >= time.Duration(d.Scenario.Injects[next].At); next++ {
		if err := c.inject(ctx, d, next); err != nil {
			return err
		}
	}
	var closed bool
	c.View(func(s *state.State) {
		all := incidentsOf(s, d)
		closed = len(all) > 0 && !slices.ContainsFunc(all, func(in *incident.Incident) bool { return in.Status != incident.StatusClosed && in.MergedInto == "" })
	})
	if after >= d.Scenario.Duration() || closed && next == len(d.Scenario.Injects) {
		return c.conclude(ctx, core.System, d)
	}
	return c.score(ctx, d)
}

// inject gives one inject, in the same transaction as its signal.
func (c *Service) inject(ctx context.Context, d *drill.Drill, i int) error {
	x := &d.Scenario.Injects[i]
	b := drill.Injected{ID: d.ID, Inject: i, Text: x.Say, To: string(x.To)}
	if x.Signal != nil {
		spec := d.Scenario.Spec(x.Signal, d.ID)
		_, err := c.inbox.Receive(ctx, core.System, []casework.Incoming{{SignalSpec: spec}}, func(_ *state.State, now time.Time, got []casework.Received) ([]core.Draft, error) {
			b.Text, b.Case, b.AfterMS = spec.Title, got[0].Case, d.After(now)
			return []core.Draft{{Kind: drill.TypeInjected, Body: b}}, nil
		})
		return err
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		b.AfterMS = d.After(now)
		if all := incidentsOf(s, d); len(all) > 0 {
			b.Incidents, b.Who = []string{all[0].ID}, holder(all[0], x.To)
		}
		return []core.Draft{{Kind: drill.TypeInjected, Body: b}}, nil
	})
	return err
}

// score records the lines of the score that hold for the first time. The caller holds exerciseMu.
func (c *Service) score(ctx context.Context, d *drill.Drill) error {
	if c.scoring.id != d.ID {
		scorer, err := d.Scenario.Scorer()
		if err != nil {
			return c.finish(ctx, core.System, drill.Finished{ID: d.ID, State: drill.Aborted, Why: "this Andon release cannot read the exercise's scenario: " + err.Error()})
		}
		c.scoring = scoring{id: d.ID, scorer: scorer}
	}
	if c.Cfg.Log.Size() == c.scoring.size {
		return nil
	}
	course, err := c.course(ctx, d.ID)
	if err != nil {
		return err
	}
	var record drill.Record
	var size uint64
	var after float64
	c.View(func(s *state.State) {
		d = new(*s.Drills.Get(d.ID))
		record = recordOf(s, d, course)
		size = s.Size
		after = d.After(s.Last)
	})
	var drafts []core.Draft
	for _, i := range c.scoring.scorer.Met(&record) { // outside of all locks that commands need
		if d.Met(i) == nil {
			drafts = append(drafts, core.Draft{Kind: drill.TypeScored, Body: drill.Scored{ID: d.ID, Item: i, Name: d.Scenario.Score[i].Name, AfterMS: after}})
		}
	}
	if _, err := c.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) { return drafts, nil }); err != nil {
		return err
	}
	c.scoring.size = size
	return nil
}

// conclude ends an exercise with its score. The caller holds exerciseMu.
func (c *Service) conclude(ctx context.Context, actor string, d *drill.Drill) error {
	if err := c.score(ctx, d); err != nil {
		return err
	}
	course, err := c.course(ctx, d.ID)
	if d = c.exercise(); err != nil || d == nil {
		return err
	}
	return c.finish(ctx, actor, d.Outcome(course, c.Cfg.Now()))
}

// endExercise ends the exercise with an id, if it runs.
func (c *Service) endExercise(ctx context.Context, actor, id string) error {
	c.exerciseMu.Lock()
	defer c.exerciseMu.Unlock()
	if d := c.exercise(); d != nil && d.ID == id {
		return c.conclude(ctx, actor, d)
	}
	return nil
}

// Refused notes a command that was refused, if an exercise runs. The caller must not hold a lock.
func (c *Service) Refused(op *state.Operator, command string, why *api.Problem) {
	if op == nil || why.Status >= 500 || strings.HasPrefix(command, "drill.") || strings.HasPrefix(command, "signal.") || c.exercise() == nil {
		return
	}
	_, err := c.Execute(context.Background(), core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		d := s.Drills.Running(plan.DrillTabletop)
		if d == nil || len(d.Detours) >= drill.MaxDetours {
			return nil, nil
		}
		return []core.Draft{{Kind: drill.TypeDetour, Body: drill.Detour{ID: d.ID, TabletopDetour: api.TabletopDetour{AfterMS: d.After(now), By: op.ID, Command: command, Code: why.Code}}}}, nil
	})
	if err != nil {
		c.Log.Warn("cannot add a refused command to the record of the tabletop exercise", "error", err)
	}
}
