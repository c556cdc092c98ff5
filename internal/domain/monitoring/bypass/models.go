package bypass

import (
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// group has the configured models that a source cannot tell apart. Usually that is one model.
type group struct {
	models    []string // sorted
	isUnknown bool     // No gateway has the model, so models has the source's name for it.

	isNamed      bool // The source has had one of its names.
	hasCounted   bool // One of its counters has moved at some time.
	hasGenerated bool // That includes a counter of output.
}

func (g *group) label() string { return strings.Join(g.models, ", ") }

// mapping relates the names in a source's counts to the configured models.
type mapping struct {
	groups []*group          // of the configured models, in order
	whole  *group            // set if the source names no model
	byName map[string]*group // by the upstream's name
	byBase map[string][]*group
	found  map[string]*group // the results of find
}

// findBase returns a model's name without its provider, its date, the suffix -latest and what marks a fine-tune.
func findBase(name string) string {
	shortest := name
	correction.FindModel(name, func(candidate string) (listed, derivative bool) {
		if candidate != "" && len(candidate) < len(shortest) {
			shortest = candidate
		}
		return false, false // FindModel then tries every name that this one could be a version of.
	})
	return shortest
}

func isFineTune(name string) bool { return strings.HasPrefix(name, "ft:") }

// newMapping groups the configured models, given what the upstream calls each of them. Models belong together if they
// share a name, or if one has a name without a date, which a provider may report as the other's dated version.
func newMapping(names map[string][]string, isWhole bool) *mapping {
	hasUndated := map[string]bool{}
	for _, all := range names {
		for _, name := range all {
			base := findBase(name)
			hasUndated[base] = hasUndated[base] || name == base || name == base+"-latest"
		}
	}
	identify := func(name string) string {
		switch base := findBase(name); {
		case isWhole:
			return ""
		case hasUndated[base] && !isFineTune(name):
			return base
		}
		return name
	}
	m := &mapping{byName: map[string]*group{}, byBase: map[string][]*group{}, found: map[string]*group{}}
	m.groups = groupModels(names, identify)
	for _, g := range m.groups {
		m.index(g, names)
	}
	if isWhole && len(m.groups) > 0 {
		m.whole = m.groups[0]
	}
	return m
}

// nameAdapters returns the names of the configured models, in which each adapter also has the names of its base model.
// An adapter is a model with a base that the source does not name. vLLM counts its tokens under that base.
func nameAdapters(names map[string][]string, bases map[string]string, isNamed map[string]bool) map[string][]string {
	all := maps.Clone(names)
	for model, base := range bases {
		if len(names[model]) > 0 && !isNamed[model] {
			all[model] = slicesx.Union(names[model], names[base])
		}
	}
	return all
}

// groupModels puts models into one group if identify gives the same result for one of their names.
func groupModels(names map[string][]string, identify func(name string) string) []*group {
	var groups []*group
	owners := map[string]*group{}
	for _, model := range slices.Sorted(maps.Keys(names)) {
		own := &group{models: []string{model}}
		identities := slicesx.Map(names[model], identify)
		if len(identities) == 0 {
			identities = []string{identify(model)}
		}
		for _, identity := range identities {
			if other := owners[identity]; other != nil && other != own {
				own.models = slicesx.Union(own.models, other.models)
				groups = slices.DeleteFunc(groups, func(g *group) bool { return g == other })
				for key, g := range owners {
					if g == other {
						owners[key] = own
					}
				}
			}
			owners[identity] = own
		}
		groups = append(groups, own)
	}
	return groups
}

func (m *mapping) index(g *group, names map[string][]string) {
	for _, model := range g.models {
		for _, name := range names[model] {
			m.byName[name] = g
			if !isFineTune(name) {
				base := findBase(name)
				m.byBase[base] = slicesx.AppendUnique(m.byBase[base], g)
			}
		}
	}
}

// find returns the group of a name that the source has reported.
func (m *mapping) find(name string) *group {
	if m.whole != nil {
		return m.whole
	}
	if m.found[name] == nil {
		m.found[name] = m.resolve(name)
	}
	return m.found[name]
}

func (m *mapping) resolve(name string) *group {
	listed, ok := correction.FindModel(name, func(other string) (listed, derivative bool) { return m.byName[other] != nil, false })
	if ok {
		return m.byName[listed.Model]
	}
	if related := m.byBase[findBase(name)]; len(related) == 1 {
		return related[0]
	}
	if name == "" {
		name = "(all models)"
	}
	return &group{models: []string{name}, isUnknown: true}
}

// listGroups returns the groups that have one of the models.
func (m *mapping) listGroups(models []string) []*group {
	return slicesx.Filter(m.groups, func(g *group) bool { return slicesx.Overlap(g.models, models) })
}
