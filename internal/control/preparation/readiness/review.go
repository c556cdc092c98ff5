package readiness

import (
	"cmp"
	"maps"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/plan"
)

// servedModels returns the models that are served now, by name. The caller must not hold mu.
func (c *Service) servedModels() map[string]entry.ServedModel {
	models := c.registry.Models()
	return core.Read(c.Core, func(*state.State) map[string]entry.ServedModel {
		versions := c.registry.CurrentVersions()
		served := map[string]entry.ServedModel{}
		for name, m := range models {
			if len(versions[name]) == 0 && m.Version != "" {
				versions[name] = []string{m.Version}
			}
			served[name] = entry.ServedModel{Versions: versions[name], Upstream: m.Upstream}
		}
		return served
	})
}

// reviewDue returns the changes to models that make the review of the active plan due. The caller must not hold mu.
func (c *Service) reviewDue() []plan.ModelChange {
	served := c.servedModels()
	return core.Read(c.Core, func(s *state.State) []plan.ModelChange {
		return modelChanges(s.Plan.Current, s.Plan.Served, served)
	})
}

// modelChanges compares the models that are served now with those that were served when p was applied. If the
// version of a model was not known then, the versions that p lists are used instead. then is nil for a plan that an
// earlier release applied.
func modelChanges(p *plan.Plan, then, now map[string]entry.ServedModel) (changes []plan.ModelChange) {
	if p == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		is, planned := now[name], p.Model(name)
		was, wasServed := then[name]
		if len(was.Versions) == 0 && planned != nil && planned.Name == name {
			was.Versions = planned.Versions
		}
		added := slicesx.Filter(is.Versions, func(v string) bool { return !slices.Contains(was.Versions, v) })
		text := ""
		switch {
		case !wasServed && planned == nil && then != nil:
			text = "the new model " + name + " is served"
		case len(added) > 0 && (wasServed || len(was.Versions) > 0):
			text = name + " has changed to version " + added[0]
		case was.Upstream != "" && cmp.Or(is.Upstream, was.Upstream) != was.Upstream:
			text = name + " has moved to the upstream " + is.Upstream
		default:
			continue
		}
		changes = append(changes, plan.ModelChange{Model: name, Text: text})
	}
	return changes
}
