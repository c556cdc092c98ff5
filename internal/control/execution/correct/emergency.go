package correct

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/order"
)

// onEmergency adopts an emergency order that a gateway already obeys.
func (c *Service) onEmergency(m bus.Msg) {
	_ = c.RecordEmergency(context.Background(), m.Data) // Gateways offer it again with every heartbeat.
}

// RecordEmergency adopts a signed emergency order, unless the ledger has it. It logs each error once.
func (c *Service) RecordEmergency(ctx context.Context, signed []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	id, err := c.adopt(ctx, signed)
	if err == nil || !c.Complaints.First(err.Error()) {
		return err
	}
	hint := "the control plane retries automatically"
	if errors.Is(err, order.ErrSignature) {
		hint = "if the emergency order is genuine, add the public key that signed it to gateway.emergency_trust on this control plane, and restart the control plane"
	}
	c.Log.Error("cannot record an emergency order that was sent directly to gateways; they still enforce it, and it cannot be lifted until it is recorded", "emergency", id, "error", err, "next", hint)
	return err
}

// adopt writes an emergency order to the ledger, once. The time to accept it may be over: a
// gateway accepted it in time, and the ledger must contain what gateways enforce.
func (c *Service) adopt(ctx context.Context, signed []byte) (string, error) {
	original, err := order.OpenEmergency(signed, order.Trust{Emergency: c.Cfg.Emergency})
	if err != nil {
		return "", fmt.Errorf("cannot record the emergency order: %w", err)
	}
	var e order.Emergency
	var unadopted bool
	c.View(func(s *state.State) {
		e, unadopted = original.Unadopted(slices.Sorted(maps.Keys(s.Adopted)))
	})
	if !unadopted {
		return original.ID, nil
	}
	contentID := original.ContentID()
	e.Corrections = correction.DropDoubles(e.Corrections)
	for i := range e.Corrections {
		if !c.registry.ModelsHeld(&e.Corrections[i]) {
			return e.ID, errors.New("the emergency order names a model that is not known yet, because some gateways have not reported since the control plane started")
		}
		if err := core.Read(c.Core, func(*state.State) error { return c.registry.CheckReadable(&e.Corrections[i]) }); err != nil {
			return e.ID, err
		}
	}
	adopted := false
	_, err = c.Execute(ctx, core.System, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if adopted = s.Adopted[e.ID] || s.Drills.Sends(e.ID); adopted { // that of a drill ends with it
			return nil, nil
		}
		b := entry.AdoptedBody{ID: e.ID, By: e.By, IssuedAt: e.IssuedAt.UTC(), Signed: jsontext.Value(signed), ContentID: contentID}
		weight := 0
		for _, cor := range e.Corrections {
			cor.StartsAt, cor.ReviewBy, cor.ExpiresAt = core.UTC(cor.StartsAt), core.UTC(cor.ReviewBy), core.UTC(cor.ExpiresAt)
			if cor.AppliedAt.IsZero() {
				cor.AppliedAt = c.EarliestNow()
			}
			core.SetReviewDate(&cor, now)
			if s.Correction(cor.ID) != nil {
				return nil, errors.New("a correction in the emergency order has an ID that is already in use")
			}
			b.Corrections = append(b.Corrections, cor)
			weight += state.EncodedSize(&cor)
		}
		if err := namedlist.CheckOrderSize(s, weight); err != nil {
			return nil, err
		}
		for i := range b.Corrections { // the strictest requirement of any of them counts
			a := core.Ask(s, core.Question(s, authority.Tighten, &b.Corrections[i], nil))
			if r := core.Ruled(a, nil, now); b.Ratification == nil || r != nil && r.Approvals > b.Ratification.Approvals {
				b.Ratification = r
			}
		}
		drafts := []core.Draft{{Kind: entry.TypeAdopted, Body: b}}
		for i := range b.Corrections {
			if links := preview.LearnLinks(s, &state.Record{Correction: b.Corrections[i]}); links != nil {
				drafts = append(drafts, core.Draft{Kind: entry.TypeLinked, Body: *links})
			}
		}
		return drafts, nil
	})
	if err == nil && !adopted {
		c.Log.Warn("recorded an emergency order that was sent directly to gateways; its corrections can now be managed as usual", "emergency", e.ID, "by", e.By, "corrections", len(e.Corrections))
	}
	if err == nil && !adopted && e.ID != original.ID {
		c.Alarm("two different emergency orders were signed with the same ID, and both are active. Find out who used the emergency signing key",
			"first", original.ID, "second", e.ID, "by", e.By)
	}
	return e.ID, err
}
