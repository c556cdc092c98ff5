package effect

import (
	"cmp"
	"maps"
	"slices"

	"andon/correction"
	"andon/internal/wire"
	"andon/order"
)

// Entry is what a configuration says about one model. A gateway reads it from its settings, and the control plane
// from the gateways' heartbeats. The fields mean the same as those of Model.
type Entry struct {
	Name     string
	Version  string            // Empty if the configuration names none.
	Versions map[string]string // The versions that a pin can require, each with its own upstream or "".

	SentAs map[string]string // The provider's name for each listed version, and with "" for the current one, if it differs.

	TunedFrom   string // The entry that it is a fine-tune of.
	SameAs      string // The model that it resells, if that has another name.
	BaseVersion string // For a reseller, the version or fine-tune that it resells, if that is known.

	Former *correction.FormerName // What an earlier release derived from its ID, if that differs.

	Fallback string // Empty if it has none of its own.
	API      string
	Format   string
	Upstream string
	Account  string
	External bool
	OnStale  OnStale
	Servers  wire.ServerSet
	Sources  []order.ModelSource
	Channels []Channel

	ChatOnly       bool
	IgnoresSchemas bool
}

// NewCatalog relates entries to each other: fine-tunes and resellers to their base models, and entries that are the
// same model to each other. Gateways and the control plane both use it, so they agree on what a correction covers.
func NewCatalog(entries []Entry) Catalog {
	byName := map[string]Entry{}
	for _, e := range entries {
		byName[e.Name] = e
	}
	hasChatOnly := slices.ContainsFunc(entries, func(e Entry) bool { return e.ChatOnly })
	c := Catalog{}
	for _, e := range entries {
		m := &Model{
			Name: e.Name, Version: e.Version, Base: e.Name, BaseVersion: e.BaseVersion, Former: e.Former,
			Versions: slices.Sorted(maps.Keys(e.Versions)), Upstreams: e.Versions,
			Fallback: e.Fallback, API: e.API, Format: e.Format, Upstream: e.Upstream, Account: e.Account, External: e.External,
			OnStale: e.OnStale, Servers: e.Servers, Sources: e.Sources, Channels: e.Channels,
			ChatOnly: e.ChatOnly, IgnoresSchemas: e.IgnoresSchemas, besideChatOnly: hasChatOnly,
		}
		if e.TunedFrom != "" {
			m.deriveFrom(e.TunedFrom, byName[e.TunedFrom])
		} else if e.SameAs != "" {
			m.Base, m.Derivative = e.SameAs, e.Name
			m.Tuned = byName[e.BaseVersion].TunedFrom != ""
		}
		if m.Version == "" && m.BaseVersion == "" {
			m.BaseVersion = correction.Latest(m.Base)
		}
		c[e.Name] = m
	}
	c.Link()
	c.linkOrigins(entries)
	return c
}

// deriveFrom makes the model a fine-tune of the entry with a name. base is zero if that entry is not known.
func (m *Model) deriveFrom(name string, base Entry) {
	m.Base, m.Derivative, m.Tuned = name, m.Name, true
	m.Version = cmp.Or(m.Version, m.Name)
	m.BaseVersion = ""
	m.Former = base.Former.AtVersion(m.Version)
	if base.SameAs != "" { // Corrections on that entry and on its model both apply.
		m.Base, m.BaseVersion = base.SameAs, name
	}
	if m.Fallback == "" && base.Fallback != m.Name {
		m.Fallback = base.Fallback
	}
}
