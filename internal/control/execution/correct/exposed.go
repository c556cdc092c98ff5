package correct

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
)

// WarnOfLiftedVersions warns of the faulty versions that callers can get once some stops, pins or other corrections of
// their model are lifted. The caller holds no lock.
func (c *Service) WarnOfLiftedVersions(op *state.Operator, lifted []string) (warnings []api.Warning) {
	if len(lifted) == 0 {
		return nil
	}
	c.View(func(s *state.State) {
		for _, v := range c.fleet.ListExposed(s, op, lifted) {
			restrictsModel := func(id string) bool {
				r := s.Correction(id)
				return r != nil && (slices.Contains(r.Scope.Models, v.Model) || len(r.Scope.Models) == 0 && r.Kind == correction.Stop)
			}
			if v.Route == api.ExposedByException || !slices.ContainsFunc(lifted, restrictsModel) {
				continue
			}
			detail := "After this lift: " + v.Says
			if v.Action != nil {
				detail += " To prevent that: " + v.Action.Command()
			}
			warnings = append(warnings, api.Warning{Code: "untested_model", Detail: detail})
		}
	})
	return warnings
}
