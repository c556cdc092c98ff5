package responses

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// AddDoubts implements fleet.Responses.
func (c *Service) AddDoubts(s *state.State, found *fleet.Findings, r *state.Record, enforcing []*registry.Point) {
	if !c.isWatched(r) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var leaking []route
	for _, leak := range c.listLeaksLocked(s) {
		if leak.Correction != r.ID {
			continue
		}
		if _, isOver := c.findEndLocked(s, &leak); !isOver {
			leaking = append(leaking, routeOf(leak.LeakKey))
			c.addLeakDoubt(s, found, r, &leak)
		}
	}
	isOpen := func(way route) bool {
		return !slices.Contains(leaking, way) && len(c.listCoveringLocked(s, r, way)) == 0
	}
	for _, way := range c.listUnconfiguredLocked(r) {
		if !c.hasReadSignals {
			found.MarkPending()
		}
		why := c.explainUnnamedLocked(way, enforcing)
		if why != "" && isOpen(way) {
			text := "Andon cannot tell whether requests for " + c.describeRoute(way) + " get the stopped version, because " + why +
				". To be certain, stop " + c.describeRoute(way) + ", or pin it to another version."
			c.addDoubt(s, found, r, api.DoubtEndpointGap, text, way)
		}
	}
	for _, way := range c.listUnreadDetoursLocked(r) {
		if isOpen(way) && !slices.Contains(c.listUnconfiguredLocked(r), way) {
			text := "Andon cannot tell whether requests for " + c.describeRoute(way) + " get the stopped model, because it has answered them before, " +
				"and some of their responses in the last hour have no recorded model name. To be certain, stop " + c.describeRoute(way) + "."
			c.addDoubt(s, found, r, api.DoubtEndpointGap, text, way)
		}
	}
}

// repeatsRequest reports whether a response has only named its model as the provider was asked for it.
func (c *Service) repeatsRequest(a answer) bool {
	isSent := func(report *order.ModelNames) bool { return a.name == cmp.Or(report.SentAs[""], report.Name) }
	return a.version == "" && slices.ContainsFunc(c.registry.ModelNamesLocked().ListReports(a.model), isSent)
}

// listUnreadDetoursLocked returns the other models that the stopped one has answered, and that have responses without a name.
func (c *Service) listUnreadDetoursLocked(stop *state.Record) (ways []route) {
	rule := c.findRuleLocked(stop)
	now := c.Cfg.Now()
	isStopped := func(m effect.Model) bool { return rule.CoversModel(now, m) }
	for _, a := range c.listRecentAnswersLocked() {
		_, hasUnnamed := c.answered[answer{route: a.route}]
		if hasUnnamed && slices.ContainsFunc(c.listResponders(a), isStopped) && !isStopped(c.findModel(a.route)) {
			ways = slicesx.AppendUnique(ways, a.route)
		}
	}
	slices.SortFunc(ways, func(a, b route) int { return cmp.Or(cmp.Compare(a.model, b.model), cmp.Compare(a.version, b.version)) })
	return ways
}

// addDoubt adds a doubt with the command that stops a route.
func (c *Service) addDoubt(s *state.State, found *fleet.Findings, r *state.Record, code api.DoubtCode, text string, way route) {
	stop, caveat := c.suggestStop(s, r, way)
	found.Add(code, words.Join(" ", text, caveat), stop)
}

func (c *Service) addLeakDoubt(s *state.State, found *fleet.Findings, r *state.Record, leak *entry.LeakBody) {
	way := routeOf(leak.LeakKey)
	text := "A restricted caller has got a response from " + leak.Responder + " by asking for " + c.describeRoute(way) +
		" on " + words.And(leak.Gateways) + ", most recently at " + leak.EndedAt.Format("15:04 UTC") + "."
	c.addDoubt(s, found, r, api.DoubtStoppedModelServed, text+" Stop "+c.describeRoute(way)+" too, so that these requests are not sent.", way)
}

// listUnconfiguredLocked returns the models that may be answered by a stopped snapshot which their configuration lacks.
// Only the names in responses can show whether they are.
func (c *Service) listUnconfiguredLocked(stop *state.Record) (ways []route) {
	if len(stop.Scope.Versions) == 0 {
		return nil
	}
	names := c.registry.ModelNamesLocked()
	rule := c.findRuleLocked(stop)
	now := c.Cfg.Now()
	for _, m := range names.Catalog.Sorted() {
		isUnconfigured := func(name string) bool {
			version, isSnapshot := names.FindSnapshot(m.Name, name)
			return isSnapshot && !slices.Contains(m.Versions, version) && rule.CoversModel(now, m.AtVersion(version))
		}
		if slices.ContainsFunc(stop.Scope.Versions, isUnconfigured) && !rule.CoversModel(now, *m) {
			ways = append(ways, route{m.Name, m.Version})
		}
	}
	return ways
}

// explainUnnamedLocked returns why some of a route's records have no name, or "" if nothing suggests that.
func (c *Service) explainUnnamedLocked(way route, enforcing []*registry.Point) string {
	isGuardrail := func(e order.Endpoint) bool { return e.Type == order.EndpointGuardrail && !e.Precheck }
	for _, p := range enforcing {
		if slices.Contains(p.Models, way.model) && slices.ContainsFunc(p.Endpoints, isGuardrail) {
			return "LiteLLM does not tell gateway " + p.Gateway + " which model has responded"
		}
	}
	if _, isUnnamed := c.answered[answer{route: way}]; isUnnamed {
		return "some of their responses in the last hour name no version"
	}
	return ""
}
