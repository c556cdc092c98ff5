package gateway

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/gateway/ruleset"
	"andon/order"
)

// run decides the call and serves it, in as many rounds as it takes. Each round
// ends in one of these ways:
//
//   - It is served, and run returns.
//   - It is decided again with the version that a pin requires, or with a fallback.
//   - It is decided again from the start, since it was ended or a new order came into force
//     before its caller received anything. So the caller gets the refusal or the fallback that
//     is right now.
//   - It is refused, and run returns.
func (x *exchange) run(c *call, asked *catalog.Model) {
	var r rounds
	r.begin(x, c, asked)
	defer func() { r.slot.Free() }()
	for r.next() {
	}
}

// begin prepares the first round. It is not inlined, because its temporary copies of the route would stay on the stack
// of every waiting stream. Go halves a stack only if less than a quarter of it is in use.
//
//go:noinline
func (r *rounds) begin(x *exchange, c *call, asked *catalog.Model) {
	*r = rounds{x: x, c: c, asked: asked, model: asked, route: c.newRoute()}
}

// rounds is what a call keeps from one round to the next.
type rounds struct {
	x        *exchange
	c        *call
	asked    *catalog.Model
	model    *catalog.Model   // of the next round
	from     string           // the name of asked while a fallback serves; else ""
	slot     *catalog.Slots   // of that fallback
	under    *ruleset.Ruleset // under which asked was decided
	route    effect.Route     // the way from asked to model
	restarts int              // attempts that were ended; at most maxRestarts

	isFallbackFull bool // the last round ended because the fallback had reached its capacity
}

// next runs one round, and reports whether another has to follow.
func (r *rounds) next() bool {
	x, c, g := r.x, r.c, r.x.g
	r.register()
	rl := g.current.Load()
	if why := r.overtaken(rl); why != nil {
		g.live.remove(c)
		return r.unserved(why, "")
	}
	why, fallback := x.decide(c, rl, &r.route)
	if x.pinned != nil {
		g.live.remove(c)
		x.place.passOver(r.model)
		r.model, x.pinned = x.pinned, nil // That version has its own decision.
		return true
	}
	if why == nil {
		why, fallback = r.admit(rl)
	}
	if why == nil && (g.current.Load() != rl || x.under == nil) && c.state.Load() == running {
		// The call has waited, and was not sent yet: it is decided again under the new order.
		g.live.remove(c)
		x.release()
		x.limits.forgetShadows()
		return true
	}
	if why == nil && c.state.Load() == running && r.send(rl) {
		g.live.remove(c)
		x.settle()
		return false
	}
	g.live.remove(c)
	return r.seekHolder(why) || r.unserved(why, fallback)
}

// send lets an admitted call go to its provider. It returns what forward returns.
func (r *rounds) send(rl *ruleset.Ruleset) bool {
	x, c := r.x, r.c
	if x.check != nil {
		return x.check.allow(c, rl)
	}
	if p := c.findWrongRegion(); p != nil && !x.g.cfg.Observes() { // This comes after the decision, so that a stop is reported as a stop.
		return x.refuseUnsent(c, p)
	}
	if x.leavesForHolder(c) {
		return false
	}
	if x.skipFailedModel(c) {
		x.restoration.noteSkip(c)
		return false
	}
	x.annotate(c, rl, r.from)
	x.signals.tapPrompt(c)
	return x.forward(c, rl) || x.resendWithoutFlags(c, rl) || x.resendRepaired(c, rl)
}

// overtaken returns why a call may not go on to its fallback: an order has come into force since the
// model that it asked for was decided, and the sweep may have run between two rounds.
func (r *rounds) overtaken(rl *ruleset.Ruleset) *reason {
	if r.from == "" {
		r.under = rl
	}
	if r.under == rl {
		return nil
	}
	now, _ := r.x.g.clock.Span()
	if refused := r.c.refusedAsAsked(rl.Policy, now, new(effect.Trial)); refused != nil {
		return &reason{ruleset: rl, refused: refused}
	}
	return nil
}

// register forgets the last round, and makes the call known to sweeps.
func (r *rounds) register() {
	x, c := r.x, r.c
	c.model = r.model
	c.kept = r.route.Kept
	r.model.Describe(&c.req)
	c.req.Continues = x.sessions.goesOn(c)
	c.told, c.sink = false, nil
	x.answer.discard() // text withheld from an earlier attempt is dropped
	c.state.Store(running)
	c.why.Store(nil)
	c.conn.Store(nil)
	c.left = nil
	c.calls.Store(nil)
	c.responder.Store(nil)
	c.laterResponders.Store(nil)
	c.waitingSince.Store(0)
	c.pausedSince.Store(0)
	c.hasOutage.Store(false)
	x.g.live.add(c)
	if x.g.drained.Load() {
		c.mark(cut, &shuttingDown)
	}
}

// admit passes an allowed call through the pause of its session, filters and limits, all of which may wait.
func (r *rounds) admit(rl *ruleset.Ruleset) (why *reason, fallback string) {
	x, c := r.x, r.c
	why = x.refuseUntilPausesLoad(c, rl)
	if why != nil {
		return why, ""
	}
	if !x.g.pauses.IsEmpty() {
		why = x.awaitResumption(c, rl)
		if why != nil || c.state.Load() != running {
			return why, ""
		}
	}
	if x.check != nil {
		return x.check.admit(c, rl)
	}
	return x.admitCall(c, rl)
}

// admitCall applies the filters and limits of the verdict.
func (x *exchange) admitCall(c *call, rl *ruleset.Ruleset) (why *reason, fallback string) {
	if why, fallback = x.prompt.screen(c, rl); why == nil && !c.can.Rewrite {
		why = x.refuseRewrite(rl)
	}
	if c.state.Load() != running {
		why = nil // ended while filters ran: it is decided again
	}
	if why == nil && x.under != nil && c.state.Load() == running {
		return x.limits.admit(c, rl)
	}
	return why, fallback
}

// unserved ends a round in which the caller has received nothing. why is nil unless the call was
// refused before it was sent. It returns what next returns.
func (r *rounds) unserved(why *reason, fallback string) bool {
	x, c := r.x, r.c
	if f := x.failover; f != nil && f.ended != nil {
		if c.state.Load() == running {
			why, fallback = f.ended, f.next
		}
		x.restoration.noteFailure()
		f.ended = nil
	}
	withheld := x.late != nil && len(x.late.refused) > 0 // by a correction, which the caller should learn of
	if x.late != nil {
		// The provider has answered, and charges for it.
		x.settle()
		if c.state.Load() == running {
			why, fallback = x.late, x.lateFallback
		}
		if x.late.upstream() {
			x.restoration.noteFailure()
		}
		x.late, x.lateFallback = nil, ""
		x.answer.discard()
	}
	if c.state.Load() == gone {
		if c.conn.Load() == nil {
			x.release()
		} // else the provider may have received the request, and it counts
		x.outcome.end(resultClientGone)
		return false
	}
	x.release()
	if last := cmp.Or(why, c.why.Load()); last == &shuttingDown || last == &gatewayRevoked || last == &noRoom || x.outcome.hasResponded() {
		x.cutUnanswered(c, last) // No other round can follow.
		return false
	}
	if why == nil && x.job.work != nil && x.job.kind != job.Response {
		why = c.why.Load() // the job has started at the provider, and must not be started twice
	}
	if why == nil && c.why.Load() == &answerStalled {
		x.countFailure(c, order.CauseFailing)
	}
	if why == nil && c.why.Load() == &answerLate && !x.g.wasFrozenWithin(c.measureWait()) {
		why, fallback = &answerLate, c.model.Fallback // a second try would take as long
		x.countFailure(c, order.CauseFailing)
		x.restoration.noteFailure()
	}
	if why == nil { // ended, or a new order came into force, while it waited
		if c.canSend() && r.startOver() {
			return true
		}
		why = c.why.Load()
	}
	r.isFallbackFull = false
	if c.canSend() && r.fallBack(fallback, why) {
		if why == &answerLate && x.g.observed != nil {
			x.signals.reportFailure(c, "timeout")
		}
		return true
	}
	if f := x.failover; f != nil && f.moved && !withheld && (f.original != nil || c.canSend()) {
		return r.abandonFailover()
	}
	r.refuse(why)
	return false
}

// startOver returns to the model that the caller asked for. It reports false if the call has been
// ended too often.
func (r *rounds) startOver() bool {
	r.model, r.from, r.route = r.asked, "", r.c.newRoute()
	r.x.place.leave()
	if s := r.x.carried; s != nil {
		s.atHolder = false
	}
	if f := r.x.failover; f != nil {
		f.moved, f.original = false, nil
	}
	if r.x.failover == nil || !r.x.failover.off { // A fallback that has failed still counts.
		r.c.move = nil
	}
	r.slot.Free()
	r.slot = nil
	if r.c.state.Load() == running {
		return true
	}
	r.restarts++
	return r.restarts <= maxRestarts
}

// fallBack turns to the named model, and reports whether that can take the call.
func (r *rounds) fallBack(name string, why *reason) bool {
	x := r.x
	next := x.catalog.ByName[name]
	if next != nil {
		r.noteMove(next, why)
		r.checkSeller(next)
		if x.wouldLeaveNeededSeller(r.asked, next) {
			return false
		}
	}
	if name == "" || !r.route.Leave(x.catalog.Evaluated, name, why.refused) {
		return false
	}
	if r.route.Model.Version != next.Version { // The request keeps its version at another deployment.
		next = next.AtPinned(r.route.Model.Version)
	}
	r.slot.Free()
	r.slot = nil
	if !next.Slots.Take() {
		x.g.metrics.full.Inc()
		r.isFallbackFull = true
		return false
	}
	if effect.IsFailover(why.refused) && x.place.failed == nil {
		x.place.failed = r.model
	}
	x.place.passOver(r.model)
	x.place.refused = x.place.refused.and(why)
	r.model, r.from, r.slot = next, r.asked.Name, next.Slots
	return true
}

// refuse tells the caller why the model that it asked for does not serve it, or which filter or limit
// keeps a working fallback from it.
func (r *rounds) refuse(why *reason) {
	x, c := r.x, r.c
	if x.place.refused != nil {
		if why.onlyThisCall() {
			why = why.and(x.place.refused)
		} else {
			why = x.place.refused.and(why)
		}
		c.model = r.asked
		r.asked.Describe(&c.req)
	}
	if r.isFallbackFull && len(why.refused) > 0 {
		why = new(*why) // Other calls may share the reason.
		why.isFallbackFull = true
	}
	if why.upstream() {
		x.failUpstream(c, why)
	} else {
		x.refuse(c, why)
	}
}

// place holds the models that were passed over for a call, after a stop, a filter's match, a
// limit or a pin. The filters on those models still apply: they concern what callers of these
// models write and receive, whichever model answers.
type place struct {
	of       []*catalog.Model         // the models that were passed over, in order
	sent     []*correction.Correction // filters that have sent the prompt to another model
	released []*correction.Correction // filters for which a person has let the prompt pass
	past     []*correction.Correction // filters that do not check the prompt again
	refused  *reason                  // why the models in of did not answer; nil: a pin required another version
	failed   *catalog.Model           // the first of them that a failover has left; nil: there was none
}

// passOver adds a model that does not serve the request.
func (p *place) passOver(m *catalog.Model) { p.of = append(p.of, m) }

// leave resets the place for a call that is decided from the start. What a person has released
// stays.
func (p *place) leave() {
	p.of = p.of[:0]
	p.sent = p.sent[:0]
	p.refused = nil
	p.failed = nil
}

// filters adds the filters on the models that were passed over to v. It returns the filters
// that v had before.
func (p *place) filters(rl *ruleset.Ruleset, now correction.Span, req *correction.Request, v *correction.Verdict) (own []*correction.Rule) {
	if len(p.of) == 0 {
		return v.Filters
	}
	own = slices.Clone(v.Filters)
	var of correction.Verdict
	for _, m := range p.of {
		q := *req
		m.Describe(&q)
		rl.Policy.Decide(&q, now, &of)
		v.Join(&correction.Verdict{Filters: of.Filters, Temperature: -1})
	}
	return own
}

// inherit adds these filters to the verdict on a request, and lists in p.past which of them do
// not have to check the prompt again: those that a person has released, and those that have
// sent the prompt here, unless they also apply to this model.
func (p *place) inherit(rl *ruleset.Ruleset, now correction.Span, req *correction.Request, v *correction.Verdict) {
	if len(p.of)+len(p.released) == 0 {
		return
	}
	own := p.filters(rl, now, req, v)
	p.past = append(p.past[:0], p.released...)
	for _, c := range p.sent {
		if !slices.ContainsFunc(own, func(r *correction.Rule) bool { return r.Correction == c }) {
			p.past = append(p.past, c)
		}
	}
}
