package gateway

import (
	"net/http"
	"runtime"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/explain"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/snapshot"
	"andon/internal/lib/guard"
	"andon/internal/wire/wires"
)

// patience is how long a call that was ended may take to stop by itself. Then its connections
// are closed.
const patience = 100 * time.Millisecond

// longestWake bounds the delay between a sweep and the waking of the streams that it ended.
const longestWake = 200 * time.Millisecond

// sweep checks every running call against the active policy, and ends those that it forbids.
// It returns how many.
//
// It writes the last event of every stream that is at an event boundary, without waiting for
// the stream's goroutine. It wakes the goroutines of the other calls, which then tell their
// callers. So when sweep returns, every caller has been told or is being told.
//
// The goroutines of the streams, which close the connections to the provider, are woken last:
// at once after a short sweep, and after a long one with a delay half as long as the sweep. Closing
// thousands of connections would otherwise delay the last events that other gateways on the
// same machine still write. A stream that its provider wakes earlier waits until then, too.
func (g *Gateway) sweep(rl *ruleset.Ruleset) int { return g.sweepAndCount(rl, nil) }

// sweepAndCount is sweep. Unless cuts is nil, it also counts the ended calls there, by the ID of their correction.
func (g *Gateway) sweepAndCount(rl *ruleset.Ruleset, cuts map[string]int) int {
	if rl == nil {
		return 0
	}
	start := time.Now()
	now, mono := g.clock.Span()
	stale := g.isStale(mono)
	workers := make([]sweeper, min(runtime.GOMAXPROCS(0), len(g.live.shards)))
	offer := g.catalog()
	woken := make(chan struct{})
	defer func() {
		if woken != nil {
			close(woken)
		}
	}()
	var next atomic.Int32
	var wg guard.Group
	for i := range workers {
		wg.Go(func() {
			s := &workers[i]
			*s = sweeper{g: g, rl: rl, now: now, mono: mono, stale: stale, began: start, woken: woken, flight: snapshot.NewFlight(offer)}
			if cuts != nil {
				s.cuts = map[string]int{}
			}
			for i := int(next.Add(1)) - 1; i < len(g.live.shards); i = int(next.Add(1)) - 1 {
				g.live.each(i, s.look)
			}
		})
	}
	wg.Wait()
	n := 0
	var told []waker
	for i := range workers {
		s := &workers[i]
		wakeAll(s.waiting)
		told = append(told, s.told...)
		n += len(s.waiting) + len(s.told)
		for id, count := range s.cuts {
			cuts[id] += count
		}
	}
	took := time.Since(start)
	g.metrics.sweep.Observe(took.Seconds())
	later := time.Duration(0)
	if took >= time.Millisecond && len(told) > 0 {
		later = min(took/2, longestWake)
		due := woken
		woken = nil
		time.AfterFunc(later, func() {
			close(due)
			g.guard.Do("waking of calls that were ended", func() { wakeAll(told) })
		})
	} else {
		wakeAll(told)
	}
	if n > 0 {
		g.metrics.cuts.Add(float64(n))
		time.AfterFunc(later+patience, func() { g.guard.Do("closing of calls that were ended", g.force) })
	}
	g.probes.sweep(rl)
	flight := workers[0].flight
	for i := 1; i < len(workers); i++ {
		flight.Add(workers[i].flight)
	}
	g.captures.NoteSweep(start, flight)
	g.holds.Recheck()
	return n
}

func wakeAll(calls []waker) {
	for _, w := range calls {
		w.wake()
	}
}

// force closes the connections of calls that were ended and did not stop by themselves.
func (g *Gateway) force() {
	now := time.Now()
	g.live.all(func(c *call) {
		if c.force(now) {
			g.metrics.forced.Add(1)
		}
	})
}

type sweeper struct {
	g         *Gateway
	rl        *ruleset.Ruleset
	now       correction.Span
	mono      int64
	stale     bool
	told      []waker // streams whose last event the sweep has written
	waiting   []waker // calls whose goroutines have to tell their callers
	trial     effect.Trial
	shared    map[*correction.Rule]*reason // for verdicts with one rule, which most have
	templates map[lastEvents]*refusal.Template
	buf       []byte
	began     time.Time
	woken     <-chan struct{} // closed when the told streams are woken
	flight    snapshot.Flight // the running calls that it counted, before it ended any
	cuts      map[string]int  // the calls that it ended, by correction; nil if nobody asks

	responseEnds map[responseEnd]*reason // like shared, for calls that end because of their response's model
}

// undecided ends a call if the decision on it has failed.
var undecided = reason{status: http.StatusInternalServerError, code: "internal_error", detail: "The gateway ended this request, because an internal error kept it from checking whether the request may continue."}

func (s *sweeper) look(c *call) {
	defer func() {
		if p := recover(); p != nil { // the other calls are still checked
			s.g.guard.Caught("decision on a running call", p)
			if c.mark(cut, &undecided); c.state.Load() == cut {
				s.waiting = append(s.waiting, waker{c.conn.Load(), c.cancel.Load()})
			}
		}
	}()
	c.countIn(s.flight, s.began)
	why := s.forbids(c)
	if why == nil {
		return
	}
	w, ok := c.mark(cut, why)
	if !ok {
		return
	}
	if s.cuts != nil && len(why.refused) > 0 {
		s.cuts[why.refused[0].Correction.ID]++
	}
	if c.out.TryLock() { // else an event is being written, and its goroutine writes the end after it
		s.end(c, why)
	}
	if c.told {
		s.told = append(s.told, w)
	} else {
		s.waiting = append(s.waiting, w)
	}
}

// end writes the last event of a stream that is at an event boundary, and unlocks c.out, which
// the caller has locked.
func (s *sweeper) end(c *call, why *reason) {
	defer c.out.Unlock()
	if c.sink != nil {
		c.woken = s.woken
		c.told = c.sink.End(s.lastEvents(c, why)) // If it is false, the call's goroutine writes them.
	}
}

// lastEvents identifies the last events that several streams share.
type lastEvents struct {
	why   *reason
	api   string
	model *catalog.Model
	again bool   // the same call would be served now
	offer string // the model that may serve instead
	own   *call  // if the text describes what this call has asked for or used; else nil

	errorEventOnly bool // as in wire.Problem
}

// lastEvents returns the last events for a stream, and whether further events have to follow. They are encoded once for
// all streams that end for the same reason, on the same API and model.
func (s *sweeper) lastEvents(c *call, why *reason) (events []byte, more bool) {
	key := lastEvents{
		why:            why,
		api:            c.route.API,
		model:          c.model,
		again:          s.g.serves(c, why, s.now, s.stale, &s.trial),
		offer:          c.offered(why, s.now, &s.trial),
		errorEventOnly: wires.StopsAtFailedResponse(c.userAgent),
	}
	if len(why.refused) > 0 {
		if top := why.refused[0].Correction; top.Kind == correction.Rate || len(top.Params.Clamp) > 0 {
			key.own = c
		}
	}
	c.again = key.again
	template := s.templates[key]
	if template == nil {
		template = s.addTemplate(c, key)
	}
	s.buf = template.Append(s.buf[:0], c.id, &c.stands)
	return s.buf, template.NeedsMore
}

// addTemplate encodes the last events for all streams with this key, of which c is the first.
func (s *sweeper) addTemplate(c *call, key lastEvents) *refusal.Template {
	// This copy has no caller, so nothing of one call can get into the events of another.
	anonymous := &call{id: refusal.TemplateRequestID, model: c.model, wire: c.wire, route: c.route}
	if key.own != nil {
		anonymous.req = c.req
		anonymous.retryAfter = c.retryAfter
	}
	p := s.g.ending(anonymous, key.why, key.again)
	p.Fallback = key.offer
	p.ErrorEventOnly = key.errorEventOnly
	if s.templates == nil {
		s.templates = map[lastEvents]*refusal.Template{}
	}
	template := refusal.NewTemplate(c.wire, c.route, p)
	s.templates[key] = template
	return template
}

var gatewayRevoked = reason{status: http.StatusServiceUnavailable, code: explain.CodeGatewayRevoked,
	detail: "This gateway serves no requests, because its operator has revoked it. Send the request to another gateway."}

var keyGone = reason{status: http.StatusUnauthorized, code: explain.CodeInvalidKey, detail: explain.KeyGone, isMistake: true}

// decideRunning sets q to the request of a running call, and v to the verdict on its own model.
func (c *call) decideRunning(rl *ruleset.Ruleset, now correction.Span, q *correction.Request, v *correction.Verdict) {
	*q = *c.asSent()
	if c.hook != nil { // What a check asks about has not begun, so no drain applies to it.
		rl.Policy.Decide(q, now, v)
		c.hook.narrow(c, rl, now, v)
		return
	}
	q.Live = true
	rl.Policy.Decide(q, now, v)
	c.kept.Join(rl.Policy, q, now, v)
	c.spare(rl, q, v)
}

// failsClosed reports whether the call is refused while the gateway has no lease. A precheck leaves a fallback to the proxy.
func (c *call) failsClosed() bool {
	if c.model.OnStale == settings.UseFallback && c.hook != nil {
		return !c.hook.channel.Precheck
	}
	return c.model.OnStale != settings.Hold
}

// forbids returns why a call has to end, or nil.
func (s *sweeper) forbids(c *call) *reason {
	if s.g.agent.IsRevoked() { // No later stop could end the call.
		return &gatewayRevoked
	}
	if !s.g.admits(s.rl, c.caller, s.now) {
		return &keyGone
	}
	if s.stale && c.failsClosed() {
		why := staleReason(s.rl)
		why.swept = true
		return why
	}
	q, v := &s.trial.Request, &s.trial.Verdict
	c.decideRunning(s.rl, s.now, q, v)
	switch len(v.Refused) {
	case 0:
		if len(c.others)+len(c.choices) > 0 {
			if refused := c.decideOthers(s.rl, s.now, true, nil); refused != nil {
				return &reason{ruleset: s.rl, refused: refused, swept: true}
			}
		}
		s.g.deadlines.bound(c, v, s.rl, s.mono)
		if pin := effect.UnmetPin(v, c.model.Version); pin != nil {
			return &reason{ruleset: s.rl, refused: []*correction.Rule{pin}, swept: true}
		}
		if refused := c.refusedAsAsked(s.rl.Policy, s.now, &s.trial); refused != nil {
			return &reason{ruleset: s.rl, refused: refused, swept: true}
		}
		return s.forbidsResponder(c)
	case 1:
		top := v.Refused[0]
		if s.shared == nil {
			s.shared = map[*correction.Rule]*reason{}
		}
		if s.shared[top] == nil {
			s.shared[top] = &reason{ruleset: s.rl, refused: []*correction.Rule{top}, swept: true}
		}
		return s.shared[top]
	}
	return &reason{ruleset: s.rl, refused: append([]*correction.Rule(nil), v.Refused...), swept: true}
}
