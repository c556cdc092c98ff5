package effect

import (
	"slices"

	"andon/correction"
)

// One model can have an entry for each of its sellers. Such an entry is a derivative of the model that its same_as
// names, but no fine-tune. A correction on the model therefore covers all sellers, and one on an entry only that entry.

// isResold reports whether the entry serves a model that has another name.
func (m *Model) isResold() bool { return m.Derivative == m.Name && m.Base != m.Name && !m.Tuned }

// OtherSellers returns the entries that a correction leaves out although it names another seller of the same model,
// by the name of that model.
func (c Catalog) OtherSellers(cor *correction.Correction) map[string][]*Model {
	named := c.WidenStop(cor).Scope.Models
	others := map[string][]*Model{}
	for _, name := range named {
		seller := c[name]
		if seller == nil || !seller.isResold() || slices.Contains(named, seller.Base) || others[seller.Base] != nil {
			continue
		}
		for _, m := range c.Sorted() {
			if m.Base == seller.Base && !m.Tuned && !slices.Contains(named, m.Name) {
				others[m.Base] = append(others[m.Base], m)
			}
		}
	}
	return others
}
