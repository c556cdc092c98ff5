package gateway

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"andon/internal/domain/effect"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/upstream"
	"andon/internal/wire/wires"
)

// catalog is what one configuration offers: providers, models and detectors. It is never
// changed. A call uses the catalog that it began with; Reload replaces the catalog of new calls.
type catalog struct {
	models    map[string]*model // by name
	evaluated effect.Catalog    // the same models, for the evaluator
	names     map[string]*model // by name, alias, version and what the provider calls them
	accounts  map[string]*model // by provider API: the upstream that gets requests which name no model
	order     []*model          // as configured
	hosted    []*model          // those of order, and their versions that have an upstream of their own
	placed    []*model          // by place: those of order, and models of earlier catalogs, whose calls may still run
	hosts     map[string]*upstream.Host
	endpoints map[string]*endpoint // by the name of their upstream
	unknown   *model               // the model as which unknown model names are decided; nil: they are refused
	detectors map[string]filter.Scorer
	monitors  []*monitor.Monitor
	watchers  map[string]*monitor.Monitor // by detector: they score the calls of restorations' stages
	settings  settings.Gateway            // only what Reload can change
	pools     map[string]*x509.CertPool
	prices    *pricetable.Table
	digests   map[string]string // see digestSettings

	sellers     sellers
	ollamaNames map[string]*model // the models that Ollama serves, by ollama.ShortName of each of their names

	pinMismatches *sync.Map // pinnedVersion → pinMismatch; shared with later catalogs
	lastRun       *lastRun  // shared with later catalogs
}

// catalog returns what new calls are offered. A call has its own: exchange.catalog.
func (g *Gateway) catalog() *catalog { return g.offer.Load() }

// newCatalog creates the catalog of a configuration that was checked. It takes over what models
// of the same name remember from the catalog before, which may be nil.
func (g *Gateway) newCatalog(cfg *Config, before *catalog) (*catalog, error) {
	k := &catalog{models: map[string]*model{}, names: map[string]*model{}, accounts: map[string]*model{}, hosts: map[string]*upstream.Host{},
		endpoints: map[string]*endpoint{}, settings: cfg.Gateway, pools: cfg.Authorities, prices: cfg.Prices, pinMismatches: new(sync.Map), lastRun: new(lastRun)}
	var err error
	if k.detectors, err = newDetectors(cfg.Detectors); err != nil {
		return nil, err
	}
	if g.monitors != nil { // A probe's sandbox has none.
		all := settings.AddBuiltins(cfg.Detectors)
		k.monitors, k.watchers = g.newMonitors(k, all), g.newWatchers(k, all)
	}
	mode := g.cfg.Identity.Mode
	for _, configured := range cfg.Upstreams {
		if err := k.addUpstream(configured, mode, before); err != nil {
			return nil, fmt.Errorf("cannot set up upstream %s: %w", configured.Name, err)
		}
		if k.endpoints[configured.Name].credentials = cfg.Credentials[configured.Name]; configured.Auth.Type != "" && cfg.Credentials[configured.Name] == nil {
			return nil, fmt.Errorf("cannot set up upstream %s: its cloud credentials were not provided", configured.Name)
		}
		if configured.BaseURL == g.cfg.Simulator && configured.Server == "" {
			k.endpoints[configured.Name].servers = 0
		}
	}
	if before != nil {
		k.placed, k.pinMismatches, k.lastRun = append(k.placed, before.placed...), before.pinMismatches, before.lastRun
	}
	k.settings.Models = slices.Clone(cfg.Models)
	for i := range k.settings.Models {
		k.settings.Models[i].SameAs = cfg.SameAs(&cfg.Models[i]) // A probe's sandbox copies it from here.
	}
	for _, mc := range k.settings.Models {
		m := newModel(mc, cmp.Or(k.endpoints[mc.Upstream], noUpstream))
		m.host, m.root, m.catalog = k.hosts[mc.Upstream], m, k
		m.lookUpPrice()
		g.inherit(m, before)
		g.trackFailovers(m)
		k.models[m.Name] = m
		k.order = append(k.order, m)
		for _, n := range append([]string{m.Name}, m.Aliases...) {
			k.names[n] = m
		}
	}
	k.relateSellers()
	k.placeModels()
	k.describeModels()
	k.addVersions()
	k.indexSellers()
	k.addOllamaNames()
	k.digests = g.digestSettings(cfg)
	return k, nil
}

// describeModels builds the evaluator's catalog, and gives each model what the evaluator has settled about it.
func (k *catalog) describeModels() {
	var entries []effect.Entry
	for i, m := range k.order {
		m.sources = k.settings.Sources(&k.settings.Models[i])
		entry := effect.Entry{Name: m.Name, Version: m.Version, Versions: map[string]string{}, TunedFrom: m.Base, SameAs: m.resells, BaseVersion: m.madeOf, Former: m.former,
			Fallback: m.Fallback, API: m.facts().API, Format: m.format, Upstream: m.Upstream, External: m.from == noUpstream, OnStale: effect.OnStale(m.OnStale), Servers: m.servers(), Sources: m.sources}
		for _, v := range m.Versions {
			entry.Versions[v.Version] = v.Upstream
		}
		entries = append(entries, entry)
	}
	k.evaluated = effect.NewCatalog(entries)
	for _, m := range k.order {
		e := k.evaluated[m.Name]
		m.as, m.derivative, m.tuned = e.Base, e.Derivative, e.Tuned
		m.Version, m.madeOf = e.Version, e.BaseVersion
		m.Fallback = e.Fallback
		m.former = e.Former
	}
}

func (k *catalog) addUpstream(configured settings.Upstream, mode string, before *catalog) error {
	u, err := newEndpoint(configured)
	if err != nil {
		return err
	}
	azure := u.KeyHeader == "Api-Key" || u.Auth.Type == settings.AuthAzure || !u.HasCredentials() && mode != "keys" // or callers send their own credentials, which may be Azure's
	h := before.host(u, azure, k.pools[u.Name])
	if h == nil {
		if h, err = upstream.New(u.BaseURL); err != nil {
			return err
		}
		h.Trust(k.pools[u.Name])
		h.AnswerWithin = u.AnswerWithin
		if azure {
			h.MayBeAzure()
		}
	}
	u.mayBeAzure = azure
	u.account = newAccount(&configured, mode)
	k.hosts[u.Name], k.endpoints[u.Name] = h, u
	if !u.passesAccount(mode) {
		return nil
	}
	for _, w := range wires.Names() {
		if (u.Wire == w || u.Wire == "all") && k.accounts[w] == nil {
			k.accounts[w] = &model{Model: settings.Model{Upstream: u.Name, OnStale: settings.Hold}, host: h, wire: u.Wire, key: u.Key, from: u, account: true, catalog: k}
		}
	}
	return nil
}

// host returns the connections to an upstream if they can be used further; else nil.
func (k *catalog) host(u *endpoint, azure bool, pool *x509.CertPool) *upstream.Host {
	if k == nil {
		return nil
	}
	was := k.endpoints[u.Name]
	if was == nil || was.BaseURL != u.BaseURL || was.AnswerWithin != u.AnswerWithin || was.mayBeAzure != azure || !pool.Equal(k.pools[u.Name]) {
		return nil
	}
	return k.hosts[u.Name]
}

// inherit gives a model its place, and what the model of the same name in the catalog before
// remembers: its system prompts, and how many calls it serves as a fallback.
func (g *Gateway) inherit(m *model, before *catalog) {
	var was *model
	if before != nil {
		was = before.models[m.Name]
	}
	taken := new(atomic.Int64)
	if was != nil {
		m.prompts = was.prompts
		if was.slots != nil {
			taken = was.slots.taken
		}
	} else {
		m.prompts = sysprompt.New(g.cfg.SystemPrompts, &g.promptRoom)
	}
	if m.FallbackCapacity > 0 {
		m.slots = &slots{limit: int64(m.FallbackCapacity), taken: taken}
	}
}

// placeModels gives each model its place, and finds the model for unknown names.
func (k *catalog) placeModels() {
	at := map[string]int{}
	for i, m := range k.placed {
		at[m.Name] = i + 1
	}
	for _, m := range k.order {
		if m.place = at[m.Name]; m.place > 0 {
			k.placed[m.place-1] = m
		} else {
			k.placed = append(k.placed, m)
			m.place = len(k.placed)
		}
	}
	if k.settings.UnknownModels != "refuse" {
		k.unknown = k.models[k.settings.UnknownModels]
	}
}

// addVersions lets the names of versions, and the names that providers use, lead to their models.
func (k *catalog) addVersions() {
	for _, m := range k.order {
		k.hosted = append(k.hosted, m)
		for _, v := range m.Versions {
			at := m.atListed(v)
			if at.Upstream != m.Upstream {
				k.hosted = append(k.hosted, at)
			}
			if m.isResold() {
				continue
			}
			k.know(v.Version, at)
			if v.UpstreamModel != m.UpstreamModel { // Two servers can use one name for different versions.
				k.know(v.UpstreamModel, at)
			}
		}
		if m.isResold() { // Other sellers use the same names, so they are in k.sellers.
			continue
		}
		if m.Version != "" {
			k.know(m.Version, m.exact())
		}
		k.know(m.UpstreamModel, m)
	}
}
