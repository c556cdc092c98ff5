package registry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// noteReport stores what a gateway says about an entry. If gateways derive different names from the entry's ID, that of
// the newer release counts.
func (n *ModelNames) noteReport(m *order.ModelNames) {
	n.reported[m.Name] = append(n.reported[m.Name], m)
	if i := slices.IndexFunc(n.reported[m.Name], hasFormerName); i >= 0 {
		info := n.Models[m.Name]
		info.SameAs = n.reported[m.Name][i].SameAs
		n.Models[m.Name] = info
	}
}

func hasFormerName(m *order.ModelNames) bool { return m.Former != nil }

// addFormerNames keeps the names that an earlier release derived usable in commands and playbooks.
func (n *ModelNames) addFormerNames() {
	for _, entry := range slices.Sorted(maps.Keys(n.reported)) {
		for _, m := range n.reported[entry] {
			if m.Former == nil {
				continue
			}
			if _, hasEntry := n.Models[m.Former.Model]; !hasEntry {
				n.sold[m.Former.Model] = true
				n.know(m.Former.Model, cmp.Or(m.Former.Version, m.Former.BaseVersion))
			}
		}
	}
}

// addSoldModels makes each model that only a same_as names known to corrections, with the versions of its sellers.
func (n *ModelNames) addSoldModels() {
	for _, name := range slices.Sorted(maps.Keys(n.Models)) {
		model := n.Models[name].SameAs
		if _, hasEntry := n.Models[model]; model == "" || hasEntry {
			continue
		}
		n.sold[model] = true
		rename := func(version string) string {
			if version == correction.Latest(name) {
				return correction.Latest(model)
			}
			return version
		}
		for _, current := range n.known[name].Current {
			n.know(model, rename(current), slicesx.Map(n.known[name].All, rename)...)
		}
	}
}

// indexSellers fills n.sellers from the finished catalog.
func (n *ModelNames) indexSellers() {
	n.sellers = effect.NewSellerNames(slicesx.Map(n.Catalog.Sorted(), func(e *effect.Model) order.ModelNames {
		m := n.Models[e.Name]
		return order.ModelNames{Name: m.Name, Current: e.Version, Base: m.Base, SameAs: m.SameAs, Aliases: m.Aliases, Former: e.Former,
			BaseVersion: n.findBaseVersion(m.Name)}
	}))
	for _, entry := range slices.Sorted(maps.Keys(n.reported)) {
		sameAs := n.Models[entry].SameAs
		differs := func(m *order.ModelNames) bool { return m.SameAs != sameAs }
		if sameAs != "" && slices.ContainsFunc(n.reported[entry], differs) {
			n.sellers.Dispute(sameAs, entry)
		}
	}
}

// findBaseVersion returns the version of its model that gateways report for an entry, or "" if it is no seller's entry.
func (n *ModelNames) findBaseVersion(entry string) (version string) {
	for _, m := range n.reported[entry] {
		version = cmp.Or(version, m.BaseVersion)
	}
	return version
}

// linkSameModels shows in the list of models which entries the catalog has linked, and the fallbacks that it has settled.
func (n *ModelNames) linkSameModels() {
	for name, m := range n.Models {
		if m.Fallback = n.Catalog[name].Fallback; len(n.Catalog[name].Sources) > 0 {
			stop := correction.Correction{Kind: correction.Stop, Scope: correction.Scope{Models: []string{name}}}
			for _, other := range n.widenStop(&stop) {
				m.StoppedWith = append(m.StoppedWith, other.Name)
			}
		}
		n.Models[name] = m
	}
}

// widenStop adds the other names of a stop's models to its scope, and returns those that it added.
func (n *ModelNames) widenStop(cor *correction.Correction) (added []api.NamedModel) {
	wider := n.Catalog.WidenStop(cor)
	if wider == cor {
		return nil
	}
	before := cor.Scope
	cor.Scope = wider.Scope
	for _, o := range n.Catalog.OtherNames(cor) {
		name := o.Model.Name
		isNew := !slices.Contains(before.Models, name) && slices.Contains(cor.Scope.Models, name) || len(before.Models) == 0
		if !o.Current {
			name = o.Model.Version
		}
		if isNew && o.InScope && !effect.ExceptsEntry(cor, o.Model.Name) && !slices.ContainsFunc(added, func(a api.NamedModel) bool { return a.Name == name }) {
			added = append(added, api.NamedModel{Name: name, Model: o.Of.Name, Linked: true})
		}
	}
	return added
}

// checkOwnFallback returns an error if a correction's fallback is another name for a model that it restricts.
// Only a failover can use another account.
func (n *ModelNames) checkOwnFallback(cor *correction.Correction) error {
	if cor.Fallback == "" || cor.Params.Pin != "" {
		return nil
	}
	for _, o := range n.Catalog.OtherNames(cor) {
		if cor.CoversOnlyNamedEntries() && o.Of.HasOtherAccount(cor.Fallback) {
			continue
		}
		if o.Current && o.Model.Name == cor.Fallback {
			return api.BadField("fallback", fmt.Sprintf("%s cannot be the fallback for %s, because both names lead to the same model on the same server. Choose another model, or none.",
				cor.Fallback, o.Of.Name))
		}
	}
	return nil
}

// namesOnlyEntries reports whether a scope selects its models by the names and versions of entries. A scope that names
// a model without an entry or an unlisted fine-tune would match nothing with Scope.OnlyNamed. find returns what a name
// means.
func (n *ModelNames) namesOnlyEntries(scope correction.Scope, find func(name string) []correction.ModelName) bool {
	named := correction.Correction{Scope: scope}
	named.NameModels(find, n.aliases)
	n.nameVersions(&named)
	var versions []string
	for _, name := range named.Scope.Models {
		entry := n.Catalog[name]
		if entry == nil {
			return false
		}
		versions = slices.Concat(versions, entry.Versions, []string{entry.Version})
	}
	isUnlisted := func(version string) bool { return !slices.Contains(versions, version) }
	return len(scope.Models) > 0 && !slices.ContainsFunc(named.Scope.Versions, isUnlisted) && !effect.AsksAboutModel(named.Scope.When)
}

// ListReports returns what each gateway says about an entry. The result must not be changed.
func (n *ModelNames) ListReports(entry string) []*order.ModelNames { return n.reported[entry] }

// keepOrigins puts a provider's name back into a scope, if it was replaced by one of several entries that serve it.
func (n *ModelNames) keepOrigins(cor *correction.Correction, typed []string, find func(string) []correction.ModelName) {
	if cor.Params.Pin != "" || cor.IsFailover() {
		return
	}
	for _, name := range typed {
		means := find(name)
		if len(means) == 1 && means[0].Version == "" && n.Catalog.IsOrigin(name, means[0].Model) {
			cor.Scope.Models = slicesx.AppendUnique(slices.Clip(cor.Scope.Models), name)
		}
	}
}

// listCoveredByOrigin names the entries that a correction covers now, although its scope does not list them.
func (n *ModelNames) listCoveredByOrigin(cor *correction.Correction) (covered []api.NamedModel) {
	for _, m := range n.Catalog.ListCoveredByOrigin(cor) {
		origins := m.Origins.Find(m.Base, m.Derivative).Current
		if len(origins) == 0 {
			continue
		}
		inScope := slices.IndexFunc(origins, func(o correction.Origin) bool { return slices.Contains(cor.Scope.Models, o.Model) })
		origin := origins[max(inScope, 0)]
		covered = append(covered, api.NamedModel{Name: m.Name, Model: origin.Model, Version: origin.Version, Linked: true})
	}
	return covered
}
