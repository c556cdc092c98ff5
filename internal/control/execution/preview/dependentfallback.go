package preview

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// A stop at L4 has no exceptions, so it applies to its dependent systems beside their own stops. It still does after it
// is lowered. A request gets no fallback unless every stop permits one, so the main stop can deny a system its fallback.

// OverlapsDependent reports whether a main stop also applies to the callers of a dependent system's own stop.
func OverlapsDependent(main, own *correction.Correction) bool {
	return slices.ContainsFunc(own.Scope.Orgs, func(org string) bool { return !effect.ExceptsOrg(main.Except, org) })
}

// ListModelsWithoutFallback returns the models for which a main stop denies a dependent system the fallback of its own stop.
func ListModelsWithoutFallback(models effect.Catalog, main, own *correction.Correction) []string {
	if !OverlapsDependent(main, own) {
		return nil
	}
	return slicesx.Filter(own.Scope.Models, func(name string) bool {
		_, hasFallback := models.FirstFallback(name, main)
		isReported := models.Model(name).API != "" // Otherwise the model's own fallback is unknown.
		return !hasFallback && (isReported || main.Fallback == correction.NoFallback)
	})
}

// explainDeniedFallback says why a main stop denies a dependent system its fallback. It returns "" if it does not.
func explainDeniedFallback(models effect.Catalog, main, own *correction.Correction) string {
	refused := ListModelsWithoutFallback(models, main, own)
	if len(refused) == 0 {
		return ""
	}
	why := "its requests for " + words.And(refused) + " are refused, because the main stop does not exempt it"
	if main.Fallback == correction.NoFallback {
		return why + " and permits no fallback"
	}
	return why + ", and neither that stop nor the gateways' configuration names a fallback"
}

// ForecastHoldDown is HoldDown for showing to people. It promises no fallback that the main stop denies.
func ForecastHoldDown(models effect.Catalog, s *state.State, cor *correction.Correction) []api.HeldDependant {
	held := HoldDown(s, cor)
	main := cor
	if applied := s.Correction(cor.ID); applied != nil && len(applied.Held) > 0 {
		main = &applied.Correction
	} else if cor.Level() < 4 { // The stop will exempt its dependent systems.
		return held
	}
	for i := range held {
		h := &held[i]
		own := NarrowToDependent(s, *cor, h)
		if why := explainDeniedFallback(models, main, &own); why != "" && h.Model != "" {
			h.Model = ""
			h.Why = why
		}
	}
	return held
}

// findDeniedFallback is explainDeniedFallback for any stored correction.
func findDeniedFallback(models effect.Catalog, s *state.State, r *state.Record, now time.Time) string {
	if r.With == "" {
		return ""
	}
	main := s.Correction(r.With)
	if main == nil || main.Status(now).Ended() {
		return ""
	}
	return explainDeniedFallback(models, &main.Correction, &r.Correction)
}

// WarnOfDeniedFallback warns if a dependent system's stop names a fallback that its main stop denies. The caller must
// not hold mu.
func (c *Service) WarnOfDeniedFallback(id string) (warnings []api.Warning) {
	models := c.registry.Catalog()
	c.View(func(s *state.State) {
		if why := findDeniedFallback(models, s, s.Correction(id), c.EarliestNow()); why != "" {
			warnings = []api.Warning{{Code: "hold_down", Field: "fallback", Detail: "This dependent system gets no fallback: " + why + "."}}
		}
	})
	return warnings
}
