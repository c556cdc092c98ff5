package preview

import (
	"maps"
	"slices"

	"andon/control/fleet"
	"andon/correction"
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
		if linked := linkedOrgs(&r.Correction); linked != nil {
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
