package state

import (
	"fmt"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
	"andon/order"
	"andon/plan"
)

type readinessState struct {
	Waivers []*Waiver // in the order of their ids
	Numbers incident.Numbering
}

// Waiver is a waiver and its outcome.
type Waiver struct {
	entry.WaivedBody
	At        time.Time
	Withdrawn time.Time
	WaivedBy  string // who withdrew it
	Why       string
}

func foldWaived(s *State, e ledger.Entry, b entry.WaivedBody, _ *order.Order) (func(), error) {
	if want := s.Readiness.NextID(); b.ID != want {
		return nil, fmt.Errorf("the waiver has the ID %q, but %s was expected: %w", b.ID, want, api.ErrInconsistent)
	}
	if !b.Until.After(e.At) || b.Until.Sub(e.At) > plan.MaxWaiver {
		return nil, fmt.Errorf("waiver %s has the expiry %s, which is out of range: %w", b.ID, b.Until.Format(time.RFC3339), api.ErrInconsistent)
	}
	return func() { s.Readiness.Waivers = append(s.Readiness.Waivers, &Waiver{WaivedBody: b, At: e.At.UTC()}) }, nil
}

func foldUnwaived(s *State, e ledger.Entry, b entry.UnwaivedBody, _ *order.Order) (func(), error) {
	w := s.Readiness.Waiver(b.ID)
	if w == nil || !w.Withdrawn.IsZero() {
		return nil, fmt.Errorf("waiver %q does not exist or was withdrawn: %w", b.ID, api.ErrInconsistent)
	}
	return func() { w.Withdrawn, w.WaivedBy, w.Why = e.At.UTC(), e.Actor, b.Reason }, nil
}

func (r *readinessState) NextID() string {
	return "w-" + strconv.Itoa(r.Numbers.Number(len(r.Waivers)+1))
}

// Waiver returns a waiver by its id; nil if there is none.
func (r *readinessState) Waiver(id string) *Waiver {
	if n := r.Numbers.Place(Number(id, "w-")); n >= 1 && n <= len(r.Waivers) && r.Waivers[n-1].ID == id {
		return r.Waivers[n-1]
	}
	return nil
}
