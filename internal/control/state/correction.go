package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

func foldAcknowledged(s *State, e ledger.Entry, b entry.AcknowledgedBody, o *order.Order) (func(), error) {
	r := s.Correction(b.Correction)
	if r == nil || r.EndRecorded() || slices.Contains(r.Acknowledged, b.Who()) {
		return nil, fmt.Errorf("correction %q cannot be acknowledged by %q: %w", b.Correction, b.Who(), api.ErrInconsistent)
	}
	next := r.Correction
	next.Acknowledged = slices.Sorted(slices.Values(append(slices.Clone(r.Acknowledged), b.Who())))
	o.Put = []correction.Correction{next.Ordered()}
	receipt := order.Receipt{ID: b.ID, Correction: b.Correction, Org: b.Org, Key: b.Key, At: e.At.UTC(), Entry: e.Seq, Statement: b.Statement}
	if b.Gateway == "" {
		receipt.By = cmp.Or(b.By, e.Actor)
	}
	return func() {
		s.NAcknowledged = max(s.NAcknowledged, Number(b.ID, "a-"))
		r.Receipts = append(r.Receipts, receipt)
		s.replace(r, next, e, "acknowledged", "by "+b.Who())
	}, nil
}

func foldExcepted(s *State, e ledger.Entry, b entry.ChangedBody, o *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if len(b.UsersOut) == 0 || r == nil || r.EndRecorded() {
		return foldChanged(s, e, b, o)
	}
	next := r.Correction
	next.Scope.Users, next.Needs = correction.UsersWithout(r.Scope.Users, b.UsersOut), b.Needs
	if len(next.Scope.Users) == 0 { // it would reach every user
		return nil, fmt.Errorf("correction %q would have no users left in its scope: %w", b.ID, api.ErrInconsistent)
	}
	o.Put = []correction.Correction{next.Ordered()}
	return func() { s.replace(r, next, e, "excepted", b.TakenOut()) }, nil
}

// AppliedTo returns the scope that a correction was applied with, before users were taken out of it.
func (s *State) AppliedTo(r *Record) correction.Scope {
	return cmp.Or(s.Past.First(r.ID), &r.Correction).Scope
}

// WithoutStages returns a correction as documents describe it: with the scope to which it was applied, and without the
// stages in which a restoration has lifted it.
func (s *State) WithoutStages(r *Record) *correction.Correction {
	c := r.Correction
	c.Returned = nil
	c.Scope = s.AppliedTo(r)
	return &c
}

// DefaultReview is when a correction without expiry and review has to be reviewed, so that
// nothing becomes permanent by default.
const DefaultReview = 24 * time.Hour

// Status returns what the correction does at now, which should be core.Core.EarliestNow so that nothing ends early.
// With orgs, it returns the status that the callers of these organizations see.
func (r *Record) Status(now time.Time, orgs ...string) api.CorrectionStatus {
	return api.NewCorrectionStatus(&r.Correction, r.StateAt(now), r.Changed, orgs...)
}

// EndRecorded reports whether the ledger has the correction's end. Use it where no clock may be read, as in
// a fold, or to ask what gateways were sent. Otherwise use Status: an expiry is recorded a moment after it happens.
func (r *Record) EndRecorded() bool { return r.Gone != "" }

// LiftRecorded is EndRecorded for a correction that was lifted.
func (r *Record) LiftRecorded() bool { return r.Gone == "lifted" }

// ExpiryRecorded is EndRecorded for a correction that has expired.
func (r *Record) ExpiryRecorded() bool { return r.Gone == "expired" }

// StateAt returns the value of the API's member "state". To decide anything, use Status.
func (r *Record) StateAt(now time.Time) string {
	switch {
	case r.EndRecorded():
		return r.Gone
	case !r.ExpiresAt.IsZero() && !now.Before(r.ExpiresAt):
		return "expired"
	case now.Before(r.StartsAt):
		return "scheduled"
	}
	return "active"
}

// TrafficShare returns the measured share of traffic that a correction affects; nil if
// there is none.
func (r *Record) TrafficShare() *float64 {
	if r.Ratification == nil {
		return nil
	}
	return r.Ratification.Share
}

// remembered is how many measurements a distribution uses.
const remembered = 100

// Effects has the measured times to effect of one class of corrections. It is computed from
// the ledger like the rest of the state.
type Effects struct {
	Last []float64 // the newest ones in ms, oldest first
	All  int
	At   time.Time // of the last one
}

func (e *Effects) Add(ms float64, at time.Time) {
	if len(e.Last) == remembered {
		e.Last = slices.Delete(e.Last, 0, 1)
	}
	e.Last, e.All, e.At = append(e.Last, ms), e.All+1, at
}

// learn adds a measurement. It skips upper bounds from after a restart, and lifts, which
// restrict nothing.
func (s *State) learn(b *entry.MeasuredBody, at time.Time) {
	if b.TimeToEffect == nil || b.AtMost {
		return
	}
	s.Triggers.Enforced(b.Corrections, time.Duration(*b.TimeToEffect*float64(time.Millisecond)))
	seen := map[string]bool{}
	for _, id := range b.Corrections {
		r := s.Correction(id)
		if r == nil || r.EndRecorded() || r.Revision != b.Revision {
			continue
		}
		for _, name := range []string{string(r.Kind), Class(&r.Correction)} {
			if seen[name] {
				continue // an order counts once
			}
			seen[name] = true
			if s.Effects[name] == nil {
				s.Effects[name] = &Effects{}
			}
			s.Effects[name].Add(*b.TimeToEffect, at)
		}
	}
}

// foldReplaced ends the corrections that a new one replaces, in the same order.
func (s *State) foldReplaced(e ledger.Entry, o *order.Order, by string, ids []string) (func(), error) {
	for _, id := range ids {
		if r := s.Correction(id); r == nil || r.EndRecorded() {
			return nil, fmt.Errorf("correction %q is not active: %w", id, api.ErrInconsistent)
		}
	}
	o.Drop = append(o.Drop, ids...)
	return func() {
		for _, id := range ids {
			r := s.Correction(id)
			r.Gone, r.Measured, r.Revision, r.Changed = "lifted", nil, s.Revision, e.At.UTC()
			r.History = append(r.History, api.Change{At: e.At.UTC(), By: e.Actor, Action: "lifted", Reason: "replaced by " + by, Entry: e.Seq})
			r.replacedBy = by
			s.Weight -= r.weight
			r.weight = 0
			s.index(r)
		}
	}, nil
}

// Class returns a correction's kind with its most important parameter.
func Class(cor *correction.Correction) string { return cor.Class() }
