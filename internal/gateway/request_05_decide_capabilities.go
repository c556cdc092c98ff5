package gateway

import (
	"net/http"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// A transport may lack capabilities (upstream.Capabilities). A correction is then enforced by refusing the
// request, and never by serving it unchanged.

// channel tells the evaluator what the call's endpoint and route can do.
func (c *call) channel() effect.Channel {
	if c.hook != nil {
		return c.hook.channel
	}
	return effect.Channel{
		NoInspect: !c.can.Inspect,
		NoRewrite: !c.can.Rewrite,
		NoReroute: !c.can.Reroute,
		OwnFormat: wires.HasOwnFormat(c.wire, c.route),
		NotChat:   wires.NeedsMoreThanChat(&c.route),
	}
}

// canReroute reports whether the fallback of the call's model may serve it. For embeddings, that has to be another
// deployment with the same version.
func (c *call) canReroute() bool {
	if c.route.Op == wire.OpEmbed {
		return c.can.Reroute && c.model.FallsBackToSameVersion()
	}
	return c.can.Reroute && substitutes(c.route)
}

// canSend reports whether the request may be sent to a provider now, for the first time or again.
func (c *call) canSend() bool { return !c.sent || c.can.Resend }

// cannotFilterStream returns why a streamed response is refused if v requires a filter on it, and the
// transport cannot filter streams. Otherwise it returns nil.
func (c *call) cannotFilterStream(rl *ruleset.Ruleset, v *correction.Verdict) *reason {
	if c.can.EndStreams {
		return nil
	}
	for _, r := range slices.Concat(v.Filters, v.Guards) {
		if f := r.Filter(); f == nil || f.Direction != "input" {
			return &reason{ruleset: rl, refused: []*correction.Rule{r},
				detail: "Responses from this model must currently be checked, and this endpoint cannot check streams. Send the request without streaming."}
		}
	}
	return nil
}

// usageOptionRefused ends a call that would have to be sent again without the option that asks for token usage.
var usageOptionRefused = reason{status: http.StatusBadGateway, code: "upstream_error",
	detail: "The provider rejected stream_options, which the gateway added to count tokens. Send the request again."}

// refuseRewrite returns why a request is refused at an endpoint that cannot change it; nil if it needs no change.
func (x *exchange) refuseRewrite(rl *ruleset.Ruleset) *reason {
	v := &x.verdict
	switch {
	case len(v.Strips) > 0:
		return &reason{ruleset: rl, refused: slices.Clone(v.Strips), detail: needed(&x.env, v.Strips)}
	case len(v.Instructions) > 0:
		return &reason{ruleset: rl, refused: slices.Clone(v.Instructions),
			detail: "The system prompts of this model must currently be changed, and this endpoint cannot change requests. Use another model."}
	}
	return x.refuseRedaction(rl, v)
}

// refuseRedaction returns why a call is refused whose prompt or response the filters of v have redacted; nil if they have not.
func (x *exchange) refuseRedaction(rl *ruleset.Ruleset, v *correction.Verdict) *reason {
	ids := slices.Concat(x.prompt.redacted, x.answer.redacted)
	rules := slices.DeleteFunc(slices.Clone(v.Filters), func(r *correction.Rule) bool { return !slices.Contains(ids, r.Correction.ID) })
	if len(rules) == 0 {
		return nil
	}
	return &reason{ruleset: rl, refused: rules, cause: outcomes.CauseFilterMatch, detail: "This text was blocked, because a content filter has matched and this endpoint cannot redact it."}
}
