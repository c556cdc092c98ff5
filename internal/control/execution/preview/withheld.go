package preview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
)

// Fallbacks returns the models to which another correction sends the calls that it keeps from these
// callers. It leaves out those that one of the corrections in force refuses to all of them.
func (c *Callers) Fallbacks(other *correction.Correction, inForce []*correction.Correction) (out []string) {
	if !OffersFallback(other) || c.RefusedBy(other) == Nobody {
		return nil
	}
	if other.Fallback != "" {
		out = []string{other.Fallback}
	} else {
		theirs := CallersReached(c.names, other)
		for _, name := range slices.Sorted(maps.Keys(c.names.Models)) {
			own, calls := c.names.Models[name].Fallback, callsOf(correction.Scope{Models: []string{name}})
			if own != "" && !slices.Contains(out, own) && c.Meet(calls) && theirs.Meet(calls) {
				out = append(out, own)
			}
		}
	}
	out = slices.DeleteFunc(out, func(model string) bool {
		scope := *c.scope
		scope.All, scope.Models, scope.Versions = false, []string{model}, nil
		calls := CallersReached(c.names, callsOf(scope))
		return slices.ContainsFunc(inForce, func(o *correction.Correction) bool { return calls.RefusedBy(o) == All })
	})
	if len(out) == 0 {
		return nil
	}
	return out
}

// OffersFallback reports whether a fallback may answer the calls that a correction refuses.
func OffersFallback(cor *correction.Correction) bool {
	return cor.Fallback != correction.NoFallback && (cor.Fallback != "" || cor.Kind == correction.Stop)
}

// callsOf returns a correction that stands for the calls in a scope.
func callsOf(scope correction.Scope) *correction.Correction {
	return &correction.Correction{Kind: correction.Access, Scope: scope}
}

// Refusing are the corrections in force that can refuse all calls of an org to a model.
type Refusing struct {
	names *fleet.ModelNames
	byOrg map[string][]*correction.Correction // "": those that are not limited to orgs
}

// Refusing returns them as they are now. The caller must not hold mu.
func (c *Service) Refusing() *Refusing {
	x, now := &Refusing{c.fleet.ModelNames(), map[string][]*correction.Correction{}}, c.EarliestNow()
	c.RLock()
	defer c.RUnlock()
	for _, r := range c.Unended() {
		if r.StateAt(now) != "active" {
			continue
		}
		if linked, _ := linkedParts(&r.Correction); linked != nil {
			for _, org := range linked.Scope.Orgs {
				x.byOrg[org] = append(x.byOrg[org], linked)
			}
		}
		s := reachOf(&r.Correction)
		if refuses(&r.Correction, callsOf(*s)) != All || len(s.Users)+len(s.Keys)+len(s.IPs)+len(s.Sessions)+len(s.Lists) > 0 {
			continue
		}
		cor := new(r.Correction)
		if len(s.Orgs) == 0 {
			x.byOrg[""] = append(x.byOrg[""], cor)
		}
		for _, org := range s.Orgs {
			x.byOrg[org] = append(x.byOrg[org], cor)
		}
	}
	return x
}

// Withholds reports whether an org does not get a fallback of a correction: another one refuses it that
// model, or refuses the same calls without a fallback. The org "" stands for all callers.
func (x *Refusing) Withholds(cor *correction.Correction, org, fallback string) bool {
	var orgs []string
	others := x.byOrg[""]
	if org != "" {
		orgs, others = []string{org}, slices.Concat(others, x.byOrg[org])
	}
	asked := CallersReached(x.names, callsOf(correction.Scope{Orgs: orgs, Models: cor.Scope.Models, Versions: cor.Scope.Versions}))
	instead := CallersReached(x.names, callsOf(correction.Scope{Orgs: orgs, Models: []string{fallback}}))
	return slices.ContainsFunc(others, func(o *correction.Correction) bool {
		return o.ID != cor.ID && (instead.RefusedBy(o) == All || !OffersFallback(o) && asked.RefusedBy(o) == All)
	})
}

// butRefused names the corrections in force that keep calls of cor from a fallback, as ", but c-4 refuses
// these calls"; "" if there are none. They refuse the calls and permit no fallback, or they refuse one of
// fallbacks and have none for it.
func butRefused(names *fleet.ModelNames, s *state.State, cor *correction.Correction, fallbacks []string, now time.Time) string {
	asked, instead := CallersReached(names, cor), (*Callers)(nil)
	if len(fallbacks) > 0 {
		calls := *cor
		calls.Scope.All, calls.Scope.Models, calls.Scope.Versions = false, fallbacks, nil
		instead = CallersReached(names, &calls)
	}
	by := map[Extent][]string{}
	for _, r := range s.Unended {
		if r.ID == cor.ID || r.StateAt(now) != "active" {
			continue
		}
		o, extent := &r.Correction, Nobody
		if !OffersFallback(o) {
			extent = asked.RefusedBy(o)
		}
		if instead != nil {
			if there := instead.RefusedBy(o); there > extent && len(FallbacksOf(names.Models, o)) == 0 {
				extent = there
			}
		}
		if extent != Nobody {
			by[extent] = append(by[extent], r.ID)
		}
	}
	ids, calls := by[All], "these calls"
	if len(ids) == 0 {
		ids, calls = by[Some], "some of these calls"
	}
	switch {
	case len(ids) == 0:
		return ""
	case len(ids) == 1:
		return ", but " + ids[0] + " refuses " + calls
	case len(ids) > mostRefusers:
		return fmt.Sprintf(", but %s and %d more refuse %s", strings.Join(ids[:mostRefusers], ", "), len(ids)-mostRefusers, calls)
	}
	return ", but " + strings.Join(ids, ", ") + " refuse " + calls
}

// HeldButRefused names the corrections in force that keep a dependent system from the fallback that a stop
// gives it, as ", but c-4 refuses these calls"; "" if there are none.
func HeldButRefused(names *fleet.ModelNames, s *state.State, stop *correction.Correction, h *api.HeldDependant, now time.Time) string {
	if h.Model == "" {
		return ""
	}
	own := *stop
	own.Scope.Orgs, own.Except, own.Fallback = h.Orgs, nil, h.Model
	return butRefused(names, s, &own, []string{h.Model}, now)
}

// ButRefused names the corrections in force that keep callers of cor from its fallback, as ", but c-4
// refuses these calls"; "" if there are none. The caller must not hold mu.
func (c *Service) ButRefused(cor *correction.Correction) string {
	if !c.hasInstead(cor) {
		return ""
	}
	names := c.fleet.ModelNames()
	fallbacks := FallbacksOf(names.Models, cor)
	if len(fallbacks) == 0 {
		return ""
	}
	c.RLock()
	defer c.RUnlock()
	return butRefused(names, c.State, cor, fallbacks, c.EarliestNow())
}

// WithRefusers sets But in each answer of Instead. id is that of cor if it exists. The caller must not
// hold mu.
func (c *Service) WithRefusers(cor *correction.Correction, id string, instead []api.Instead) []api.Instead {
	names, now := c.fleet.ModelNames(), c.EarliestNow()
	for i := range instead {
		x, calls := &instead[i], *cor
		if x.By == "" {
			continue
		}
		calls.ID, calls.Scope.All, calls.Scope.Models, calls.Scope.Versions = id, false, []string{x.Model}, x.Versions
		c.RLock()
		x.But = strings.TrimPrefix(butRefused(names, c.State, &calls, []string{x.By}, now), ", but ")
		c.RUnlock()
	}
	return instead
}

// FallbackRefused warns if corrections in force keep callers of cor from its fallback. The caller must not
// hold mu.
func (c *Service) FallbackRefused(cor *correction.Correction) []api.Warning {
	return c.fallbackRefused(cor, true)
}

// fallbackRefused considers the corrections that refuse the fallback itself only with atFallback.
func (c *Service) fallbackRefused(cor *correction.Correction, atFallback bool) []api.Warning {
	if !c.hasInstead(cor) {
		return nil
	}
	names := c.fleet.ModelNames()
	fallbacks := FallbacksOf(names.Models, cor)
	if len(fallbacks) == 0 {
		return nil
	}
	would := "its callers would get " + strings.Join(fallbacks, " or ")
	if !atFallback {
		fallbacks = nil
	}
	c.RLock()
	defer c.RUnlock()
	if but := butRefused(names, c.State, cor, fallbacks, c.EarliestNow()); but != "" {
		return []api.Warning{{Code: "fallback_refused", Field: "fallback", Detail: would + but}}
	}
	return nil
}
