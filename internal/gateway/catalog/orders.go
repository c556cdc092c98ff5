package catalog

import (
	"maps"
	"slices"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file reads the names of models in corrections.

// interpret returns what a name that leads to m stands for in a correction. A version or a fine-tune counts as a version
// of its model.
func (k *Catalog) interpret(name string, m *Model) correction.ModelName {
	if name == m.Name || name != m.Version && m == k.ByName[m.Name] {
		return correction.ModelName{Model: m.Name}
	}
	return correction.ModelName{Model: m.CountsAs, Version: m.Version, Tuned: m.isTuned}
}

// listMeanings returns what a name stands for in a correction, in the same way as for a request. It returns nil if the
// name is no model of this gateway.
func (k *Catalog) listMeanings(name string) []correction.ModelName {
	if sold, ok := k.findSold(name); ok && !k.HasName(name) {
		return k.sellers.sold[sold.Model].Means(sold)
	}
	m := k.Resolve(name)
	if m == nil {
		return nil
	}
	return m.known.Means(k.interpret(name, m))
}

func (k *Catalog) listAliases(name string) []string {
	if m := k.ByName[name]; m != nil {
		return m.Aliases
	}
	return nil
}

// addVersionNames adds to the versions in a scope the names that the same versions have here. A date alone belongs to
// the scope's models, or to any model if it names none.
func (k *Catalog) addVersionNames(s *correction.Scope) {
	models := s.Models
	if len(models) == 0 {
		models = slices.Sorted(maps.Keys(k.ByName))
	}
	for _, version := range s.Versions {
		names := []string{version}
		for _, model := range models {
			names = append(names, model+"-"+version)
		}
		for _, name := range names {
			if !k.isSold(name) && !k.knows(name) {
				continue
			}
			for _, meaning := range k.listMeanings(name) {
				if meaning.Version != "" && !slices.Contains(s.Versions, meaning.Version) {
					s.Versions = append(slices.Clip(s.Versions), meaning.Version)
				}
			}
		}
	}
}

// IsReachedBy reports whether a name in a correction's scope leads to one of the models.
func (k *Catalog) IsReachedBy(c *correction.Correction, name string) bool {
	isFormer := slices.ContainsFunc(k.Models, func(m *Model) bool { return m.former != nil && m.former.Model == name })
	return k.knows(name) || k.isSold(name) || isFormer || len(k.sellers.names.FindSpellings(c, name)) > 0
}

// WidenStops returns a state whose stops also name the other entries of their models at this gateway. The control plane
// has added those that it knew, but a stop can be older than an entry or than this gateway.
func (k *Catalog) WidenStops(s *order.State) *order.State {
	hasSources := func(m *Model) bool { return len(k.Evaluated[m.Name].Sources) > 0 }
	if !slices.ContainsFunc(k.Models, hasSources) {
		return s
	}
	widened := *s
	widened.Corrections = slicesx.Map(s.Corrections, k.widenStop)
	return &widened
}

// widenStop returns a stop that also has the other names of its models and versions at this gateway.
func (k *Catalog) widenStop(c *correction.Correction) *correction.Correction {
	return k.Evaluated.WidenStop(k.coverUnlabeled(c))
}

// ResolveEmergency returns an emergency order with the models that its names stand for at this gateway. The control
// plane, which does this for other orders, has not seen it.
func (k *Catalog) ResolveEmergency(e order.Emergency) order.Emergency {
	e.Corrections = correction.DropDoubles(e.Corrections)
	for i := range e.Corrections {
		c := &e.Corrections[i]
		k.sellers.names.NameModels(c, k.listMeanings, k.listAliases)
		k.addVersionNames(&c.Scope)
		*c = *k.widenStop(c)
	}
	return e
}

// Emergencies remembers which models the names in emergency orders stood for when each order arrived, so that a reload
// does not change what it applies to. The zero value is empty. It is not safe for concurrent use.
type Emergencies struct {
	byID map[string]order.Emergency
}

// Resolve returns all active emergency orders with their models. It resolves new ones with k, and forgets the others.
func (e *Emergencies) Resolve(k *Catalog, active []order.Emergency) []order.Emergency {
	all := make([]order.Emergency, len(active))
	byID := make(map[string]order.Emergency, len(active))
	for i, signed := range active {
		resolved, isKnown := e.byID[signed.ID]
		if !isKnown {
			resolved = k.ResolveEmergency(signed)
		}
		all[i] = resolved
		byID[signed.ID] = resolved
	}
	e.byID = byID
	return all
}

// ListCallerCorrections returns the IDs of the corrections on callers that apply to a request, on any model if it names
// none. It overwrites the request's model.
func (k *Catalog) ListCallerCorrections(policy *correction.Policy, q *correction.Request, now correction.Span) (ids []string) {
	asked := q.Model
	var v correction.Verdict
	for _, m := range k.Models {
		if asked != "" && m.CountsAs != asked {
			continue
		}
		m.Describe(q)
		policy.Decide(q, now, &v)
		for _, r := range slices.Concat(v.Refused, v.Limits, v.Clamps, v.Guards, v.Filters, v.Pins, v.Instructions, v.Sessions) {
			if r.Correction.Scope.NamesCallers() {
				ids = slicesx.AppendUnique(ids, r.Correction.ID)
			}
		}
	}
	return ids
}
