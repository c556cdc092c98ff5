package catalog

import (
	"cmp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

// One model can have an entry for each of its sellers. To corrections, such an entry is a deployment of the model
// that its same_as names: a correction on the model covers all sellers, and one on the entry covers only that entry.

// sellers finds the entries that have a same_as or are on a cloud. Several of them can use one name, such as
// claude-x-20260101, so Catalog.names cannot hold these. The lists are in the order of the configuration.
type sellers struct {
	byName   map[string][]*Model                  // by name, alias, version and what the provider calls them
	byFamily map[string][]offer                   // by normalized ID without its date
	sold     map[string]*correction.KnownVersions // the models that are named in same_as and have no entry
	names    effect.SellerNames
}

// offer is one version of an entry whose provider uses a cloud's model IDs.
type offer struct {
	model *Model
	date  string // in its ID; empty if that has none
}

// isResold reports whether the entry is the same as a model with another name.
func (m *Model) isResold() bool { return m.resells != "" }

// joinDate reverses effect.SplitDate, with a dash before the date.
func joinDate(family, date string) string {
	if date == "" {
		return family
	}
	return family + "-" + date
}

// relateSellers finds the model and the version that each entry with a same_as serves. The name of that model
// comes from the entry alone, so that adding or removing another entry cannot take it out of a correction's scope.
func (k *Catalog) relateSellers() {
	for _, m := range k.Models {
		if m.SameAs == "" {
			continue
		}
		former := k.findFormerName(m)
		k.relateSeller(m, m.SameAs, wires.NormalizeID(m.UpstreamModel))
		if former != m.nameAsSeller() {
			m.former = &former
		}
		m.known.Current[0] = cmp.Or(m.Version, m.baseVersion)
		m.known.All[0] = m.known.Current[0]
	}
}

// relateSeller sets the model and the version of one entry, from its same_as and the name within its ID.
func (k *Catalog) relateSeller(m *Model, sameAs, nameInID string) {
	family, date := effect.SplitDate(sameAs)
	if familyInID, dateInID := effect.SplitDate(nameInID); date == "" && familyInID == family {
		date = dateInID
	}
	original := k.ByName[family]
	isItself := family == m.Name
	resellsFineTune := !isItself && original != nil && original.Base != ""
	if resellsFineTune {
		m.resells = original.Base
	} else if !isItself {
		m.resells = family
	}
	if date != "" {
		dated := joinDate(family, date)
		if m.Version == "" {
			m.Version = dated
			if original != nil { // A pin has to find one spelling at all sellers.
				m.Version = original.known.Means(correction.ModelName{Model: family, Version: dated})[0].Version
			}
		}
		m.baseVersion = dated
	} else if m.Version == "" {
		m.baseVersion = correction.Latest(cmp.Or(m.resells, m.Name))
	}
	if resellsFineTune {
		m.baseVersion = original.Name // Corrections on that fine-tune apply too.
	}
}

// findFormerName returns what release 10272234 called an entry that has not been related to its model yet.
func (k *Catalog) findFormerName(m *Model) correction.FormerName {
	legacy := wires.LegacyName(m.UpstreamModel)
	sameAs := m.SameAs
	if sameAs == wires.NormalizeID(m.UpstreamModel) { // It is the default.
		sameAs = legacy
	}
	earlier := *m
	k.relateSeller(&earlier, sameAs, legacy)
	return earlier.nameAsSeller()
}

func (m *Model) nameAsSeller() correction.FormerName {
	return correction.FormerName{Model: cmp.Or(m.resells, m.Name), Version: m.Version, BaseVersion: m.baseVersion}
}

// findFormerNameOfID returns what release 10272234 called an ID that has no entry, or nil if that has not changed.
func findFormerNameOfID(id string) *correction.FormerName {
	legacy := strings.Clone(wires.LegacyName(id))
	if legacy == wires.NormalizeID(id) {
		return nil
	}
	family, date := effect.SplitDate(legacy)
	if date == "" {
		return &correction.FormerName{Model: family, BaseVersion: correction.Latest(family)}
	}
	return &correction.FormerName{Model: family, Version: joinDate(family, date)}
}

// indexSellers fills k.sellers. It runs after all other entries have taken their names.
func (k *Catalog) indexSellers() {
	k.sellers = sellers{byName: map[string][]*Model{}, byFamily: map[string][]offer{}, sold: map[string]*correction.KnownVersions{}}
	for _, m := range k.Models {
		if m.SameAs != "" || m.Endpoint.UsesCloudIDs() {
			k.sellers.add(m)
		}
	}
	for _, m := range k.Models { // Corrections can name an entry by its ID, unless that also means the model itself.
		if m.isResold() && !k.isSold(m.UpstreamModel) && !k.knows(m.UpstreamModel) {
			k.addName(m.UpstreamModel, m)
		}
	}
	k.sellers.names = effect.NewSellerNames(k.ListNames())
}

func (s *sellers) add(m *Model) {
	s.addName(m.Name, m)
	for _, alias := range m.Aliases {
		s.addName(alias, m)
	}
	for _, v := range m.ListConfigured() {
		s.addName(v.UpstreamModel, v)
		s.addName(v.Version, v)
		if id := wires.NormalizeID(v.UpstreamModel); id != "" && v.Endpoint.UsesCloudIDs() {
			family, date := effect.SplitDate(id)
			s.byFamily[family] = append(s.byFamily[family], offer{v, date})
		}
	}
	if m.isResold() && m.Catalog.ByName[m.CountsAs] == nil {
		known := cmp.Or(s.sold[m.CountsAs], new(correction.KnownVersions))
		known.Current = append(known.Current, m.known.Current...)
		known.All = append(known.All, m.known.All...)
		s.sold[m.CountsAs] = known
	}
}

func (s *sellers) addName(name string, m *Model) {
	if name != "" {
		s.byName[name] = append(s.byName[name], m)
	}
}

// findSold returns what a name means if it is that of a model without an entry, or of one of its versions.
func (k *Catalog) findSold(name string) (correction.ModelName, bool) {
	return correction.FindModel(name, func(name string) (isListed, isDerivative bool) {
		return k.sellers.sold[name] != nil, false
	})
}

func (k *Catalog) isSold(name string) bool {
	_, ok := k.findSold(name)
	return ok
}

// Find returns the model that a name means for callers of an API. On Vertex AI, it prefers the entries in the caller's
// location, unless that is empty. Like Resolve, it may return a model that the API does not reach, or nil.
func (k *Catalog) Find(api, location, name string) *Model {
	serves := func(m *Model) bool { return m != nil && m.Serves(api) }
	isLocal := func(m *Model) bool {
		return serves(m) && m.Endpoint.IsIn(location) && m.checkRegion(name) == nil
	}
	if m := k.names[name]; isLocal(m) {
		return m
	}
	if len(k.sellers.byName) == 0 && !wires.IsCloud(api) {
		return k.Resolve(name).withRegionChecked(name)
	}
	if m := k.findOffered(api, name, isLocal); m != nil {
		return m
	}
	if m := k.findOffered(api, name, serves); m != nil {
		return m.withRegionChecked(name)
	}
	m := k.Resolve(name)
	if m == nil || k.knows(name) {
		return m
	}
	k.relateUnknownID(m, name)
	return m.withRegionChecked(name)
}

// relateUnknownID changes a copy of the model in unknown_models, if the caller's ID shows a known model.
func (k *Catalog) relateUnknownID(m *Model, id string) {
	family, date := effect.SplitDate(wires.NormalizeID(id))
	original := k.names[family]
	if original != nil || k.sellers.sold[family] != nil {
		m.CountsAs = family
		m.Derivative = k.unknown.Name
		m.baseVersion = joinDate(family, date)
		if original != nil && !k.sellers.names.IsSold(family) {
			m.CountsAs = original.CountsAs
		}
	}
	if m.Endpoint.UsesCloudIDs() {
		m.former = cmp.Or(findFormerNameOfID(id), m.former)
	}
}

// FindOnAnyAPI returns the model that a name or a cloud's ID means when another gateway chooses the API, or nil.
func (k *Catalog) FindOnAnyAPI(name string) *Model {
	if k.knows(name) {
		return k.Resolve(name)
	}
	return k.findOffered("", name, func(m *Model) bool { return m != nil })
}

// FindAll returns the different models that FindOnAnyAPI finds for the names.
func (k *Catalog) FindAll(names []string) (models []*Model) {
	for _, name := range names {
		if m := k.FindOnAnyAPI(name); m != nil && !slices.Contains(models, m) {
			models = append(models, m)
		}
	}
	return models
}

// findOffered returns the accepted entry that has a name, or else the one with the same normalized ID, or nil.
func (k *Catalog) findOffered(api, name string, accepts func(*Model) bool) *Model {
	unqualified := name
	if api != wires.Bedrock { // There, what comes before a slash says which kind of resource is meant.
		unqualified = vertex.Unqualified(name)
	}
	for _, known := range [...]string{name, unqualified} {
		m := slicesx.Find(k.sellers.byName[known], accepts)
		if m == nil {
			continue
		}
		if known != name && wires.NormalizeID(m.UpstreamModel) == known && m.acceptsID(api, name) {
			return m.underName(name)
		}
		return m
	}
	if m := k.derive(name); accepts(m) && !m.Endpoint.UsesCloudIDs() {
		return m
	}
	return k.findByNormalizedID(api, name, accepts)
}

// closeness says how well an offer fits a caller's ID.
type closeness int

const (
	sameFamily closeness = iota + 1
	sameDate
	sameID // except for an ARN
)

func (o *offer) compareWith(id, date string) closeness {
	switch {
	case wires.WithoutARN(o.model.UpstreamModel) == wires.WithoutARN(id):
		return sameID
	case o.date == date:
		return sameDate
	}
	return sameFamily
}

// findByNormalizedID returns the accepted entry that is closest to a cloud's ID, or nil.
func (k *Catalog) findByNormalizedID(api, name string, accepts func(*Model) bool) *Model {
	id := wires.NormalizeID(name)
	family, date := effect.SplitDate(id)
	var best *Model
	var bestFit closeness
	for _, o := range k.sellers.byFamily[family] {
		if fit := o.compareWith(name, date); fit > bestFit && accepts(o.model) {
			best = o.model
			bestFit = fit
		}
	}
	switch {
	case best == nil:
		if m := cmp.Or(k.names[id], k.derive(id)); accepts(m) && m.Endpoint == NoUpstream {
			return m.underName(name)
		}
		return nil
	case !best.acceptsID(api, name) && (bestFit > sameFamily || date == ""):
		return best
	case !best.acceptsID(api, name):
		return nil
	case bestFit > sameFamily:
		return best.underName(name)
	}
	other := best.atVersion("", strings.Clone(name)) // The caller asks for a version that is not configured.
	if date == "" {
		other.baseVersion = correction.Latest(best.CountsAs)
	} else {
		other.Version = joinDate(family, date)
	}
	other.former = cmp.Or(findFormerNameOfID(name), best.former.AtVersion(other.Version))
	return other
}

// acceptsID reports whether a caller's name for the model can go to its provider unchanged. Otherwise the provider
// would not know the name, or the name would choose a project and a location.
func (m *Model) acceptsID(api, name string) bool {
	lacksSuffix := wires.IsOpenModelOnVertex(m.UpstreamModel) && !wires.IsOpenModelOnVertex(name)
	return wires.IsProviderID(api, name) && !lacksSuffix && !vertex.NamesProject(name)
}
