package gateway

import (
	"cmp"
	"net/http"
	"time"

	"andon/internal/gateway/explain"
	"andon/internal/gateway/failover"
	"andon/internal/wire"
	"andon/order"
	"andon/signaltype"
)

// failoverAttempt is the state of a request that a failover affects.
type failoverAttempt struct {
	source   failover.Source   // of the request; zero until a failover needs it
	trial    *failover.Tracker // whose trial the request is
	ended    *reason           // why the current round has ended without a response to the caller
	next     string            // the model to try then
	moved    bool              // the request has left a model for its fallback
	original func()            // sends that model's error; nil: the model was skipped
	off      bool              // the fallback could not serve the request, so no model is skipped any more
}

var failoverReasons = map[string]*reason{
	order.CauseWithdrawn: {status: http.StatusBadGateway, code: explain.CodeWithdrawn, detail: explain.DescribeCode(explain.CodeWithdrawn)},
	order.CauseFailing:   {status: http.StatusBadGateway, code: explain.CodeFailing, detail: explain.DescribeCode(explain.CodeFailing)},
}

// failoverTracker returns the tracker of the call's model, which is nil for a version that is not configured. ok is
// false if calls of this kind never fail over. An eval must measure the model that it names.
func (x *exchange) failoverTracker(c *call) (_ *failover.Tracker, ok bool) {
	m := c.model
	if m == nil || !m.CanFailOver() || x.probe != nil || !c.canReroute() || x.rt.Upgrade || x.rt.ID != "" || x.createsObject() {
		return nil, false
	}
	return m.Tracker(), true
}

// showsHealth reports whether the response says anything about the model. Counting tokens does not run it.
func (x *exchange) showsHealth() bool { return x.rt.Op != wire.OpCountTokens }

func (f *failoverAttempt) isTrial(t *failover.Tracker) bool {
	return f != nil && t != nil && f.trial == t
}

func (f *failoverAttempt) hasSource() bool { return f != nil && f.source != failover.Source{} }

// skipFailedModel reports whether an admitted call goes straight to its model's fallback.
func (x *exchange) skipFailedModel(c *call) bool {
	t, _ := x.failoverTracker(c)
	cause := t.Cause()
	if cause == "" || !t.MayCover(x.findCaller()) || x.isBoundToModel(c) {
		return false
	}
	f := cmp.Or(x.failover, new(failoverAttempt))
	x.failover = f
	f.source = x.findSource()
	if f.off || f.trial == t || !t.MayCover(f.source) {
		return false
	}
	if x.showsHealth() && c.can.Resend && t.TakeTrial(time.Now(), f.source) {
		f.trial = t
		return false
	}
	f.ended, f.next, f.moved = failoverReasons[cause], c.model.Fallback, true
	return true
}

// countFailure notes a failure of the call's model, and reports whether its fallback should get the call.
func (x *exchange) countFailure(c *call, cause string) bool {
	x.outcome.counted = true
	t, ok := x.failoverTracker(c)
	if !ok || cause == "" || x.r.Context().Err() != nil { // A caller that leaves also ends the attempt to connect.
		return false
	}
	now, trial := time.Now(), x.failover.isTrial(t)
	applies := c.model.FailsOverFor(cause)
	if cause == order.CauseWithdrawn {
		applies = applies && x.ownKey(c) && t.HasAnswered(now)
	} else if trial { // The gateway chose to risk this request.
		applies = true
	}
	if !applies || x.isBoundToModel(c) {
		return false
	}
	// A form of request that has never worked proves no withdrawal.
	if t != nil && x.showsHealth() && (cause != order.CauseWithdrawn || t.MayHaveAccepted(x.hashForm())) {
		t.CountFailure(now, x.findSource(), cause, trial)
	}
	return true
}

// failOver ends a round in which the provider has failed, unless the caller should get that error now. cause is ""
// for a failure that never starts a failover. how names the failure in signals, and send sends its error.
func (x *exchange) failOver(c *call, cause, how string, send func()) bool {
	if c.state.Load() != running {
		return false
	}
	f := cmp.Or(x.failover, new(failoverAttempt))
	switch movesOn := x.countFailure(c, cause); {
	case f.off || !x.canRepeat(c) || !movesOn && !f.moved:
		return false
	case movesOn:
		f.ended, f.next = failoverReasons[cause], c.model.Fallback
	default: // The fallback has failed too.
		if f.ended, f.next = failoverReasons[order.CauseFailing], ""; f.original != nil {
			x.limits.failed = true
			x.settle()
		}
	}
	if x.g.observed != nil {
		x.signals.signal(order.GatewaySignal{Type: signaltype.UpstreamFailing, Source: "provider:" + c.model.Upstream, Data: map[string]string{"cause": how}})
	}
	if !f.moved {
		m := c.model
		headers, kind, failure := x.outcome.headers, x.outcome.fault, x.outcome.failure
		f.original = func() {
			c.model = m
			m.Describe(&c.req)
			x.outcome.beginAttempt(headers)
			x.outcome.fault = kind
			x.outcome.failure = failure
			x.outcome.counted = true
			send()
		}
	}
	x.failover, f.moved = f, true
	return true
}

func (x *exchange) usesFailover(c *call) bool { return x.failover != nil || c.model.CanFailOver() }

// abandonFailover handles a call that no fallback can serve. It gets its model's error, or goes to that model after
// all if it has skipped it. It returns what next returns.
func (r *rounds) abandonFailover() bool {
	x, f := r.x, r.x.failover
	x.outcome.lastDecision.RetractFallback()
	if f.original == nil {
		f.off = true
		r.startOver()
		return true
	}
	r.c.state.CompareAndSwap(running, done)
	x.place.leave()
	f.original()
	return false
}

// failoverCode returns the code that explains why a fallback has the call; "" unless a failover is the cause.
func (x *exchange) failoverCode() string {
	if why := x.place.refused; x.failover != nil && why != nil && why.upstream() {
		return why.code
	}
	return ""
}
