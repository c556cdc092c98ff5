package stage

import "andon/internal/gateway/monitor"

// Review is the review of a response for a session filter that a stage has suspended. Call one of its methods, once.
type Review struct{ check *check }

// BeginReview returns the review that the stage of the last attempt expects for a session filter, or nil. A response
// that is served without one counts as unchecked.
func (c *Call) BeginReview(filterID string) (r *Review) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.each(monitor.Output, func(k *check) {
		if r == nil && k.ReviewsSessions && k.Filter == filterID {
			k.isReviewed = true
			k.part.pending.Add(1)
			r = &Review{k}
		}
	})
	return r
}

// Pass ends a review that has found nothing.
func (r *Review) Pass() { r.check.part.done() }

// Match ends a review whose score has reached the filter's threshold.
func (r *Review) Match(score float64) {
	r.check.result(monitor.Output, true, true, &score)
	r.check.part.done()
}

// Fail ends a review that has failed, or that lacked steps and so cannot show that nothing matches.
func (r *Review) Fail() {
	r.check.part.failed.Store(true)
	r.check.part.done()
}
