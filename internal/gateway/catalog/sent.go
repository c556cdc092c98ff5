package catalog

import (
	"fmt"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
)

// An entry's version is only a label, and its upstream_model decides what callers get. The two can disagree, for
// example after someone has edited only one of them. Corrections on either version therefore apply to the entry.

// addSentVersions finds out which version each label of an entry asks its provider for, and tells the evaluator.
func (k *Catalog) addSentVersions(m *Model) {
	if m.isTuned { // A fine-tune is no version of its base, whatever the provider calls it.
		return
	}
	m.sentVersions = map[string]string{}
	for _, listed := range m.Versions {
		m.sentVersions[listed.Version] = m.findSentVersion(listed)
	}
	m.sentVersion = m.findSentVersion(settings.Version{Version: m.Version, UpstreamModel: m.UpstreamModel})
	m.sentVersions[m.Version] = m.sentVersion

	evaluated := k.Evaluated[m.Name]
	evaluated.BaseVersion = m.Facts().BaseVersion
	evaluated.SentVersions = m.sentVersions
}

// findSentVersion returns the other version that one of m's labels asks the provider for, or "" if there is none. A
// name that the entry does not list may be an alias or a deployment. It is returned too, because other gateways may
// know it as a version, and it has no effect unless a correction names it.
func (m *Model) findSentVersion(label settings.Version) string {
	name := label.UpstreamModel
	if effect.IsSellersID(name) && !m.HasVersion(name) {
		name = effect.BareName(name)
	}
	if name == label.Version || name == m.CountsAs || m.Catalog.ByName[name] != nil {
		return ""
	}
	if m.HasVersion(name) {
		return name
	}
	for _, other := range m.Versions {
		if other.Version != label.Version && m.sendsSame(other, label) {
			return other.Version
		}
	}
	return name
}

// sendsSame reports whether two of m's labels ask the same upstream for the same name.
func (m *Model) sendsSame(a, b settings.Version) bool {
	for _, label := range []*settings.Version{&a, &b} {
		if label.Upstream == "" {
			label.Upstream = m.Upstream
		}
	}
	return a.Upstream == b.Upstream && a.UpstreamModel == b.UpstreamModel
}

// describeLabel is Facts without the version that the model asks its provider for.
func (m *Model) describeLabel() effect.Model {
	facts := m.Facts()
	facts.BaseVersion = m.baseVersion
	return facts
}

// coverUnlabeled returns a stop that also covers the entries without a version that ask for one of its versions.
// Corrections know such an entry only as its model's latest version. It returns cor itself if nothing is missing.
func (k *Catalog) coverUnlabeled(cor *correction.Correction) *correction.Correction {
	if cor.Kind != correction.Stop {
		return cor
	}
	for _, m := range k.Models {
		if m.Version == "" && m.sentVersion != "" && slices.Contains(cor.Scope.Versions, m.sentVersion) {
			wider := *cor
			wider.Scope.Versions = slicesx.AppendUnique(slices.Clip(cor.Scope.Versions), m.baseVersion)
			cor = &wider
		}
	}
	return cor
}

// describeMislabeled returns a clause about the first label whose upstream_model is the name of another of the
// entry's versions, or "" if there is none.
func (k *Catalog) describeMislabeled() string {
	for _, m := range k.Models {
		for _, v := range m.ListConfigured() {
			if v.sentVersion == v.UpstreamModel && m.IsMislabeled(v.Version, v.UpstreamModel) {
				return fmt.Sprintf("version %s of %s has the upstream_model %s, which is another of its versions, so the corrections on both apply",
					v.Version, m.Name, v.sentVersion)
			}
		}
	}
	return ""
}
