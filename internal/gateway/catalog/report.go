package catalog

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/gateway/filter"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// This file describes a catalog in heartbeats.

const maxNamesInNotice = 5

// Describe adds the models, the detectors and the digests of the settings to a heartbeat. b.Knows must be set.
func (k *Catalog) Describe(b *order.Beat) {
	b.Names = k.ListNames()
	for i, m := range k.Models {
		b.Names[i].VersionPrices = m.listVersionPrices()
		b.Names[i].DeprecationDate = k.Prices.FindDeprecationDate(m.Upstream, m.UpstreamModel)
	}
	b.Settings = k.digests
	b.Detectors = slices.Sorted(maps.Keys(k.Classifiers))
	b.Reviewers = slicesx.Filter(b.Detectors, func(name string) bool { return filter.CanReview(k.Classifiers[name]) })
	for _, m := range k.Monitors {
		b.Monitors = append(b.Monitors, m.Status())
	}
	b.Versions = map[string][]string{}
	for _, m := range k.Models {
		b.Models = append(b.Models, m.Name)
		if versions := m.listVersionNames(); len(versions) > 0 && m.Base == "" {
			b.Versions[m.Name] = versions
		}
		if m.EffectivePrice == nil {
			b.Unpriced = append(b.Unpriced, m.Name)
		}
		if m.CanFailOver() {
			m.describeFailovers(b)
		}
	}
}

// listVersionNames returns the current version, if it has a name, and then the listed ones.
func (m *Model) listVersionNames() []string {
	names := []string{m.Version}
	for _, listed := range m.Versions {
		names = append(names, listed.Version)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func (m *Model) describeFailovers(b *order.Beat) {
	b.Knows.Failover = true
	for _, v := range m.ListConfigured() {
		f := order.Failover{Model: m.Name, Fallback: m.Fallback}
		if v != m {
			f.Version = v.Version
		}
		if v.Tracker().Describe(&f) && len(b.Failovers) < order.MaxFailovers {
			b.Failovers = append(b.Failovers, f)
		}
	}
}

// ListNames lists the models with their other names and their fallbacks. It leaves out the other names if there are
// too many.
func (k *Catalog) ListNames() []order.ModelNames {
	all := make([]order.ModelNames, len(k.Models))
	byName := map[string]*order.ModelNames{}
	for i, m := range k.Models {
		all[i] = m.describeEntry()
		byName[m.Name] = &all[i]
	}
	if len(k.names) > order.MaxModelNames {
		return all
	}
	for name, m := range k.names {
		if name == m.Name {
			continue
		}
		entry := byName[m.Name]
		version := k.interpret(name, m).Version
		if version == "" {
			entry.Aliases = append(entry.Aliases, name)
			continue
		}
		if entry.Versions == nil {
			entry.Versions = map[string]string{}
		}
		entry.Versions[name] = version
	}
	for i := range all {
		slices.Sort(all[i].Aliases)
	}
	return all
}

func (m *Model) describeEntry() order.ModelNames {
	entry := order.ModelNames{
		Name:       m.Name,
		Upstream:   m.Upstream,
		Base:       m.Base,
		Fallback:   m.Fallback,
		Wire:       m.Wire,
		OnStale:    m.OnStale,
		Others:     m == m.Catalog.unknown,
		Sources:    m.sources,
		SentAs:     m.listSentNames(),
		Price:      m.EffectivePrice,
		SameAs:     m.resells,
		Format:     m.format,
		NoUpstream: m.Endpoint == NoUpstream,
		CallersKey: m.Endpoint != NoUpstream && !m.SendsCredentials() && m.Catalog.Settings.Identity.Mode != "keys",
		Former:     m.former,
		OnAzure:    m.Endpoint.isAzure,
		Account:    m.account.Name,
		Provider:   m.account.Provider,
		Region:     m.Endpoint.Region(),

		ChatOnly:       m.IsChatOnly(),
		IgnoresSchemas: m.Endpoint.IgnoresSchemas,

		FailsOverIfFailing:   m.OnFailing == settings.UseFallback,
		FailsOverIfWithdrawn: m.OnWithdrawn == settings.UseFallback,
	}
	if m.Base == "" {
		entry.Current = m.Version
	}
	if m.SameAs != "" {
		entry.BaseVersion = m.baseVersion
	}
	if m.isResold() && len(m.Versions) > 0 {
		entry.Versions = map[string]string{}
	}
	for _, listed := range m.Versions {
		if m.isResold() {
			entry.Versions[listed.Version] = listed.Version
		}
		if listed.Upstream != "" && listed.Upstream != m.Upstream {
			entry.OwnUpstream = append(entry.OwnUpstream, listed.Version)
		}
	}
	return entry
}

// DescribeMisconfigured returns the mistakes that providers have shown in their configuration, or else a version with
// the wrong upstream_model. It returns "" if there is neither.
func (k *Catalog) DescribeMisconfigured() string {
	const advice = ". Correct the configuration, then run: andon config reload"
	var names, mistakes []string
	for _, u := range k.Settings.Upstreams {
		if mistake := k.Endpoints[u.Name].mistake.Load(); mistake != nil {
			names = append(names, u.Name)
			mistakes = append(mistakes, *mistake)
		}
	}
	if len(mistakes) == 0 {
		if mislabeled := k.describeMislabeled(); mislabeled != "" {
			return mislabeled + advice
		}
		return ""
	}
	text := strings.Join(mistakes, "; ") + advice
	if len(mistakes) == 1 {
		return text
	}
	// The names come first, because andon status shortens long texts.
	return "the upstreams " + strings.Join(names, ", ") + " do not work: " + text
}

// DescribeUnreachable names the upstreams to which the last attempt to connect has failed, with the error of the first.
// It returns "" if there is none.
func (k *Catalog) DescribeUnreachable(now time.Time) string {
	var names, causes []string
	for _, u := range k.Settings.Upstreams {
		if cause := k.Endpoints[u.Name].Unreachable.Current(now); cause != "" {
			names = append(names, u.Name)
			causes = append(causes, cause)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "the last request could not reach upstream " + words.AndFew(names, maxNamesInNotice) +
		" (" + causes[0] + "). Usually the provider is down. If it has never worked, check its base_url"
}

// DescribeRejections warns of models with on_withdrawn that may have been withdrawn with an error that Andon does not
// know. It returns "" if there is none.
func (k *Catalog) DescribeRejections(now time.Time) string {
	var names []string
	for _, m := range k.Models {
		if !m.FailsOverFor(order.CauseWithdrawn) {
			continue
		}
		for _, tracker := range m.failover.trackers {
			if tracker.RejectsEverything() && tracker.HasAnswered(now) {
				names = slicesx.AppendUnique(names, m.Name)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "the provider has rejected all recent requests for " + words.AndFew(names, maxNamesInNotice) +
		" with an error that is not a known withdrawal. If a model is gone, stop it, so that its fallback serves"
}
