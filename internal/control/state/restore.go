package state

import (
	"fmt"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

// foldRestored makes the order that restores the state.
func foldRestored(s *State, e ledger.Entry, b entry.RestoredBody, o *order.Order) (func(), error) {
	review := e.At.UTC().Add(DefaultReview)
	var puts []correction.Correction
	for _, set := range [][]correction.Correction{b.Reinstate, b.Change} {
		for _, cor := range set {
			r := s.Correction(cor.ID)
			if r == nil {
				return nil, fmt.Errorf("correction %q never existed: %w", cor.ID, api.ErrInconsistent)
			}
			cor.Links, cor.Acknowledged, cor.ReviewBy = r.Links, r.Acknowledged, r.ReviewBy // learned since then, or still to be reviewed
			cor.NoReminder = r.NoReminder
			cor.HasDefaultReview = r.HasDefaultReview
			if !cor.ReviewBy.IsZero() && cor.ReviewBy.Before(review) || cor.ReviewBy.IsZero() && cor.ExpiresAt.IsZero() && !cor.IsStanding() {
				cor.ReviewBy = review
			}
			puts = append(puts, cor)
			o.Put = append(o.Put, cor.Ordered())
		}
	}
	for _, id := range b.Lift {
		if r := s.Correction(id); r == nil || r.EndRecorded() {
			return nil, fmt.Errorf("correction %q is not active: %w", id, api.ErrInconsistent)
		}
	}
	o.Drop = b.Lift
	back := len(b.Reinstate)
	return func() {
		for i, cor := range puts {
			r, action := s.Correction(cor.ID), "restored"
			if i >= back {
				action = "set back"
			}
			s.Weight -= r.weight
			r.Correction, r.Gone, r.weight = cor, "", EncodedSize(&cor)
			s.Weight += r.weight
			r.restored(s, e, action, b.Reason)
		}
		for _, id := range b.Lift {
			r := s.Correction(id)
			s.Weight -= r.weight
			r.Gone, r.weight = "lifted", 0
			r.restored(s, e, "lifted", b.Reason)
		}
	}, nil
}

func (r *Record) restored(s *State, e ledger.Entry, action, reason string) {
	r.Measured, r.Revision, r.Changed, r.LiftedWith = nil, s.Revision, e.At.UTC(), false
	r.History = append(r.History, api.Change{At: e.At.UTC(), By: e.Actor, Action: action, Reason: reason, Entry: e.Seq})
	s.index(r)
}
