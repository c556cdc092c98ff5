package catalog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/served"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/sysprompt"
	"andon/internal/lib/slicesx"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// Model is a configured model, or a version or a derivative of one.
type Model struct {
	settings.Model // with defaults filled in

	Catalog  *Catalog  // that it belongs to
	Endpoint *Endpoint // NoUpstream if only another gateway can reach it; nil if it is no longer configured
	Root     *Model    // the configured model that this is a version of; nil for a fine-tune that is not configured
	Index    int       // its place in Catalog.Indexed, plus 1; 0 for an account
	Wire     string    // the API of its upstream; "all" for every API

	CountsAs   string // the model whose corrections apply: itself, or its base
	Derivative string // its own name, if the corrections on its base apply
	IsAccount  bool   // it stands for the provider's account, for routes that name no model

	EffectivePrice *order.Price     // its own price combined with the prices file; nil: unknown
	Slots          *Slots           // nil: it serves any number of requests as a fallback
	Prompts        *sysprompt.Store // the system prompts of its requests; nil: none are stored
	WrongRegion    *wire.Problem    // why UpstreamModel must not be sent, if the caller chose an ID of another region

	known         correction.KnownVersions
	versionModel  string                 // the name sent for callers who ask for Version by its own name
	baseVersion   string                 // of a fine-tune: what it was made from, if its name says so; else another name of the version
	isTuned       bool                   // it is a fine-tune
	resells       string                 // CountsAs, if this entry is one seller of that model; else empty
	former        *correction.FormerName // what an earlier release called it; nil if that is the same
	format        string                 // of request bodies on a cloud's routes that differ by maker
	ownPrice      *order.Price           // as configured, without the prices file
	sources       []order.ModelSource    // what it asks of which server, for each version
	account       settings.Account       // of its upstream
	otherAccounts *effect.OtherAccounts  // nil: no other account serves the same model
	origins       correction.Origins     // of its catalog
	failover      *modelFailover         // nil: it does not fail over

	sentVersion  string            // the version that UpstreamModel may stand for, if that is not Version
	sentVersions map[string]string // sentVersion, for each configured version

	inheritedCurrent string // the current version of the entry in same_as, if Versions has inherited it
}

// versionLabel matches versions that cannot be the name of a model at a provider: dates and numbers.
var versionLabel = regexp.MustCompile(`^[vV]?[0-9][0-9._-]*$`)

// newModel returns a configured model with defaults filled in.
func (k *Catalog) newModel(configured settings.Model, e *Endpoint) *Model {
	m := &Model{Model: configured, Catalog: k, Endpoint: e, Wire: e.Wire, CountsAs: configured.Name}
	if m.UpstreamModel == "" {
		m.UpstreamModel = m.Name
		if !versionLabel.MatchString(m.Version) && !e.isAzure { // Azure's names are deployments.
			m.versionModel = m.Version
		}
	}
	m.versionModel = cmp.Or(m.versionModel, m.UpstreamModel)
	m.format = wires.FindFormat(m.Wire, m.UpstreamModel, m.SameAs)
	m.OnStale = cmp.Or(m.OnStale, settings.Hold)
	if m.Version == "" {
		m.baseVersion = correction.Latest(m.Name)
	}
	m.known.Current = []string{cmp.Or(m.Version, m.baseVersion)}
	m.known.All = slices.Clone(m.known.Current)
	m.Versions = slices.Clone(m.Versions)
	for i := range m.Versions {
		listed := &m.Versions[i]
		listed.UpstreamModel = cmp.Or(listed.UpstreamModel, listed.Version)
		m.known.All = append(m.known.All, listed.Version)
	}
	m.ownPrice = m.Price.Parse()
	m.EffectivePrice = m.ownPrice
	return m
}

// Serves reports whether the model can be called with this API.
func (m *Model) Serves(api string) bool { return wires.Serves(m.Wire, api) || m.Endpoint == NoUpstream }

// IsChatOnly reports whether the model's upstream serves only Chat Completions.
func (m *Model) IsChatOnly() bool { return m.Endpoint != nil && m.Endpoint.ChatOnly }

// HasVersion reports whether a version is one of the model's own.
func (m *Model) HasVersion(version string) bool { return slices.Contains(m.known.All, version) }

// Servers returns the self-hosted servers that the model's upstream may be.
func (m *Model) Servers() wire.ServerSet {
	if m.Endpoint == nil {
		return 0
	}
	return m.Endpoint.servers
}

// SendsCredentials reports whether the gateway sends its own credentials to the model's provider.
func (m *Model) SendsCredentials() bool {
	return m.Endpoint != nil && (m.Endpoint.HasKey() || m.Endpoint.Credentials != nil)
}

// SharesAccount reports whether the configuration shows that two models are at the same account of one provider.
func (m *Model) SharesAccount(other *Model) bool {
	a, b := m.Endpoint, other.Endpoint
	return a.BaseURL == b.BaseURL && a.Key() == b.Key() && a.SelectsSameAccount(&b.Upstream)
}

// IsSame reports whether corrections treat both as the same model, in any version.
func (m *Model) IsSame(other *Model) bool {
	return m.CountsAs == other.CountsAs && m.Derivative == other.Derivative
}

// Facts describes the model to the evaluator. The copy that a request uses may differ from Catalog.Evaluated, because
// it may have another version, or be a fine-tune that is not configured.
func (m *Model) Facts() effect.Model {
	api := m.Wire
	if m.Endpoint == NoUpstream {
		api = "" // Callers of any API can reach it.
	}
	return effect.Model{
		Name:        m.Name,
		Version:     m.Version,
		Base:        m.CountsAs,
		Derivative:  m.Derivative,
		BaseVersion: cmp.Or(m.baseVersion, m.sentVersion),
		Tuned:       m.isTuned,
		SentAs:      m.UpstreamModel,
		Former:      m.former,
		Fallback:    m.Fallback,
		API:         api,
		Format:      m.format,
		Upstream:    m.Upstream,
		External:    m.Endpoint == NoUpstream,
		OnStale:     effect.OnStale(m.OnStale),
		Servers:     m.Servers(),
		ChatOnly:    m.IsChatOnly(),

		OtherAccounts: m.otherAccounts,
		Origins:       m.origins,
	}
}

// newEntry describes a configured model to the evaluator, before that has related it to the others.
func (m *Model) newEntry() effect.Entry {
	facts := m.Facts()
	entry := effect.Entry{
		Name:        m.Name,
		Version:     m.Version,
		Versions:    map[string]string{},
		SentAs:      m.listSentNames(),
		TunedFrom:   m.Base,
		SameAs:      m.resells,
		BaseVersion: m.baseVersion,
		Former:      m.former,
		Fallback:    m.Fallback,
		API:         facts.API,
		Format:      m.format,
		Upstream:    m.Upstream,
		External:    facts.External,
		OnStale:     facts.OnStale,
		Servers:     facts.Servers,
		Sources:     m.sources,
		Account:     m.account.Name,

		ChatOnly:       facts.ChatOnly,
		IgnoresSchemas: m.Endpoint.IgnoresSchemas,
	}
	for _, listed := range m.Versions {
		entry.Versions[listed.Version] = listed.Upstream
	}
	return entry
}

// listSentNames returns effect.Entry.SentAs.
func (m *Model) listSentNames() map[string]string {
	names := map[string]string{}
	if m.UpstreamModel != m.Name {
		names[""] = m.UpstreamModel
	}
	for _, listed := range m.Versions {
		names[listed.Version] = listed.UpstreamModel
	}
	if len(names) == 0 {
		return nil
	}
	return names
}

// Describe sets the model in a request.
func (m *Model) Describe(q *correction.Request) {
	facts := m.Facts()
	facts.Describe(q)
}

// FallbackFor returns the name of the model that may serve a request which these rules refuse, or "".
func (m *Model) FallbackFor(refusing ...*correction.Rule) string {
	facts := m.Facts()
	return facts.FallbackFor(refusing...)
}

// ServedSource names the model for the samples of the versions that providers respond with.
func (m *Model) ServedSource() served.Source {
	return served.Source{Upstream: m.Upstream, Requested: m.UpstreamModel, Model: m.Name, Configured: m.Version}
}

// AtPinned returns the model at a version, with the provider's name for that version. It returns nil if the
// configuration has no such version.
func (m *Model) AtPinned(version string) *Model {
	facts := m.Facts()
	pinned, ok := m.Catalog.Evaluated.Pinned(&facts, version)
	if !ok {
		return nil
	}
	if m != m.Root && pinned.Version == m.Version && pinned.Same(&facts) {
		return m
	}
	for _, listed := range m.Root.Versions {
		if listed.Version == version && version != m.Root.Version {
			return m.Root.atListed(listed)
		}
	}
	return m.Root.atCurrent()
}

// AtRequired returns the model at the version that a pin or a test request requires, or nil if it has no such version.
// An observed version needs no configuration, because it is the provider's own name.
func (m *Model) AtRequired(version string, isObserved bool) *Model {
	if isObserved && m.Version == version && m.UpstreamModel == version {
		return m
	}
	configured := m.AtPinned(version)
	if !isObserved || m.Root == nil || m.isTuned {
		return configured
	}
	// The entry of the current version may use the alias that has moved on. Other sellers have IDs of their own.
	if configured != nil && version != m.inheritedCurrent && (version != m.Root.Version || m.isResold()) {
		return configured
	}
	if m.Catalog.knows(version) && m.Catalog.Resolve(version).CountsAs != m.CountsAs {
		return nil // The request would escape the corrections on that other model.
	}
	return m.Root.atVersion(version, version)
}

// ListVersions returns a configured model at each of the versions that it lists besides its current one.
func (m *Model) ListVersions() []*Model { return slicesx.Map(m.Versions, m.atListed) }

// ListConfigured returns a configured model under each name that the configuration gives it at a provider.
func (m *Model) ListConfigured() []*Model {
	current := slices.Compact([]*Model{m, m.atCurrent()})
	return append(current, m.ListVersions()...)
}

// IsConfiguredID reports whether the configuration has an ID for one of the versions of m's entry.
func (m *Model) IsConfiguredID(id string) bool {
	return m.Root != nil && slices.ContainsFunc(m.Root.ListConfigured(), func(v *Model) bool { return v.UpstreamModel == id })
}

// atVersion returns a copy of the model at another version. name is what the provider calls that version.
func (m *Model) atVersion(version, name string) *Model {
	v := *m
	v.Version = version
	v.UpstreamModel = name
	v.baseVersion = ""
	v.sentVersion = ""
	if name != version {
		v.sentVersion = m.sentVersions[version]
	}
	v.former = m.former.AtVersion(version)
	v.lookUpPriceOr(m)
	return &v
}

// atListed returns a configured model at one of its listed versions, which may have its own upstream.
func (m *Model) atListed(listed settings.Version) *Model {
	v := m.atVersion(listed.Version, listed.UpstreamModel)
	v.useUpstream(listed.Upstream)
	return v
}

// atCurrent returns a configured model with the provider's name for its current version. The model's own name may
// stand for a newer version one day, but this name does not change.
func (m *Model) atCurrent() *Model {
	if m.versionModel == m.UpstreamModel {
		return m
	}
	return m.atVersion(m.Version, m.versionModel)
}

// underName returns a copy of the model under another of the provider's names for the same version.
func (m *Model) underName(name string) *Model {
	v := *m
	v.UpstreamModel = strings.Clone(name)
	v.lookUpPriceOr(m)
	return &v
}

// useUpstream makes a copy of a model go to the named upstream. With "", it keeps the one that it has.
func (m *Model) useUpstream(name string) {
	if e := m.Catalog.Endpoints[name]; e != nil {
		m.Upstream = name
		m.Endpoint = e
		m.lookUpPriceOr(new(*m))
	}
}
