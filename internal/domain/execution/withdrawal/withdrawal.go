// Package withdrawal says how a stop that takes a model out of service gets an incident. Notices to customers, evals and
// a tested restoration all need that incident.
package withdrawal

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

const (
	maxModelsInTitle = 3
	maxModels        = 50             // that an incident can be about
	maxGuessAge      = 24 * time.Hour // of an incident that names nothing, and that a stop may still be meant for
)

// NeedsIncident reports whether a correction is an active withdrawal that belongs to no incident.
func NeedsIncident(c *api.Correction) bool {
	return effect.WithdrawsModels(&c.Correction) && c.Incident == "" && c.CurrentStatus.Phase == api.PhaseEnforced
}

// FindIncident returns the open incident that a withdrawal is probably for, or nil. open has the newest first.
// An incident about the same model comes before a recent one that names nothing and has no correction yet.
func FindIncident(stop *api.Correction, open []api.IncidentRow) *api.IncidentRow {
	var guess *api.IncidentRow
	for i := range open {
		in := &open[i]
		if in.Kind != incident.Real || in.Status == incident.StatusResolved {
			continue
		}
		if slicesx.Overlap(in.Subject.Models, stop.Scope.Models) {
			return in
		}
		isBlank := len(in.Subject.All()) == 0 && in.InForce == 0 && !in.Status.Contained()
		if guess == nil && isBlank && stop.AppliedAt.Sub(in.OpenedAt) < maxGuessAge {
			guess = in
		}
	}
	return guess
}

// DescribeIncident returns the incident to create for a withdrawal. Its title leaves out the stop's reason, because
// a title can reach readers outside the organization.
func DescribeIncident(stop *api.Correction) incident.OpenSpec {
	models := stop.Scope.Models
	title := "Withdrawal of " + words.Few(models, maxModelsInTitle)
	return incident.OpenSpec{
		Title:       words.Clip(title, incident.MaxTitle-len("…")),
		Severity:    incident.Sev2,
		Subject:     incident.Subject{Models: slices.Clone(models[:min(len(models), maxModels)])},
		Corrections: []string{stop.ID},
	}
}

// SuggestNewIncident returns the action that creates the incident of DescribeIncident.
func SuggestNewIncident(stop *api.Correction) *words.Action {
	spec := DescribeIncident(stop)
	action := words.OpenIncident.New().Operand("title", spec.Title).ListFlag("model", spec.Subject.Models...)
	return action.Flag("severity", string(spec.Severity)).Flag("correction", stop.ID)
}
