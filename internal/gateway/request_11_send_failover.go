package gateway

import (
	"cmp"
	"crypto/sha256"
	"net/http"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/explain"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/identity"
	"andon/internal/wire"
	"andon/internal/wire/fault"
	"andon/internal/wire/scan"
	"andon/order"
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

	// rejection sends the error with which the same model at the fallback has rejected a request that had skipped its model.
	rejection func()

	sentOriginal bool // original has run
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

// speaksForOthers reports whether the response may move other requests to a fallback, or back from it.
func (x *exchange) speaksForOthers() bool { return x.showsHealth() && x.findLane() == "" }

func (f *failoverAttempt) isTrial(t *failover.Tracker) bool {
	return f != nil && t != nil && f.trial == t
}

func (f *failoverAttempt) hasSource() bool { return f != nil && f.source != failover.Source{} }

// hasSentOriginalError reports whether the request ends with an error that failOver has already reported.
func (f *failoverAttempt) hasSentOriginalError() bool { return f != nil && f.sentOriginal }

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
	if x.speaksForOthers() && c.can.Resend && t.TakeTrial(time.Now(), f.source) {
		f.trial = t
		return false
	}
	if t.IsFallbackHanging() {
		return false
	}
	x.signals.noteFailedModel(c)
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
	if t != nil && x.speaksForOthers() && !x.outcome.isCommonError && (cause != order.CauseWithdrawn || t.MayHaveAccepted(x.hashForm())) {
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
	case f.off && movesOn && f.rejection != nil: // The caller can repair its request for the fallback, but not this failure.
		f.ended, f.next = failoverReasons[cause], ""
		f.original = f.rejection
		f.moved = true
		return true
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
	isRejected := x.outcome.fault == fault.Invalid && !x.outcome.isCommonError
	if x.g.observed != nil && !isRejected {
		x.signals.reportFailure(c, how)
	}
	if f.moved && c.move != nil {
		c.move.failure = x.describeError(c, x.provider.output.status)
		if x.outcome.detail == nil { // The provider has sent no error, for example because it was unreachable.
			c.move.failure.Code = how
		}
		c.move.isRejected = isRejected
	}
	switch {
	case !f.moved:
		f.original = x.saveError(c, send)
	case isRejected && c.asked.FallsBackToSameVersion():
		f.rejection = x.saveError(c, send)
	}
	x.failover, f.moved = f, true
	return true
}

// saveError returns a function that ends the request with the error of the current attempt, which send sends.
func (x *exchange) saveError(c *call, send func()) func() {
	m := c.model
	saved := x.outcome
	return func() {
		c.model = m
		m.Describe(&c.req)
		x.outcome.beginAttempt(saved.headers)
		x.outcome.fault = saved.fault
		x.outcome.detail = saved.detail
		x.outcome.output = saved.output
		x.outcome.failure = saved.failure
		x.outcome.counted = true
		send()
	}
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
	f.sentOriginal = true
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

// The functions below describe what a caller has chosen about a request, so that a failover can tell one caller's
// errors from everyone's.

// findCaller returns the request's source without its shape. It uses only verified identities, because a caller could
// otherwise pose as several. Callers without any identity differ by their address.
func (x *exchange) findCaller() failover.Source {
	who := x.call.caller
	caller := failover.Hash(0, who.Key, who.User)
	switch {
	case who.Org != "":
		return failover.Source{failover.Hash(0, who.Org), caller}
	case who.Key != "":
		return failover.Source{failover.Hash(1, who.Key), caller}
	case who.User != "":
		return failover.Source{caller, caller}
	}
	address := x.g.proxies.FindCallerAddress(x.r).As16()
	return failover.Source{failover.Hash(2, string(address[:])), caller}
}

// findSource returns the request's source. It reads the body again, so it is only for failures and failovers. A stream
// that has begun has released its body, so its shape is unknown.
func (x *exchange) findSource() failover.Source {
	if x.failover.hasSource() {
		return x.failover.source
	}
	source := x.findCaller()
	if !x.outcome.hasResponded() {
		source[2] = x.hashShape()
		source[3] = x.hashEndUser()
	}
	return source
}

// hashEndUser returns a hash of the users whom the request names, or 0 if it names none.
func (x *exchange) hashEndUser() uint64 {
	if len(x.call.req.Users) == 0 {
		return 0
	}
	return failover.Hash(0, x.call.req.Users...)
}

// hashForm returns a hash of the choices that can make a provider say that it does not have a model: the path, the API
// version, beta headers, features and other models. Streaming is not among them.
func (x *exchange) hashForm() uint64 {
	path := x.r.URL.Path
	if x.rt.Model != "" {
		path, _, _ = strings.Cut(path, x.rt.Model)
	}
	traits := x.wr.Traits()
	form := failover.Hash(uint64(x.env.Features&^correction.Streaming), x.rt.API, path, x.r.Header.Get(traits.VersionHeader), x.r.Header.Get(traits.BetaHeader))
	for parameter := range strings.SplitSeq(x.r.URL.RawQuery, "&") {
		if name, _, _ := strings.Cut(parameter, "="); name != "" && name != "alt" && !strings.HasSuffix(name, "key") {
			form = failover.Hash(form, parameter)
		}
	}
	return failover.Hash(form, x.env.Others...)
}

// hashShape adds to the form the names of the body's parameters, its routing options and the caller's own provider key.
func (x *exchange) hashShape() uint64 {
	var parameters uint64 // a sum, so that their order does not matter
	s := scan.New(x.body)
	defer s.Free()
	s.Members(func(member []byte) {
		switch name := string(member); name {
		case "stream", "stream_options":
			s.Skip()
		case "provider", "providerOptions":
			parameters += failover.Hash(0, name, string(s.Bytes(s.Skip())))
		default:
			parameters += failover.Hash(0, name)
			s.Skip()
		}
	})
	var key [sha256.Size]byte
	if !x.ownKey(x.call) {
		secret, _ := identity.FindKey(x.r)
		key = sha256.Sum256([]byte(secret))
	}
	return failover.Hash(x.hashForm()+parameters, string(key[:]))
}
