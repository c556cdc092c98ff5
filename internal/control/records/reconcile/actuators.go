package reconcile

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator"
	"andon/ledger"
	"andon/order"
)

// No policy carries the commands for actuators, so a note about each one is put into the set of erasures, which
// standbys and gateways store too. A ledger that lacks a noted command has lost it.

// noteActuatorCommands stores a note about each command for an actuator among new entries.
func (c *Service) noteActuatorCommands(entries []ledger.Entry) {
	for _, e := range entries {
		if e.Type != actuator.TypeCommanded {
			continue
		}
		command, _ := api.Read[actuator.Commanded](e.Body) // The fold has checked it.
		note := actuator.Note{Name: command.Name, Desired: command.Desired, At: e.At.UTC()}
		if err := c.keepErasures(order.Erasure{Type: e.Type, Body: core.Body(note)}); err != nil {
			c.Log.Warn("cannot note a command for an actuator outside the data folder, so Andon may not notice if the audit log loses it", "file", c.Cfg.Erasures, "error", err)
		}
	}
}

// takeActuatorNotes looks for commands that the ledger lacks. The caller must not hold a lock.
func (c *Service) takeActuatorNotes(ctx context.Context) {
	latest := map[string]actuator.Note{}
	for _, e := range c.retention.Erasures.All() {
		if e.Type != actuator.TypeCommanded {
			continue
		}
		if note, err := api.Read[actuator.Note](e.Body); err == nil && note.At.After(latest[note.Name].At) {
			latest[note.Name] = note
		}
	}
	var lost []actuator.Note
	c.View(func(s *state.State) {
		for _, name := range slices.Sorted(maps.Keys(latest)) {
			if s.Actuators.Records[name].At.Before(latest[name].At) {
				lost = append(lost, latest[name])
			}
		}
	})
	for _, note := range lost {
		c.noteLoss(ctx, "a command for actuator "+note.Name+" is missing from this audit log", note.At)
	}
	c.lostCommands.Store(&lost)
}

// draftLostCommands drafts an entry for each lost disable. A record that wants its target disabled needs none,
// because the loss has suspended it.
func (c *Service) draftLostCommands(s *state.State) (drafts []core.Draft) {
	lost := c.lostCommands.Load()
	if lost == nil {
		return nil
	}
	for _, note := range *lost {
		r := s.Actuators.Records[note.Name]
		isSuperseded := !r.At.Before(note.At) || r.At.After(s.Restored.Reserved)
		if note.Desired == api.ActuatorDisabled && r.Desired != api.ActuatorDisabled && !isSuperseded {
			b := actuator.Interruption{Name: note.Name, Desired: note.Desired, Cause: actuator.CommandLost}
			drafts = append(drafts, core.Draft{Kind: actuator.TypeInterrupted, Body: b})
		}
	}
	return drafts
}

// draftLosses is the package's background check. A loss is recorded before the commands that it has cost.
func (c *Service) draftLosses(s *state.State, now time.Time) []core.Draft {
	if drafts := c.draftNoticedLoss(s, now); len(drafts) > 0 {
		return drafts
	}
	return c.draftLostCommands(s)
}
