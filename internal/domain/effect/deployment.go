package effect

import (
	"slices"

	"andon/correction"
)

// Entries that same_as relates are deployments of one model, and so are its accounts at one server. In a failover, one
// can take over from another with the pins of the requests, and can also serve requests that no other model can, such
// as embeddings.

// IsDeploymentOf reports whether two different entries serve the same model. A fine-tune is no deployment of its base
// model.
func (m *Model) IsDeploymentOf(other *Model) bool {
	return m.Name != other.Name && m.Base == other.Base && m.servesBase() && other.servesBase() || m.HasOtherAccount(other.Name)
}

// servesBase reports whether callers get the base model itself, and neither a fine-tune nor an unknown model.
func (m *Model) servesBase() bool { return m.Derivative == "" || m.isResold() }

// FindSameVersion returns the named entry at the version that m has. ok is false unless that entry is another
// deployment of m and has that version. An entry that names no version counts as having the other's current one.
func (c Catalog) FindSameVersion(m *Model, name string) (same Model, ok bool) {
	next := c[name]
	if next == nil || !m.IsDeploymentOf(next) {
		return Model{}, false
	}
	isCurrent := m.Version == c.Model(m.Name).Version
	if next.Version == m.Version || isCurrent && (m.Version == "" || next.Version == "" || m.HasOtherAccount(name)) {
		return *next, true
	}
	return next.AtVersion(m.Version), slices.Contains(next.Versions, m.Version)
}

// findOrigin returns the model that the request has left in its first failover, or else the one that it is at.
func (r *Route) findOrigin() *Model {
	if len(r.Kept) > 0 {
		return &r.Kept[0].Model
	}
	return &r.Model
}

// hasDerivative reports whether another entry is a deployment or a fine-tune of the named one.
func (c Catalog) hasDerivative(name string) bool {
	for _, m := range c {
		if m.Name != name && (m.Base == name || m.BaseVersion == name) {
			return true
		}
	}
	return false
}

// missesNamedEntries reports whether a scope covers only its named entries, and another scope covers none of them.
func (c Catalog) missesNamedEntries(named, other *correction.Scope) bool {
	if !named.OnlyNamed || len(named.Models) == 0 || len(other.Models) == 0 {
		return false
	}
	return !slices.ContainsFunc(named.Models, func(name string) bool {
		return slices.Contains(other.Models, name) || !other.OnlyNamed && slices.Contains(other.Models, c.Model(name).Base)
	})
}

// hasOnlyEntries reports whether the population asks for no other entries than these.
func (p *Population) hasOnlyEntries(entries []string) bool {
	return len(p.scope.Models) > 0 && !slices.ContainsFunc(p.scope.Models, func(name string) bool {
		return !slices.Contains(entries, name) || !p.scope.OnlyNamed && p.models.hasDerivative(name)
	})
}
