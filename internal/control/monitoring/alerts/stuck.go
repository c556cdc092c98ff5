package alerts

import (
	"errors"
	"time"
)

// This file makes sure that no destination falls silent without anybody being told.

// stuckTime is how long a queue may stand still without an error. A chat that is kept quiet waits for only a minute.
const stuckTime = 3 * time.Minute

var errUnsendable = errors.New("an internal error occurred while the alert was sent")

// reportUnsendable alerts all destinations about an item that has caused a panic. The caller removes it from the queue,
// so that the others can follow. The state of a case or an incident is offered again later.
func (c *Service) reportUnsendable(e *destination, place int, cause error) {
	item := &e.queue[place]
	if item.isCheck {
		e.refusedChecks[item.what.Data.Key] = time.Now()
	}
	e.note(func(p *alertProgress) { p.givenUp++ })
	c.Alarm("an alert was left out because of an internal error; to see what needs attention, run: andon status", "endpoint", e.Name, "error", cause)
}

// CheckQueues marks each destination as failing whose queue stands still, and alerts the others.
func (c *Service) CheckQueues() {
	for _, e := range c.listDestinations() {
		if e.hasQueue.Load() && e.checkProgress(c.Cfg.Now()) {
			c.Alarm("an alert endpoint gets no alerts, because its queue does not move; see the server log, and restart the control plane", "endpoint", e.Name)
		}
	}
}

// checkProgress reports whether the destination has just been found stuck. One that fails has an alarm of its own.
func (e *destination) checkProgress(now time.Time) (isStuck bool) {
	e.note(func(p *alertProgress) {
		switch {
		case p.hasMoved, !p.failing.IsZero():
			p.hasMoved = false
			p.stuckSince = time.Time{}
		case p.stuckSince.IsZero():
			p.stuckSince = time.Now()
		case time.Since(p.stuckSince) >= stuckTime:
			isStuck = true
			p.failing = now.UTC().Round(0)
			p.alarmed = true
			p.err = "its queue of alerts does not move"
		}
	})
	return isStuck
}
