package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/gateway/job"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/ollama"
	"andon/internal/wire/wires"
	"andon/order"
)

// HasName reports whether the configuration itself gives a model this name.
func (k *Catalog) HasName(name string) bool { return k.names[name] != nil }

// SuggestName returns the name that a misspelled one is close to, or "".
func (k *Catalog) SuggestName(name string) string {
	return correction.Nearest(name, slices.Sorted(maps.Keys(k.names)))
}

// knows reports whether a name is a model's, without the help of the setting unknown_models.
func (k *Catalog) knows(name string) bool { return k.HasName(name) || k.derive(name) != nil }

// Resolve returns the model that a name stands for: its name or an alias, a version, the provider's name for either, a
// name with the provider in front, a dated snapshot, or a fine-tune. For an unknown name it returns nil, or a copy of
// the model in the setting unknown_models.
func (k *Catalog) Resolve(name string) *Model {
	if m := k.names[name]; m != nil {
		return m
	}
	if m := k.derive(name); m != nil {
		return m
	}
	if k.unknown == nil || name == "" {
		return nil
	}
	name = strings.Clone(name)
	m := k.unknown.atVersion(name, name)
	m.lookUpPrice() // It is another model, and no snapshot that would cost the same.
	m.format = wires.FindFormat(m.Wire, m.UpstreamModel, m.SameAs)
	m.known = correction.KnownVersions{}
	if !m.isResold() { // Otherwise corrections on that entry would miss it.
		m.Derivative = name
	}
	return m
}

// derive returns the model for a name that is not configured itself: one with the provider in front, a dated snapshot,
// a fine-tune, or another spelling that Ollama accepts. It returns nil if there is none.
func (k *Catalog) derive(name string) *Model {
	found, ok := correction.FindModel(name, k.isListed)
	if !ok {
		return k.findOllamaModel(name)
	}
	base := k.names[found.Model]
	if found.Version == "" {
		return base
	}
	version := strings.Clone(found.Version)
	m := base.atVersion(version, version)
	if found.Tuned {
		m.Derivative = version
		m.lookUpPrice() // A fine-tune does not cost what its base model costs.
		m.isTuned = true
		m.Root = nil
		m.Versions = nil
		m.baseVersion = k.findOrigin(version, found.Model, base)
		return m
	}
	meant := base.known.Means(correction.ModelName{Model: base.Name, Version: version})[0]
	if meant.Version != version {
		m.baseVersion = meant.Version
		m.useUpstream(k.Evaluated[base.Name].Upstreams[meant.Version])
	}
	return m
}

// isListed implements correction.ListedName.
func (k *Catalog) isListed(name string) (isListed, isDerivative bool) {
	m := k.names[name]
	return m != nil, m != nil && m.Derivative != ""
}

// findOrigin returns the version or the derivative that a fine-tune was made from, or "" if its name only tells the model.
func (k *Catalog) findOrigin(tunedName, baseName string, base *Model) string {
	origin, _, _ := strings.Cut(strings.TrimPrefix(tunedName, "ft:"), ":")
	switch {
	case base.Derivative != "":
		return base.Derivative
	case origin != baseName:
		return origin // a dated snapshot
	}
	return k.interpret(baseName, base).Version
}

// FindAgent returns the model that stands for a provider's agent on an API, or nil.
func (k *Catalog) FindAgent(name, api string) *Model {
	m := k.Resolve(name)
	if name == "" || m == nil || !m.Serves(api) || m.UpstreamModel != name {
		return nil
	}
	return m
}

// FindEvaluated returns the model at the version that an eval names, or nil.
func (k *Catalog) FindEvaluated(e *order.Evaluation) *Model {
	m := k.ByName[e.Model]
	if m == nil || e.Version == "" || e.Version == m.baseVersion && !e.Observed {
		return m
	}
	return m.AtRequired(e.Version, e.Observed)
}

// FindForJob returns the model of a background job's requests, at its version. If the model is no longer configured,
// it returns one that can still be decided on.
func (k *Catalog) FindForJob(f *job.Fact) *Model {
	name := cmp.Or(f.Derivative, f.Model)
	m := k.Resolve(name)
	if m == nil || m.CountsAs != f.Model || m.Derivative != f.Derivative {
		return &Model{
			Name: name, Version: f.Version, OnStale: settings.Hold,
			Catalog:     k,
			CountsAs:    f.Model,
			Derivative:  f.Derivative,
			baseVersion: f.MadeOf,
			origins:     k.Evaluated.Origins(),
			isTuned:     f.Features&correction.FineTuneServe != 0,
		}
	}
	for _, listed := range m.Versions {
		if listed.Version == f.Version {
			return m.atVersion(listed.Version, listed.UpstreamModel)
		}
	}
	return m
}

// NewUnconfigured returns a model that is not in the configuration. e is nil if no provider is called.
func (k *Catalog) NewUnconfigured(name string, e *Endpoint) *Model {
	if e == nil {
		e = &Endpoint{Wire: "all"}
	}
	m := k.newModel(settings.Model{Name: name, Upstream: e.Name}, e)
	m.UpstreamModel = ""
	return m
}

// FindAdapter returns the configured model that SGLang runs as an adapter if m's name has the form "base:adapter".
func (k *Catalog) FindAdapter(m *Model) *Model {
	_, name, _ := strings.Cut(m.UpstreamModel, ":")
	adapter := k.names[strings.TrimSpace(name)]
	if adapter == nil || !m.Servers().Offers(wire.OnSGLang) || adapter.Upstream != m.Upstream || adapter.UpstreamModel == m.UpstreamModel {
		return nil
	}
	return adapter
}

// addOllamaNames lets the other names under which Ollama finds a model lead to that model. Only "x:latest" and "x"
// become part of k.names, which the control plane learns, so that corrections can use either. If the upstream only
// may be Ollama, a configured "x:latest" gains the name "x", and findOllamaModel covers the reverse.
func (k *Catalog) addOllamaNames() {
	k.ollamaNames = map[string]*Model{}
	for _, name := range slices.Sorted(maps.Keys(k.names)) {
		m := k.names[name]
		if m.Servers() == wire.OnOllama {
			k.addName(ollama.OtherSpelling(name), m)
			if short := ollama.ShortName(name); k.ollamaNames[short] == nil {
				k.ollamaNames[short] = m
			}
		} else if bare, ok := strings.CutSuffix(name, ollama.DefaultTag); ok && m.Servers().Offers(wire.OnOllama) {
			k.addName(bare, m)
		}
	}
}

// findOllamaModel returns the model that Ollama would find under a name that is not in k.names, or nil.
func (k *Catalog) findOllamaModel(name string) *Model {
	m := k.names[strings.TrimSuffix(name, ollama.DefaultTag)]
	if m != nil && m.Servers().Offers(wire.OnOllama) {
		return m
	}
	return k.ollamaNames[ollama.ShortName(name)]
}
