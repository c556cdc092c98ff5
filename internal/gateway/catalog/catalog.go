// Package catalog turns a gateway's configuration into the models, upstreams and detectors that requests use, and finds
// the model that a name stands for. Package effect decides how the models relate to each other.
//
// Guarantees:
//   - A Catalog and its models never change after Build, so requests read them without a lock. A request keeps the
//     catalog that it began with, and a reload builds a new one.
//   - Every name that leads to a model at its provider also leads to the corrections on that model: aliases, versions,
//     dated snapshots, fine-tunes, and the IDs of clouds and other sellers.
//   - Looking up a configured name allocates nothing. A model for any other name is a copy that does not refer to the
//     request's memory.
//   - A new catalog takes over the connections, system prompts and fallback slots that still fit its configuration.
//   - A configuration that takes a model out of an active correction is refused at a reload (CheckReload), and reported
//     after a restart (RestartCheck).
package catalog

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"fmt"
	"slices"
	"sync/atomic"

	"andon/internal/domain/effect"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/netx"
	"andon/internal/wire/wires"
)

// Catalog is what one configuration offers. Nobody may change its fields.
type Catalog struct {
	Models    []*Model             // as configured
	Hosted    []*Model             // Models, and their versions that have an upstream of their own
	Indexed   []*Model             // by Model.Index minus 1, including the models of earlier catalogs, whose requests may still run
	ByName    map[string]*Model    // Models, by their own names
	Accounts  map[string]*Model    // by provider API: what gets the requests that name no model
	Evaluated effect.Catalog       // Models, for the evaluator
	Endpoints map[string]*Endpoint // by the name of their upstream

	Classifiers map[string]filter.Scorer    // by the name of their detector
	Monitors    []*monitor.Monitor          // of the detectors that sample requests
	Watchers    map[string]*monitor.Monitor // by detector: they score the requests of restorations' stages

	HasGuardModel bool // one of Classifiers judges a response together with its prompt

	Settings settings.Gateway // Only what a reload can change is valid.
	Prices   *pricetable.Table

	names       map[string]*Model // by name, alias, version and what the provider calls them
	ollamaNames map[string]*Model // the models that Ollama serves, by ollama.ShortName of each of their names
	sellers     sellers
	unknown     *Model            // as which unknown names are decided; nil: they are refused
	digests     map[string]string // of the settings, by their path

	responders atomic.Pointer[map[string]*Responder] // by the name in a response; each map is replaced, never changed
}

// Source is a configuration that was checked, with what the process has loaded for it.
type Source struct {
	Settings    settings.Gateway
	Authorities map[string]*x509.CertPool       // by upstream: the CAs trusted there; without an entry, those of the system
	Credentials map[string]upstream.Credentials // by upstream, for each one that has the auth setting
	Keys        map[string]string               // by upstream, for each one that has a key_file
	Prices      *pricetable.Table               // nil: models have only their own prices
}

// Builder has what all catalogs of one gateway share.
type Builder struct {
	Started    *settings.Gateway // the settings of the start, for those that a reload does not change
	Network    netx.Network      // for connections to upstreams and detectors
	Simulator  string            // the address of the simulated provider, or ""
	PromptRoom *atomic.Int64     // bytes of system prompts that can still be stored

	Failovers *failover.Set            // nil: no model fails over
	Monitors  *monitor.Pool            // nil: there are no monitors
	Pseudonym func(user string) string // for the signals of monitors
}

// Build creates a catalog. before is the catalog that it is going to replace, or nil. Build does not change that one.
func (b *Builder) Build(source *Source, before *Catalog) (*Catalog, error) {
	if before == nil {
		before = new(Catalog)
	}
	k := &Catalog{
		Indexed:   slices.Clone(before.Indexed),
		ByName:    map[string]*Model{},
		Accounts:  map[string]*Model{},
		Endpoints: map[string]*Endpoint{},
		Settings:  source.Settings,
		Prices:    source.Prices,
		names:     map[string]*Model{},
		digests:   b.digestSettings(&source.Settings),
	}
	if err := b.addDetectors(k); err != nil {
		return nil, err
	}
	for _, configured := range source.Settings.Upstreams {
		e, err := b.newEndpoint(configured, source, before.Endpoints[configured.Name])
		if err != nil {
			return nil, fmt.Errorf("cannot set up upstream %s: %w", configured.Name, err)
		}
		k.addEndpoint(e)
	}
	k.Settings.Models = slices.Clone(source.Settings.Models)
	for i := range k.Settings.Models {
		configured := &k.Settings.Models[i]
		configured.SameAs = source.Settings.SameAs(&source.Settings.Models[i]) // Simulate copies it from here.
		m := k.addModel(*configured)
		b.inherit(m, before.ByName[m.Name])
	}
	if k.Settings.UnknownModels != "refuse" {
		k.unknown = k.ByName[k.Settings.UnknownModels]
	}
	k.relateSellers()
	for _, m := range k.Models {
		k.inheritVersions(m)
		b.trackFailovers(m)
	}
	k.indexModels()
	k.evaluateModels()
	for _, m := range k.Models {
		m.lookUpPrice() // Deployments can inherit a price now.
	}
	k.addVersions()
	k.indexSellers()
	k.addOllamaNames()
	return k, nil
}

// addEndpoint adds an upstream. The first one that passes requests to its account gets those of its APIs.
func (k *Catalog) addEndpoint(e *Endpoint) {
	k.Endpoints[e.Name] = e
	e.OwnAccount = k.newAccount(e)
	if !e.PassesAccount {
		return
	}
	for _, api := range wires.Names() {
		if (e.Wire == api || e.Wire == "all") && k.Accounts[api] == nil {
			k.Accounts[api] = e.OwnAccount
		}
	}
}

func (k *Catalog) addModel(configured settings.Model) *Model {
	m := k.newModel(configured, cmp.Or(k.Endpoints[configured.Upstream], NoUpstream))
	m.Root = m
	m.lookUpPrice()
	k.Models = append(k.Models, m)
	k.ByName[m.Name] = m
	k.names[m.Name] = m
	for _, alias := range m.Aliases {
		k.names[alias] = m
	}
	return m
}

// inherit gives a model what its predecessor remembers: its system prompts, and how many requests it serves as a
// fallback. previous is nil for a new model.
func (b *Builder) inherit(m, previous *Model) {
	taken := new(atomic.Int64)
	if previous == nil {
		m.Prompts = sysprompt.New(b.Started.SystemPrompts, b.PromptRoom)
	} else {
		m.Prompts = previous.Prompts
		if previous.Slots != nil {
			taken = previous.Slots.taken
		}
	}
	if m.FallbackCapacity > 0 {
		m.Slots = &Slots{limit: int64(m.FallbackCapacity), taken: taken}
	}
}

// indexModels gives each model the index that its name had in earlier catalogs, or a new one.
func (k *Catalog) indexModels() {
	earlier := map[string]int{}
	for _, m := range k.Indexed {
		earlier[m.Name] = m.Index
	}
	for _, m := range k.Models {
		m.Index = earlier[m.Name]
		if m.Index > 0 {
			k.Indexed[m.Index-1] = m
			continue
		}
		k.Indexed = append(k.Indexed, m)
		m.Index = len(k.Indexed)
	}
}

// evaluateModels builds the evaluator's catalog, and gives each model what the evaluator has settled about it.
func (k *Catalog) evaluateModels() {
	accounts := map[string]settings.Account{}
	for name := range k.Endpoints {
		accounts[name] = k.Settings.FindAccount(name)
	}
	var entries []effect.Entry
	for i, m := range k.Models {
		m.sources = k.Settings.Sources(&k.Settings.Models[i])
		m.account = accounts[m.Upstream]
		entries = append(entries, m.newEntry())
	}
	k.Evaluated = effect.NewCatalog(entries)
	for _, m := range k.Models {
		settled := k.Evaluated[m.Name]
		m.CountsAs = settled.Base
		m.Derivative = settled.Derivative
		m.Version = settled.Version
		m.Fallback = settled.Fallback
		m.otherAccounts = settled.OtherAccounts
		m.origins = settled.Origins
		m.baseVersion = settled.BaseVersion
		m.isTuned = settled.Tuned
		m.former = settled.Former
		k.addSentVersions(m)
	}
}

// addVersions lets the names of versions, and the names that providers use, lead to their models. Other sellers use the
// same names as a resold model, so those are in k.sellers instead.
func (k *Catalog) addVersions() {
	for _, m := range k.Models {
		k.Hosted = append(k.Hosted, m)
		for _, listed := range m.Versions {
			version := m.atListed(listed)
			if version.Upstream != m.Upstream {
				k.Hosted = append(k.Hosted, version)
			}
			if m.isResold() {
				continue
			}
			k.addName(listed.Version, version)
			if listed.UpstreamModel != m.UpstreamModel { // Two servers can use one name for different versions.
				k.addName(listed.UpstreamModel, version)
			}
		}
		if m.isResold() {
			continue
		}
		if m.Version != "" {
			k.addName(m.Version, m.atCurrent())
		}
		k.addName(m.UpstreamModel, m)
	}
}

// addName registers a name, unless it already has a meaning.
func (k *Catalog) addName(name string, m *Model) {
	if k.names[name] == nil {
		k.names[name] = m
	}
}

// digestSettings returns a digest of each setting that decides how requests are served. It leaves out credentials,
// and the current versions of models, which heartbeats carry by name.
func (b *Builder) digestSettings(configured *settings.Gateway) map[string]string {
	digests := map[string]string{}
	add := func(name string, value any) {
		// Without empty fields, a release that adds a setting keeps the digests. Settings can always be encoded.
		data, _ := json.Marshal(value, json.OmitZeroStructFields(true), json.Deterministic(true), jsonv1.FormatDurationAsNano(true))
		sum := sha256.Sum256(data)
		digests[name] = hex.EncodeToString(sum[:4])
	}
	for _, m := range configured.Models {
		m.Version = ""
		add("models."+m.Name, m)
	}
	for _, u := range configured.Upstreams {
		u.Key = ""
		u.KeyFile = ""
		if u.BaseURL == b.Simulator {
			u.BaseURL = "" // Its port can differ after each start.
		}
		add("upstreams."+u.Name, u)
	}
	for _, d := range configured.Detectors {
		d.Key = ""
		add("detectors."+d.Name, d)
	}
	add("unknown_models", configured.UnknownModels)
	add("identity", b.Started.Identity)
	add("max_body", b.Started.MaxBody)
	return digests
}
