package gateway

import (
	"net/http"
	"slices"

	"andon/correction"
)

// A transport may lack capabilities (upstream.Capabilities). A correction is then enforced by refusing the
// request, and never by serving it unchanged.

// canReroute reports whether a fallback may serve the call.
func (c *call) canReroute() bool { return c.can.Reroute && substitutes(c.route) }

// canSend reports whether the request may be sent to a provider now, for the first time or again.
func (c *call) canSend() bool { return !c.sent || c.can.Resend }

// cannotFilterStream returns why a streamed response is refused if v requires a filter on it, and the
// transport cannot filter streams. Otherwise it returns nil.
func (c *call) cannotFilterStream(rl *ruleset, v *correction.Verdict) *reason {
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
