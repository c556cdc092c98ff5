package catalog

import (
	"andon/internal/gateway/settings"
	"andon/order"
)

// An entry with a same_as inherits what it leaves out from the entry that it names, so that it can take over that
// entry's requests under the same pins and spend limits.

// inheritVersions gives a deployment without versions those of its model's own entry. That requires both providers to
// use the same name for the model, because they would otherwise name its versions differently too.
func (k *Catalog) inheritVersions(m *Model) {
	original := k.ByName[m.SameAs]
	if original == nil || original == m || original.Base != "" || len(m.Versions) > 0 || m.UpstreamModel != original.UpstreamModel {
		return
	}
	if m.Version == "" && original.Version != "" {
		m.inheritedCurrent = original.Version
		m.Versions = []settings.Version{{Version: original.Version, UpstreamModel: original.versionModel}}
	}
	for _, listed := range original.Versions {
		hasOwnServer := listed.Upstream != "" && listed.Upstream != original.Upstream
		if !hasOwnServer && listed.Version != m.Version && listed.Version != m.inheritedCurrent {
			listed.Upstream = ""
			m.Versions = append(m.Versions, listed)
		}
	}
	for _, listed := range m.Versions {
		m.known.All = append(m.known.All, listed.Version)
	}
}

// findInheritedPrice returns the price that a deployment's version has at its model's own entry, or nil.
func (m *Model) findInheritedPrice() *order.Price {
	original := m.Catalog.ByName[m.resells]
	if original == nil || original.isResold() || m.isTuned {
		return nil
	}
	if listed := original.AtPinned(m.Version); listed != nil {
		return listed.EffectivePrice
	}
	if m.Root != nil && m.Version == m.Root.Version {
		return original.EffectivePrice
	}
	return original.atVersion(m.Version, m.Version).EffectivePrice
}

// FallsBackToSameVersion reports whether the model's fallback is another deployment that has the same version.
func (m *Model) FallsBackToSameVersion() bool {
	facts := m.Facts()
	_, ok := m.Catalog.Evaluated.FindSameVersion(&facts, m.Fallback)
	return ok
}
