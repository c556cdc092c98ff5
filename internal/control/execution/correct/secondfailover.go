package correct

import (
	"errors"
	"fmt"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// replaceFailovers makes a new failover end the earlier ones of the same callers, with the stops of their dependent
// systems. asked is the new failover before those systems were exempted from it.
//
// That needs only the approvals of a failover, because the callers stay away from the model. If they could return
// sooner, the operator must be allowed to lift the earlier failover alone.
func (c *Service) replaceFailovers(s *state.State, op *state.Operator, asked *correction.Correction, made *entry.CreatedBody) error {
	models := c.registry.Catalog()
	now := c.EarliestNow()
	for _, old := range preview.ListEarlierFailovers(models, s, asked, now) {
		if s.HiddenFrom(op, old.ID) {
			return api.NewProblem("forbidden", "You may not see all of correction "+old.ID+", so you cannot replace it. Ask the operator who applied it.")
		}
		if loosening := describeLoosening(models, s, old, asked, made, now); loosening != "" {
			if old.Fallback == asked.Fallback {
				continue // Both can stay, because the callers get the same.
			}
			if err := c.requireLift(s, op, old, loosening); err != nil {
				return err
			}
		}
		for _, dependent := range MadeWith(s, old, now) {
			made.Replaces = append(made.Replaces, dependent.ID)
		}
		made.Replaces = append(made.Replaces, old.ID)
	}
	return nil
}

// describeLoosening returns a clause that says how a replacement could let callers return sooner, or "" if it cannot.
func describeLoosening(models effect.Catalog, s *state.State, old *state.Record, next *correction.Correction, made *entry.CreatedBody, now time.Time) string {
	for _, stop := range append(MadeWith(s, old, now), old) {
		if !next.ExpiresAt.IsZero() && (stop.ExpiresAt.IsZero() || next.ExpiresAt.Before(stop.ExpiresAt)) {
			return "expires sooner"
		}
	}
	nextLapses := made.Ratification != nil && made.Ratification.Then == authority.Lapse
	oldLapses := old.Ratification.Pending() && fleet.Lapses(s, old)
	switch {
	case nextLapses && !oldLapses:
		return "ends unless it is confirmed"
	case s.IsHeldByCriteria(old):
		return "lacks its binding criteria"
	case !models.AffectedBy(new(preview.WithDependants(s, old, now))).IsWithin(next):
		return "covers fewer of the model's entries"
	}
	return ""
}

// requireLift returns an error unless an operator may lift a failover without anyone's approval.
func (c *Service) requireLift(s *state.State, op *state.Operator, old *state.Record, loosening string) error {
	err := op.MayCall(ops.LiftCorrection.Spec)
	if err == nil {
		_, err = c.DraftLift(s, op, old.ID, "")
	}
	if problem, ok := errors.AsType[*api.Problem](err); ok {
		explained := *problem
		explained.Detail = "Replacing failover " + old.ID + " counts as a lift, because the new failover " + loosening + ". " + problem.Detail
		return &explained
	}
	return err
}

// findIncidentOfEarlierFailover returns the incident of a failover that a new one replaces, if the operator can add
// corrections to it. Otherwise it returns "".
func (c *Service) findIncidentOfEarlierFailover(s *state.State, op *state.Operator, next *correction.Correction) string {
	for _, old := range preview.ListEarlierFailovers(c.registry.Catalog(), s, next, c.EarliestNow()) {
		if old.Incident != "" && CheckIncident(s, op, new(old.Correction)) == nil {
			return old.Incident
		}
	}
	return ""
}

// warnOfEarlierFailovers says which failovers a previewed one would replace.
func warnOfEarlierFailovers(models effect.Catalog, s *state.State, next *correction.Correction, now time.Time) (warnings []api.Warning) {
	for _, old := range preview.ListEarlierFailovers(models, s, next, now) {
		code := "replaced"
		if old.Fallback == next.Fallback {
			code = "duplicate"
			if describeLoosening(models, s, old, next, new(entry.CreatedBody), now) != "" {
				continue
			}
		}
		detail := fmt.Sprintf("%s has already failed over %s (%s). This failover would replace that one.", s.NameOf(old.CreatedBy), words.And(next.Scope.Models), old.ID)
		warnings = append(warnings, api.Warning{Code: code, Detail: detail})
	}
	return warnings
}
