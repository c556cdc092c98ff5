package effect

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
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

// SplitDate splits a model's name into the name without its date, and the date.
func SplitDate(name string) (family, date string) {
	n, ok := correction.FindModel(name, func(part string) (bool, bool) { return !strings.HasSuffix(name, part), false })
	if !ok || n.Tuned {
		return name, ""
	}
	return n.Model, strings.TrimPrefix(n.Version[len(n.Model)+1:], "latest")
}

// SellerNames keeps the names of a model that has sellers from being hidden by other entries. An entry without a
// same_as can have claude-x as an alias, or claude-x-20260101 as its name. The zero value is for no sellers.
type SellerNames struct {
	sameAs   map[string]string   // By entry.
	unlinked map[string][]string // For each model with a seller: the entries that have one of its names, but no same_as.

	spellings map[string][]spelledEntry // See indexSpellings.
	disputed  map[string][]string       // By model: its entries that some gateway takes for another model.
}

// NewSellerNames returns the names of the sellers among some entries.
func NewSellerNames(entries []order.ModelNames) SellerNames {
	s := SellerNames{sameAs: map[string]string{}, unlinked: map[string][]string{}, spellings: indexSpellings(entries), disputed: map[string][]string{}}
	for _, m := range entries {
		if m.SameAs != "" {
			s.sameAs[m.Name], s.unlinked[m.SameAs] = m.SameAs, nil
		}
	}
	for _, m := range entries {
		if m.SameAs != "" || m.Base != "" || s.IsSold(m.Name) {
			continue
		}
		for _, name := range append([]string{m.Name, m.Current}, m.Aliases...) {
			if sold, ok := s.findSold(name); ok && !slices.Contains(s.unlinked[sold.Model], m.Name) {
				s.unlinked[sold.Model] = append(s.unlinked[sold.Model], m.Name)
			}
		}
	}
	return s
}

// Dispute notes that some gateway takes an entry for another model, as an earlier release does that derives another
// name from the entry's ID. Corrections on the model then also name the entry, which all gateways know.
func (s SellerNames) Dispute(model, entry string) {
	s.disputed[model] = append(s.disputed[model], entry)
}

// IsSold reports whether an entry is the same as the model with this name.
func (s SellerNames) IsSold(model string) bool {
	_, ok := s.unlinked[model]
	return ok
}

// findSold returns the model with sellers, or the version of it, that a name means.
func (s SellerNames) findSold(name string) (correction.ModelName, bool) {
	m, ok := correction.FindModel(name, func(name string) (bool, bool) { return s.IsSold(name), false })
	return m, ok && !m.Tuned
}

// NameModels is Correction.NameModels, except that a name in the scope always covers the sellers of the model that it
// names, and that a stop also covers the model's unlinked entries and its other spellings. A failover of named
// entries gains no other entry.
func (s SellerNames) NameModels(cor *correction.Correction, find func(string) []correction.ModelName, aliases func(string) []string) {
	if cor.CoversOnlyNamedEntries() {
		cor.NameModels(find, aliases)
		return
	}
	wide := correction.Correction{Scope: cor.Scope}
	wide.NameModels(func(name string) []correction.ModelName {
		means := slices.Concat(s.findSellers(cor, name, find(name)), s.FindSpellings(cor, name))
		for _, m := range means {
			if cor.Params.Pin == "" { // A pin has only one model.
				means = append(means, slicesx.Map(s.disputed[m.Model], nameEntry)...)
			}
		}
		return means
	}, aliases)
	cor.NameModels(find, aliases)
	cor.Scope = wide.Scope
}

func nameEntry(entry string) correction.ModelName { return correction.ModelName{Model: entry} }

// findSellers adds the model with sellers that a name in a correction's scope means to the name's other meanings.
func (s SellerNames) findSellers(cor *correction.Correction, name string, means []correction.ModelName) []correction.ModelName {
	sold, ok := s.findSold(name)
	if !ok || s.sameAs[name] != "" { // The name of a seller's entry means only that entry.
		return means
	}
	means = slices.Clip(means)
	if !slices.ContainsFunc(means, func(m correction.ModelName) bool { return m.Model == sold.Model }) {
		means = append(means, sold)
	}
	if cor.Kind == correction.Stop && sold.Version == "" {
		means = append(means, slicesx.Map(s.unlinked[sold.Model], nameEntry)...)
	}
	return means
}
