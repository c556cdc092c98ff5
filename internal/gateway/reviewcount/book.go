// Package reviewcount counts what session filters have done on one gateway, and keeps these counts on its disk.
//
// Guarantees:
//   - A review that Open has stored counts as unreviewed at the next start, unless it was closed.
//   - A lapse is stored at once, and any other count within about a second.
//   - A lapse is reported for order.LapseWindow. While the gateway runs, a jump of its clock does not change that.
//   - Requests share a lock only with others under the same filter, and no lock is held while the disk is written.
package reviewcount

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/order"
)

// fewReviews is how many reviews of a new filter are worth an early report.
const fewReviews = 100

// Book has the counts of all session filters. It is safe for concurrent use. A nil Book counts nothing.
type Book struct {
	path string
	log  *slog.Logger

	filters   sync.Map // the ID of a filter → *tally
	isChanged atomic.Bool
	urgent    chan struct{}        // A change must not wait for the next regular write.
	next      atomic.Pointer[Save] // the write that will include a change that is made now
}

// tally has the counts of one filter.
type tally struct {
	mu sync.Mutex
	counts
}

type counts struct {
	Total  order.SessionReviews          `json:"total"`
	Open   int64                         `json:"open,omitzero"`    // running reviews of responses that have gone ahead
	Lapses map[order.LapseCause][]minute `json:"lapses,omitempty"` // oldest first
}

// minute counts the lapses that happened within a minute after the first of them.
type minute struct {
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Count int64     `json:"count"`
}

func (b *Book) find(id string) *tally {
	t, ok := b.filters.Load(id)
	if !ok {
		t, _ = b.filters.LoadOrStore(id, new(tally))
	}
	return t.(*tally)
}

// Add adds to the totals of a filter. isNews reports whether that is worth an early report.
func (b *Book) Add(id string, more order.SessionReviews) (isNews bool) {
	if b == nil {
		return false
	}
	t := b.find(id)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Total = t.Total.Plus(more)
	b.isChanged.Store(true)
	return t.Total.Passed+t.Total.Matched+t.Total.Failed+t.Total.Unreviewed <= fewReviews
}

// AddLapses counts tool calls that did not get a complete review. isNews is as for Add.
func (b *Book) AddLapses(id string, cause order.LapseCause, count int64) (isNews bool) {
	if b == nil || count <= 0 {
		return false
	}
	t := b.find(id)
	t.mu.Lock()
	defer t.mu.Unlock()
	inMinute := t.addLapses(cause, count, time.Now())
	b.storeSoon()
	return inMinute <= fewReviews
}

// addLapses returns how many lapses with this cause the current minute now has.
func (c *counts) addLapses(cause order.LapseCause, count int64, now time.Time) int64 {
	switch cause {
	case order.LapsePartial:
		c.Total.Partial += count
	case order.LapseRefused:
		c.Total.Failed += count
	case order.LapsePassed:
		c.Total.Failed += count
		c.Total.Unreviewed += count
	default:
		c.Total.Unreviewed += count
	}
	if c.Lapses == nil {
		c.Lapses = map[order.LapseCause][]minute{}
	}
	minutes := c.Lapses[cause]
	if len(minutes) == 0 || now.Sub(minutes[len(minutes)-1].First) >= time.Minute {
		minutes = append(dropExpired(minutes, now), minute{First: now})
	}
	current := &minutes[len(minutes)-1]
	current.Last = now
	current.Count += count
	c.Lapses[cause] = minutes
	return current.Count
}

func dropExpired(minutes []minute, now time.Time) []minute {
	return slices.DeleteFunc(minutes, func(m minute) bool { return now.Sub(m.Last) >= order.LapseWindow })
}

// Open notes that a review begins whose response does not wait for it. Call closeReview once its result is counted.
// A crash loses the review without a trace until save has succeeded.
func (b *Book) Open(id string) (save *Save, closeReview func()) {
	if b == nil {
		return nil, func() {}
	}
	t := b.find(id)
	change := func(by int64) {
		t.mu.Lock()
		t.Open += by
		t.mu.Unlock()
	}
	change(1)
	save = b.next.Load()
	b.storeSoon()
	return save, func() {
		change(-1)
		b.storeSoon()
	}
}

// HasOpen reports whether a review has been opened and not closed.
func (b *Book) HasOpen() (hasOpen bool) {
	b.each(func(_ string, c *counts) { hasOpen = hasOpen || c.Open > 0 })
	return hasOpen
}

// each calls f with the counts of each filter, which are locked meanwhile.
func (b *Book) each(f func(id string, c *counts)) {
	if b == nil {
		return
	}
	b.filters.Range(func(id, value any) bool {
		t := value.(*tally)
		t.mu.Lock()
		defer t.mu.Unlock()
		f(id.(string), &t.counts)
		return true
	})
}

// Report adds the counts to those of a heartbeat. The counts of a filter that has ended are added a last time, and
// deleted.
func (b *Book) Report(all map[string]order.Hits, hasEnded func(id string) bool) {
	now := time.Now()
	b.each(func(id string, c *counts) {
		hits := all[id]
		hits.Reviews = c.Total
		hits.Lapses = c.listLapses(now)
		all[id] = hits
		if hasEnded(id) {
			b.filters.Delete(id)
			b.isChanged.Store(true)
		}
	})
}

func (c *counts) listLapses(now time.Time) (lapses []order.ReviewLapse) {
	for _, cause := range slices.Sorted(maps.Keys(c.Lapses)) {
		c.Lapses[cause] = dropExpired(c.Lapses[cause], now)
		lapse := order.ReviewLapse{Cause: cause}
		for _, m := range c.Lapses[cause] {
			lapse.Count += m.Count
			lapse.Age = correction.Duration(now.Sub(m.Last).Truncate(time.Second))
		}
		if lapse.Count > 0 {
			lapses = append(lapses, lapse)
		}
	}
	return lapses
}
