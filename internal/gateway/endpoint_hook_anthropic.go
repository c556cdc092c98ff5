package gateway

import (
	"net/http"
	"time"

	"andon/internal/gateway/budget"
	"andon/internal/gateway/identity"
	"andon/internal/lib/webhook"
	"andon/internal/wire"
	"andon/internal/wire/hook"
	"andon/order"
)

// serveAnthropicHook answers one frame of Anthropic's Inference Hooks. To Anthropic, any status but 200 is a failure,
// after which it may go on without a verdict. So only a frame that Anthropic has not signed gets an error.
func (g *Gateway) serveAnthropicHook(w http.ResponseWriter, r *http.Request, probe *order.Probe) {
	isProbe := probe != nil // The control plane has signed it instead.
	err := webhook.RequireHeaders(r.Header)
	if err != nil && !isProbe {
		writeHookError(w, badSignature(err))
		return
	}
	claim := g.openClaim(r, nil)
	defer claim.Release()
	body, unread := g.readHookBody(w, r, &claim)
	if g.allowsUnread(unread) {
		w.Write(hook.Verdict{Action: hook.ActionAllow}.Encode())
		return
	}
	if unread != nil { // Its signature cannot be checked, so it is not recorded for the organization.
		if unread.Status == http.StatusRequestEntityTooLarge && !isProbe {
			g.warn(&g.rejectedFrames, r, describeLargeFrames)
		}
		w.Write(hook.Verdict{Action: hook.ActionDeny, Reason: unread.Detail}.Encode())
		return
	}
	if !isProbe {
		err = g.verifyFrame(r, body)
		if err != nil {
			writeHookError(w, badSignature(err))
			return
		}
	}
	w.Write(g.decideFrame(w, r, body, &claim, probe).Encode())
}

// verifyFrame checks a frame's signature. It warns operators of a bad one, because Anthropic may be ignoring the error.
func (g *Gateway) verifyFrame(r *http.Request, body []byte) error {
	var keys [][]byte
	for _, secret := range g.cfg.Hooks.Anthropic.Secrets {
		key, err := webhook.DecodeSecret(secret)
		if err == nil { // The settings have been checked.
			keys = append(keys, key)
		}
	}
	err := webhook.Verify(keys, r.Header, body, time.Now())
	if err != nil {
		g.warn(&g.rejectedFrames, r, func() string {
			return "requests to Anthropic's hook get no verdict, and Anthropic may let them through: " + err.Error()
		})
	}
	return err
}

func describeLargeFrames() string {
	return "requests to Anthropic's hook are denied for their size. Raise gateway.max_body, because Anthropic sends up to 64 MiB"
}

func badSignature(cause error) *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: "invalid_signature", Title: "Invalid signature",
		Detail: "Andon cannot verify this request: " + cause.Error() + "."}
}

// decideFrame returns the verdict on a frame whose sender is known. It never waits for a hold, because Anthropic waits
// for a few seconds only.
func (g *Gateway) decideFrame(w http.ResponseWriter, r *http.Request, body []byte, claim *budget.Claim, probe *order.Probe) hook.Verdict {
	frame, err := hook.ReadFrame(body)
	if frame.Event == hook.Other {
		return hook.Verdict{Action: hook.ActionAllow}
	}
	caller := &identity.Caller{Org: g.cfg.Hooks.Anthropic.Org, User: first(frame.Users), IsSigned: true}
	check := &hookCheck{Check: frame.Check, name: hook.Anthropic, caller: caller, users: frame.Users, probe: probe, claim: claim}
	if err != nil {
		check.unreadable = explainUnreadCheck(err, "")
	}
	verdict := g.decideHook(w, r, check)
	if verdict.refusal == nil {
		return hook.Verdict{Action: hook.ActionAllow}
	}
	return hook.Verdict{Action: hook.ActionDeny, Reason: verdict.message, RequestID: verdict.requestID}
}
