package effect

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/order"
)

// A configuration can have several entries for one model: they ask the same server for the same name. Such
// entries share a source. A stop of one of them stops all, and none of them is a fallback for another, except in a
// failover to another account (see OtherAccounts).

// Link prepares a catalog for use, once it has all of its models. It forgets the sources that only one entry has,
// and replaces a fallback that is the same deployment by the next one in the chain.
func (c Catalog) Link() {
	owner, shared := map[string]string{}, map[string]bool{}
	for _, m := range c {
		for _, s := range m.Sources {
			shared[s.ID] = shared[s.ID] || cmp.Or(owner[s.ID], m.Name) != m.Name
			owner[s.ID] = m.Name
		}
	}
	for _, m := range c {
		m.Sources = slices.DeleteFunc(slices.Clone(m.Sources), func(s order.ModelSource) bool { return !shared[s.ID] })
	}
	for _, m := range c.Sorted() {
		c.linkAccounts(m)
		m.Fallback = c.skipFallbacks(m, func(name string) bool { return c.isSameModel(m.Name, m.Version, name) && !m.HasOtherAccount(name) })
		if m.OtherAccounts != nil {
			m.OtherAccounts.NextFallback = c.skipFallbacks(m, func(name string) bool { return c.isSameModel(m.Name, m.Version, name) })
		}
	}
}

// skipFallbacks returns the first entry in a model's chain of fallbacks that is not skipped, or "" if there is none.
func (c Catalog) skipFallbacks(m *Model, isSkipped func(name string) bool) string {
	name := m.Fallback
	for range MaxFallbacks + 1 {
		if !isSkipped(name) {
			return name
		}
		name = c[name].Fallback
	}
	return ""
}

// isSameModel reports whether callers of the entry other get the same model as a version of the entry name.
func (c Catalog) isSameModel(name, version, other string) bool {
	m, o := c[name], c[other]
	if m == nil || o == nil {
		return false
	}
	return slices.ContainsFunc(m.Sources, func(s order.ModelSource) bool {
		return cmp.Or(s.Version, m.Version) == version && slices.Contains(o.Sources, order.ModelSource{ID: s.ID})
	})
}

// OtherName is an entry that serves the same model as one in a correction's scope.
type OtherName struct {
	Model   Model // The entry, at the version that is the same model.
	Current bool  // Whether that is the version which the entry's own name stands for.
	Of      Model // The entry in the scope.
	InScope bool  // Whether the scope has Model too.
}

// OtherNames returns the entries that serve the same model as another entry in a correction's scope.
func (c Catalog) OtherNames(cor *correction.Correction) (others []OtherName) {
	var linked []*Model
	for _, m := range c {
		if len(m.Sources) > 0 {
			linked = append(linked, m)
		}
	}
	if linked == nil || !cor.Scope.Has(modelDims) && cor.Scope.When == "" {
		return nil
	}
	split := splitByModel(cor)
	scope, err := NewMatcher(blockOf(split.models), nil)
	if err != nil {
		return nil
	}
	slices.SortFunc(linked, func(a, b *Model) int { return cmp.Compare(a.Name, b.Name) })
	var all []OtherName
	var ids []string
	affected := map[string][]Model{} // By the id of their source.
	for _, m := range linked {
		for _, s := range m.Sources {
			var q correction.Request
			at := m.AtVersion(cmp.Or(s.Version, m.Version))
			at.Describe(&q)
			q.Origins = nil // Only sources link entries here.
			inScope := scope.Applies(&q) != None
			if inScope && (split.modelExcept == nil || !Exempts(split.modelExcept, &q)) {
				affected[s.ID] = append(affected[s.ID], at)
			}
			all, ids = append(all, OtherName{Model: at, Current: s.Version == "", InScope: inScope}), append(ids, s.ID)
		}
	}
	for i, o := range all {
		if at := slices.IndexFunc(affected[ids[i]], func(m Model) bool { return m.Name != o.Model.Name }); at >= 0 {
			o.Of = affected[ids[i]][at]
			others = append(others, o)
		}
	}
	return others
}

// WidenStop returns a stop whose scope also has the other names of its models. It returns cor itself if that is
// not a stop, if it covers only its named entries, or if nothing is missing. Widening a stop twice changes nothing more.
func (c Catalog) WidenStop(cor *correction.Correction) *correction.Correction {
	if cor.Kind != correction.Stop || cor.CoversOnlyNamedEntries() || !cor.Scope.Has(modelDims) {
		return cor
	}
	stop := cor
	for {
		scope := c.withOtherNames(stop)
		if len(scope.Models) == len(stop.Scope.Models) && len(scope.Versions) == len(stop.Scope.Versions) {
			return stop
		}
		wider := *stop
		wider.Scope = scope
		if _, err := NewMatcher(blockOf(scope.Only(modelDims)), nil); err != nil || len(scope.When) > correction.MaxWhenBytes {
			return stop // A scope that is too large would make gateways refuse the whole policy.
		}
		stop = &wider
	}
}

// withOtherNames returns a stop's scope with the entries that share a source with one in it. Entries of which only
// an earlier version is the same model come last, because they need an expression that cannot be extended.
func (c Catalog) withOtherNames(stop *correction.Correction) correction.Scope {
	scope := stop.Scope
	add := func(list *[]string, value string) {
		if len(*list) > 0 && value != "" && !slices.Contains(*list, value) { // An empty list already matches all.
			*list = append(slices.Clip(*list), value)
		}
	}
	var partly []string
	versions := map[string][]correction.ModelName{}
	for _, o := range c.OtherNames(stop) {
		switch m := &o.Model; {
		case o.InScope:
		case o.Current || len(scope.Versions) > 0:
			add(&scope.Models, m.Name)
			add(&scope.Versions, cmp.Or(m.Version, m.BaseVersion))
		case !slices.Contains(scope.Models, m.Name):
			partly = append(partly, m.Name)
			versions[m.Name] = append(versions[m.Name], correction.ModelName{Model: m.Name, Version: m.Version})
		}
	}
	if partly == nil || len(scope.Models) > len(stop.Scope.Models) {
		return scope
	}
	scope.Models = slices.Concat(scope.Models, partly)
	named := correction.Correction{Scope: scope}
	named.NameModels(func(name string) []correction.ModelName { return versions[name] }, func(string) []string { return nil })
	return named.Scope
}
