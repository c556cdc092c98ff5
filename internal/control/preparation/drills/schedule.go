package drills

import (
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
	"andon/plan"
)

const (
	schedulePace = 5 * time.Second
	retryAfter   = 10 * time.Minute // between two tries of a scheduled halt drill
	haltLate     = time.Hour        // from then on its owner is reminded
)

type scheduler struct{ looked, tried time.Time }

// due returns the last and the next drill of each kind.
func due(s *state.State) []plan.DrillDue {
	var since time.Time
	if v := s.Plan.Last(); v != nil {
		since = v.AppliedAt
	}
	return plan.DrillsDue(s.Plan.Current, s.Drills.Held(), since)
}

// passed reports whether a time has passed since last. It has if the clock was set back.
func passed(d time.Duration, last, now time.Time) bool { return now.Before(last) || now.Sub(last) >= d }

// followSchedule starts the halt drill when it is due, and reminds the owners of drills that are late.
func (c *Service) followSchedule(ctx context.Context) error {
	now := c.Cfg.Now()
	if !passed(schedulePace, c.schedule.looked, now) {
		return nil
	}
	c.schedule.looked = now
	var all []plan.DrillDue
	var connected bool
	c.View(func(s *state.State) {
		all = due(s)
		connected = c.connected(now)
	})
	for _, d := range all {
		if d.Due.IsZero() || now.Before(d.Due) {
			continue
		}
		if d.What == plan.DrillHalt && (c.startScheduled(ctx, connected, now) || now.Sub(d.Due) < haltLate) {
			continue
		}
		_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			if s.Drills.Running(d.What) != nil || !s.Drills.RemindedAt(d.What).Before(d.Due) {
				return nil, nil
			}
			return []core.Draft{{Kind: drill.TypeReminded, Body: drill.Reminded{What: d.What, Due: d.Due, Owner: d.Owner}}}, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// connected reports whether gateways have had the time to connect since the start. The caller holds mu.
func (c *Service) connected(now time.Time) bool {
	if now.Sub(c.Started) > c.Cfg.Lease+registry.LeaseSlack {
		return true
	}
	for _, p := range c.registry.Points {
		if p.Seen.IsZero() {
			return false
		}
	}
	return len(c.registry.Points) > 0
}

// startScheduled starts the halt drill that is due. It reports whether it has, or is about to.
func (c *Service) startScheduled(ctx context.Context, connected bool, now time.Time) bool {
	if !connected || !passed(retryAfter, c.schedule.tried, now) {
		return !connected
	}
	c.schedule.tried = now
	_, err := c.startHalt(ctx, core.System, nil)
	if err != nil {
		c.Log.Warn("cannot start the scheduled halt drill; retrying in 10 minutes", "error", err)
	}
	return err == nil
}
