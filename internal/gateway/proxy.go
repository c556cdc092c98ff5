package gateway

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/genai"
	"andon/internal/gateway/sieve"
	"andon/internal/wire"
	"andon/internal/wire/gemini"
	"andon/internal/wire/wires"
	"andon/order"
)

// exchange is the working memory of one request. Later requests reuse it.
type exchange struct {
	g       *Gateway
	catalog *catalog
	w       http.ResponseWriter
	r       *http.Request
	id      string
	wr      wire.Wire
	rt      wire.Route
	env     wire.Envelope
	probe   *order.Probe // nil: it is a caller's request

	verdict         correction.Verdict
	body            []byte // as received
	sent            []byte // as changed for the provider; empty: nothing was changed
	head            []byte
	buf             []byte
	provider        providerStage
	sieve           sieve.Sieve
	grants          []grant
	acct            accounting
	pinned          *model             // the version that a pin requires instead; nil: none
	under           *ruleset           // the policy that verdict was made under; nil: the call has to be decided again
	later           correction.Verdict // under a policy that came into force during the answer
	rewrite         wire.Change        // the changes made to the request
	screened        guards             // the filters that the request has passed
	redacted        []string           // the filters that changed the request
	thinkingDropped bool               // redacted thinking was removed from earlier turns; see mend
	place           place              // the models that were passed over, if another one answers
	answer          screened
	called          *filter.Calls // the tools that the streamed answer has called; nil: they are not recorded
	begin           beginning     // what the call starts at the provider, beyond its answer
	unused          bool          // the provider refused the call before a model ran: it counts in no limit
	late            *reason       // why the answer is withheld from a caller that has received nothing yet
	lateFallback    string
	timed           time.Time // when the write deadline was last set
	secret          string    // the Andon key that the caller sent; it is not forwarded
	claims          []string  // session ids that the caller sent, at most mostSessions
	fingerprint     uint64    // of the conversation; 0: not computed yet
	fingerprinted   *model    // the model that fingerprint was computed for
	usage           wire.Usage
	scratch         []byte // for events whose data spans lines
	counted         int64  // output tokens, estimated where the provider reports no usage
	oldBound        bool   // a clamp on output tokens is written as max_tokens, see bounds.go
	thinks          bool   // the model reasons unless told not to, and a clamp bounds that
	rebounded       bool   // the call was repeated with the other name for the bound, see bounds.go
	said            int64  // events with text, in a stream whose output tokens are clamped
	answered        bool   // the head of an answer has been written, or is being written
	told            told
	tap             tap
	links           []wires.Link // between its sessions, until they are noted
	ownSession      string       // the id of its own session; "" if it has none, or only names what it continues
	observed        observed
	timing          genai.Timing
	patience        int64 // monotonic time until which it waits for a limit; 0: it has not waited
}

var exchanges = sync.Pool{New: func() any { return newExchange() }}

func newExchange() *exchange {
	x := new(exchange)
	x.provider.x = x
	return x
}

const (
	keepBytes    = 1 << 20 // larger buffers are not kept for reuse
	writeTimeout = 30 * time.Second
	maxEvent     = 16 << 20 // bytes of one stream event
	maxRestarts  = 4        // how often a call is decided from the start because it was ended
)

// free makes the working memory available to a later request, without references to this one.
func (x *exchange) free() {
	clear(x.grants[:cap(x.grants)])
	if cap(x.body) > keepBytes {
		x.env = wire.Envelope{} // its strings refer to the body
	}
	x.env.Reset()
	clear(x.claims)
	x.provider.reset()
	*x = exchange{env: x.env, claims: x.claims[:0], provider: x.provider, sieve: x.sieve, told: told{counted: x.told.counted[:0]},
		verdict: x.verdict, later: x.later, body: keep(x.body), sent: keep(x.sent), head: keep(x.head), buf: keep(x.buf), grants: x.grants[:0]}
	exchanges.Put(x)
}

func keep(b []byte) []byte {
	if cap(b) > keepBytes {
		return nil
	}
	return b[:0]
}

// decide asks the active policy, then the model's on_stale setting. It returns why the call is
// refused, and the name of the model that may serve instead. Both are empty for a call that
// may go on; then x.under is set, and x.pinned if another version has to serve.
func (x *exchange) decide(c *call, rl *ruleset, route *effect.Route) (*reason, string) {
	now, mono := x.g.clock.Span()
	if !x.g.admits(rl, c.caller, now) {
		return &keyGone, "" // revoked since the head of the request arrived
	}
	x.under = rl
	rl.policy.Decide(&c.req, now, &x.verdict)
	world := effect.World{Policy: rl.policy, Models: x.catalog.evaluated, Now: now, Stale: x.g.lease.Over(mono)}
	step := world.Next(route, &x.verdict)
	if step.Kind == effect.Refuse {
		return &reason{ruleset: rl, refused: slices.Clone(step.Refused), detail: needed(&x.env, step.Refused)}, step.Fallback
	}
	if step.Pin != nil {
		if p := c.model.pinned(route.Model.Version); p != c.model { // Only the provider's name for it may differ.
			x.pinned = p
			return nil, ""
		}
	}
	x.place.inherit(rl, now, &c.req, &x.verdict)
	if len(c.others) > 0 && !x.jobs().several() { // the requests of a batch are decided and counted one by one
		if refused := c.decideOthers(rl, now, false, &x.verdict); refused != nil {
			return &reason{ruleset: rl, refused: refused, detail: needed(&x.env, refused)}, ""
		}
	}
	if why := x.inside(rl); why != nil {
		return why, ""
	}
	if x.rt.Stream || x.env.Stream {
		if why := c.cannotFilterStream(rl, &x.verdict); why != nil {
			return why, ""
		}
	}
	if len(x.verdict.Clamps) > 0 && x.unseen() {
		return &reason{ruleset: rl, refused: slices.Clone(x.verdict.Clamps)}, "" // the request has no field to clamp
	}
	if step.Kind == effect.RefuseStale {
		return staleReason(rl), step.Fallback
	}
	if x.rt.Op == wire.OpGenerate {
		x.agents().admitted(c)
	}
	if len(x.verdict.Shadow) > 0 {
		x.limits().shadow(c, rl)
	}
	x.signals().observeRequest(c, rl)
	return nil, ""
}

// decideOthers decides the other models that the body lets the provider use, and returns the
// rules that refuse one of them. It adds what else restricts them to own, if that is not nil:
// any of these models may answer.
func (c *call) decideOthers(rl *ruleset, now correction.Span, live bool, own *correction.Verdict) []*correction.Rule {
	var v correction.Verdict
	for _, o := range c.others {
		q := c.req
		if live {
			q = *c.asSent()
		}
		q.Live = live
		o.describe(&q)
		rl.policy.Decide(&q, now, &v)
		if live {
			c.spare(rl, &q, &v)
		}
		if !v.Allowed() {
			return v.Refused
		}
		if effect.UnmetPin(&v, o.Version) != nil {
			return v.Pins // the provider would use the version that the body names
		}
		if own != nil {
			own.Join(&v)
		}
	}
	return nil
}

func staleReason(rl *ruleset) *reason {
	return &reason{ruleset: rl, status: http.StatusServiceUnavailable, code: "andon_stale",
		detail: "this gateway has lost contact with its control plane, and this model is not served without it"}
}

// annotate sets the response headers that tell the caller what was decided, and records it.
func (x *exchange) annotate(c *call, rl *ruleset, from string) {
	x.told.by = nil // of an attempt that did not reach the caller
	x.oldBound = x.verdict.OutputTokens > 0 && x.env.Unbounded && x.g.accounts().oldBound(c.model)
	x.thinks = x.verdict.ReasoningTokens != 0 && x.env.Quiet && x.rt.Op == wire.OpGenerate && gemini.Thinks(c.model.UpstreamModel)
	h := x.w.Header()
	h["Andon-Revision"] = rl.header
	delete(h, "Andon-Fallback-From")
	delete(h, "Andon-Model")
	delete(h, "Andon-Corrections")
	delete(h, "Andon-Model-Version")
	delete(h, "Andon-Acknowledge")
	if from != "" {
		h["Andon-Fallback-From"] = []string{from}
		h["Andon-Model"] = []string{c.model.Name}
		x.g.metrics.fallbacks.Inc()
	}
	if len(x.verdict.Pins) > 0 && c.model.Version != "" {
		h["Andon-Model-Version"] = []string{c.model.Version}
	}
	for _, r := range x.verdict.Acknowledge {
		h["Andon-Acknowledge"] = append(h["Andon-Acknowledge"], r.Correction.ID+"; by="+r.Correction.Params.AcknowledgeBy.UTC().Format(time.RFC3339))
	}
	ids := x.limits().changed()
	if len(ids) > 0 {
		h["Andon-Corrections"] = []string{strings.Join(ids, ", ")}
	}
	if from != "" {
		x.g.observer().record(x, c, "fallback", ids)
	} else if len(ids) > 0 {
		x.g.observer().record(x, c, "clamped", ids)
	}
}

// forward sends the call to its provider and passes the answer to the caller. It reports false
// if the caller has received nothing: the call was ended, has to be sent again in another form,
// or its answer is withheld (x.late).
func (x *exchange) forward(c *call, rl *ruleset) bool {
	if x.rt.Upgrade {
		return x.realtime(c, rl)
	}
	body, err := x.limits().outgoing(c)
	if x.unused = err != nil; err != nil {
		return x.deny(c, x.limits().unfit(rl, err), "")
	}
	x.noteSent(c)
	x.timing.Sent = time.Since(c.began)
	x.provider.startResponseTimer(c)
	defer x.provider.stopResponseTimer()
	if w, ok := x.w.(interface{ OnDepart(func()) }); ok {
		w.OnDepart(c.depart)
		defer w.OnDepart(nil)
	} else {
		defer context.AfterFunc(x.r.Context(), c.depart)()
	}
	conn, resp, err := x.provider.roundTrip(x.r.Context(), c, rl, x.newOutbound(c, body))
	if err != nil {
		if errors.Is(err, errMoved) || c.state.Load() != running {
			return false
		}
		if !c.state.CompareAndSwap(running, done) {
			return false
		}
		x.signals().upstreamFailed(c)
		x.g.log.Warn("upstream failed", "request", x.id, "upstream", c.model.Upstream, "error", err)
		x.fail(&wire.Problem{Status: http.StatusBadGateway, Code: "upstream_unreachable", Title: "Upstream failed",
			Detail: "the provider could not be reached, or broke off before it answered", Retry: true})
		return true
	}
	if x.redirects(resp) {
		conn.Close()
		if x.begin.timer != nil {
			x.begin.timer.Stop()
		}
		if !c.state.CompareAndSwap(running, done) {
			return false
		}
		x.fail(x.redirected(c, resp))
		return true
	}
	x.clearMisconfigured(c, resp)
	if x.begin.detached {
		defer x.begin.timer.Stop()
		if x.streams(resp) {
			c.hold(conn)
		}
	}
	var sent bool
	if x.streams(resp) {
		sent = x.stream(c, conn, resp)
	} else {
		sent = x.plain(c, conn, resp)
	}
	return sent
}

// deadline moves the write deadline on: a client that reads nothing for writeTimeout counts as
// disconnected. To save system calls it does so only every few seconds.
func (x *exchange) deadline(c *call) {
	if now := time.Now(); now.Sub(x.timed) > writeTimeout/6 {
		x.timed = now
		c.client.SetWriteDeadline(now.Add(writeTimeout))
	}
}

// settle replaces what the call has reserved under limits by what it has used.
func (x *exchange) settle(c *call) {
	x.acct.call = c
	if x.unused {
		x.release()
		return
	}
	x.acct.outcome.ToolCalls = max(x.acct.outcome.ToolCalls, x.usage.Tools)
	x.agents().leave(true)
	if len(x.grants) == 0 {
		return
	}
	mono := x.g.limits.Now(x.g.clock.Mono())
	for i := range x.grants {
		x.grants[i].settle(mono, x.usage, x.counted, x.acct.outcome.ToolCalls)
	}
	x.grants = x.grants[:0]
}

// release returns what was reserved under limits for an attempt that did not reach its caller.
func (x *exchange) release() {
	x.agents().leave(false)
	if len(x.grants) == 0 {
		return
	}
	mono := x.g.limits.Now(x.g.clock.Mono())
	for i := range x.grants {
		x.grants[i].Free(mono)
	}
	x.grants = x.grants[:0]
}
