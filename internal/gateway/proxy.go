package gateway

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/explain"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
)

// decide asks the active policy, then the model's on_stale setting. It returns why the call is
// refused, and the name of the model that may serve instead. Both are empty for a call that
// may go on; then x.under is set, and x.pinned if another version has to serve.
func (x *exchange) decide(c *call, rl *ruleset.Ruleset, route *effect.Route) (*reason, string) {
	now, mono := x.g.clock.Span()
	if !x.g.admits(rl, c.caller, now) {
		return &keyGone, "" // revoked since the head of the request arrived
	}
	x.under = rl
	rl.Policy.Decide(&c.req, now, &x.verdict)
	c.kept.Join(rl.Policy, &c.req, now, &x.verdict)
	world := effect.World{Policy: rl.Policy, Models: x.catalog.Evaluated, Now: now, Stale: x.g.isStale(mono)}
	step := world.Next(route, &x.verdict)
	if step.Kind == effect.Refuse {
		return &reason{ruleset: rl, refused: slices.Clone(step.Refused), detail: needed(&x.env, step.Refused)}, step.Fallback
	}
	if step.Pin != nil {
		if p := c.model.AtPinned(route.Model.Version); p != c.model { // Only the provider's name for it may differ.
			// The request may be unable to reach that version.
			if !x.reaches(p) {
				return &reason{ruleset: rl, refused: []*correction.Rule{step.Pin}}, ""
			}
			x.pinned = p
			return nil, ""
		}
	}
	x.place.inherit(rl, now, &c.req, &x.verdict)
	if len(c.others) > 0 && !x.job.several() { // the requests of a batch are decided and counted one by one
		if refused := c.decideOthers(rl, now, false, &x.verdict); refused != nil {
			return &reason{ruleset: rl, refused: refused, detail: needed(&x.env, refused)}, ""
		}
	}
	if !c.can.Inspect {
		c.channel().RemoveSkipped(&x.verdict)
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
	if why := refuseUnknownField(rl, now, c.model, c.others, &x.env, &c.req, c.kept); why != nil {
		return why, ""
	}
	if step.Kind == effect.RefuseStale {
		return staleReason(rl), step.Fallback
	}
	x.decideProviderChoice(c, rl, now)
	if x.rt.Op == wire.OpGenerate {
		x.sessions.remember(c)
	}
	if len(x.verdict.Instructions)+len(x.verdict.Shadow) > 0 {
		x.dropUnmatchedReplacements(c)
	}
	if len(x.verdict.Shadow) > 0 && x.guardrail.counts() {
		x.limits.shadow(c, rl)
	}
	x.signals.observeRequest(c, rl)
	return nil, ""
}

// decideOthers decides the other models that the body lets the provider use, and returns the
// rules that refuse one of them. It adds what else restricts them to own, if that is not nil:
// any of these models may answer.
func (c *call) decideOthers(rl *ruleset.Ruleset, now correction.Span, live bool, own *correction.Verdict) []*correction.Rule {
	others := c.others
	if live && len(c.choices) > 0 { // A new request is sent without that choice instead.
		others = slices.Concat(others, c.choices)
	}
	var v correction.Verdict
	for _, o := range others {
		q := c.req
		if live {
			q = *c.asSent()
		}
		q.Live = live
		o.Describe(&q)
		rl.Policy.Decide(&q, now, &v)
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

func staleReason(rl *ruleset.Ruleset) *reason {
	return &reason{ruleset: rl, status: http.StatusServiceUnavailable, code: explain.CodeStale,
		detail: "This model is paused, because the gateway has lost contact with the server that manages its access policy. If this continues, contact the gateway's operator."}
}

// annotate begins an attempt at a provider: it notes what was decided in the outcome, and records it.
func (x *exchange) annotate(c *call, rl *ruleset.Ruleset, from string) {
	x.rewrite.prepare(c.model)
	x.w.Header()["Andon-Revision"] = rl.Header
	h := outcomeHeaders{fallbackFrom: from, model: c.model.Name, corrections: x.rewrite.changed()}
	if len(x.verdict.Pins) > 0 && c.model.Version != "" {
		h.version = c.model.Version
	}
	for _, r := range x.verdict.Acknowledge {
		h.acknowledge = append(h.acknowledge, r.Correction.ID+"; by="+r.Correction.Params.AcknowledgeBy.UTC().Format(time.RFC3339))
	}
	x.outcome.beginAttempt(h)
	if from != "" {
		x.recordDecision(c, "fallback", h.corrections)
	} else if len(h.corrections) > 0 {
		x.recordDecision(c, "clamped", h.corrections)
	}
}

// forward sends the call to its provider and passes the answer to the caller. It reports false
// if the caller has received nothing: the call was ended, has to be sent again in another form,
// or its answer is withheld (x.late).
func (x *exchange) forward(c *call, rl *ruleset.Ruleset) bool {
	if x.rt.Upgrade {
		return x.realtime(c, rl)
	}
	body, err := x.rewrite.outgoing(c)
	if x.tally.unused = err != nil; err != nil {
		return x.deny(c, x.rewrite.unfit(rl, err), "")
	}
	body = x.repairBody(c, x.removeProviderChoice(c, body))
	body, misplaced := x.cleanBody(c, body)
	if misplaced != nil {
		return x.refuseRegion(c, misplaced)
	}
	if saved := x.carried.findRejection(c.model); saved != nil {
		return x.plain(c, savedBody{bytes.NewReader(saved.body)}, saved.head)
	}
	x.rewrite.noteSent(c)
	x.noteSent(c)
	if !x.g.cfg.Observes() {
		x.provider.startResponseTimer(c)
	}
	defer x.provider.stopResponseTimer()
	if w, ok := x.w.(interface{ OnDepart(func()) }); ok {
		w.OnDepart(c.depart)
		defer w.OnDepart(nil)
	} else {
		defer context.AfterFunc(x.r.Context(), c.depart)()
	}
	var req *upstream.Outbound
	if x.isBehindEnvoy() {
		req = x.newOutboundForEnvoy(c, body)
	} else {
		req = x.newOutbound(c, body)
	}
	x.addBindingBeta(req)
	conn, resp, err := x.provider.roundTrip(x.r.Context(), rl, req)
	if err != nil {
		if errors.Is(err, errMoved) || c.state.Load() != running {
			return false
		}
		return x.answerUnreachable(c, err, "The provider may have received the request, but the gateway got no valid response.")
	}
	x.limits.pricing.noteResponseHeaders(resp)
	if x.unknown.isUnread() {
		return x.relayUnread(c, conn, resp)
	}
	if x.redirects(resp) {
		conn.Close()
		if x.job.timer != nil {
			x.job.timer.Stop()
		}
		return x.answerFailure(c, x.redirected(c, resp))
	}
	x.clearMisconfigured(c, resp)
	if x.job.detached {
		defer x.job.timer.Stop()
		if x.streams(resp) {
			c.hold(conn)
		}
	}
	if x.streams(resp) {
		return x.stream(c, conn, resp)
	}
	return x.plain(c, conn, resp)
}

// noteSent notes the time at which the gateway lets the request go to its provider.
func (x *exchange) noteSent(c *call) { x.timing.Sent = time.Since(c.began) }

// deadline moves the write deadline on: a client that reads nothing for writeTimeout counts as
// disconnected. To save system calls it does so only every few seconds.
func (x *exchange) deadline(c *call) {
	if now := time.Now(); now.Sub(x.timed) > writeTimeout/6 {
		x.timed = now
		c.client.SetWriteDeadline(now.Add(writeTimeout))
	}
}
