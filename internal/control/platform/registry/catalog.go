package registry

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// listEntries describes the models to the evaluator, with what the gateways have reported about them.
func (n *ModelNames) listEntries(gateways []*Point) (entries []effect.Entry) {
	byName := map[string]*effect.Entry{}
	for name, m := range n.Models {
		byName[name] = n.newEntry(&m)
	}
	hasUpstream := map[string]bool{}
	for _, p := range gateways {
		reported := p.names
		if len(reported) == 0 { // It has sent no heartbeat since the control plane started.
			reported = slicesx.Map(p.Models, func(name string) order.ModelNames { return order.ModelNames{Name: name} })
		}
		for i := range reported {
			m := &reported[i]
			hasUpstream[m.Name] = hasUpstream[m.Name] || !m.NoUpstream
			addReported(byName[m.Name], m, p.listChannels(m))
		}
	}
	hooks := ListHookChannels(gateways) // They are also asked about models that their gateway does not know.
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		e := byName[name]
		e.Channels = slicesx.AppendUnique(e.Channels, hooks...)
		if has, isReported := hasUpstream[name]; isReported && !has {
			e.External = true
			e.API = "" // Callers of any API can reach it.
		}
		entries = append(entries, *e)
	}
	return entries
}

// newEntry returns what the list of models says about a model.
func (n *ModelNames) newEntry(m *api.Model) *effect.Entry {
	e := &effect.Entry{Name: m.Name, Version: m.Version, Versions: map[string]string{}, TunedFrom: m.Base, SameAs: m.SameAs,
		Fallback: m.Fallback, API: m.Wire, Sources: n.sources[m.Name]}
	versions := slices.Collect(maps.Values(m.Versions))
	latest := correction.Latest(m.Name) // This stands for the version of a model that has none.
	if known := n.known[m.Name]; known != nil && m.Base == "" {
		versions = append(versions, known.All...)
		if len(known.Current) == 1 && known.Current[0] != latest {
			e.Version = known.Current[0]
		}
	}
	for _, version := range versions {
		if version != latest {
			e.Versions[version] = ""
		}
	}
	return e
}

// addReported adds what one gateway reports about a model to its entry.
func addReported(e *effect.Entry, m *order.ModelNames, channels []effect.Channel) {
	e.Format = cmp.Or(e.Format, m.Format)
	e.Account = cmp.Or(e.Account, m.Account)
	e.ChatOnly = e.ChatOnly || m.ChatOnly
	e.IgnoresSchemas = e.IgnoresSchemas || m.IgnoresSchemas
	e.BaseVersion = cmp.Or(e.BaseVersion, m.BaseVersion)
	e.Former = cmp.Or(e.Former, m.Former)
	if e.SentAs == nil {
		e.SentAs = m.SentAs
	}
	e.Channels = slicesx.AppendUnique(e.Channels, channels...)
	for _, version := range m.OwnUpstream {
		e.Versions[version] = version // Gateways do not report the upstream's name, and any other than the model's will do.
	}
}

// chooseCurrentVersion returns the version that a model's name stands for. That is the one in the control plane's
// configuration, unless every gateway reports another.
func chooseCurrentVersion(configured string, reports []*order.ModelNames) string {
	mayAgree := func(m *order.ModelNames) bool { return m.Current == configured || m.Current == "" }
	if configured == "" || slices.ContainsFunc(reports, mayAgree) {
		return configured
	}
	return reports[0].Current
}

// listDifferingDefaults returns the versions that gateways serve for a model's name, or nil if they agree.
func listDifferingDefaults(reports []*order.ModelNames) []string {
	var versions []string
	for _, report := range reports {
		if report.Current != "" && !slices.Contains(versions, report.Current) {
			versions = append(versions, report.Current)
		}
	}
	if len(versions) < 2 {
		return nil
	}
	slices.Sort(versions)
	return versions
}

// agreedPrices returns the price of each model on which gateways agree.
func agreedPrices(points map[string]*Point) map[string]*order.Price {
	prices := map[string]*order.Price{}
	for _, p := range points {
		for i := range p.names {
			m := &p.names[i]
			switch others, seen := prices[m.Name]; {
			case !seen:
				prices[m.Name] = m.Price
			case !samePrice(others, m.Price):
				prices[m.Name] = nil
			}
		}
	}
	return prices
}

func samePrice(a, b *order.Price) bool { return reflect.DeepEqual(a, b) }
