package gateway

import (
	"context"
	"time"

	"andon/correction"
	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/order"
)

// This file records the requests whose API key or token no longer passes, so that operators can see who still uses it.

// noticeExpiryWithin is how long the refusals of an expired key count as unintended. After that, its use is the caller's
// own mistake.
const noticeExpiryWithin = 24 * time.Hour

// noteRefusedSender describes the sender of a request that p refuses, if a configured issuer has signed its token, or
// if its API key once was valid. It leaves the call without a caller.
func (x *exchange) noteRefusedSender(c *call, rl *ruleset.Ruleset, p *wire.Problem) {
	sender := c.caller
	c.caller = nil
	if sender != nil {
		x.lockoutCause = outcomes.CauseTokenRefused
	} else if p.Code == explain.CodeInvalidKey {
		sender = x.findFormerKey(c, rl)
	}
	if sender != nil {
		x.g.describeCaller(&c.req, x, sender)
		x.hasFormerKey = true
		x.recordsFormerKey = x.g.formerKeys.TakeRecord(sender.Key, c.began)
	}
}

// findFormerKey returns the owner of the request's API key if that has expired or was revoked, and otherwise nil.
func (x *exchange) findFormerKey(c *call, rl *ruleset.Ruleset) *identity.Caller {
	secret, _ := identity.FindKey(x.r)
	if expired := rl.Keys.Find(secret); expired != nil {
		if !expired.HasExpired(correction.Span{Late: c.began.Add(-noticeExpiryWithin).UnixNano()}) {
			x.lockoutCause = outcomes.CauseKeyExpired
		}
		return &identity.Caller{Key: expired.Key, Org: expired.Org}
	}
	if revoked, found := x.g.formerKeys.Find(secret); found {
		return &identity.Caller{Key: revoked.ID, Org: revoked.Org}
	}
	return nil
}

// followRevokedKeys asks the control plane for the revoked API keys, until ctx ends.
func (g *Gateway) followRevokedKeys(ctx context.Context) {
	g.formerKeys.Follow(ctx, func(ctx context.Context) ([]byte, error) {
		return g.cfg.Bus.Request(ctx, order.SubjectRevokedKeys, nil)
	})
}
