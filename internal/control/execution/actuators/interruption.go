package actuators

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
)

// unexplainedWithin is how long after a loss of entries a disabled target suggests that its command was lost.
const unexplainedWithin = time.Hour

// draftInterruptions drafts an entry, which sends an alert, for each target that Andon no longer keeps in its desired
// state. Package reconcile reports the commands that are known to be lost.
func (c *Service) draftInterruptions(s *state.State, now time.Time) (drafts []core.Draft) {
	add := func(kind, name string, desired api.ActuatorState, cause actuator.Cause) {
		drafts = append(drafts, core.Draft{Kind: kind, Body: actuator.Interruption{Name: name, Desired: desired, Cause: cause}})
	}
	for _, name := range slices.Sorted(maps.Keys(s.Actuators.Records)) {
		r := s.Actuators.Records[name]
		configured := slices.ContainsFunc(c.targets, func(t *target) bool { return t.Name == name })
		switch {
		case !configured && !r.Unconfigured && r.Desired == api.ActuatorDisabled:
			add(actuator.TypeInterrupted, name, r.Desired, actuator.Unconfigured)
		case configured && !r.Unconfigured && r.Suspended && !r.SuspensionAlerted:
			add(actuator.TypeInterrupted, name, r.Desired, actuator.EntriesLost)
		}
	}
	lastLoss := s.Restored.Reserved
	if now.Sub(lastLoss) > unexplainedWithin {
		return drafts
	}
	for _, t := range c.targets {
		r := s.Actuators.Records[t.Name]
		if !r.Unfinished() && r.At.Before(lastLoss) && t.isSeenDisabled() {
			add(actuator.TypeInterrupted, t.Name, api.ActuatorDisabled, actuator.Unexplained)
		}
	}
	return drafts
}

// recordResumption records that the leader's settings have the actuator again, which begins a new attempt. The job
// does this before it acts, because an action that came earlier would confirm an attempt that was never made.
func (t *target) recordResumption(ctx context.Context) error {
	_, err := t.core.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		resumed := actuator.Interruption{Name: t.Name, Desired: s.Actuators.Records[t.Name].Desired, Cause: actuator.Unconfigured}
		return []core.Draft{{Kind: actuator.TypeResumed, Body: resumed}}, nil
	})
	return err
}

func (t *target) isSeenDisabled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.seen.state == api.ActuatorDisabled
}
