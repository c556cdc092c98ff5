package registry

import (
	"slices"

	"andon/correction"
	"andon/order"
)

// Evals and pins can use a dated snapshot that is not configured, because the provider knows it by that name. They can
// use no other unlisted name, because it could lead to a model that the configuration does not allow.

// IsDatedSnapshot reports whether a name is one of an entry's names followed by a date.
func (n *ModelNames) IsDatedSnapshot(entry, name string) bool {
	isOwnName := func(other string) (isListed, isDerivative bool) {
		return other == entry || slices.Contains(n.aliases(entry), other), false
	}
	found, _ := correction.FindModel(name, isOwnName)
	_, isOwn := n.FindSnapshot(entry, name)
	return isOwn && found.Version == name
}

// CanSelectSnapshot reports whether a name is a dated snapshot of an entry that is not configured, and whether the
// entry's provider takes such names.
func (n *ModelNames) CanSelectSnapshot(entry, name string) bool {
	version, _ := n.FindSnapshot(entry, name)
	if version != name || !n.IsDatedSnapshot(entry, name) {
		return false
	}
	_, hasOwnEntry := n.Models[name]
	_, isConfigured := n.Catalog.Pinned(n.Catalog[entry], name)
	return !hasOwnEntry && !isConfigured && !n.isOnAzure(entry) && n.Models[entry].SameAs == ""
}

// isOnAzure reports whether some gateway sends an entry's requests to Azure.
func (n *ModelNames) isOnAzure(entry string) bool {
	return slices.ContainsFunc(n.reported[entry], func(m *order.ModelNames) bool { return m.OnAzure })
}

// ExplainConfiguring returns a clause that says why a version needs the configuration, and ends with the YAML to add.
func (n *ModelNames) ExplainConfiguring(entry, version string) string {
	add := "add this to model " + entry + " in the gateways' configuration, and reload them: versions: [{version: " + version
	_, hasOwnEntry := n.Models[version]
	switch {
	case hasOwnEntry:
		return "the configuration lists " + version + " as a model of its own, so it is not a version of " + entry + ". Name another version"
	case n.isOnAzure(entry):
		return "Azure serves one version per deployment, so a name cannot select " + version + ". Deploy that version in Azure, " + add + ", upstream_model: DEPLOYMENT}]"
	case n.Models[entry].SameAs != "":
		return "the provider of " + entry + " has its own IDs for versions, so " + add + ", upstream_model: ID}]"
	case n.CanSelectSnapshot(entry, version):
		return "to use " + version + " anyway, " + add + "}]"
	}
	return "the version " + version + " is neither configured nor a dated snapshot of " + entry + ". If the provider has it, " + add + "}]"
}

// CanRequest reports whether a gateway can send an eval's request to a version of a model. The version is "" for a
// model without one. The caller holds the core's lock.
func (c *Service) CanRequest(p *Point, model, version string) bool {
	isCurrent := func(m order.ModelNames) bool { return m.Name == model && m.Current == version }
	if slices.Contains(p.Versions[model], version) || slices.ContainsFunc(p.Names(), isCurrent) {
		return true
	}
	return slices.Contains(p.Models, model) && c.ModelNamesLocked().CanSelectSnapshot(model, version)
}

// NeedsConfiguring reports whether connected gateways serve a model, but none of them can request one of its versions.
// The caller holds the core's lock.
func (c *Service) NeedsConfiguring(model, version string) bool {
	isServed := false
	for _, p := range c.Live() {
		if version == "" || c.CanRequest(p, model, version) {
			return false
		}
		isServed = isServed || !p.Seen.IsZero() && slices.Contains(p.Models, model)
	}
	return isServed
}
