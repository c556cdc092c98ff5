package runs

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/playbook"
)

// bindExitConditions changes the drafts of a step, so that its correction has the run's exit conditions as criteria.
// It does nothing unless the plan makes criteria binding.
func bindExitConditions(s *state.State, r *playbook.Run, id string, drafts []core.Draft) {
	if !core.Planned(s).HasBindingCriteria() {
		return
	}
	var criteria []api.RestorationCriterion
	for _, exit := range r.Exit {
		criteria = append(criteria, api.RestorationCriterion{Text: exit.Text, MetAt: exit.MetAt, By: exit.By, Evidence: exit.Evidence, Run: r.ID})
	}
	for i, d := range drafts {
		if created, ok := d.Body.(entry.CreatedBody); ok && created.Correction.ID == id {
			created.Criteria = criteria
			drafts[i].Body = created
		}
	}
	if slices.ContainsFunc(r.Exit, func(exit playbook.Criterion) bool { return exit.MetAt.IsZero() }) {
		correct.PostponeNewExpiries(s, drafts)
	}
}

// draftCriterionMarks marks an exit condition as met in each correction that has it as a criterion. It has
// the same number there, because a correction starts with the run's conditions, and criteria are never removed.
func draftCriterionMarks(s *state.State, r *playbook.Run, met playbook.Event) (drafts []core.Draft) {
	for _, id := range r.Corrections() {
		k := s.Correction(id)
		if met.Criterion > len(k.Criteria) {
			continue
		}
		if criterion := k.Criteria[met.Criterion-1]; criterion.Run == r.ID && criterion.MetAt.IsZero() {
			mark := entry.CriterionMarkBody{ID: id, Criterion: met.Criterion, Evidence: met.Note}
			drafts = append(drafts, core.Draft{Kind: entry.TypeCriterionMarked, Body: mark})
		}
	}
	return drafts
}
