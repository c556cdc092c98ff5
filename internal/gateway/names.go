package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/warning"
	"andon/internal/lib/durable"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// modelNames lists the models of this gateway, with their other names and their fallbacks.
func (k *catalog) modelNames() []order.ModelNames {
	out := make([]order.ModelNames, len(k.order))
	at := map[string]int{}
	for i, m := range k.order {
		out[i] = order.ModelNames{Name: m.Name, Base: m.Base, Fallback: m.Fallback, Wire: m.wire, OnStale: m.OnStale, Others: m == k.unknown}
		out[i].Sources, out[i].Price, out[i].SameAs = m.sources, m.price, m.resells
		out[i].Format, out[i].NoUpstream = m.format, m.from == noUpstream
		out[i].Former = m.former
		if m.SameAs != "" {
			out[i].BaseVersion = m.madeOf
		}
		if m.isResold() && len(m.Versions) > 0 {
			out[i].Versions = map[string]string{}
		}
		for _, v := range m.Versions {
			if m.isResold() {
				out[i].Versions[v.Version] = v.Version
			}
			if v.Upstream != "" && v.Upstream != m.Upstream {
				out[i].OwnUpstream = append(out[i].OwnUpstream, v.Version)
			}
		}
		if at[m.Name] = i; m.Base == "" {
			out[i].Current = m.Version
		}
	}
	if len(k.names) > order.MaxModelNames {
		return out
	}
	for name, m := range k.names {
		o := &out[at[m.Name]]
		switch means := k.means(name, m); {
		case name == m.Name:
		case means.Version == "":
			o.Aliases = append(o.Aliases, name)
		default:
			if o.Versions == nil {
				o.Versions = map[string]string{}
			}
			o.Versions[name] = means.Version
		}
	}
	for i := range out {
		slices.Sort(out[i].Aliases)
	}
	return out
}

// means returns what a name that leads to m stands for in a correction. A version or a
// fine-tune counts as a version of its model.
func (k *catalog) means(name string, m *model) correction.ModelName {
	if name == m.Name || name != m.Version && m == k.models[m.Name] {
		return correction.ModelName{Model: m.Name}
	}
	return correction.ModelName{Model: m.as, Version: m.Version, Tuned: m.tuned}
}

// modelNamed returns what a name stands for in a correction, in the same way as for a call;
// nil if it is no model of this gateway.
func (k *catalog) modelNamed(name string) []correction.ModelName {
	if sold, ok := k.findSold(name); ok && k.names[name] == nil {
		return k.sellers.sold[sold.Model].Means(sold)
	}
	m := k.resolve(name)
	if m == nil {
		return nil
	}
	return m.known.Means(k.means(name, m))
}

// nameVersions adds to the versions in a scope the names that the same versions have here. A
// date alone belongs to the scope's models, or to any model if it names none.
func (k *catalog) nameVersions(s *correction.Scope) {
	models := s.Models
	if len(models) == 0 {
		models = slices.Sorted(maps.Keys(k.models))
	}
	for _, text := range s.Versions {
		names := []string{text}
		for _, m := range models {
			names = append(names, m+"-"+text)
		}
		for _, name := range names {
			if _, isSold := k.findSold(name); !isSold && !k.knows(name) {
				continue
			}
			for _, m := range k.modelNamed(name) {
				if m.Version != "" && !slices.Contains(s.Versions, m.Version) {
					s.Versions = append(slices.Clip(s.Versions), m.Version)
				}
			}
		}
	}
}

func (k *catalog) aliases(model string) []string {
	if m := k.models[model]; m != nil {
		return m.Aliases
	}
	return nil
}

// knows reports whether a name is a model's. A name that only counts as one by the
// unknown_models setting is not.
func (k *catalog) knows(name string) bool { return k.names[name] != nil || k.derived(name) != nil }

// namedHere returns an emergency order with the models that its names stand for at this
// gateway. The control plane, which does this for other orders, has not seen it.
func (k *catalog) namedHere(e order.Emergency) order.Emergency {
	e.Corrections = slices.Clone(correction.WithoutOlder(e.Corrections))
	for i := range e.Corrections {
		c := &e.Corrections[i]
		k.sellers.names.NameModels(c, k.modelNamed, k.aliases)
		k.nameVersions(&c.Scope)
		*c = *k.evaluated.WidenStop(c)
	}
	return e
}

// withWidenedStops returns a state whose stops also name the other entries of their models at this gateway. The
// control plane has added those that it knew, but a stop can be older than an entry or than this gateway.
func (k *catalog) withWidenedStops(s *order.State) *order.State {
	if !slices.ContainsFunc(k.order, func(m *model) bool { return len(k.evaluated[m.Name].Sources) > 0 }) {
		return s
	}
	widened := *s
	widened.Corrections = slicesx.Map(s.Corrections, k.evaluated.WidenStop)
	return &widened
}

// named returns emergency orders with the models that their names stood for when each came into
// force. Another configuration does not change what they apply to.
func (g *Gateway) named(signed []order.Emergency) []order.Emergency {
	out, before := make([]order.Emergency, len(signed)), g.emergencies
	g.emergencies = make(map[string]order.Emergency, len(signed))
	for i, e := range signed {
		named, known := before[e.ID]
		if !known {
			named = g.catalog().namedHere(e)
		}
		out[i], g.emergencies[e.ID] = named, named
	}
	return out
}

// knowsOfCallers returns which properties of callers this gateway can determine.
func (g *Gateway) knowsOfCallers() *order.Knows {
	return &order.Knows{Identity: g.cfg.Identity.Mode, Countries: g.geo.Loaded() || g.cfg.CountryHeader != "", Surface: g.cfg.Surface, Requests: true, Related: true, Previews: true}
}

// unpriced lists the models without a configured price.
func (k *catalog) unpriced() (names []string) {
	for _, m := range k.order {
		if m.price == nil {
			names = append(names, m.Name)
		}
	}
	return names
}

// littleRoom is the free disk space below which the gateway reports a problem, in bytes.
const littleRoom = 64 << 20

// notice describes a problem that does not keep the gateway from enforcing orders; "" if there
// is none.
func (g *Gateway) notice() string {
	k, now := g.catalog(), time.Now()
	return words.Join(". ", g.describeOwnProblem(), k.describeUnreachable(now), k.describeRejections(now))
}

// describeOwnProblem returns the most important problem with the gateway or its configuration.
func (g *Gateway) describeOwnProblem() string {
	if wrong := words.Join(". ", g.describeEscapes(), g.catalog().misconfigured()); wrong != "" {
		return wrong
	}
	if mismatch := describeMismatch(g.mismatchedPins()); mismatch != "" {
		return mismatch
	}
	if free, known := durable.Free(g.cfg.Data); known && free < littleRoom {
		return fmt.Sprintf("the gateway's disk is nearly full (%d MB free). Free up space, or policy updates may be lost when the gateway restarts", free>>20)
	}
	return cmp.Or(g.geo.Trouble(), g.anonymous.Current(time.Now()), g.wrongGuardrailKey.Current(time.Now()), g.envoy.warning.Current(time.Now()))
}

// warn logs a warning about the sender of r and shows it in the gateway's status, at most once a minute.
func (g *Gateway) warn(w *warning.Recent, r *http.Request, describe func() string) {
	if text := w.Renew(time.Now(), describe); text != "" {
		g.log.Warn(text, "proxy", identity.RemoteAddress(r).String())
		g.agent.Announce()
	}
}
