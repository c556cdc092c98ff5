package gateway

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// model is a configured model, or a version or derivative of one.
type model struct {
	settings.Model // with defaults filled in
	known          correction.KnownVersions
	versionModel   string       // the name sent for callers who ask for Version by its own name
	price          *order.Price // of its tokens; nil: unknown, and limits on the spend of sessions refuse it
	ownPrice       *order.Price // as configured, without the prices file
	host           *upstream.Host
	wire           string // the API of its upstream; "all" for every API
	format         string // of request bodies on a cloud's routes that differ by maker
	key            string // the provider's credential
	from           *endpoint
	as             string           // the model whose corrections apply: itself, or its base
	derivative     string           // its own name, if corrections on its base apply
	resells        string           // as, if this entry is one seller of that model; else empty
	madeOf         string           // of a fine-tune: what it was made from, if its name says so; else another name of the version
	tuned          bool             // whether it is a fine-tune
	root           *model           // the configured model that this is a version of; nil for a fine-tune that is not configured
	account        bool             // it stands for the provider's account, for routes that name no model
	slots          *slots           // limits how many calls it serves as a fallback
	prompts        *sysprompt.Store // system prompts of its calls; nil: none are stored
	place          int              // its index in catalog.placed, plus 1; 0 for an account
	catalog        *catalog         // that it belongs to

	sources  []order.ModelSource // what it asks of which server, for each version
	failover *modelFailover      // nil: it does not fail over

	former      *correction.FormerName // what an earlier release called it; nil if that is the same
	wrongRegion *wire.Problem          // why UpstreamModel must not be sent, if the caller chose an ID of another region
}

// serves reports whether the model can be called with this API.
func (m *model) serves(api string) bool { return wires.Serves(m.wire, api) || m.from == noUpstream }

// hasCredentials reports whether the gateway sends its own credentials to the model's provider.
func (m *model) hasCredentials() bool {
	return m.key != "" || m.from != nil && m.from.credentials != nil
}

// facts describes the model to the evaluator. For a configured model, they are those that describeModels took from
// catalog.evaluated. The copy that a request uses may have another version, or be a fine-tune that is not configured.
func (m *model) facts() effect.Model {
	api := m.wire
	if m.from == noUpstream {
		api = "" // Callers of any API can reach it.
	}
	return effect.Model{Name: m.Name, Version: m.Version, Base: m.as, Derivative: m.derivative, BaseVersion: m.madeOf, Tuned: m.tuned, Former: m.former,
		Fallback: m.Fallback, API: api, Format: m.format, Upstream: m.Upstream, External: m.from == noUpstream, OnStale: effect.OnStale(m.OnStale), Servers: m.servers()}
}

// fallbackFor returns the name of the model that may serve a request which these rules refuse; "" if there is none.
func (m *model) fallbackFor(refusing ...*correction.Rule) string {
	facts := m.facts()
	return facts.FallbackFor(refusing...)
}

// same reports whether corrections treat both as the same model, in any version.
func (m *model) same(o *model) bool { return m.as == o.as && m.derivative == o.derivative }

// describe sets the model in q.
func (m *model) describe(q *correction.Request) {
	facts := m.facts()
	facts.Describe(q)
}

// label matches versions that cannot be the name of a model at a provider: dates and numbers.
var label = regexp.MustCompile(`^[vV]?[0-9][0-9._-]*$`)

// newModel returns a configured model with defaults filled in.
func newModel(c settings.Model, from *endpoint) *model {
	m := &model{Model: c, wire: from.Wire, key: from.Key, from: from, as: c.Name}
	if c.UpstreamModel == "" {
		m.UpstreamModel = c.Name
		if !label.MatchString(c.Version) && !from.azure { // Azure's names are deployments
			m.versionModel = c.Version
		}
	}
	m.versionModel = cmp.Or(m.versionModel, m.UpstreamModel)
	m.format = wires.FindFormat(m.wire, m.UpstreamModel, m.SameAs)
	m.OnStale = cmp.Or(c.OnStale, settings.Hold)
	m.Versions = slices.Clone(c.Versions)
	for i := range m.Versions {
		v := &m.Versions[i]
		v.UpstreamModel = cmp.Or(v.UpstreamModel, v.Version)
	}
	if c.Version == "" {
		m.madeOf = correction.Latest(c.Name)
	}
	m.known.Current = []string{cmp.Or(c.Version, m.madeOf)}
	m.known.All = slices.Clone(m.known.Current)
	for _, v := range c.Versions {
		m.known.All = append(m.known.All, v.Version)
	}
	m.ownPrice = c.Price.Parse()
	m.price = m.ownPrice
	return m
}

// know registers a name, unless the configuration gives it another meaning.
func (k *catalog) know(name string, m *model) {
	if k.names[name] == nil {
		k.names[name] = m
	}
}

// at returns the model at another version; name is what the provider calls that version.
func (m *model) at(version, name string) *model {
	v := *m
	v.Version, v.UpstreamModel, v.madeOf = version, name, ""
	v.former = m.former.AtVersion(version)
	v.lookUpPrice()
	return &v
}

// atListed returns the configured model at one of its listed versions, which may have its own upstream.
func (m *model) atListed(listed settings.Version) *model {
	v := m.at(listed.Version, listed.UpstreamModel)
	v.useUpstream(listed.Upstream)
	return v
}

// useUpstream makes a copy of a model go to the named upstream; "" keeps the one that it has.
func (m *model) useUpstream(name string) {
	if from := m.catalog.endpoints[name]; from != nil {
		m.Upstream, m.from, m.key, m.host = name, from, from.Key, m.catalog.hosts[name]
		m.lookUpPrice()
	}
}

// exact returns the configured model with the provider's name for its version. The model's own
// name may stand for a newer version one day; this one does not change.
func (m *model) exact() *model {
	if m.versionModel == m.UpstreamModel {
		return m
	}
	v := m.at(m.Version, m.versionModel)
	v.lookUpPriceOfSynonym(m)
	return v
}

// pinned returns the model at a version, with the provider's name for that version. It returns nil if the
// configuration has no such version.
func (m *model) pinned(version string) *model {
	facts := m.facts()
	switch to, ok := m.catalog.evaluated.Pinned(&facts, version); {
	case !ok:
		return nil
	case m != m.root && to.Version == m.Version && to.Same(&facts):
		return m
	}
	for _, v := range m.root.Versions {
		if v.Version == version && version != m.root.Version {
			return m.root.atListed(v)
		}
	}
	return m.root.exact()
}

// resolve returns the model that a name stands for: by its name or alias, a version, the
// provider's name for either, a name with the provider in front, a dated snapshot, or a
// fine-tune. For an unknown name it returns nil, or the model that the configuration sets for
// unknown names.
func (k *catalog) resolve(name string) *model {
	if m := k.names[name]; m != nil {
		return m
	}
	if m := k.derived(name); m != nil {
		return m
	}
	if m := k.unknown; m != nil && name != "" {
		v := m.at(strings.Clone(name), strings.Clone(name))
		v.format = wires.FindFormat(v.wire, v.UpstreamModel, v.SameAs)
		if v.known = (correction.KnownVersions{}); !m.isResold() { // Otherwise corrections on that entry would miss it.
			v.derivative = v.Version
		}
		return v
	}
	return nil
}

// derived returns the model for a name that is not configured itself: with the provider in
// front, a dated snapshot, a fine-tune, or another spelling that Ollama accepts. It returns nil if there is none.
func (k *catalog) derived(name string) *model {
	n, ok := correction.FindModel(name, k.listed)
	if !ok {
		return k.findOllamaModel(name)
	}
	m := k.names[n.Model]
	if n.Version == "" {
		return m
	}
	called := strings.Clone(n.Version) // a copy, so that it does not keep the request's body in memory
	v := m.at(called, called)
	if n.Tuned {
		v.derivative, v.tuned, v.root, v.Versions = called, true, nil, nil
		v.madeOf = k.madeOf(called, n.Model, m)
	} else if means := m.known.Means(correction.ModelName{Model: m.Name, Version: called}); means[0].Version != called {
		v.madeOf = means[0].Version
		v.useUpstream(k.evaluated[m.Name].Upstreams[v.madeOf])
	}
	return v
}

// madeOf returns the version or the derivative that a fine-tune was made from; "" if its name
// only tells the model.
func (k *catalog) madeOf(tuned, base string, m *model) string {
	made, _, _ := strings.Cut(strings.TrimPrefix(tuned, "ft:"), ":")
	switch {
	case m.derivative != "":
		return m.derivative
	case made != base:
		return made // a dated snapshot
	}
	return k.means(base, m).Version
}

// listed implements correction.ListedName.
func (k *catalog) listed(name string) (listed, derivative bool) {
	m := k.names[name]
	return m != nil, m != nil && m.derivative != ""
}
