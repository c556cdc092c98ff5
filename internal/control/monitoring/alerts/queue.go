package alerts

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/lib/syncx"
	"andon/internal/lib/timex"
	"andon/ledger"
)

// Timing and bounds of one endpoint's deliveries.
const (
	alertPace  = 250 * time.Millisecond // between checks for new entries
	alertRetry = time.Second            // after the first failure; doubles with each one
	alertRest  = 5 * time.Minute        // upper limit of that delay
	alertFails = 10 * time.Minute       // an endpoint that fails for so long raises an alarm
	Queue      = 64                     // alerts of an endpoint in memory; further ones are read from the ledger later
	alertChunk = 1000                   // entries read at a time
	alertSkips = 10_000                 // largest number of entries that are read again after a crash
	GiveUp     = 3                      // refusals of a message before the next one is tried
)

// destination is a receiver with its deliveries. Only its own goroutine writes to it.
type destination struct {
	*receiver
	testing syncx.LongMutex

	read  uint64 // number of entries read
	queue []queued
	saved uint64    // cursor on disk
	until time.Time // nothing is sent before; monotonic, so that a clock that jumps delays no alert

	open  *openAlerts
	flood floodLimit
	board *board // nil unless it is a Slack app

	stop    context.CancelFunc // ends its goroutines; nil until they start
	running sync.WaitGroup

	again atomic.Bool // a test succeeded: stop waiting

	mu sync.Mutex // guards the fields below
	alertProgress
}

// alertProgress is the state of an endpoint's deliveries.
type alertProgress struct {
	accepted bool      // the endpoint has accepted a test or an alert, possibly before a restart
	tested   time.Time // when a test was last delivered
	last     *api.AlertDelivered
	failing  time.Time // since when tests or alerts have failed; zero: it works
	alarmed  bool
	err      string
	tries    int
	next     time.Time
	waiting  int
	more     bool
	givenUp  int
}

// deliver sends an endpoint its alerts in order until the control plane stops. No command
// waits for it.
func (c *Service) deliver(ctx context.Context, e *destination) {
	defer e.close()
	for wait := time.Duration(0); timex.Sleep(ctx, wait) == nil; {
		wait = c.deliverSome(ctx, e)
	}
	c.saveCursor(e)
}

// deliverSome sends at most one alert, and returns how long to wait before the next call.
func (c *Service) deliverSome(ctx context.Context, e *destination) time.Duration {
	if err := c.fillQueue(ctx, e); err != nil {
		if ctx.Err() == nil && c.Complaints.First("alerts "+err.Error()) {
			c.Log.Error("cannot read alerts from the audit log and will retry", "endpoint", e.Name, "error", err)
		}
		return alertRetry
	}
	if c.alertOff(e) {
		e.queue = nil
		e.note(func(p *alertProgress) { *p = alertProgress{accepted: p.accepted, last: p.last, givenUp: p.givenUp} })
	}
	if len(e.queue) == 0 {
		if e.read >= e.saved+alertSkips {
			c.saveCursor(e)
		}
		return alertPace
	}
	if e.again.Swap(false) {
		e.until = time.Time{}
	}
	if d := time.Until(e.until); d > 0 {
		return min(d, alertPace)
	}
	if e.flood.isQuiet(time.Now()) {
		c.summarizeQueue(e)
		e.note(func(p *alertProgress) { p.next = e.flood.quietUntil.UTC().Round(0) })
		return alertPace
	}
	q := c.prepare(e, 0)
	if q == nil {
		return 0
	}
	err := c.sendQueued(ctx, e, q)
	var r *channel.Failure
	switch {
	case err == nil:
		c.took(e, 1)
		return 0
	case ctx.Err() != nil:
		return 0
	case errors.As(err, &r) && r.Gone():
		return c.turnOff(ctx, e, err)
	}
	tries := 0
	e.note(func(p *alertProgress) { p.tries++; tries = p.tries })
	// A message that the endpoint never accepts must not block all later ones: once the
	// next one is accepted, this one is dropped.
	if r != nil && r.Permanent && r.Status/100 == 4 && tries >= GiveUp && c.sendSecond(ctx, e) {
		c.Log.Error("dropped an alert that the endpoint kept rejecting, because the endpoint accepted the next alert", "endpoint", e.Name, "entry", e.queue[0].seq, "error", err)
		e.note(func(p *alertProgress) { p.givenUp++ })
		c.took(e, 2)
		return 0
	}
	return c.failed(e, err, tries)
}

// sendQueued makes one attempt with an alert of the queue, and remembers what the destination has accepted.
func (c *Service) sendQueued(ctx context.Context, e *destination, q *queued) error {
	var err error
	if e.hasCaseMessage(q) {
		err = c.postCase(ctx, e, q)
	} else {
		_, err = e.send(ctx, q)
	}
	if err != nil {
		return err
	}
	if e.IsChat() {
		e.flood.count(time.Now())
	}
	c.rememberAccepted(e, q)
	return nil
}

// prepare returns the alert at a place in the queue as it is sent now, or nil if the queue ends before that. It
// removes the alerts at that place that the destination does not want.
func (c *Service) prepare(e *destination, place int) *queued {
	for place < len(e.queue) {
		if e.queue[place].summary != nil {
			return c.describeSummary(e, e.queue[place])
		}
		q := c.describeCase(e, e.queue[place])
		if e.hasCaseMessage(q) && q.what.Data.Over { // The case's own message shows this.
			e.board.noteAlert(q.caseID, q.text)
			c.rememberAccepted(e, q)
		} else if c.selectAlert(e, q) {
			return q
		}
		e.queue = slices.Delete(e.queue, place, place+1)
	}
	return nil
}

// sendSecond reports whether the queue has a second alert, and the destination has accepted it.
func (c *Service) sendSecond(ctx context.Context, e *destination) bool {
	q := c.prepare(e, 1)
	return q != nil && c.sendQueued(ctx, e, q) == nil
}

// took removes the first n alerts of the queue.
func (c *Service) took(e *destination, n int) {
	done := e.queue[n-1]
	e.queue = e.queue[n:]
	now := c.Cfg.Now().UTC().Round(0)
	recovered := false
	e.note(func(p *alertProgress) {
		recovered = !p.failing.IsZero()
		*p = alertProgress{
			accepted: true,
			last:     &api.AlertDelivered{Entry: done.seq, Type: done.what.Type, At: now},
			givenUp:  p.givenUp,
			waiting:  len(e.queue),
			more:     p.more && len(e.queue) > 0,
		}
	})
	if recovered {
		c.Log.Info("an alert endpoint is accepting alerts again", "endpoint", e.Name)
	}
	c.saveCursor(e)
	c.saveHealth()
}

// failed records a failure and when to retry.
func (c *Service) failed(e *destination, err error, tries int) time.Duration {
	delay := min(alertRetry<<min(tries-1, 20), alertRest)
	wait := delay/2 + rand.N(delay)
	if r, ok := errors.AsType[*channel.Failure](err); ok {
		wait = max(wait, r.After)
	}
	now := c.Cfg.Now().UTC().Round(0)
	first, alarm := false, false
	e.note(func(p *alertProgress) {
		if first = p.failing.IsZero(); first {
			p.failing = now
		}
		if !p.alarmed && now.Sub(p.failing) >= alertFails {
			p.alarmed, alarm = true, true
		}
		p.err, p.next = err.Error(), now.Add(wait)
	})
	c.saveHealth()
	switch {
	case alarm:
		c.Alarm("an alert endpoint has been failing for at least 10 minutes", "endpoint", e.Name, "waiting", len(e.queue), "error", err)
	case first:
		c.Log.Warn("cannot deliver an alert and will retry", "endpoint", e.Name, "entry", e.queue[0].seq, "error", err)
	}
	e.until = time.Now().Add(wait)
	return min(wait, alertPace)
}

// turnOff writes to the ledger that an endpoint is gone.
func (c *Service) turnOff(ctx context.Context, e *destination, why error) time.Duration {
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if s.Alert.Off[e.Name] == e.digest {
			return nil, nil
		}
		return []core.Draft{{Kind: entry.TypeAlertOff, Body: entry.AlertOffBody{Name: e.Name, Address: e.digest, Says: channel.AsFailure(why).Cause}}}, nil
	})
	if err != nil {
		return c.failed(e, errors.Join(why, err), 1)
	}
	e.queue = nil // they will never be accepted
	c.saveCursor(e)
	return alertPace
}

// Failing returns how many endpoints are failing or disabled.
func (c *Service) Failing() (n int) {
	for _, e := range c.listDestinations() {
		off := c.alertOff(e)
		e.note(func(p *alertProgress) {
			if off || !p.failing.IsZero() || e.describeAppTrouble() != "" {
				n++
			}
		})
	}
	return n
}

// alertOff reports whether an endpoint is disabled because it answered 410.
func (c *Service) alertOff(e *destination) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		return s.Alert.Off[e.Name] == e.digest
	})
}

// fillQueue queues an endpoint's new alerts, or else one that was held.
func (c *Service) fillQueue(ctx context.Context, e *destination) error {
	err := c.collectAlerts(ctx, e)
	if err != nil || len(e.queue) > 0 {
		return err
	}
	return c.releaseHeld(ctx, e)
}

// collectAlerts fills an endpoint's queue from the ledger.
func (c *Service) collectAlerts(ctx context.Context, e *destination) error {
	for len(e.queue) < Queue {
		size := core.Read(c.Core, func(s *state.State) uint64 {
			return s.Size
		})
		if e.read >= size {
			break
		}
		chunk := make([]ledger.Entry, 0, min(size-e.read, alertChunk))
		err := c.Cfg.Log.Read(ctx, e.read, min(size, e.read+alertChunk), func(x ledger.Entry) error {
			chunk = append(chunk, x)
			return ctx.Err()
		})
		if err != nil {
			return err
		}
		if len(chunk) == 0 {
			return errors.New("reading the audit log returned no entries, although the log is not empty")
		}
		for i := range chunk {
			var all []queued
			c.Guard.Do("an alert of an entry", func() { all, err = c.listEntryAlerts(ctx, &chunk[i], e) }) // an entry that fails is skipped
			if err != nil {
				return err
			}
			e.queue = append(e.queue, all...)
			if e.read = chunk[i].Seq + 1; len(e.queue) >= Queue {
				break
			}
		}
	}
	more := len(e.queue) >= Queue
	e.note(func(p *alertProgress) { p.waiting, p.more = len(e.queue), more })
	return nil
}

// saveCursor stores what an endpoint has received. What cannot be stored is sent again
// after a crash.
func (c *Service) saveCursor(e *destination) {
	next := e.read
	if len(e.queue) > 0 {
		next = e.queue[0].seq
	}
	if next == e.saved {
		return
	}
	if err := c.cursors.set(e.Name, next); err != nil {
		if c.Complaints.First("alerts " + err.Error()) {
			c.Log.Error("cannot save which alerts were sent, so some will be sent again after a crash", "endpoint", e.Name, "error", err)
		}
		return
	}
	e.saved = next
}

func (e *destination) note(change func(p *alertProgress)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(&e.alertProgress)
}
