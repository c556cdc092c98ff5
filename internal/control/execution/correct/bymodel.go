package correct

import (
	"cmp"
	"maps"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func (c *Service) modelRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListRestrictedModels, c.listRestrictedModels),
	}
}

// listRestrictedModels says for each model how many corrections restrict it, and lists the first of them.
func (c *Service) listRestrictedModels(cl *core.Call) (api.RestrictedModels, error) {
	q := cl.Query()
	limit := q.Number("limit", 10)
	models := c.registry.Models()
	catalog := c.registry.Catalog()
	list := api.RestrictedModels{Models: []api.RestrictedModel{}}
	c.Update(func(s *state.State) { // a view may complete a measurement
		early := c.EarliestNow()
		effect := c.fleet.Tally(s, c.Cfg.Now())
		var enforced []*state.Record
		for _, r := range slices.Backward(c.Unended(s)) {
			if r.Status(early).EnforcedOrSuspended() {
				enforced = append(enforced, r)
			}
		}
		slices.SortStableFunc(enforced, func(a, b *state.Record) int { return cmp.Compare(stopsFirst(a), stopsFirst(b)) })
		scopes := slicesx.Map(enforced, func(r *state.Record) []string { return catalog.WidenStop(&r.Correction).Scope.Models })
		for _, name := range slices.Sorted(maps.Keys(models)) {
			if q.Has("model") && q.Get("model") != name {
				continue
			}
			m := api.RestrictedModel{Model: name}
			names := []string{name, cmp.Or(models[name].Base, models[name].SameAs, name)}
			if former := catalog.Model(name).Former; former != nil {
				names = append(names, former.Model)
			}
			for i, r := range enforced {
				if named := scopes[i]; len(named) > 0 && !slicesx.Overlap(named, names) {
					continue
				}
				if r.CoversOnlyNamedEntries() && !slices.Contains(r.Scope.Models, name) {
					continue
				}
				m.Total++
				if m.Total <= limit {
					m.Corrections = append(m.Corrections, c.fleet.ViewWith(s, cl.Op, r, effect))
				}
			}
			if m.Total > 0 {
				list.Models = append(list.Models, m)
			}
		}
	})
	return list, nil
}

// stopsFirst ranks a correction: stops, then others that name their models, then the rest.
func stopsFirst(r *state.Record) int {
	switch {
	case r.Kind == correction.Stop:
		return 0
	case len(r.Scope.Models) > 0:
		return 1
	}
	return 2
}
