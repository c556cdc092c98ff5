package registry

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
)

// This file is the control plane's only reader of the names in providers' responses. It follows the gateway's
// catalog.Responder, with the names that gateways have reported.

// FindSnapshot returns the version of an entry that a name stands for. That is one of its configured versions, or a
// dated snapshot of its model or of another of its names. ok is false for the entry's own names, for fine-tunes, and
// for the names of other models.
func (n *ModelNames) FindSnapshot(entry, name string) (version string, ok bool) {
	m := n.Catalog[entry]
	if m == nil || m.Tuned {
		return "", false
	}
	meant, isKnown, err := n.Find(name)
	if isKnown && err == nil && meant.Version != "" {
		isOwn := meant.Model == m.Base && !meant.Tuned && !n.isLatest(meant)
		if !isOwn {
			return "", false
		}
		return meant.Version, true
	}
	// A snapshot may also have an entry of its own.
	isOtherName := func(other string) (isListed, isDerivative bool) {
		isListed, _ = n.listed(other)
		return isListed && other != name, false
	}
	found, isKnown := correction.FindModel(name, isOtherName)
	isOwnFamily := found.Model == m.Base || found.Model == entry || slices.Contains(n.aliases(entry), found.Model)
	if !isKnown || !isOwnFamily || found.Version == "" || found.Tuned || found.Version == correction.Latest(found.Model) {
		return "", false
	}
	return found.Version, true
}

// isLatest reports whether a version only stands for whichever snapshot is the newest.
func (n *ModelNames) isLatest(m correction.ModelName) bool {
	names := slices.Concat([]string{m.Model}, n.aliases(m.Model))
	return slices.ContainsFunc(names, func(name string) bool { return m.Version == correction.Latest(name) })
}

// ListResponders returns the models that the name in a response stands for, if its request went to the model sent. It
// returns none if the name says nothing that the request did not, and two if a snapshot of that model also has an entry
// of its own. sentAs is the name that the provider was asked for, or "" if that is not known.
func (n *ModelNames) ListResponders(sent effect.Model, sentAs, name string) (all []effect.Model) {
	other, isOtherModel := n.findOtherResponder(&sent, name)
	isEntrysName := isOtherModel && other.Name == name
	mayBeEcho := sentAs == name || sentAs == "" && isOtherModel && n.Models[other.Name].Upstream != n.Models[sent.Name].Upstream &&
		slices.Contains(n.aliases(other.Name), name)
	if mayBeEcho && !isEntrysName {
		return nil // Unrelated servers often share a name such as "default", which each only repeats.
	}
	version, isSnapshot := n.FindSnapshot(sent.Name, name)
	if isSnapshot && version != sent.Version {
		all = append(all, sent.AtVersion(version))
	}
	if isOtherModel {
		all = append(all, other)
	}
	if _, isKnown, _ := n.Find(name); !isKnown {
		for _, m := range n.Catalog.Identify(name) {
			if m.Base != sent.Base || !isSnapshot && m.Version != "" && m.Name == sent.Name {
				all = append(all, m)
			}
		}
	}
	return all
}

// findOtherResponder returns the model that a name stands for, unless that is a version of the model sent.
func (n *ModelNames) findOtherResponder(sent *effect.Model, name string) (m effect.Model, ok bool) {
	meant, isKnown, err := n.Find(name)
	if !isKnown || err != nil {
		return m, false
	}
	m, _ = n.FindServedModel(name)
	if meant.Tuned && !m.Tuned { // The fine-tune has no entry.
		m.Tuned = true
		m.Derivative = meant.Version
	}
	return m, m.Base != sent.Base || m.Tuned && m.Derivative != sent.Derivative
}
