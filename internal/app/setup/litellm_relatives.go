package setup

import (
	"cmp"
	"path"
	"strings"

	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
)

// A stop of a model has to cover all its deployments, its other names and its standbys. The import first gives each
// of these a parent, and then writes that link as same_as or as base.

// identifyModel returns the provider's name for the model, in lower case.
func (d *deployment) identifyModel() string {
	return strings.ToLower(cmp.Or(d.baseModel, d.model))
}

// identifySource returns an ID that is equal for deployments that ask one server for one model.
func (d *deployment) identifySource() string {
	return settings.SourceID(d.address.textOrVariable(), d.model)
}

// hasSameModel reports whether two deployments run the same model. A router may put the maker before its name.
func (d *deployment) hasSameModel(other *deployment) bool {
	a := d.identifyModel()
	b := other.identifyModel()
	return a == b || path.Base(a) == b || a == path.Base(b) || d.identifySource() == other.identifySource()
}

// mayHaveSameModel also accepts names that differ before their last slash, such as acme/big and globex/big.
func (d *deployment) mayHaveSameModel(other *deployment) bool {
	return d.hasSameModel(other) || strings.EqualFold(path.Base(d.model), path.Base(other.model))
}

// findRoot returns the deployment at the end of the chain of parents.
func (d *deployment) findRoot() *deployment {
	for d.parent != nil {
		d = d.parent
	}
	return d
}

// linkStandbys makes a model the parent of each of its fallbacks that may be the same model.
func (c *conversion) linkStandbys(rules []fallbackRule) {
	for _, rule := range rules {
		for _, target := range rule.targets {
			d := c.findOrigin(rule.model)
			standby := c.findOrigin(target)
			if d == nil || standby == nil || standby.parent != nil || standby == d.findRoot() {
				continue
			}
			// Only an entry with same_as can pass a stop on to deployments of its own.
			getsSameAs := d.parent == nil && d.hasSameModel(standby) && !hasDate(d.importedAs)
			if getsSameAs || d.mayHaveSameModel(standby) && len(c.groups[standby.name]) == 1 {
				standby.parent = d
			}
		}
	}
}

// writeLink sets a model's same_as or base, so that corrections of its parent apply to it. Neither setting may name
// an entry that has the same setting itself.
func (c *conversion) writeLink(m *settings.Model) {
	d := c.origins[m.Name]
	if d.parent == nil || m.SameAs != "" || m.Base != "" {
		return
	}
	parent := c.findModel(d.parent.importedAs)
	c.writeLink(parent)
	isSame := d.hasSameModel(d.parent)
	switch {
	case isSame && parent.SameAs == "" && !hasDate(parent.Name):
		m.SameAs = parent.Name
	case isSame && parent.SameAs != "" && d.name != d.parent.name:
		m.SameAs = parent.SameAs
	default:
		m.Base = cmp.Or(parent.Base, parent.Name)
	}
}

// hasDate reports whether same_as would read a name as a version of another model, and not as the name of an entry.
func hasDate(name string) bool {
	family, _ := effect.SplitDate(name)
	return family != name
}
