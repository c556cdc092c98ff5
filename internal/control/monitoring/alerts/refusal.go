package alerts

import (
	"context"
	"net/http"
	"time"

	"andon/internal/domain/execution/delivery/channel"
)

// This file keeps a message that a destination refuses from blocking later ones.

// isRefusal reports whether a destination has answered with an error that may concern only one message.
func isRefusal(err error) bool {
	failure := channel.AsFailure(err)
	return failure.Status != 0 && failure.Status != http.StatusTooManyRequests && failure.After == 0
}

// findOvertaker returns the place of the alert that should be tried because the first is refused again and again, or
// 0 if there is none. A webhook gets its alerts in order. Elsewhere, only those with the same key keep their order.
func (e *destination) findOvertaker() (place int) {
	if len(e.queue) < 2 || e.queue[0].refusals < GiveUp {
		return 0
	}
	if !e.followsProblems() {
		return 1
	}
	isWaiting := map[string]bool{}
	for i := range e.queue {
		q := &e.queue[i]
		mayOvertake := i == 1 && e.queue[0].isRejected || i > 0 && (q.isCheck || !isWaiting[q.what.Data.Key])
		if mayOvertake && (place == 0 || q.attempts < e.queue[place].attempts) {
			place = i
		}
		isWaiting[q.what.Data.Key] = true
	}
	return place
}

// hasUntriedOvertaker reports whether a new alert for people should be sent without waiting for the next retry.
func (e *destination) hasUntriedOvertaker() bool {
	place := e.findOvertaker()
	return e.followsProblems() && e.wasRefused && place > 0 && e.queue[place].attempts == 0
}

// overtakeFirst tries a later alert after the first has failed with cause. It reports whether that one was accepted.
func (c *Service) overtakeFirst(ctx context.Context, e *destination, cause error) bool {
	first := e.queue[0]
	place := e.findOvertaker()
	if place == 0 || !e.wasRefused || !first.isRejected && !e.followsProblems() {
		return false
	}
	q := c.prepare(e, place)
	if q == nil || c.sendQueued(ctx, e, place, q) != nil {
		return false
	}
	// The destination may have recovered between the two attempts, so people get one more unless it is out of date.
	isOutdated := !first.isCheck && first.what.Data.Key == e.queue[place].what.Data.Key
	c.recordDelivery(e, place, q)
	if e.followsProblems() && !isOutdated {
		e.queue[0].wasOvertaken = true
	} else {
		c.dropFirst(e, cause)
	}
	return true
}

// dropFirst gives up on the first alert. The state of a case or an incident is offered again later, so that no page stays open.
func (c *Service) dropFirst(e *destination, cause error) {
	first := e.queue[0]
	c.Log.Error("dropped an alert that the endpoint kept rejecting, because the endpoint accepted the next alert", "endpoint", e.Name, "entry", first.seq, "error", cause)
	if first.isCheck {
		e.refusedChecks[first.what.Data.Key] = time.Now()
	}
	e.queue = e.queue[1:]
	e.note(func(p *alertProgress) {
		p.givenUp++
		p.waiting = len(e.queue)
	})
	c.saveCursor(e)
}
