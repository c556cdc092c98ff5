package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/ledger"
	"andon/order"
)

var criteriaAddedEvent = &Event[entry.CriteriaBody]{Type: entry.TypeCriteriaAdded, Fold: foldCriteriaAdded,
	About: func(b entry.CriteriaBody) Subject { return Subject{Corrections: []string{b.ID}} },
	Text: func(b entry.CriteriaBody) string {
		return "recorded restoration criteria for correction " + b.ID + ": " + strings.Join(b.Criteria, "; ")
	}}

var criterionMarkedEvent = &Event[entry.CriterionMarkBody]{Type: entry.TypeCriterionMarked, Fold: foldCriterionMarked,
	About: func(b entry.CriterionMarkBody) Subject { return Subject{Corrections: []string{b.ID}} },
	Text: func(b entry.CriterionMarkBody) string {
		mark := "met"
		if b.Unmet {
			mark = "no longer met"
		}
		return fmt.Sprintf("marked criterion %d of correction %s as %s", b.Criterion, b.ID, mark) + because(b.Evidence)
	}}

func foldCriteriaAdded(s *State, _ ledger.Entry, b entry.CriteriaBody, _ *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if r == nil {
		return nil, fmt.Errorf("there is no correction %q: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		for _, text := range b.Criteria {
			r.Criteria = append(slices.Clip(r.Criteria), api.RestorationCriterion{Text: text})
		}
		s.indexCriteria(r)
	}, nil
}

func foldCriterionMarked(s *State, e ledger.Entry, b entry.CriterionMarkBody, _ *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if r == nil || b.Criterion < 1 || b.Criterion > len(r.Criteria) {
		return nil, fmt.Errorf("correction %q has no criterion %d: %w", b.ID, b.Criterion, api.ErrInconsistent)
	}
	old := r.Criteria[b.Criterion-1]
	marked := api.RestorationCriterion{Text: old.Text, Run: old.Run, By: e.Actor, Evidence: b.Evidence}
	if !b.Unmet {
		marked.MetAt = e.At.UTC()
	}
	return func() {
		r.Criteria = slices.Clone(r.Criteria)
		r.Criteria[b.Criterion-1] = marked
	}, nil
}

// LacksCriteria reports whether a correction cannot be lifted or weakened yet, because it has no restoration criteria.
// The current plan can require them, and so can the plan under which it was applied. A correction that restricts
// nobody needs none, and neither does a stop that a restoration has kept.
func (s *State) LacksCriteria(r *Record, now time.Time) bool {
	return s.lacksRequiredCriteria(r) && r.Status(now).EnforcedOrSuspended()
}

// lacksRequiredCriteria is LacksCriteria, whether or not the correction has started.
func (s *State) lacksRequiredCriteria(r *Record) bool {
	requires := func(c *correction.Correction) bool {
		return s.Plan.Current.RequiresCriteria(c) || !r.EndRecorded() && s.PlanOf(r).RequiresCriteria(c)
	}
	isRequired := requires(&r.Correction) || requires(r.AtHighestLevel())
	if !isRequired || r.KeptBy != "" || !s.restrictsRealCallers(&r.Correction) {
		return false
	}
	if lead := s.Correction(r.With); lead != nil && s.hasCriteria(lead) {
		return false
	}
	return !s.hasCriteria(r)
}

// hasCriteria reports whether a correction, or the decision that applied it, has restoration criteria.
func (s *State) hasCriteria(r *Record) bool {
	decision := s.Decision.All.Of(r.ID)
	return len(r.Criteria) > 0 || decision != nil && len(decision.Criteria) > 0
}
