package gateway

import (
	"net/http"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/explain"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
)

// decide asks the active policy, then the model's on_stale setting. It returns why the call is
// refused, and the name of the model that may serve instead. Both are empty for a call that
// may go on; then x.under is set, and x.pinned if another version has to serve.
func (x *exchange) decide(c *call, rl *ruleset.Ruleset, route *effect.Route) (*reason, string) {
	if x.hook != nil {
		return x.hook.decide(c, rl), ""
	}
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
		if p := c.model.AtRequired(route.Model.Version, step.Pin.Correction.Params.Observed); p != c.model { // Only the provider's name for it may differ.
			// The request may be unable to reach that version.
			if p == nil || !x.reaches(p) {
				return &reason{ruleset: rl, refused: []*correction.Rule{step.Pin}}, ""
			}
			x.pinned = p
			return nil, ""
		}
	}
	if refused := x.verdict.Refused; len(refused) > 0 { // A stop covers the name, and the pinned version has no other.
		return &reason{ruleset: rl, refused: slices.Clone(refused)}, c.model.FallbackFor(refused...)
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
