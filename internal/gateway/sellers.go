package gateway

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/refusal"
	"andon/internal/wire"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
)

// One model can have an entry for each of its sellers. To corrections, such an entry is a deployment of the model
// that its same_as names: a correction on the model covers all sellers, and one on the entry covers only that entry.

// sellers finds the entries that have a same_as or are on a cloud. Several of them can use one name, such as
// claude-x-20260101, so catalog.names cannot hold these. The lists are in the order of the configuration.
type sellers struct {
	byName   map[string][]*model                  // by name, alias, version and what the provider calls them
	byFamily map[string][]offer                   // by normalized ID without its date
	sold     map[string]*correction.KnownVersions // the models that are named in same_as and have no entry
	names    effect.SellerNames
}

// offer is one version of an entry whose provider uses a cloud's model IDs.
type offer struct {
	*model
	date string // in its ID; empty if that has none
}

// isResold reports whether the entry is the same as a model with another name.
func (m *model) isResold() bool { return m.resells != "" }

// joinDate reverses effect.SplitDate, with a dash before the date.
func joinDate(family, date string) string {
	if date == "" {
		return family
	}
	return family + "-" + date
}

// relateSellers finds the model and the version that each entry with a same_as serves. The name of that model
// comes from the entry alone, so that adding or removing another entry cannot take it out of a correction's scope.
func (k *catalog) relateSellers() {
	for _, m := range k.order {
		if m.SameAs == "" {
			continue
		}
		former := k.findFormerName(m)
		k.relateSeller(m, m.SameAs, wires.NormalizeID(m.UpstreamModel))
		if *former != *m.listNames() {
			m.former = former
		}
		m.known.Current[0] = cmp.Or(m.Version, m.madeOf)
		m.known.All[0] = m.known.Current[0]
	}
}

// relateSeller sets the model and the version of one entry, from its same_as and the name within its ID.
func (k *catalog) relateSeller(m *model, sameAs, nameInID string) {
	family, date := effect.SplitDate(sameAs)
	if inID, dateInID := effect.SplitDate(nameInID); date == "" && inID == family {
		date = dateInID
	}
	original := k.models[family]
	isItself := family == m.Name
	resellsFineTune := !isItself && original != nil && original.Base != ""
	if resellsFineTune {
		m.resells = original.Base
	} else if !isItself {
		m.resells = family
	}
	if dated := joinDate(family, date); date != "" {
		if m.Version == "" {
			m.Version = dated
			if original != nil { // A pin has to find one spelling at all sellers.
				m.Version = original.known.Means(correction.ModelName{Model: family, Version: dated})[0].Version
			}
		}
		m.madeOf = dated
	} else if m.Version == "" {
		m.madeOf = correction.Latest(cmp.Or(m.resells, m.Name))
	}
	if resellsFineTune {
		m.madeOf = original.Name // Corrections on that fine-tune apply too.
	}
}

// findFormerName returns what release 10272234 called an entry that has not been related to its model yet.
func (k *catalog) findFormerName(m *model) *correction.FormerName {
	legacy := wires.LegacyName(m.UpstreamModel)
	sameAs := m.SameAs
	if sameAs == wires.NormalizeID(m.UpstreamModel) { // It is the default.
		sameAs = legacy
	}
	earlier := *m
	k.relateSeller(&earlier, sameAs, legacy)
	return earlier.listNames()
}

func (m *model) listNames() *correction.FormerName {
	return &correction.FormerName{Model: cmp.Or(m.resells, m.Name), Version: m.Version, BaseVersion: m.madeOf}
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
func (k *catalog) indexSellers() {
	s := sellers{byName: map[string][]*model{}, byFamily: map[string][]offer{}, sold: map[string]*correction.KnownVersions{}}
	for _, m := range k.order {
		if m.SameAs == "" && !m.from.UsesCloudIDs() {
			continue
		}
		for _, name := range append([]string{m.Name}, m.Aliases...) {
			s.byName[name] = append(s.byName[name], m)
		}
		for _, v := range m.each() {
			s.byName[v.UpstreamModel], s.byName[v.Version] = append(s.byName[v.UpstreamModel], v), append(s.byName[v.Version], v)
			if id := wires.NormalizeID(v.UpstreamModel); id != "" && v.from.UsesCloudIDs() {
				family, date := effect.SplitDate(id)
				s.byFamily[family] = append(s.byFamily[family], offer{v, date})
			}
		}
		if m.isResold() && k.models[m.as] == nil {
			known := cmp.Or(s.sold[m.as], new(correction.KnownVersions))
			known.Current, known.All = append(known.Current, m.known.Current...), append(known.All, m.known.All...)
			s.sold[m.as] = known
		}
	}
	delete(s.byName, "")
	k.sellers = s
	for _, m := range k.order { // Corrections can name an entry by its ID, unless that also means the model itself.
		if _, isSold := k.findSold(m.UpstreamModel); m.isResold() && !isSold && !k.knows(m.UpstreamModel) {
			k.know(m.UpstreamModel, m)
		}
	}
	k.sellers.names = effect.NewSellerNames(k.modelNames())
}

// findSold returns what a name means if it is that of a model without an entry, or of one of its versions.
func (k *catalog) findSold(name string) (correction.ModelName, bool) {
	return correction.FindModel(name, func(name string) (bool, bool) { return k.sellers.sold[name] != nil, false })
}

// isReachedBy reports whether a name in a correction's scope leads to one of the entries.
func (k *catalog) isReachedBy(c *correction.Correction, name string) bool {
	_, isSold := k.findSold(name)
	isFormer := slices.ContainsFunc(k.order, func(m *model) bool { return m.former != nil && m.former.Model == name })
	return k.knows(name) || isSold || isFormer || len(k.sellers.names.FindSpellings(c, name)) > 0
}

// findModel returns the model that a name means for callers of an API. On Vertex AI, it prefers the entries in the
// caller's location, unless that is empty. Like resolve, it may return a model that the API does not reach, or nil.
func (k *catalog) findModel(api, location, name string) *model {
	serves := func(m *model) bool { return m != nil && m.serves(api) }
	isLocal := func(m *model) bool {
		return serves(m) && m.from.IsIn(location) && m.checkRegion(name) == nil
	}
	if m := k.names[name]; isLocal(m) {
		return m
	}
	if len(k.sellers.byName) == 0 && !wires.IsCloud(api) {
		return k.resolve(name).withRegionChecked(name)
	}
	if m := k.findOffered(api, name, isLocal); m != nil {
		return m
	}
	if m := k.findOffered(api, name, serves); m != nil {
		return m.withRegionChecked(name)
	}
	m := k.resolve(name)
	if m != nil && !k.knows(name) { // It counts as the model in unknown_models, but its ID may show a known model.
		family, date := effect.SplitDate(wires.NormalizeID(name))
		if original := k.names[family]; original != nil || k.sellers.sold[family] != nil {
			m.as, m.derivative, m.madeOf = family, k.unknown.Name, joinDate(family, date)
			if original != nil && !k.sellers.names.IsSold(family) {
				m.as = original.as
			}
		}
		if m.from.UsesCloudIDs() {
			m.former = cmp.Or(findFormerNameOfID(name), m.former)
		}
		return m.withRegionChecked(name)
	}
	return m
}

// findOnAnyAPI returns the model that a name or a cloud's ID means when another gateway chooses the API, or nil.
func (k *catalog) findOnAnyAPI(name string) *model {
	if k.knows(name) {
		return k.resolve(name)
	}
	return k.findOffered("", name, func(m *model) bool { return m != nil })
}

// findOffered returns the accepted entry that has a name, or else the one with the same normalized ID, or nil.
func (k *catalog) findOffered(api, name string, accepts func(*model) bool) *model {
	unqualified := name
	if api != wires.Bedrock { // There, what comes before a slash says which kind of resource is meant.
		unqualified = vertex.Unqualified(name)
	}
	for _, known := range [...]string{name, unqualified} {
		if i := slices.IndexFunc(k.sellers.byName[known], accepts); i >= 0 {
			m := k.sellers.byName[known][i]
			if known != name && wires.NormalizeID(m.UpstreamModel) == known && m.acceptsID(api, name) {
				return m.calledAs(name)
			}
			return m
		}
	}
	if m := k.derived(name); accepts(m) && !m.from.UsesCloudIDs() {
		return m
	}
	id := wires.NormalizeID(name)
	family, date := effect.SplitDate(id)
	var best *model
	bestScore := 0
	for _, o := range k.sellers.byFamily[family] {
		score := 1
		if wires.WithoutARN(o.UpstreamModel) == wires.WithoutARN(name) {
			score = 3
		} else if o.date == date {
			score = 2
		}
		if score > bestScore && accepts(o.model) {
			best, bestScore = o.model, score
		}
	}
	switch {
	case best == nil:
		if m := cmp.Or(k.names[id], k.derived(id)); accepts(m) && m.from == noUpstream {
			return m.calledAs(name)
		}
		return nil
	case !best.acceptsID(api, name) && (bestScore > 1 || date == ""):
		return best
	case !best.acceptsID(api, name):
		return nil
	case bestScore > 1:
		return best.calledAs(name)
	}
	other := best.at("", strings.Clone(name)) // The caller asks for a version that is not configured.
	if other.madeOf = correction.Latest(best.as); date != "" {
		other.Version, other.madeOf = strings.Clone(joinDate(family, date)), ""
	}
	other.former = cmp.Or(findFormerNameOfID(name), best.former.AtVersion(other.Version))
	return other
}

// acceptsID reports whether a caller's name for the model can go to its provider unchanged. Otherwise the provider
// would not know the name, or the name would choose a project and a location.
func (m *model) acceptsID(api, name string) bool {
	lacksSuffix := wires.IsOpenModelOnVertex(m.UpstreamModel) && !wires.IsOpenModelOnVertex(name)
	return wires.IsProviderID(api, name) && !lacksSuffix && !vertex.NamesProject(name)
}

// calledAs returns the model under another of the provider's names for the same version.
func (m *model) calledAs(name string) *model {
	v := *m
	v.UpstreamModel = strings.Clone(name) // The copy does not keep the request's body in memory.
	v.lookUpPriceOfSynonym(m)
	return &v
}

// findModel returns the model that a name in this request means.
func (x *exchange) findModel(name string) *model {
	return x.catalog.findModel(x.wr.Name(), x.callersLocation(), name)
}

// callersLocation returns the location of Vertex AI that the request names, or "".
func (x *exchange) callersLocation() string {
	if x.wr.Name() != wires.Vertex {
		return ""
	}
	return vertex.Location(x.r.URL.EscapedPath())
}

// providersName returns the name by which the request to the provider names the model of this round.
func (x *exchange) providersName(c *call) string {
	if c.model.from == noUpstream && c.model == c.asked {
		return x.env.Model // The other gateway routes by this name.
	}
	if x.rt.ModelIn == wire.ModelInBody {
		return vertex.ModelInBody(x.wr, c.model.UpstreamModel)
	}
	return c.model.UpstreamModel
}

// checkDestination returns why the gateway cannot send this request to m's provider, or nil if it can.
func (x *exchange) checkDestination(c *call, m *model) *wire.Problem {
	switch location := x.callersLocation(); {
	case !m.from.IsIn(location):
		return &wire.Problem{Status: http.StatusBadRequest, Code: "wrong_location", Title: "Wrong location", Param: "location",
			Detail: "The request names the location " + strconv.Quote(refusal.Printable(location)) + ", but this gateway serves the model only in " +
				m.from.Location + ". It does not move data between regions, so set the client's location to " + m.from.Location + "."}
	case !c.can.Reroute: // Another gateway sends the request.
		return nil
	case m.from == noUpstream:
		return missingUpstream(m)
	case x.wr.Name() == wires.Bedrock && wires.IsSigV4(first(x.r.Header["Authorization"])):
		return signedRequest()
	}
	return nil
}

func missingUpstream(m *model) *wire.Problem {
	return &wire.Problem{Status: http.StatusNotFound, Code: "model_not_found", Title: "Unknown model", Param: "model",
		Detail: "This gateway has no upstream for the model " + strconv.Quote(m.Name) + ", and only checks its requests for another gateway. " +
			"Send the request to that gateway, or ask the operator to add an upstream."}
}

func signedRequest() *wire.Problem {
	return &wire.Problem{Status: http.StatusUnauthorized, Code: "signed_request", Title: "AWS signature not accepted",
		Detail: "The request has an AWS signature, which only AWS can verify and which is not valid for another host. Put your API key for this " +
			"gateway in AWS_BEARER_TOKEN_BEDROCK. Most AWS SDKs send that token only to an https:// address."}
}
