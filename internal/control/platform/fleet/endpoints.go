package fleet

import (
	"slices"

	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// ListUnprovenEndpoints returns the types of a gateway's endpoints at which nothing has shown a correction's effect yet.
//
// Probes reach a gateway's proxy and hooks, and never pass through Envoy or LiteLLM. Those endpoints are proven by a real request
// on which the correction has acted there. A conformance check that shows Envoy to obey also proves its endpoint,
// because that runs the same code as a probe. The caller holds mu.
func (c *Service) ListUnprovenEndpoints(s *state.State, p *registry.Point, r *state.Record) (types []string) {
	if gateway := c.Abilities(s, p); !gateway.ServesModel(&r.Correction) {
		return nil
	}
	hits := findHits(p, r)
	isOnlyForRequests := slicesx.Count(p.Endpoints, func(e order.Endpoint) bool { return !e.IsHook() }) == 1
	check := c.findLastCheck(s, p)
	for _, e := range p.Endpoints {
		switch {
		case e.Type == order.EndpointProxy, e.Precheck, e.IsHook():
		case slices.Contains(hits.Endpoints, e.Type), slices.Contains(c.listGroupProofs(p, r), e.Type):
		case isOnlyForRequests && e.Type == order.EndpointExtProc && check != nil && effect.Disprove(check.Level) == "":
		default:
			types = append(types, e.Type)
		}
	}
	return types
}
