package plan

import (
	"maps"
	"slices"

	"andon/internal/lib/slicesx"
)

// SurfaceUse says which surfaces requests can have. A request has the surface of its API key, or else that of its
// gateway.
type SurfaceUse struct {
	Gateways map[string]string `json:"gateways"` // the surface of each known gateway; "": the gateway has not reported one
	Keys     []string          `json:"keys"`     // the surfaces of valid API keys
}

// ListGateways returns the gateways of a surface at which requests can have that surface. A gateway that has not
// reported its own surface is among them, because nothing is known against it.
func (u *SurfaceUse) ListGateways(s *Surface) []string {
	hasKey := slices.Contains(u.Keys, s.Name)
	candidates := s.Gateways
	if s.hasUnnamedGateways() {
		candidates = slices.Sorted(maps.Keys(u.Gateways))
	}
	return slicesx.Filter(candidates, func(gateway string) bool {
		own, isKnown := u.Gateways[gateway]
		return isKnown && (hasKey || own == "" || own == s.Name)
	})
}

// ListSurfaces returns the surfaces of a plan, followed by the others that gateways or API keys have. p may be nil.
func (u *SurfaceUse) ListSurfaces(p *Plan) (all []Surface) {
	if p != nil {
		all = slices.Clone(p.Surfaces)
	}
	gateways := slices.Sorted(maps.Keys(u.Gateways))
	for _, name := range slicesx.Union(slices.Collect(maps.Values(u.Gateways)), u.Keys) {
		if name != "" && !slices.ContainsFunc(all, func(s Surface) bool { return s.Name == name }) {
			all = append(all, Surface{Name: name, Route: RouteGateway, Gateways: gateways})
		}
	}
	return all
}

// hasUnnamedGateways reports whether the surface consists of whichever gateways serve it.
func (s *Surface) hasUnnamedGateways() bool { return s.Route == RouteGateway && len(s.Gateways) == 0 }

// listGateways returns the gateways that a surface names, or else those that serve it now.
func (g *gate) listGateways(s *Surface) []string {
	switch {
	case !s.hasUnnamedGateways():
		return s.Gateways
	case g.seen.SurfaceUse == nil:
		return slices.Sorted(maps.Keys(g.points))
	}
	return g.seen.SurfaceUse.ListGateways(s)
}

// checkSurfaceServed checks that requests can have a surface. If none of its gateways is known, another rule says so.
func (g *gate) checkSurfaceServed(i int) {
	s := &g.p.Surfaces[i]
	use := g.seen.SurfaceUse
	hasKnownGateway := slices.ContainsFunc(s.Gateways, func(name string) bool { return g.points[name] != nil })
	isUnserved := use != nil && hasKnownGateway && len(use.ListGateways(s)) == 0
	g.ask(ruleUnservedSurface, "surface/"+s.Name, ref("surfaces", i, "name"), isUnserved,
		"Nothing serves surface %s, because none of its gateways and no API key has that surface", s.Name)
}

// nameSurfaceOf returns the name of a gateway's surface in a generated plan.
func (o *Observed) nameSurfaceOf(gateway string) string {
	if o.SurfaceUse != nil && plainYAML.MatchString(o.SurfaceUse.Gateways[gateway]) && goodName.MatchString(o.SurfaceUse.Gateways[gateway]) {
		return o.SurfaceUse.Gateways[gateway]
	}
	return "api"
}
