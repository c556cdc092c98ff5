package gateway

import (
	"context"
	"time"

	"andon/correction"
	"andon/internal/domain/explain"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/order"
)

// This file records the requests whose API key was revoked or has expired, so that operators can see who still uses it.

// noticeExpiryWithin is how long the refusals of an expired key count as unintended. After that, its use is the caller's
// own mistake.
const noticeExpiryWithin = 24 * time.Hour

// noteFormerKey describes the sender of a request that p refuses, if its API key once was valid.
func (x *exchange) noteFormerKey(c *call, rl *ruleset.Ruleset, p *wire.Problem) {
	if p.Code != explain.CodeInvalidKey {
		return
	}
	secret, _ := identity.FindKey(x.r)
	var sender identity.Caller
	if expired := rl.Keys.Find(secret); expired != nil {
		sender = identity.Caller{Key: expired.Key, Org: expired.Org}
		x.hasExpiredKey = !expired.HasExpired(correction.Span{Late: c.began.Add(-noticeExpiryWithin).UnixNano()})
	} else if revoked, found := x.g.formerKeys.Find(secret); found {
		sender = identity.Caller{Key: revoked.ID, Org: revoked.Org}
	} else {
		return
	}
	x.g.describeCaller(&c.req, x, &sender)
	x.recordsFormerKey = x.g.formerKeys.TakeRecord(sender.Key, c.began)
}

// followRevokedKeys asks the control plane for the revoked API keys, until ctx ends.
func (g *Gateway) followRevokedKeys(ctx context.Context) {
	g.formerKeys.Follow(ctx, func(ctx context.Context) ([]byte, error) {
		return g.cfg.Bus.Request(ctx, order.SubjectRevokedKeys, nil)
	})
}
