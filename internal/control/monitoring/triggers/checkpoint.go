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

// checkpoint is how far the triggers have got. If its file is lost, they ask about the last five minutes
// again, and count as new.
type checkpoint struct {
	At       time.Time               `json:"at"`             // the firings of signals that arrived until then are carried out
	Complete time.Time               `json:"complete"`       // shares and absences were asked until then
	Down     []period                `json:"down,omitempty"` // when the control plane did not run
	Rules    map[string]ruleProgress `json:"rules"`          // by trigger.Rule.Digest

	saved time.Time // At, when it was last written
}

type period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// ruleProgress is what counting three windows again does not tell about a trigger.
type ruleProgress struct {
	Since time.Time `json:"since"`          // it is in force as it is
	From  time.Time `json:"from"`           // it has counted the signals from then on
	First time.Time `json:"first,omitzero"` // of the first of them
}

const (
	checkpointFile  = "checkpoint.json"
	checkpointEvery = 5 * time.Second
	mostDown        = 100 // periods that are remembered
)

func (c *Service) loadCheckpoint() error {
	now := c.Cfg.Now().UTC()
	p, err := readCheckpoint(c.groups.files)
	if store.IsUnavailable(err) {
		return err
	}
	if errors.Is(err, store.ErrDamaged) {
		c.Log.Warn("cannot read the trigger checkpoint file, so triggers will evaluate the last five minutes again", "error", err)
	}
	if err != nil {
		p = checkpoint{At: now.Add(-fresh), Complete: now.Add(-fresh)}
	} else if p.At.Before(now) {
		p.Down = slices.DeleteFunc(p.Down, func(d period) bool { return now.Sub(d.To) > signallog.KeptFor })
		p.Down = append(p.Down[max(len(p.Down)-mostDown, 0):], period{p.At, now})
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

// noteFirsts notes the rules that have had their first signal.
func (c *Service) noteFirsts() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counting == nil {
		return
	}
	c.progress.Rules = maps.Clone(c.progress.Rules) // readers keep the old one
	for name, first := range c.counting.engine.Firsts() {
		digest := c.counting.digests[name]
		if known := c.progress.Rules[digest]; known.First.IsZero() {
			known.First = first
			c.progress.Rules[digest] = known
		}
	}
}

// saveCheckpoint writes the checkpoint, unless the last one is less than so long ago. An older one only costs
// time at the next start.
func (c *Service) saveCheckpoint(every time.Duration) {
	if c.progress.At.Sub(c.progress.saved).Abs() < every {
		return
	}
	c.noteFirsts()
	c.mu.Lock()
	c.progress.saved = c.progress.At
	p := c.progress
	c.mu.Unlock()
	if c.groups.files == nil {
		return
	}
	err := c.groups.save(p.At)
	if err == nil {
		err = writeCheckpoint(c.groups.files, &p)
	}
	if err != nil && c.Complaints.First("checkpoint of triggers") {
		c.Log.Warn("cannot write the trigger checkpoint file, so more signals will be recounted at the next start", "error", err)
	}
}

func writeCheckpoint(files store.Store, p *checkpoint) error {
	if len(p.Rules) == 0 { // nothing is counted, so nothing is written
		return files.Remove(checkpointFile)
	}
	return store.WriteJSON(files, checkpointFile, p)
}
