package triggers

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/lib/store"
)

// checkpoint records how far the triggers have got. If its file is lost, they evaluate the last five minutes again,
// and every trigger counts as new.
type checkpoint struct {
	At       time.Time               `json:"at"`             // The firings of all signals that arrived until At are handled.
	Complete time.Time               `json:"complete"`       // Shares and absences are evaluated up to Complete.
	Down     []period                `json:"down,omitempty"` // Down lists the periods in which the control plane did not run.
	Rules    map[string]ruleProgress `json:"rules"`          // The key is trigger.Rule.Digest.

	saved time.Time // saved is the value that At had when the checkpoint was last written.
}

type period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// ruleProgress holds the facts about a trigger that counting its last three windows again cannot recover.
type ruleProgress struct {
	Since time.Time `json:"since"`          // Since is when the trigger took its current form.
	From  time.Time `json:"from"`           // From is the time from which it has counted signals.
	First time.Time `json:"first,omitzero"` // First is the time of the first of those signals.
}

const (
	checkpointFile     = "checkpoint.json"
	checkpointInterval = 5 * time.Second
	maxDowntimes       = 100
)

func (c *Service) loadCheckpoint() error {
	now := c.Cfg.Now().UTC()
	p, err := readCheckpoint(c.groups.files)
	if store.IsUnavailable(err) {
		return err
	}
	if errors.Is(err, store.ErrDamaged) {
		c.Log.Warn("cannot read the trigger checkpoint file, so triggers will evaluate the last five minutes again",
			"error", err)
	}
	if err != nil {
		p = checkpoint{At: now.Add(-maxSignalAge), Complete: now.Add(-maxSignalAge)}
	} else if p.At.Before(now) {
		p.Down = slices.DeleteFunc(p.Down, func(d period) bool { return now.Sub(d.To) > signallog.KeptFor })
		p.Down = append(p.Down[max(len(p.Down)-maxDowntimes, 0):], period{p.At, now})
	}
	c.mu.Lock()
	c.progress = p
	c.mu.Unlock()
	return nil
}

func readCheckpoint(files store.Store) (p checkpoint, err error) {
	err = store.ReadJSON(files, checkpointFile, &p)
	if err == nil && (p.At.IsZero() || p.Complete.IsZero()) {
		err = fmt.Errorf("%w: it has no timestamp", store.ErrDamaged)
	}
	return p, err
}

// recordFirstSignals adds the time of each rule's first signal to the checkpoint.
func (c *Service) recordFirstSignals() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.live == nil {
		return
	}
	c.progress.Rules = maps.Clone(c.progress.Rules) // Readers may still use the old map.
	for name, first := range c.live.engine.Firsts() {
		digest := c.live.digests[name]
		if known := c.progress.Rules[digest]; known.First.IsZero() {
			known.First = first
			c.progress.Rules[digest] = known
		}
	}
}

// saveCheckpoint writes the checkpoint, unless it was written less than minInterval ago. An outdated checkpoint only
// makes the next start slower.
func (c *Service) saveCheckpoint(minInterval time.Duration) {
	if c.progress.At.Sub(c.progress.saved).Abs() < minInterval {
		return
	}
	c.recordFirstSignals()
	c.mu.Lock()
	c.progress.saved = c.progress.At
	p := c.progress
	c.mu.Unlock()
	if c.groups.files == nil {
		return
	}
	err := c.groups.saveGroups(p.At)
	if err == nil {
		err = writeCheckpoint(c.groups.files, &p)
	}
	if err != nil && c.Complaints.First("checkpoint of triggers") {
		c.Log.Warn("cannot write the trigger checkpoint file, so more signals will be recounted at the next start",
			"error", err)
	}
}

func writeCheckpoint(files store.Store, p *checkpoint) error {
	if len(p.Rules) == 0 { // Without rules, there is nothing to remember.
		return files.Remove(checkpointFile)
	}
	return store.WriteJSON(files, checkpointFile, p)
}
