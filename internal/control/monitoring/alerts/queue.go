package alerts

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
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

// alerts is the state of the deliveries.
type alerts struct {
	Ends    []*alertEnd
	cursors *cursors
	health  *healthFile
	retry   time.Duration // alertRetry, except in tests
}

// alertEnd is an endpoint with its deliveries. Only its own goroutine writes to it.
type alertEnd struct {
	controlconfig.AlertEndpoint
	host    string // the only part of its address that is shown
	digest  string // of its address
	hook    *hook
	testing sync.Mutex

	read  uint64 // number of entries read
	queue []queued
	saved uint64    // cursor on disk
	until time.Time // nothing is sent before; monotonic, so that a clock that jumps delays no alert

	again atomic.Bool // a test succeeded: stop waiting

	mu sync.Mutex // guards the fields below
	alertProgress
}

// queued is an alert that was not delivered yet.
type queued struct {
	id   string
	seq  uint64
	what Message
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

// OpenAlerts reads the configured endpoints. A new one gets alerts from now on.
func (c *Service) OpenAlerts() error {
	if faults := controlconfig.CheckAlerts(c.Cfg.Alerts); len(faults) > 0 {
		f := faults[0]
		return fmt.Errorf("alert endpoint %d: %s: %s", f.Index, f.Field, f.Detail)
	}
	var err error
	if c.Alerts.cursors, err = openCursors(c.Cfg.Store); store.IsUnavailable(err) {
		return err
	} else if err != nil {
		c.Log.Error("cannot read which alerts were already sent, so endpoints will get only new alerts", "error", err)
	}
	c.Alerts.health, err = openHealthFile(c.Cfg.Store)
	if store.IsUnavailable(err) {
		return err
	}
	if err != nil {
		c.Log.Error("cannot read which alert endpoints were failing, so test each endpoint again", "error", err)
	}
	if c.Alerts.retry = c.Cfg.AlertRetry; c.Alerts.retry == 0 {
		c.Alerts.retry = alertRetry
	}
	size := core.Read(c.Core, func(s *state.State) uint64 { return s.Size })
	for _, cfg := range c.Cfg.Alerts {
		e := &alertEnd{AlertEndpoint: cfg, digest: blob.Digest([]byte(cfg.URL))}
		e.Name = cfg.Label()
		u, err := cfg.Address()
		if err != nil {
			return err
		}
		if e.host = u.Scheme + "://" + u.Host; len(e.Events) == 0 {
			e.Events = alertevent.Default
		}
		if e.hook, err = NewHook(&cfg); err != nil {
			return err
		}
		next, had := c.Alerts.cursors.of(e.Name)
		if next > size {
			c.Log.Error("an alert endpoint's saved position is past the end of the audit log, so the endpoint will get only new alerts", "endpoint", e.Name, "sent", next, "entries", size)
			had = false
		}
		if !had {
			next = size
			if err := c.Alerts.cursors.set(e.Name, next); err != nil {
				c.Log.Error("cannot save which alerts were sent, so this endpoint may miss alerts after a crash", "endpoint", e.Name, "error", err)
			}
		}
		e.read, e.saved = next, next
		c.restoreHealth(e)
		c.Alerts.Ends = append(c.Alerts.Ends, e)
	}
	c.Alerts.cursors.keep(func(name string) bool {
		return slices.ContainsFunc(c.Alerts.Ends, func(e *alertEnd) bool { return e.Name == strings.TrimSuffix(name, storageCursor) })
	})
	return nil
}

// Deliver sends an endpoint its alerts in order until the control plane stops. No command
// waits for it.
func (c *Service) Deliver(ctx context.Context, e *alertEnd) {
	defer e.hook.HTTP.CloseIdleConnections()
	for wait := time.Duration(0); timex.Sleep(ctx, wait) == nil; {
		wait = c.deliverSome(ctx, e)
	}
	c.saveCursor(e)
}

// deliverSome sends at most one alert, and returns how long to wait before the next call.
func (c *Service) deliverSome(ctx context.Context, e *alertEnd) time.Duration {
	if err := c.collectAlerts(ctx, e); err != nil {
		if ctx.Err() == nil && c.Complaints.First("alerts "+err.Error()) {
			c.Log.Error("cannot read alerts from the audit log and will retry", "endpoint", e.Name, "error", err)
		}
		return c.Alerts.retry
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
	err := c.sendOne(ctx, e, &e.queue[0])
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
	if r != nil && r.Permanent && r.Status/100 == 4 && tries >= GiveUp && len(e.queue) > 1 && c.sendOne(ctx, e, &e.queue[1]) == nil {
		c.Log.Error("dropped an alert that the endpoint kept rejecting, because the endpoint accepted the next alert", "endpoint", e.Name, "entry", e.queue[0].seq, "error", err)
		e.note(func(p *alertProgress) { p.givenUp++ })
		c.took(e, 2)
		return 0
	}
	return c.failed(e, err, tries)
}

// sendOne makes one attempt, with the current time as its timestamp.
func (c *Service) sendOne(ctx context.Context, e *alertEnd, q *queued) error {
	_, err := e.hook.Send(ctx, q.id, c.Cfg.Now(), &q.what)
	return err
}

// took removes the first n alerts of the queue.
func (c *Service) took(e *alertEnd, n int) {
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
func (c *Service) failed(e *alertEnd, err error, tries int) time.Duration {
	delay := min(c.Alerts.retry<<min(tries-1, 20), alertRest)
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
func (c *Service) turnOff(ctx context.Context, e *alertEnd, why error) time.Duration {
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
	for _, e := range c.Alerts.Ends {
		off := c.alertOff(e)
		e.note(func(p *alertProgress) {
			if off || !p.failing.IsZero() {
				n++
			}
		})
	}
	return n
}

// alertOff reports whether an endpoint is disabled because it answered 410.
func (c *Service) alertOff(e *alertEnd) bool {
	return core.Read(c.Core, func(s *state.State) bool {
		return s.Alert.Off[e.Name] == e.digest
	})
}

// collectAlerts fills an endpoint's queue from the ledger.
func (c *Service) collectAlerts(ctx context.Context, e *alertEnd) error {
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
			c.Guard.Do("an alert of an entry", func() { all, err = c.alertsFrom(ctx, &chunk[i], e) }) // an entry that fails is skipped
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

// alertsFrom returns an entry's alerts for an endpoint, each with an id of its own, and the ends
// of earlier ones.
func (c *Service) alertsFrom(ctx context.Context, x *ledger.Entry, e *alertEnd) (out []queued, err error) {
	data, _, err := x.Leaf()
	if err != nil {
		return nil, err
	}
	leaf := ledger.LeafHash(data)
	all := core.Read(c.Core, func(s *state.State) []state.Alert {
		return s.Alerts(*x)
	})
	for i, a := range all {
		if !slices.Contains(e.Events, a.Event) {
			continue
		}
		seq, key := x.Seq, keyOf(&a, x.Seq)
		id, name, says := messageID(leaf), "alert."+a.Event, a.Text
		if a.Over {
			id, name, says = messageID(sha256.Sum256(append(leaf[:], key...))), name+".over", "Resolved: "+says
		} else if i > 0 {
			id = messageID(sha256.Sum256(fmt.Appendf(leaf[:], "%d %s", i, key)))
		}
		data := alertData{Entry: &seq, Key: key, Over: a.Over, Says: says, By: x.Actor, Correction: a.Correction, Filing: a.Filing, Link: c.LinkTo(&a, seq)}
		data.Model, data.Fallback, data.Cause = a.Failover.Model, a.Failover.Fallback, a.Failover.Cause
		if a.Event == alertevent.Pull && !a.Over {
			c.View(func(s *state.State) { data.Says += c.describeDoubts(s, s.Correction(a.Correction)) })
		}
		if a.Page != nil {
			data.Page = c.pageData(ctx, a.Page)
			data.Says += c.containment(a.About) + data.Page.call()
		}
		if a.Event == alertevent.Hold {
			data.Hold, data.Count = a.Key, a.Count
		}
		if a.Event == alertevent.Actuator {
			data.Actuator = a.Key
		}
		out = append(out, queued{id, seq, Message{name, x.At.UTC(), data}})
	}
	if e.followsCorrections() {
		out = append(out, c.correctionAlerts(x, leaf)...)
	}
	return out, nil
}

// saveCursor stores what an endpoint has received. What cannot be stored is sent again
// after a crash.
func (c *Service) saveCursor(e *alertEnd) {
	next := e.read
	if len(e.queue) > 0 {
		next = e.queue[0].seq
	}
	if next == e.saved {
		return
	}
	if err := c.Alerts.cursors.set(e.Name, next); err != nil {
		if c.Complaints.First("alerts " + err.Error()) {
			c.Log.Error("cannot save which alerts were sent, so some will be sent again after a crash", "endpoint", e.Name, "error", err)
		}
		return
	}
	e.saved = next
}

func (e *alertEnd) note(change func(p *alertProgress)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(&e.alertProgress)
}
