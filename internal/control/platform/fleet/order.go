package fleet

import (
	"errors"
	"slices"
	"time"

	"andon/correction"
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
	isTooLarge := c.Send(signed)
	if !isTooLarge {
		return
	}
	if reminder := c.reminder(s, o); reminder != nil { // gateways then ask for the state, which is sent in parts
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

// stateProtocol returns the protocol for a signed answer to a gateway that has stated its own. A gateway that states
// none would reject the field.
func stateProtocol(gateways int) int {
	if gateways == 0 {
		return 0
	}
	return order.Protocol
}

// descent tells a gateway whether the state at a position continues the one that it holds.
func (c *Service) descent(q *order.SyncRequest, at order.Position) ([]byte, error) {
	var d order.Descent
	c.View(func(s *state.State) {
		d = order.Descent{Held: q.Holds, State: at, Descends: s.Restored.Has(q.Holds), Term: c.Cfg.Term, Protocol: stateProtocol(q.Protocol)}
		if !d.Descends {
			// Nothing else reveals a lost lift at a gateway that is behind.
			if q.Holds.Revision < s.Revision && !s.Restored.Reserved.After(q.IssuedAt) {
				c.Alarm("a gateway has applied policy updates that are missing from the audit log, so check whether a correction that was lifted is active again", "revision", q.Holds.Revision)
			}
			d.Ended = EndedSince(s, q.IssuedAt)
			for _, k := range slices.Clone(s.KeyList) {
				c.YieldReadLock()
				if s.Restored.Since(state.RecoveredRevocation, k.ID, k.CreatedAt).After(q.IssuedAt) {
					d.Keys = append(d.Keys, k.Identity())
				}
				if k.RevokedAt.After(q.IssuedAt) {
					d.Revoked = append(d.Revoked, k.Identity())
				}
			}
		}
	})
	return order.Sign(d, c.Signer())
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
