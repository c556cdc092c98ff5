package registry

import (
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/plan"
)

// isAbsentModel reports whether a name that no gateway lists is a model all the same: it is in the plan, or was served
// recently. Its only gateway may be being replaced, so corrections can name it. The caller must not hold mu for writing.
func (c *Service) isAbsentModel(name string) (absent bool) {
	c.View(func(s *state.State) {
		absent = s.Fleet.WasServed(name, c.Cfg.Now()) || isInPlan(core.Planned(s), name)
	})
	return absent
}

// isInPlan reports whether a plan has a model or a derived model with this name. Aliases do not count, because only a
// gateway knows what they refer to.
func isInPlan(p *plan.Plan, name string) bool {
	if p == nil {
		return false
	}
	isDerived := func(d plan.Derivative) bool { return d.Name == name && d.Kind != "alias" }
	return slices.ContainsFunc(p.Models, func(m plan.Model) bool { return m.Name == name || slices.ContainsFunc(m.Derivatives, isDerived) })
}

// WarnOfAbsentModels returns a warning if no gateway serves some of the models in a correction's scope.
func (c *Service) WarnOfAbsentModels(models []string) []api.Warning {
	names := c.ModelNames()
	var absent []string
	for _, name := range models {
		if _, served, _ := names.Find(name); !served && len(names.Models) > 0 {
			absent = append(absent, name)
		}
	}
	if absent == nil {
		return nil
	}
	detail := "No gateway serves " + words.Few(absent, 3) + " at the moment. A gateway that starts to serve it enforces this correction from its first request."
	return []api.Warning{{Code: "model_not_served", Field: "scope.models", Detail: detail}}
}
