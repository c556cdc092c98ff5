package reviewcount

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
)

// fileName is in the gateway's data folder.
const fileName = "reviews.json"

const (
	storeEvery = time.Second           // for counts that are not urgent, and after an error
	storePause = 10 * time.Millisecond // after each write, so that the next one takes several changes
	storeWait  = 2 * time.Second       // how long Save.Wait waits for a slow disk
)

// Save is one write of the counts.
type Save struct {
	done chan struct{}
	err  error
}

// Wait reports whether the write has succeeded. It gives up after storeWait. s may be nil.
func (s *Save) Wait() bool {
	if s == nil {
		return true
	}
	timeout := time.NewTimer(storeWait)
	defer timeout.Stop()
	select {
	case <-s.done:
		return s.err == nil
	case <-timeout.C:
		return false
	}
}

// Load returns the counts that a gateway has stored in its data folder. Reviews that were open count as lost.
func Load(folder string, log *slog.Logger) *Book {
	b := &Book{path: filepath.Join(folder, fileName), log: log, urgent: make(chan struct{}, 1)}
	b.next.Store(&Save{done: make(chan struct{})})
	var stored map[string]counts
	err := durable.ReadJSON(b.path, &stored)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			log.Error("cannot read the counts of session filters, so they begin at zero", "file", fileName, "error", err)
		}
		return b
	}
	now := time.Now()
	for id, c := range stored {
		c.followMonotonicClock(now)
		if c.Open > 0 {
			log.Warn("tool calls ran unreviewed, because the gateway ended during their review", "correction", id, "responses", c.Open)
			c.addLapses(order.LapseLost, c.Open, now)
			b.storeSoon()
		}
		c.Open = 0
		b.filters.Store(id, &tally{counts: c})
	}
	return b
}

// followMonotonicClock replaces the stored times by some that derive from now. A time in the future becomes now.
func (c *counts) followMonotonicClock(now time.Time) {
	derive := func(stored time.Time) time.Time { return now.Add(-max(now.Sub(stored), 0)) }
	for _, minutes := range c.Lapses {
		for i := range minutes {
			minutes[i].First = derive(minutes[i].First)
			minutes[i].Last = derive(minutes[i].Last)
		}
	}
}

func (b *Book) storeSoon() {
	b.isChanged.Store(true)
	select {
	case b.urgent <- struct{}{}:
	default:
	}
}

// Store writes the counts to disk whenever they change, until ctx ends.
func (b *Book) Store(ctx context.Context) {
	regular := time.NewTicker(storeEvery)
	defer regular.Stop()
	isFailing := false
	for isLast := false; !isLast; {
		select {
		case <-b.urgent:
		case <-regular.C:
		case <-ctx.Done():
			isLast = true
		}
		if !b.isChanged.Swap(false) {
			continue
		}
		err := b.write()
		if err != nil {
			b.isChanged.Store(true)
		}
		if err != nil && !isFailing {
			b.log.Error("cannot store the counts of session filters, so responses wait for their reviews even under a lag", "error", err)
		}
		isFailing = err != nil
		time.Sleep(storePause)
	}
}

func (b *Book) write() error {
	save := b.next.Swap(&Save{done: make(chan struct{})})
	defer close(save.done)
	stored := map[string]counts{}
	b.each(func(id string, c *counts) {
		copied := counts{Total: c.Total, Open: c.Open, Lapses: map[order.LapseCause][]minute{}}
		for cause, minutes := range c.Lapses {
			copied.Lapses[cause] = slices.Clone(minutes)
		}
		stored[id] = copied
	})
	save.err = durable.WriteJSON(b.path, stored)
	return save.err
}
