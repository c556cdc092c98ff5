package setup

// This file turns the providers' lists into entries of gateway.models.
//
// A snapshot or a fine-tune gets no entry, because gateways find it by the rule of correction.FindModel.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
)

// arrangement collects entries. A name that several providers list leads to the first of them.
type arrangement struct {
	models   []settings.Model
	byName   map[string]int  // the index in models
	variants map[string]int  // the names of snapshots and fine-tunes, with the index of the entry that serves them
	isTaken  map[string]bool // the names in byName and variants
}

// arrangeModels returns the entries for the lists, followed by the self-hosted ones, which keep their names.
func arrangeModels(selfHosted []settings.Model, lists []*modelList) []settings.Model {
	a := &arrangement{byName: map[string]int{}, variants: map[string]int{}, isTaken: map[string]bool{}}
	for _, m := range selfHosted {
		a.addEntry(m)
	}
	for _, list := range lists {
		a.addList(list)
	}
	for i := len(selfHosted); i < len(a.models); i++ {
		a.linkToOriginal(&a.models[i])
	}
	a.addVersions()
	for _, list := range lists {
		a.linkSynonyms(list)
	}
	return slices.Concat(a.models[len(selfHosted):], a.models[:len(selfHosted)])
}

// findModel applies the gateways' rule for names to some models.
func findModel(name string, isListed func(string) bool) (correction.ModelName, bool) {
	return correction.FindModel(name, func(other string) (listed, derivative bool) { return isListed(other), false })
}

// splitMaker splits a name such as openai/gpt-5 after its last slash.
func splitMaker(name string) (maker, bare string) {
	end := strings.LastIndex(name, "/") + 1
	return name[:end], name[end:]
}

// groupVariants returns one provider's models, each with its snapshots and fine-tunes.
func groupVariants(names []string) map[string][]string {
	names = slices.Clone(names)
	// A model's name is shorter than those of its variants, so the model is known by the time that they come.
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	groups := map[string][]string{}
	for _, name := range slices.Compact(names) {
		maker, bare := splitMaker(name)
		found, ok := findModel(bare, func(other string) bool {
			_, isModel := groups[maker+other]
			return isModel
		})
		if ok {
			groups[maker+found.Model] = append(groups[maker+found.Model], name)
		} else {
			groups[name] = nil
		}
	}
	return groups
}

func (a *arrangement) addEntry(m settings.Model) {
	a.byName[m.Name] = len(a.models)
	a.isTaken[m.Name] = true
	a.models = append(a.models, m)
}

// isRenamed reports whether an entry has this name although its provider uses another one.
func (a *arrangement) isRenamed(name string) bool {
	i, isEntry := a.byName[name]
	return isEntry && a.models[i].UpstreamModel != ""
}

// addList adds a provider's models in alphabetical order, because providers list them in no stable order.
func (a *arrangement) addList(list *modelList) {
	groups := groupVariants(list.names)
	list.mergeSynonyms(groups)
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		m := settings.Model{Name: name, Upstream: list.provider}
		if a.isTaken[name] {
			m.Name = uniqueName(name+"-"+list.provider, "-", func(other string) bool { return a.isTaken[other] })
			m.UpstreamModel = name
			if !a.isRenamed(name) { // Otherwise the two names are equal only by chance.
				m.SameAs = name
			}
		}
		a.addEntry(m)
		for _, variant := range groups[name] {
			if !a.isTaken[variant] {
				a.isTaken[variant] = true
				a.variants[variant] = a.byName[m.Name]
			}
		}
	}
}

// linkToOriginal lets corrections on a model apply to an entry that has it under another name, such as Groq's
// openai/gpt-oss-120b, or that has only a snapshot or a fine-tune of it.
func (a *arrangement) linkToOriginal(m *settings.Model) {
	_, bare := splitMaker(cmp.Or(m.UpstreamModel, m.Name))
	found, ok := findModel(bare, func(other string) bool {
		i, isEntry := a.byName[other]
		return isEntry && other != m.Name && !a.isRenamed(other) && a.models[i].Base == ""
	})
	switch {
	case !ok:
	case found.Tuned:
		m.Base = found.Model
		m.SameAs = ""
	default:
		m.SameAs = bare
	}
}

// addVersions lists a variant under its entry if gateways would otherwise refuse its name or take it for another
// entry. For example, they do not derive openai/gpt-5-2026-01-01 from an entry named openai/gpt-5.
func (a *arrangement) addVersions() {
	isResold := map[string]bool{}
	for _, m := range a.models {
		isResold[m.SameAs] = true
	}
	for _, name := range slices.Sorted(maps.Keys(a.variants)) {
		owner := &a.models[a.variants[name]]
		found, _ := findModel(name, func(other string) bool {
			_, isEntry := a.byName[other]
			return isEntry
		})
		if found.Model != owner.Name || found.Version != name || isResold[name] {
			owner.Versions = append(owner.Versions, settings.Version{Version: name})
		}
	}
}

// mergeSynonyms leaves one group for the models that the provider declares to be one. That is an undated name, because
// the provider can move it to a later model. A group with variants stays apart, because only one of them is that model.
func (l *modelList) mergeSynonyms(groups map[string][]string) {
	for _, name := range slices.Sorted(maps.Keys(l.synonyms)) {
		if _, isEntry := groups[name]; !isEntry || hasOwnDate(name) {
			continue
		}
		for _, other := range l.synonyms[name] {
			if variants, isEntry := groups[other]; isEntry && len(variants) == 0 {
				delete(groups, other)
			}
		}
	}
}

// hasOwnDate reports whether a name ends with a date, and not with -latest.
func hasOwnDate(name string) bool {
	_, date := effect.SplitDate(name)
	return date != ""
}

// linkSynonyms gives each entry the other names that its provider declares for it. A dated one is its current version.
func (a *arrangement) linkSynonyms(list *modelList) {
	for i := range a.models {
		m := &a.models[i]
		if m.Upstream != list.provider || m.UpstreamModel != "" || m.Base != "" {
			continue
		}
		for _, other := range list.synonyms[m.Name] {
			switch {
			case a.isTaken[other]:
			case !hasOwnDate(other):
				m.Aliases = append(m.Aliases, other)
			case m.Version == "" && slices.Contains(list.names, other):
				m.Version = other
			default: // A response can have this name, although the list does not.
				m.Versions = append(m.Versions, settings.Version{Version: other})
			}
			a.isTaken[other] = true
		}
	}
}
