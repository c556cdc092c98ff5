package state

import (
	"fmt"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

const (
	HoldGrace = 24 * time.Hour // how long data is still kept after a release, in case it was a mistake
)

func (r *retentionState) Hold(id string) *api.RecordHold {
	n := r.Numbers.Place(Number(id, "lh-"))
	if n < 1 || n > len(r.Holds) || r.Holds[n-1].ID != id {
		return nil
	}
	return r.Holds[n-1]
}

func foldHeld(s *State, e ledger.Entry, b entry.HeldBody, _ *order.Order) (func(), error) {
	if b.ID != "lh-"+strconv.Itoa(s.Retention.Numbers.Number(len(s.Retention.Holds)+1)) || b.Of == "" {
		return nil, fmt.Errorf("legal hold %q does not have the next ID: %w", api.Short(b.ID), api.ErrInconsistent)
	}
	return func() {
		s.Retention.Holds = append(s.Retention.Holds, &api.RecordHold{ID: b.ID, Of: b.Of, Incident: b.Incident, Reason: b.Reason, Reference: b.Reference, By: e.Actor, At: e.At.UTC(), Entry: e.Seq})
	}, nil
}

func foldReleased(s *State, e ledger.Entry, b entry.ReleasedBody, _ *order.Order) (func(), error) {
	h := s.Retention.Hold(b.ID)
	if h == nil || !h.ReleasedAt.IsZero() {
		return nil, fmt.Errorf("legal hold %q is not active: %w", api.Short(b.ID), api.ErrInconsistent)
	}
	return func() {
		at := e.At.UTC()
		h.ReleasedAt, h.ReleasedBy, h.Released, h.Until = at, b.By, b.Reason, at.Add(HoldGrace)
	}, nil
}

// foldConfirmed clears the doubt after an operator has compared the time with another
// clock.
func foldConfirmed(s *State, _ ledger.Entry, _ entry.ConfirmedBody, _ *order.Order) (func(), error) {
	return func() { s.Retention.Doubt = clockDoubt{} }, nil
}
