package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"andon/internal/gateway/explain"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/wire"
	"andon/order"
	"andon/signaltype"
)

// modelFailover is a model's on_withdrawn and on_failing. All its versions share it.
type modelFailover struct {
	causes   []string                              // for which it fails over
	trackers map[failover.Target]*failover.Tracker // of the configured versions
}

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

func (m *model) failoverTarget() failover.Target {
	return failover.Target{Model: m.Name, BaseURL: m.from.BaseURL, UpstreamModel: m.UpstreamModel}
}

// configuredVersions returns a model under each name that the configuration gives it at a provider.
func (m *model) configuredVersions() []*model {
	return append(slices.Compact([]*model{m, m.exact()}), slicesx.Map(m.Versions, m.atListed)...)
}

// trackFailovers sets up the failover of a configured model. The sandbox of a probe has none.
func (g *Gateway) trackFailovers(m *model) {
	if g.failovers == nil {
		return
	}
	f := &modelFailover{trackers: map[failover.Target]*failover.Tracker{}}
	for cause, setting := range map[string]string{order.CauseWithdrawn: m.OnWithdrawn, order.CauseFailing: m.OnFailing} {
		if setting == settings.UseFallback {
			f.causes, m.failover = append(f.causes, cause), f
		}
	}
	for _, v := range m.configuredVersions() {
		f.trackers[v.failoverTarget()] = g.failovers.Track(v.failoverTarget(), f.causes)
	}
}

// describeFailovers adds the failovers to a heartbeat.
func (k *catalog) describeFailovers(b *order.Beat) {
	for _, m := range k.order {
		if m.failover == nil {
			continue
		}
		b.Knows.Failover = true
		for _, v := range m.configuredVersions() {
			f := order.Failover{Model: m.Name, Fallback: m.Fallback}
			if v != m {
				f.Version = v.Version
			}
			if m.failover.trackers[v.failoverTarget()].Describe(&f) && len(b.Failovers) < order.MaxFailovers {
				b.Failovers = append(b.Failovers, f)
			}
		}
	}
}

// describeRejections warns of models with on_withdrawn that may have been withdrawn with an error that Andon does not know.
func (k *catalog) describeRejections(now time.Time) string {
	var names []string
	for _, m := range k.order {
		if m.failover == nil || !slices.Contains(m.failover.causes, order.CauseWithdrawn) {
			continue
		}
		for _, t := range m.failover.trackers {
			if t.RejectsEverything() && t.HasAnswered(now) && !slices.Contains(names, m.Name) {
				names = append(names, m.Name)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "the provider has rejected all recent requests for " + words.And(words.FewItems(names, 5)) +
		" with an error that is not a known withdrawal. If a model is gone, stop it, so that its fallback serves"
}

// failoverTracker returns the tracker of the call's model, which is nil for a version that is not configured. ok is
// false if calls of this kind never fail over. An eval must measure the model that it names.
func (x *exchange) failoverTracker(c *call) (_ *failover.Tracker, ok bool) {
	m := c.model
	if m == nil || m.failover == nil || x.probe != nil || !c.canReroute() || x.rt.Upgrade || x.rt.ID != "" || x.createsObject() {
		return nil, false
	}
	return m.failover.trackers[m.failoverTarget()], true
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
	applies := slices.Contains(c.model.failover.causes, cause)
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
			m.describe(&c.req)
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

func (x *exchange) usesFailover(c *call) bool { return x.failover != nil || c.model.failover != nil }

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
