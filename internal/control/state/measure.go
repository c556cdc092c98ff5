package state

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/timex"
	"andon/ledger"
	"andon/order"
)

var measureEvents = []declared{
	&Event[measure.Exposure]{Type: measure.TypeExposure, Fold: into(func(s *State) *measure.Book { return &s.Measures }, (*measure.Book).FoldExposure), Text: measure.Exposure.Text,
		About: func(b measure.Exposure) Subject { return Subject{Inside: []string{b.Incident}} }},
	&Event[measure.Verification]{Type: measure.TypeVerified, Fold: foldVerified, Text: measure.Verification.Text,
		About: func(b measure.Verification) Subject { return Subject{Corrections: []string{b.Correction}} }},
}

// foldVerified computes the time to verify. All metrics and documents read it from there.
func foldVerified(s *State, e ledger.Entry, b measure.Verification, _ *order.Order) (func(), error) {
	if s.Correction(b.Correction) == nil {
		return nil, fmt.Errorf("correction %q does not exist: %w", b.Correction, api.ErrInconsistent)
	}
	return func() {
		r := s.Correction(b.Correction)
		b.Took = max(0, e.At.Sub(timex.Later(r.Created(), r.StartsAt)))
		b.Entry = e.Seq
		s.Measures.AddVerification(b)
		if b.HasHistory {
			s.Assessments.Set(e, r.ID, assessment.Finding{Verdict: api.VerdictVerified})
		}
		s.summarize(r)
	}, nil
}

// keepEffect keeps the measurement of a correction in force, which its next change would replace.
func (s *State) keepEffect(r *Record, b *entry.MeasuredBody, seq uint64) {
	if r.EndRecorded() || b.TimeToEffect == nil {
		return
	}
	s.Measures.AddEffect(r.ID, measure.Effect{
		Took:      r.Changed.Sub(r.History[0].At) + time.Duration(*b.TimeToEffect*float64(time.Millisecond)),
		AtMost:    b.AtMost,
		Confirmed: !slices.ContainsFunc(b.Points, func(p api.PointEffect) bool { return p.EnforcingAt.IsZero() }),
		Entry:     seq,
		IsLegacy:  !b.HasVerdicts,
	})
}
