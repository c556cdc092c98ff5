package failovers

import (
	"cmp"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/timex"
)

// automaticFailoverProof is how long the gateways' own failover must have worked before it ends a problem, and how
// long it must have been missing before the problem returns.
const automaticFailoverProof = time.Minute

// ObserveOutage returns what the callers of a model with an open outage get. since is when the episode of its problem
// began. The caller holds mu.
func (c *Service) ObserveOutage(s *state.State, record outage.Record, since time.Time) triage.Observation {
	activity := c.fleet.Results().ReadActivity(record.Model, record.Figures.From)
	automatic := c.fleet.Results().JudgeMoved(sums.Automatically(record.Model), record.Figures.From)
	seen := triage.Observation{LastActive: timex.Later(activity.LastRequest, automatic.LastAt)}
	stop := c.fleet.FindStop(s, nil, record.Model)
	isAvoided := s.Failovers.Open[record.Model].Model != ""
	switch {
	case stop != nil:
		c.observeStop(&seen, record.Model, stop)
	case record.FallbackFails:
		if automatic.IsFailing {
			seen.FailedAt = automatic.LastAt
		}
	case !isAvoided && activity.LastFailure.Sub(automatic.LastAt) > automaticFailoverProof:
		if !c.isUntested(record.Model) {
			seen.FailedAt = activity.LastFailure
		}
	case servesCallers(&automatic) && automatic.LastAt.Sub(since) >= automaticFailoverProof:
		if isAvoided || c.fleet.Results().IsRescued(record.Model, record.Figures.From) {
			seen.End = triage.EndServed
		}
	}
	return seen
}

// observeStop adds what a stop or a failover does for the callers of a failing model.
func (c *Service) observeStop(seen *triage.Observation, model string, stop *state.Record) {
	seen.By = stop.CreatedBy
	seen.Correction = stop.ID
	seen.AppliedAt = stop.Created()
	moved := c.fleet.JudgeFailover(stop)
	seen.LastActive = timex.Later(seen.LastActive, moved.LastAt)
	isServed := servesCallers(&moved)
	if !stop.IsFailover() { // Gateways report the results of moved requests only for failovers.
		fallback := c.fleet.Results().ReadActivity(cmp.Or(stop.Fallback, c.registry.ModelNamesLocked().Models[model].Fallback), seen.AppliedAt)
		isServed = fallback.LastRequest.After(seen.AppliedAt) && fallback.LastFailure.Before(seen.AppliedAt)
	}
	switch {
	case moved.IsFailing:
		seen.FailedAt = moved.LastAt
	case isServed && c.fleet.IsEnforcedEverywhere(stop):
		seen.End = triage.EndServed
	}
}

// servesCallers reports whether nearly all of the latest moved requests succeeded. A fallback that fails about half of
// them would otherwise end and begin a problem over and over.
func servesCallers(moved *sums.Moved) bool {
	return moved.Latest.Served > 0 && 10*moved.Latest.Served >= 9*moved.Latest.Total()
}
