package correct

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// WarnOfLiftedVersions warns of the faulty versions that callers can get once some stops, pins or other corrections of
// their model are lifted, and of the callers who then get no version at all. The caller holds no lock.
func (c *Service) WarnOfLiftedVersions(op *state.Operator, lifted []string) (warnings []api.Warning) {
	if len(lifted) == 0 {
		return nil
	}
	c.View(func(s *state.State) {
		kept := c.listKeptStops(s, lifted)
		for _, stop := range kept {
			warnings = append(warnings, describeKeptStop(&stop))
		}
		for _, v := range c.fleet.ListExposed(s, op, lifted) {
			keepsModel := func(stop correction.Correction) bool { return slices.Contains(stop.Scope.Models, v.Model) }
			restrictsModel := func(id string) bool {
				r := s.Correction(id)
				return r != nil && (slices.Contains(r.Scope.Models, v.Model) || len(r.Scope.Models) == 0 && r.Kind == correction.Stop)
			}
			if v.Route == api.ExposedByException || slices.ContainsFunc(kept, keepsModel) || !slices.ContainsFunc(lifted, restrictsModel) {
				continue
			}
			detail := "After this lift: " + v.Says
			if v.Action != nil {
				detail += " To prevent that: " + v.Action.Command()
			}
			warnings = append(warnings, api.Warning{Code: "untested_model", Detail: detail})
		}
		warnings = append(warnings, c.warnOfCoveredNames(s, op, lifted)...)
	})
	return warnings
}

// warnOfCoveredNames warns of the stops that refuse a model's callers again without its pin. The caller holds mu.
func (c *Service) warnOfCoveredNames(s *state.State, op *state.Operator, lifted []string) (warnings []api.Warning) {
	now := c.EarliestNow()
	models := c.registry.ModelNamesLocked().Catalog
	isLifted := func(r *state.Record) bool { return slices.Contains(lifted, r.ID) }
	remainingPins := slices.DeleteFunc(s.ListPinsOfAll(nil, now), isLifted)
	for _, stop := range c.Unended(s) {
		if len(stop.Covers) == 0 || isLifted(stop) || s.HiddenFrom(op, stop.ID) {
			continue
		}
		hasKeptServing := func(id string) bool {
			pin := s.Correction(id)
			return pin != nil && models.Undoes(&pin.Correction, &stop.Correction)
		}
		refused := slicesx.Filter(stop.ListCoveredModels(), func(model string) bool { return remainingPins.Find(model) == nil })
		pinIndex := slices.IndexFunc(lifted, hasKeptServing)
		if len(refused) == 0 || pinIndex < 0 {
			continue
		}
		warning := api.Warning{Code: api.WarningNameCovered}
		effect := "refuses requests for " + words.And(refused)
		if stop.Fallback != correction.NoFallback {
			effect += " or sends them to a fallback model"
		}
		warning.Detail = "Without the pin, " + stop.ID + " " + effect + ", even if the provider now answers them with another version. "
		if s.Correction(lifted[pinIndex]).EndRecorded() {
			warning.Detail += "To serve them, apply the pin again."
		} else {
			warning.Detail += "To serve them, first apply the same stop again, and then lift " + stop.ID + " together with the pin."
			warning.Action = c.fleet.SuggestReplacing(s, op, stop, lifted)
		}
		warnings = append(warnings, warning)
	}
	return warnings
}
