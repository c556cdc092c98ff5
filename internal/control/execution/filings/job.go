package filings

import (
	"context"
	"errors"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

const (
	openPace   = 200 * time.Millisecond
	remindPace = time.Second
	retryPause = 5 * time.Second

	changesAtStart = 1000 // that are checked again, because the last process may have ended before it saw them
)

func makeDrafts(events ...filing.Event) []core.Draft {
	return slicesx.Map(events, func(e filing.Event) core.Draft { return core.Draft{Kind: e.Type(), Body: e} })
}

// watchDeadlines opens filings and sends their reminders until ctx ends.
func (c *Service) watchDeadlines(ctx context.Context) {
	var reminded, failed time.Time
	core.Every(ctx, openPace, func(ctx context.Context) {
		if time.Since(failed) < retryPause {
			return
		}
		err := c.openMissing(ctx)
		if err == nil && time.Since(reminded) >= remindPace {
			reminded, err = time.Now(), c.sendReminders(ctx)
		}
		if err != nil && ctx.Err() == nil {
			failed = time.Now()
			c.Log.Warn("cannot record a new filing or a reminder, and will retry", "error", err)
		}
	})
}

// queueChanges queues the incidents that have changed, and all open ones if the plan has.
func (c *Service) queueChanges() {
	c.View(func(s *state.State) {
		if !c.started {
			c.started, c.changesSeen = true, max(0, paged.Len(&s.Filings.Changes)-changesAtStart)
		}
		for ; c.changesSeen < paged.Len(&s.Filings.Changes); c.changesSeen++ {
			c.queue = append(c.queue, paged.At(&s.Filings.Changes, c.changesSeen))
		}
		if c.planSeen != s.Plan.Version() && len(s.Plan.Current.Regimes) > 0 {
			c.planSeen, c.queue = s.Plan.Version(), append(c.queue, filing.Change{Incident: filing.NoIncident})
			for _, in := range s.Book().Unclosed() {
				c.queue = append(c.queue, filing.Change{Incident: in.ID})
			}
		}
	})
}

// openMissing opens the filings that the entries so far call for.
func (c *Service) openMissing(ctx context.Context) error {
	c.opening.Lock()
	defer c.opening.Unlock()
	for c.queueChanges(); len(c.queue) > 0; c.queue = c.queue[1:] {
		change := c.queue[0]
		err := c.recordEvents(ctx, change.Incident, func(s *state.State, g *filing.Group) []filing.Event {
			var listedAt time.Time
			if last := s.Plan.Last(); last != nil {
				listedAt = last.AppliedAt
			}
			if change.Plan != s.Plan.Version() {
				change.Harms = nil
			}
			return g.FindMissing(s.Plan.Current.ListRegimes(), listedAt, change.Harms)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// catchUp lets a request see the filings of a command that has just ended. If that fails, the job logs it and retries.
func (c *Service) catchUp() {
	if !c.Unwritten.Load() {
		_ = c.openMissing(c.Lifetime)
	}
}

func (c *Service) sendReminders(ctx context.Context) error {
	for _, id := range c.listIncidents(true) {
		if err := c.recordEvents(ctx, id, func(s *state.State, g *filing.Group) []filing.Event { return g.FindReminders(c.RecordTime(s)) }); err != nil {
			return err
		}
	}
	return nil
}

// listIncidents returns the incidents that have filings, or only those with unfinished ones.
func (c *Service) listIncidents(unfinished bool) []string {
	return core.Read(c.Core, func(s *state.State) []string {
		if unfinished {
			return s.Filings.ListUnfinished()
		}
		return slices.Collect(paged.All(&s.Filings.Incidents))
	})
}

var errChanged = errors.New("the filings have changed")

// recordEvents writes what find returns for one incident. Under the command lock, it only checks that nothing has changed.
func (c *Service) recordEvents(ctx context.Context, incident string, find func(*state.State, *filing.Group) []filing.Event) error {
	for ctx.Err() == nil {
		var drafts []core.Draft
		var version filing.Version
		c.readState(func(s *state.State) {
			g := s.FilingsOf(incident)
			drafts, version = makeDrafts(find(s, g)...), g.Version()
		})
		if len(drafts) == 0 {
			return nil
		}
		_, err := c.Execute(context.WithoutCancel(ctx), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			if s.FilingsOf(incident).Version() != version {
				return nil, errChanged
			}
			return drafts, nil
		})
		if !errors.Is(err, errChanged) {
			return err
		}
	}
	return ctx.Err()
}

func (c *Service) readState(read func(*state.State)) {
	c.View(func(s *state.State) {
		read(s)
	})
}
