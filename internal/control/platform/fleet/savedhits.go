package fleet

import (
	"context"
	"encoding/json/v2"
	"errors"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/hitbook"
	"andon/internal/lib/store"
	"andon/order"
)

// This file keeps what gateways have reported about corrections, so that it outlives both them and this process.

const (
	hitsFile = "correction-hits.json"

	// saveHitsEvery can be long, because running gateways repeat their counts, and a final report is saved at once.
	saveHitsEvery = 30 * time.Second

	// inheritFor is how long a doubt outlives the gateway that found it. Its replacements find a lasting cause again.
	inheritFor = time.Hour
)

// knownCorrections implements hitbook.Corrections.
type knownCorrections struct{ s *state.State }

func (k knownCorrections) Exists(id string) bool { return k.s.Correction(id) != nil }

func (k knownCorrections) HasEnded(id string) bool {
	r := k.s.Correction(id)
	return r == nil || r.EndRecorded()
}

func (k knownCorrections) ListUnended() (ids []string) {
	for _, r := range k.s.Unended {
		ids = append(ids, r.ID)
	}
	return ids
}

// hasReplaced reports whether a process of a gateway's group has ended within inheritFor.
func (c *Service) hasReplaced(p *registry.Point, former *hitbook.Process) bool {
	return p.Group != "" && p.Group == former.Group && c.EarliestNow().Before(former.Ended.Add(inheritFor))
}

// countSpread returns how many sessions a gateway has seen alternate between gateways, or the higher count of a process
// that has ended within inheritFor.
func (c *Service) countSpread(p *registry.Point, now time.Time) int {
	count := p.SpreadSessions
	for i := range c.hits.Processes {
		former := &c.hits.Processes[i]
		if former.SpreadSessions > count && now.Before(former.Ended.Add(inheritFor)) {
			count = former.SpreadSessions
		}
	}
	return count
}

// ListFormerUnchecked returns the recent unchecked tool calls that the list of gateways no longer shows, because their
// gateway has left or restarted. Each result has only a name and that report.
func (c *Service) ListFormerUnchecked() []api.Point {
	return core.Read(c.Core, func(*state.State) (former []api.Point) {
		now := c.Cfg.Now()
		for i := range c.hits.Processes {
			process := &c.hits.Processes[i]
			if process.UncheckedCalls.Count <= 0 || now.Sub(process.UncheckedAt) >= time.Hour {
				continue
			}
			if p := c.registry.Points[process.Gateway]; p == nil || p.Boot() != process.Boot {
				former = append(former, api.Point{Name: process.Gateway, UncheckedCalls: process.UncheckedCalls})
			}
		}
		return former
	})
}

// noteHits takes in the counts of a heartbeat. The caller holds mu for writing.
func (c *Service) noteHits(s *state.State, p *registry.Point, b *order.Beat, now time.Time) {
	c.hits.NoteUnchecked(b, p.UncheckedCalls, knownCorrections{s}, core.UTC(now))
	c.hits.Add(b, p.Group, knownCorrections{s}, core.UTC(now))
	state.LimitEnded(s, c.hits.Totals)
	if b.IsFinal {
		c.saveHitsSoon()
	}
}

// saveHitsSoon makes keepHitsSaved save what no gateway will report again.
func (c *Service) saveHitsSoon() {
	select {
	case c.hasFinalHits <- struct{}{}:
	default:
	}
}

// LoadHits reads the saved counts. Call it before the control plane listens.
func (c *Service) LoadHits() {
	c.hits.Began = core.UTC(c.Cfg.Now())
	if c.Cfg.Store == nil {
		return
	}
	var saved hitbook.Book
	data, err := c.Cfg.Store.Read(hitsFile)
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	if err == nil {
		c.hits = saved
	} else if !errors.Is(err, store.ErrNotFound) && !c.NoteUnread(err) {
		c.Log.Error("cannot read the saved hits of corrections, so those of gateways that have left are lost", "file", hitsFile, "error", err)
	}
}

// keepHitsSaved saves the counts until ctx ends, and then once more.
func (c *Service) keepHitsSaved(ctx context.Context) {
	if c.Cfg.Store == nil {
		return
	}
	tick := time.NewTicker(saveHitsEvery)
	defer tick.Stop()
	var saved uint64
	for isLast := false; !isLast; {
		select {
		case <-tick.C:
		case <-c.hasFinalHits:
		case <-ctx.Done():
			isLast = true
		}
		book := core.UpdateValue(c.Core, c.copyHits)
		if book.Changes == saved {
			continue
		}
		data, err := json.Marshal(book)
		if err == nil {
			err = c.Cfg.Store.Write(hitsFile, data)
		}
		if err == nil {
			saved = book.Changes
		} else if c.Complaints.First(hitsFile) {
			c.Log.Warn("cannot save the hits of corrections, and will try again", "error", err)
		}
	}
}

// copyHits returns the book for saving. It first ends the processes that had left when an older copy was loaded. The
// caller holds mu for writing.
func (c *Service) copyHits(s *state.State) hitbook.Book {
	for _, p := range c.hits.Processes {
		if p.Ended.IsZero() && c.registry.Points[p.Gateway] == nil {
			c.hits.End(p.Gateway, knownCorrections{s}, core.UTC(c.Cfg.Now()))
		}
	}
	return c.hits.Clone()
}
