package fleet

import (
	"errors"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/order"
)

// Publish signs and sends an order. Orders may get lost: gateways notice the gap and ask
// for the state. The caller holds mu, so orders are sent in sequence.
func (c *Service) Publish(s *state.State, o *order.Order) {
	signed, err := order.Sign(*o, c.Signer())
	if err != nil {
		c.Log.Error("cannot sign a policy update; gateways will get it when they resync", "revision", o.Revision, "error", err)
		return
	}
	c.Last = signed
	if !c.Send(signed) {
		c.remind(s, o)
	} else if reminder := c.reminder(s, o); reminder != nil { // gateways then ask for the state, which is sent in parts
		c.Last = reminder
		c.Send(reminder)
	}
}

// Send publishes a signed order, and reports whether it is too large for the bus.
func (c *Service) Send(signed []byte) (large bool) {
	if c.Cfg.Bus == nil || signed == nil || !c.Cfg.Leading() {
		return false
	}
	err := c.Cfg.Bus.PublishInTerm(order.SubjectOrder, c.Cfg.Term, order.WithCheckpoint(signed, c.audit.Newest()))
	var most *bus.TooLarge
	if large = errors.As(err, &most); err != nil && !large {
		c.Log.Warn("cannot send a policy update; gateways will catch up at their next heartbeat", "error", err)
	}
	return large
}

// EndedSince returns the corrections that ended in this ledger after a time, with their
// last values.
func EndedSince(s *state.State, at time.Time) (out []correction.Correction) {
	for _, r := range s.UnendedOr(func(e state.End) bool { return e.At.After(at) }) {
		if r.EndRecorded() {
			out = append(out, r.Correction.Ordered())
		}
	}
	return out
}

// descent tells a gateway whether the state at a position continues the one that it holds.
func (c *Service) descent(q *order.SyncRequest, at order.Position) ([]byte, error) {
	var d order.Descent
	c.View(func(s *state.State) {
		d = order.Descent{Held: *q.Holds, State: at, Descends: s.Restored.Has(*q.Holds)}
		if slices.Contains(q.Features, order.FeatureTerms) {
			d.Term = c.Cfg.Term
		}
		if !d.Descends {
			// Nothing else reveals a lost lift at a gateway that is behind and runs an earlier release.
			if q.Holds.Revision < s.Revision && !s.Restored.Reserved.After(q.IssuedAt) {
				c.Alarm("a gateway has applied policy updates that are missing from the audit log, so check whether a correction that was lifted is active again", "revision", q.Holds.Revision)
			}
			d.Ended = EndedSince(s, q.IssuedAt)
			for _, k := range slices.Clone(s.KeyList) {
				c.YieldReadLock()
				if s.Restored.Since(state.RecoveredRevocation, k.ID, k.CreatedAt).After(q.IssuedAt) {
					d.Keys = append(d.Keys, k.Hash)
				}
				if k.RevokedAt.After(q.IssuedAt) {
					d.Revoked = append(d.Revoked, k.Hash)
				}
			}
		}
	})
	return order.Sign(d, c.Signer())
}

// remind makes gateways that cannot read an order ask for the whole state at once. The
// caller holds mu and has just sent the order.
func (c *Service) remind(s *state.State, o *order.Order) {
	needs := correction.Correction{Needs: o.Needs()}
	if needs.Needs == nil || !slices.ContainsFunc(c.registry.Live(), func(p *registry.Point) bool { return needs.Lacks(p.Features) != nil }) {
		return
	}
	c.Send(c.reminder(s, o))
}

// reminder returns a signed order that follows o. Gateways that did not apply o notice the
// gap and ask for the whole state. It returns nil on error.
func (c *Service) reminder(s *state.State, o *order.Order) []byte {
	signed, err := order.Sign(o.Reminder(s.Head), c.Signer())
	if err != nil {
		c.Log.Warn("cannot resend a policy update; gateways that missed it will catch up at their next heartbeat", "revision", o.Revision, "error", err)
		return nil
	}
	return signed
}

// cannotRead reports whether a gateway cannot read the newest order. It will refuse it and
// get the state, with a stand-in.
func (c *Service) cannotRead(s *state.State, p *registry.Point) bool {
	if s.LastOrder == nil {
		return false
	}
	needs := correction.Correction{Needs: s.LastOrder.Needs()}
	return needs.Lacks(p.Features) != nil
}

// standIns returns the corrections in force for which a gateway has stand-ins. The caller
// holds mu.
func standIns(s *state.State, p *registry.Point) []string {
	all := correction.Correction{Needs: correction.KnownNeeds()}
	if p.Seen.IsZero() || all.Lacks(p.Features) == nil {
		return nil
	}
	var ids []string
	for _, r := range s.Unended {
		if r.WithListed(s.ListsPseudonyms).Lacks(p.Features) != nil {
			ids = append(ids, r.ID)
		}
	}
	return ids
}
