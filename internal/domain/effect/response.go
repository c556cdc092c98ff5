package effect

import (
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// ActsOnResponses reports whether a correction also applies to the model that a response names. That is true of a stop
// at L2 or above. A failover is about one deployment's health, so the model's name means nothing to it.
func ActsOnResponses(c *correction.Correction) bool {
	return c.Kind == correction.Stop && c.Level() >= 2 && !c.IsFailover()
}

// WithholdsFromAll reports whether stops keep every caller from a response that stands for some models.
func (s *Snapshot) WithholdsFromAll(responders []Model) bool {
	stops := Snapshot{Models: s.Models, Active: slicesx.Filter(s.Active, func(a Active) bool { return ActsOnResponses(a.Correction) })}
	if len(responders) == 0 || len(stops.Active) == 0 {
		return false
	}
	offers := stops.ListOffers(responders...)
	return slices.ContainsFunc(responders, func(m Model) bool {
		return !slices.ContainsFunc(offers, func(o Offer) bool { return !o.IsFallback && o.Asked.Name == m.Name && o.Asked.Version == m.Version })
	})
}

// WithdrawsModels reports whether a correction takes models or versions away from their callers. A failover does not,
// because nothing is wrong with the model, and neither does the stop of an agent or of certain callers.
func WithdrawsModels(c *correction.Correction) bool {
	return ActsOnResponses(c) && len(c.Scope.Models) > 0 && c.SelectsOnlyModels() && c.Mode != correction.Shadow
}
