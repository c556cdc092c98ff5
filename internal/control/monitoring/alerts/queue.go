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

	failedAt   time.Time // when an attempt last failed
	wasRefused bool      // the latest attempt was refused

	sweptAt       time.Time            // when all problems were last checked
	sweptSize     uint64               // how many entries had been read then
	unswept       uint64               // cases and incidents that changed with this entry or later have no check yet
	refusedChecks map[string]time.Time // by key: when a message about it was dropped
	backlog       *backlog             // nil unless the destination is catching up

	open  *openAlerts
	flood floodLimit
	board *board // nil unless it is a Slack app

	stop    context.CancelFunc // ends its goroutines; nil until they start
	running sync.WaitGroup

	hasQueue atomic.Bool // deliver has begun, which it never does for a monitor
	again    atomic.Bool // a test succeeded: stop waiting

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

	hasMoved   bool      // the queue was empty, or an alert was delivered, since CheckQueues last looked
	stuckSince time.Time // since when CheckQueues has seen neither
}

// deliver sends an endpoint its alerts in order until the control plane stops. No command
// waits for it.
func (c *Service) deliver(ctx context.Context, e *destination) {
	defer e.close()
	e.hasQueue.Store(true)
	c.adoptReleasedAlerts(e)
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
		e.discardQueue()
		e.note(func(p *alertProgress) {
			*p = alertProgress{accepted: p.accepted, hasMoved: true, last: p.last, givenUp: p.givenUp}
		})
	}
	if len(e.queue) == 0 {
		if e.open.hasChanged || e.read >= e.saved+alertSkips {
			c.saveCursor(e)
		}
		return alertPace
	}
	if e.again.Swap(false) {
		e.until = time.Time{}
	}
	if d := time.Until(e.until); d > 0 && !e.hasUntriedOvertaker() {
		return min(d, alertPace)
	}
	if e.flood.isQuiet(time.Now()) {
		c.summarizeQueue(e)
		e.note(func(p *alertProgress) { p.next = e.flood.quietUntil.UTC().Round(0) })
		return alertPace
	}
	if e.gatherAccessAlerts(time.Now()) {
		return alertPace
	}
	if c.awaitTriggers(ctx, e) {
		return 0
	}
	q := c.prepare(e, 0)
	if q == nil {
		return 0
	}
	err := c.sendQueued(ctx, e, 0, q)
	var r *channel.Failure
	switch {
	case err == nil:
		c.recordDelivery(e, 0, q)
		return 0
	case errors.Is(err, errUnsendable):
		e.queue = e.queue[1:]
		return 0
	case ctx.Err() != nil:
		return 0
	case errors.As(err, &r) && r.Gone():
		return c.turnOff(ctx, e, err)
	}
	tries := 0
	e.note(func(p *alertProgress) { p.tries++; tries = p.tries })
	if first := &e.queue[0]; first.wasOvertaken && first.isRejected {
		c.dropFirst(e, err)
		return 0
	}
	if c.overtakeFirst(ctx, e, err) {
		return 0
	}
	return c.failed(e, err, tries)
}

// discardQueue drops the alerts of a disabled destination. A chat or a pager catches up when it is enabled again.
func (e *destination) discardQueue() {
	e.queue = nil
	e.unswept = e.read
	if e.followsProblems() {
		e.fallBehind()
	}
}

// sendQueued makes one attempt with the message for a place in the queue, and remembers the result.
func (c *Service) sendQueued(ctx context.Context, e *destination, place int, q *queued) error {
	c.notePossiblePage(e, q)
	var err error
	if panicked := c.Guard.Do("sending an alert", func() { err = c.sendMessage(ctx, e, q) }); panicked != nil {
		c.reportUnsendable(e, place, panicked)
		return errUnsendable
	}
	item := &e.queue[place]
	item.attempts++
	e.wasRefused = err != nil && isRefusal(err)
	item.isRejected = e.wasRefused && channel.AsFailure(err).Permanent && channel.AsFailure(err).Status/100 == 4
	if e.wasRefused {
		item.refusals++
	}
	if err != nil {
		e.failedAt = c.Cfg.Now()
		return err
	}
	if e.IsChat() {
		e.flood.count(time.Now())
	}
	e.recordOpen(q)
	return nil
}

// sendMessage makes one attempt. PagerDuty needs a request for each key, and repeating one does no harm.
func (c *Service) sendMessage(ctx context.Context, e *destination, q *queued) error {
	if e.hasCaseMessage(q) {
		return c.postCase(ctx, e, q)
	}
	if len(q.keys) == 0 {
		_, err := e.send(ctx, q)
		return err
	}
	event := *q
	for _, key := range q.keys {
		event.what.Data.Key = key
		if _, err := e.send(ctx, &event); err != nil {
			return err
		}
	}
	return nil
}

// prepare returns the message for a place in the queue as it is sent now. If the destination needs none, it removes
// the item and returns nil.
func (c *Service) prepare(e *destination, place int) *queued {
	var q *queued
	if err := c.Guard.Do("preparing an alert", func() { q = c.chooseMessage(e, e.queue[place]) }); err != nil {
		c.reportUnsendable(e, place, err)
	}
	if q != nil && q.isExpiry && e.IsChat() { // An expiry resolves nothing, and the next reminder reports it.
		e.recordOpen(q)
		q = nil
	}
	if q != nil && e.hasCaseMessage(q) && q.what.Data.Over { // The case's own message shows this.
		e.board.noteProgress(q)
		e.recordOpen(q)
		q = nil
	}
	if q == nil {
		e.queue = slices.Delete(e.queue, place, place+1)
	}
	return q
}

// recordDelivery removes the item at a place in the queue, whose message the destination has accepted.
func (c *Service) recordDelivery(e *destination, place int, done *queued) {
	e.queue = slices.Delete(e.queue, place, place+1)
	e.until = time.Time{}
	now := c.Cfg.Now().UTC().Round(0)
	recovered := false
	e.note(func(p *alertProgress) {
		recovered = !p.failing.IsZero()
		*p = alertProgress{
			accepted: true,
			hasMoved: true,
			last:     &api.AlertDelivered{Entry: min(done.seq, e.read-1), Type: done.what.Type, At: now},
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
	e.discardQueue()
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

// fillQueue queues an endpoint's new alerts. For a chat or a pager, it adds what the destination has yet to hear.
func (c *Service) fillQueue(ctx context.Context, e *destination) error {
	err := c.collectAlerts(ctx, e)
	if err == nil && e.followsProblems() && !c.alertOff(e) {
		c.sweepProblems(e)
		if e.backlog != nil && len(e.queue) == 0 {
			err = c.catchUp(ctx, e)
		}
	}
	e.note(func(p *alertProgress) {
		p.waiting = len(e.queue)
		p.more = len(e.queue) >= Queue
		p.hasMoved = p.hasMoved || len(e.queue) == 0 && err == nil
	})
	return err
}

// readEntries returns a range of the ledger, which must not be empty.
func (c *Service) readEntries(ctx context.Context, from, to uint64) ([]ledger.Entry, error) {
	chunk := make([]ledger.Entry, 0, to-from)
	err := c.Cfg.Log.Read(ctx, from, to, func(x ledger.Entry) error {
		chunk = append(chunk, x)
		return ctx.Err()
	})
	if err == nil && len(chunk) == 0 {
		err = errors.New("reading the audit log returned no entries, although the log is not empty")
	}
	return chunk, err
}

// listDueAlerts returns what an entry adds to a destination's queue. An entry that causes a panic is skipped.
func (c *Service) listDueAlerts(ctx context.Context, x *ledger.Entry, e *destination) (all []queued, err error) {
	c.Guard.Do("an alert of an entry", func() { all, err = c.listEntryAlerts(ctx, x, e) })
	return all, err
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
		chunk, err := c.readEntries(ctx, e.read, min(size, e.read+alertChunk))
		if err != nil {
			return err
		}
		for i := 0; i < len(chunk) && len(e.queue) < Queue; i++ {
			all, err := c.listDueAlerts(ctx, &chunk[i], e)
			if err != nil {
				return err
			}
			for _, q := range all {
				if e.backlog != nil {
					e.backlog.noteAlert(&q)
				}
				e.queue = append(e.queue, q)
			}
			e.read = chunk[i].Seq + 1
		}
	}
	return nil
}

// saveCursor stores what an endpoint has received. What cannot be stored is sent again
// after a crash.
func (c *Service) saveCursor(e *destination) {
	c.saveOpenAlerts(e)
	next := e.read
	if len(e.queue) > 0 {
		next = e.queue[0].seq
	}
	if e.followsProblems() {
		next = min(next, e.unswept)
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
