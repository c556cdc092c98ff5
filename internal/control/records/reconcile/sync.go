package reconcile

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/order"
)

// onForgotten handles what a gateway has and this ledger may have lost.
func (c *Service) onForgotten(m bus.Msg) {
	var q order.ForgottenRequest
	if err := json.Unmarshal(m.Data, &q); err != nil {
		c.Log.Warn("cannot parse the state that a gateway sent for recovery after a backup restore", "error", err)
		return
	}
	if !c.Speaks(m, order.SubjectForgotten, q.Gateway) {
		return
	}
	var a order.ForgottenAnswer
	var err error
	switch {
	case q.Erased != nil:
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		a.Erased, err = c.CompareErasures(ctx, q.Erased)
	case q.List != nil:
		err = c.takeListPart(q.List)
	case q.Held != nil:
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		a, err = c.recoverFrom(ctx, q.Gateway, q.Held)
	}
	if err != nil {
		a.Error = err.Error()
		if c.Complaints.First("forgotten " + err.Error()) {
			c.Alarm("cannot recover a gateway's corrections that the control plane has lost; they stay active on that gateway", "gateway", api.Short(q.Gateway), "error", err)
		}
	}
	if data, err := json.Marshal(a); err == nil {
		c.Answer(m, data)
	}
}

// orderKeys returns all keys that have signed orders of this control plane.
func (c *Service) orderKeys() []order.PublicKey {
	keys := []order.PublicKey{c.trust.OrderKey(), c.trust.Anchor()}
	return core.Read(c.Core, func(s *state.State) []order.PublicKey {
		for _, l := range s.Signing.Links {
			keys = append(keys, l.From, l.To)
		}
		return keys
	})
}

// sealUsers keeps the user IDs of recovered API keys out of the ledger, if that is turned on. The disk of an early
// release has them in plain text. The caller must not hold mu.
func (c *Service) sealUsers(keys []order.Key) {
	pseudonymizer := c.registry.Pseudonymizer()
	for i := range keys {
		if keys[i].SealedUser == "" {
			keys[i] = pseudonymizer.SealKey(keys[i])
		}
	}
}

// recoverFrom writes a gateway's state to the ledger as far as the ledger has lost it.
func (c *Service) recoverFrom(ctx context.Context, gateway string, proof *order.Held) (order.ForgottenAnswer, error) {
	held, err := proof.Open(c.orderKeys())
	if err != nil {
		return order.ForgottenAnswer{}, err
	}
	return c.recoverState(ctx, gateway, held)
}

// recoverState is recoverFrom for a verified state. gateway is "" for the control plane's own copy.
func (c *Service) recoverState(ctx context.Context, gateway string, held order.State) (order.ForgottenAnswer, error) {
	var known bool
	var b entry.RecoveredBody
	c.View(func(s *state.State) {
		known = s.Restored.Has(held.Position())
		if !known {
			b = forgotten(s, &held, gateway, c.EarliestNow())
		}
	})
	if known {
		return order.ForgottenAnswer{Taken: true}, nil
	}
	if wanted := c.wantedLists(b.Lists); len(wanted) > 0 {
		return order.ForgottenAnswer{Lists: wanted}, nil
	}
	release, err := c.storeRecoveredLists(ctx, b.Lists)
	if err != nil {
		return order.ForgottenAnswer{}, err
	}
	defer release()
	taken := false
	_, err = c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if taken = !s.Restored.Has(held.Position()); !taken {
			return nil, nil
		}
		b = forgotten(s, &held, gateway, c.EarliestNow())
		c.sealUsers(b.Keys)
		weight := 0
		for i := range b.Corrections {
			if _, err := correction.Compile(b.Corrections[i : i+1]); err != nil {
				return nil, err
			}
			weight += state.EncodedSize(&b.Corrections[i])
		}
		if err := namedlist.CheckOrderSize(s, weight); err != nil {
			return nil, err
		}
		var drafts []core.Draft
		if !s.Restored.Reserved.After(held.IssuedAt) || spent(s, &b) {
			drafts = draftLoss(s, fmt.Sprintf("%s has policy revision %d, which is missing from this audit log", api.NameRecoverySource(gateway), held.Revision), now)
		}
		return append(drafts, core.Draft{Kind: entry.TypeRecovered, Body: b}), nil
	})
	if err != nil {
		return order.ForgottenAnswer{}, err
	}
	if taken && gateway == "" {
		c.Alarm("a backup was restored, and newer changes were recovered from the copy of the policy; to review them, run: andon status",
			"revision", held.Revision, "corrections", len(b.Corrections), "keys", len(b.Keys), "revoked_keys", len(b.Revoked))
	} else if taken {
		c.Alarm("a backup was restored, and newer changes were recovered from a gateway; to review them, run: andon status",
			"gateway", gateway, "revision", held.Revision, "corrections", len(b.Corrections), "lists", len(b.Lists), "apps", len(b.Apps), "keys", len(b.Keys), "revoked_keys", len(b.Revoked))
	}
	return order.ForgottenAnswer{Taken: true}, nil
}
