package effect

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/order"
)

// AllAPIs is the API of a model that callers can reach through the API of every provider that is not a cloud.
const AllAPIs = "all"

// OnStale says what a gateway does with a model's requests while it has no lease. Any value other than
// the two constants means that it keeps serving them.
type OnStale string

// The values of the on_stale setting that refuse a request.
const (
	StaleRefuse   OnStale = "refuse"
	StaleFallBack OnStale = "fallback"
)

// Model is one version of a configured model, or a fine-tune of one.
type Model struct {
	Name    string // The name in the configuration, by which fallbacks refer to it.
	Version string // Empty if it is not known.

	Base        string // The model whose corrections apply. It is Name, unless this is a derivative.
	Derivative  string // The name of the fine-tune or deployment; empty for the base model itself.
	BaseVersion string // The version that a fine-tune was made from, or another name of Version.
	Tuned       bool   // Whether it is a fine-tune.
	SentAs      string // The name that the provider gets. Empty if it is not known, as in the control plane.

	Former *correction.FormerName // What an earlier release called it; nil if that is the same.

	Versions []string // The other versions that a pin can require.
	Fallback string   // The model's own fallback; empty if it has none.
	API      string   // The API through which callers reach it, or AllAPIs. Empty if it is not known.
	Upstream string   // The provider that serves it.
	Format   string   // Of request bodies on a cloud's routes that are not the same for all makers. See wires.FindFormat.
	External bool     // It has no upstream, so only Envoy or LiteLLM can send requests to it.
	OnStale  OnStale
	Servers  wire.ServerSet // The self-hosted servers that Upstream may be. Only gateways know them.

	ChatOnly       bool // Of OpenAI's APIs, its upstream serves only Chat Completions.
	IgnoresSchemas bool // Its upstream ignores response_format, and strict in tools.
	besideChatOnly bool // Some model of its catalog is ChatOnly.

	Channels  []Channel           // Those of the gateways' endpoints; empty for only a proxy. See ListChannels.
	Sources   []order.ModelSource // What it asks of which server. See Catalog.Link.
	Upstreams map[string]string   // The provider of each version, if some versions have their own.

	Account       string         // Its account at the provider; empty unless there are several. Only a Catalog's models have it.
	OtherAccounts *OtherAccounts // It is nil unless other accounts serve the same model.

	Origins    correction.Origins // Those of its whole catalog.
	identifier *identifier

	// SentVersions has the BaseVersion of each version whose upstream_model has another name. Only gateways know them.
	SentVersions map[string]string
}

// Describe makes q a request to this model.
func (m *Model) Describe(q *correction.Request) {
	q.Model, q.Version, q.Derivative, q.BaseVersion = m.Base, m.Version, m.Derivative, m.BaseVersion
	q.Former = m.Former
	q.SentAs = m.SentAs
	q.Origins = m.Origins
	if q.Features &^= correction.FineTuneServe; m.Tuned {
		q.Features |= correction.FineTuneServe
	}
}

// AtVersion returns the model as callers get it who ask for one of its versions by name.
func (m Model) AtVersion(version string) Model {
	if version != m.Version {
		m.Version = version
		m.SentAs = ""
		m.BaseVersion = m.SentVersions[version]
		m.Upstream = cmp.Or(m.Upstreams[version], m.Upstream)
		m.Former = m.Former.AtVersion(version)
	}
	return m
}

// Same reports whether corrections treat two models as one, whatever their versions are.
func (m *Model) Same(other *Model) bool {
	return m.Base == other.Base && m.Derivative == other.Derivative
}

// FallbackFor returns the name of the model that may serve a request which these rules refuse. It is
// empty if one of the rules permits no fallback.
func (m *Model) FallbackFor(refusing ...*correction.Rule) string {
	v := correction.Verdict{Refused: refusing}
	return v.Fallback(m.findOwnFallback(isOnlyFailing(refusing)))
}

// RerouteBy returns the name of the model to which a filter with the action "reroute" sends a request.
// Unlike other corrections that are not stops, such a filter uses the model's own fallback by default.
func (m *Model) RerouteBy(filter *correction.Correction) string {
	if filter.Fallback == correction.NoFallback {
		return ""
	}
	return cmp.Or(filter.Fallback, m.findOwnFallback(false))
}

// OffersFallback reports whether a fallback may serve the requests that a correction refuses.
func OffersFallback(c *correction.Correction) bool {
	return c.Fallback != correction.NoFallback && (c.Fallback != "" || c.Kind == correction.Stop)
}

// SharedAPI returns the API through which callers can reach both of two models, and whether there is one.
func SharedAPI(a, b string) (api string, ok bool) {
	switch {
	case a == "" || b == "":
		return cmp.Or(a, b), true
	case a == AllAPIs:
		return b, !isCloud(b)
	case b == AllAPIs:
		return a, !isCloud(a)
	}
	return a, a == b
}

// sharesFormat reports whether a model can read the request bodies of another. A maker that is not known may be any.
func (m *Model) sharesFormat(other *Model) bool {
	format, maker, _ := strings.Cut(m.Format, "/")
	otherFormat, otherMaker, _ := strings.Cut(other.Format, "/")
	return format == otherFormat && (maker == otherMaker || maker == "" || otherMaker == "")
}

// The APIs of the clouds, which AllAPIs does not include.
const (
	bedrockAPI = "bedrock"
	vertexAPI  = "vertex"
)

func isCloud(api string) bool { return api == bedrockAPI || api == vertexAPI }

// Catalog holds the configured models by name, each at its current version. NewCatalog builds it, and it is read-only.
type Catalog map[string]*Model

// Sorted returns the models in the order of their names.
func (c Catalog) Sorted() []*Model {
	return slices.SortedFunc(maps.Values(c), func(a, b *Model) int { return cmp.Compare(a.Name, b.Name) })
}

// Model returns the model with this name. For an unknown name it returns a model without versions and
// without a fallback, because corrections can outlive the models that they name.
func (c Catalog) Model(name string) Model {
	if m := c[name]; m != nil {
		return *m
	}
	return Model{Name: name, Base: name, Origins: c.Origins()}
}

// Requested returns the model that a request was made to. It is the reverse of Model.Describe.
func (c Catalog) Requested(q *correction.Request) Model {
	m := c.Model(q.Model)
	if configured := c[q.Derivative]; configured != nil {
		m = *configured
	}
	m.Version, m.Derivative, m.BaseVersion = q.Version, q.Derivative, q.BaseVersion
	m.Tuned = q.Features&correction.FineTuneServe != 0
	return m
}

// FirstFallback returns the model that is tried first when a correction refuses a request to the named
// model. ok is false if there is none. Use a Forecast to learn which model serves the request.
func (c Catalog) FirstFallback(name string, refusing *correction.Correction) (fallback Model, ok bool) {
	m := c.Model(name)
	next := m.FallbackFor(&correction.Rule{Correction: refusing})
	return c.Model(next), next != "" && next != name
}

// Pinned returns a model at the version that a pin requires. ok is false if no such version is configured.
func (c Catalog) Pinned(m *Model, version string) (pinned Model, ok bool) {
	if m.Version == version && (m.Derivative == "" || m.Tuned) {
		return *m, true
	}
	configured := c[m.Name]
	if configured == nil || m.Tuned && m.Derivative != configured.Derivative { // This fine-tune is not configured.
		return Model{}, false
	}
	return configured.AtVersion(version), version == configured.Version || slices.Contains(configured.Versions, version)
}
