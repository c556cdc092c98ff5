package failovers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

// This file says which models can take over the requests of another, and which of them is best. Whether a request can
// move is decided by the evaluator, as at a gateway. All callers hold mu.

const (
	maxFallbacks = 3 // that an outage offers
	costlyFactor = 3 // from which a recommendation names the difference in price
)

// fallbackRank orders the candidates for a failover, the best first.
type fallbackRank int

const (
	rankConfigured fallbackRank = iota
	rankSameModel
	rankSameRoutes
	rankSomeRoutes
	rankUnused
)

// candidate is a model that can take over the requests of another.
type candidate struct {
	name       string
	rank       fallbackRank
	isNeighbor bool     // It has the same upstream, or another account that does not help against this failure.
	isRisky    bool     // It is a neighbor that has served nothing since the outage began.
	remarks    []string // what the operator should know, as clauses that follow "which"

	whyNotUsual string // why the configured fallback may not be the best candidate, as a clause
}

func (k *candidate) describe() string {
	if len(k.remarks) == 0 {
		return k.name
	}
	return k.name + ", which " + words.And(k.remarks)
}

// SuggestFallbacks returns the models to which a model can fail over, the best first.
func (c *Service) SuggestFallbacks(s *state.State, model string) []string {
	return slicesx.Map(c.rankFallbacks(s, model), func(k candidate) string { return k.name })
}

// rankFallbacks returns the best of the working models that can serve the callers of a model.
func (c *Service) rankFallbacks(s *state.State, model string) (best []candidate) {
	names := c.registry.ModelNamesLocked()
	search := c.beginSearch(s, model)
	var all []candidate
	for _, name := range slices.Sorted(maps.Keys(names.Models)) {
		if k, isCandidate := search.judge(names.Models[name]); isCandidate {
			all = append(all, k)
		}
	}
	position := map[string]int{} // A configuration usually lists its main models first.
	for i, m := range c.Cfg.Models {
		position[m.Name] = i
	}
	slices.SortStableFunc(all, func(a, b candidate) int {
		return cmp.Or(preferFalse(a.isRisky, b.isRisky), cmp.Compare(a.rank, b.rank), preferFalse(a.isNeighbor, b.isNeighbor),
			cmp.Compare(position[a.name], position[b.name]))
	})
	for _, k := range all { // A forecast is slow, so only the best candidates get one.
		if len(best) < maxFallbacks && !c.isRestricted(s, model, k.name) {
			best = append(best, k)
		}
	}
	return best
}

func preferFalse(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// fallbackSearch is what candidates are compared with.
type fallbackSearch struct {
	*Service
	state          *state.State
	failing        api.Model
	routes         []sums.RouteUse // that its callers use
	since          time.Time       // when its outage began; zero if it has none
	isUpstreamDown bool
}

func (c *Service) beginSearch(s *state.State, model string) *fallbackSearch {
	models := c.registry.ModelNamesLocked().Models
	search := &fallbackSearch{Service: c, state: s, failing: models[model], routes: c.listRoutesOf(model)}
	if record := s.Outages[model]; record.IsOpen() {
		search.since = record.Figures.From
		search.isUpstreamDown = c.isProviderDown(s, model, c.MeasureOutage(record))
	}
	for name, m := range models {
		if name != model && search.isNeighbor(m) && search.mayShareFailure(name) {
			search.isUpstreamDown = true
		}
	}
	return search
}

// mayShareFailure reports whether a neighbor fails in a way that may come from the upstream. A withdrawal says nothing
// about the provider's other models, and neither does the rejection of an option, the same model's failure at another
// account, or a failure that belongs to another account.
func (f *fallbackSearch) mayShareFailure(neighbor string) bool {
	if !f.isFailing(f.state, neighbor) || f.isOtherAccount(neighbor) || !f.sharesFailures(f.state, neighbor, f.failing.Name) {
		return false
	}
	record := f.state.Outages[neighbor]
	figures := record.Figures
	if !record.IsOpen() {
		figures = f.fleet.Results().Measure(neighbor, record.EndedAt)
	}
	return figures.Cause != order.CauseWithdrawn && figures.Option == ""
}

// isUnproven reports whether a model is a neighbor that has served nothing since the outage began.
func (f *fallbackSearch) isUnproven(m api.Model) bool {
	return f.isNeighbor(m) && f.fleet.Results().JudgeHealth(m.Name, f.since) != sums.Serving
}

// mayFailToo reports whether a model must be expected to fail like the failing one.
func (f *fallbackSearch) mayFailToo(m api.Model) bool {
	hasOutage := !f.since.IsZero()
	return f.isUnproven(m) && (f.isUpstreamDown || hasOutage && f.isOtherAccount(m.Name))
}

// isOtherAccount reports whether an entry is the failing model at another account of its provider.
func (f *fallbackSearch) isOtherAccount(name string) bool {
	return new(f.registry.ModelNamesLocked().Catalog.Model(f.failing.Name)).HasOtherAccount(name)
}

// explainUsualFallback says why another candidate comes before the configured fallback. It keeps a suspicion apart
// from what is known.
func (f *fallbackSearch) explainUsualFallback() string {
	name := f.failing.Fallback
	usual, exists := f.registry.ModelNamesLocked().Models[name]
	if exists && f.mayFailToo(usual) && !f.isFailing(f.state, name) {
		return "the same provider may be down for the usual fallback " + name + " too"
	}
	return "the usual fallback " + name + " cannot serve all of these requests now"
}

// isNeighbor reports whether a model may have the same upstream.
func (f *fallbackSearch) isNeighbor(m api.Model) bool {
	return f.sharesFailures(f.state, f.failing.Name, m.Name)
}

// isFailing reports whether a model has an outage, or has failed its latest requests.
func (c *Service) isFailing(s *state.State, model string) bool {
	return s.Outages[model].IsOpen() || c.fleet.Results().JudgeHealth(model, s.Outages[model].EndedAt) == sums.Failing
}

// judge reports whether a model is a candidate, as far as the configuration and the results of requests tell.
func (f *fallbackSearch) judge(m api.Model) (k candidate, isCandidate bool) {
	k = candidate{name: m.Name, isNeighbor: f.isNeighbor(m)}
	isConfigured := m.Name == f.failing.Fallback
	isUnproven := f.isUnproven(m)
	switch {
	case m.Simulated && !f.failing.Simulated && !isConfigured: // Real callers must not get generated text.
		return k, false
	case f.isFailing(f.state, m.Name), f.fleet.Results().HasFailedAsFallback(f.failing.Name, m.Name), f.mayFailToo(m):
		return k, false
	}
	rank, missing := f.compareRoutes(m.Name)
	stillWorks := func(u sums.RouteUse) bool { return u.ServedAt.After(f.since.Add(time.Second)) && !u.IsFailing() }
	if len(missing) == len(f.routes) || !f.since.IsZero() && slices.ContainsFunc(missing, stillWorks) {
		return k, false
	}
	k.rank = rank
	k.whyNotUsual = f.explainUsualFallback()
	k.isRisky = isUnproven && !isConfigured && !f.since.IsZero()
	k.remarks = f.listRemarks(m, k.isRisky, missing)
	return k, true
}

// compareRoutes ranks a model, and returns those of the callers' routes that it is not expected to serve.
func (f *fallbackSearch) compareRoutes(name string) (rank fallbackRank, missing []sums.RouteUse) {
	catalog := f.registry.ModelNamesLocked().Catalog
	served := f.fleet.Results().ListServedRoutes(name)
	switch {
	case name == f.failing.Fallback:
		rank = rankConfigured
	case catalog[name].IsDeploymentOf(new(catalog.Model(f.failing.Name))):
		rank = rankSameModel
	case len(served) == 0:
		rank = rankUnused
	default:
		rank = rankSameRoutes
	}
	isConverted := new(catalog.Model(f.failing.Name)).ConvertsFor(catalog[name]) // The route has another name there.
	for _, use := range f.routes {
		isSameRoute := func(other sums.RouteUse) bool {
			return other.API == use.API || use.API == "" || isConverted && other.Task == use.Task
		}
		switch {
		case !f.canMove(f.failing.Name, name, use.Route),
			rank == rankSameRoutes && !slices.ContainsFunc(served, isSameRoute),
			rank == rankUnused && (use.Task == outcomes.Media || outcomes.GuessTask(name) != use.Task):
			missing = append(missing, use)
		}
	}
	if len(missing) > 0 {
		rank = max(rank, rankSomeRoutes)
	}
	return rank, missing
}

func (f *fallbackSearch) listRemarks(m api.Model, isRisky bool, missing []sums.RouteUse) (remarks []string) {
	if f.isOtherAccount(m.Name) {
		remarks = append(remarks, "is the same model at another account")
	}
	if seller := f.registry.ModelNamesLocked().DescribeOtherSeller(f.failing.Name, m.Name); seller != "" {
		remarks = append(remarks, "runs at "+seller)
	}
	if f.fleet.Results().JudgeHealth(m.Name, time.Time{}) == sums.Idle {
		remarks = append(remarks, "has had no recent traffic")
	}
	if isRisky {
		remarks = append(remarks, "has the same provider")
	}
	if len(missing) > 0 {
		routes := slicesx.Map(missing, func(u sums.RouteUse) string { return u.API })
		remarks = append(remarks, "may not serve the requests to "+words.And(routes))
	}
	if factor := comparePrices(m.Price, f.failing.Price); factor >= costlyFactor {
		remarks = append(remarks, fmt.Sprintf("costs about %.0f times as much", factor))
	}
	return remarks
}

// comparePrices returns how many times as much the same input and output cost at one price as at another, or 0 if that
// is not known.
func comparePrices(price, usual *order.Price) float64 {
	if price == nil || usual == nil || usual.InputPerM+usual.OutputPerM == 0 {
		return 0
	}
	return (price.InputPerM + price.OutputPerM) / (usual.InputPerM + usual.OutputPerM)
}

// listRoutesOf returns the routes that a model's callers use. If they are unknown, it returns one without an API.
func (c *Service) listRoutesOf(model string) []sums.RouteUse {
	if routes := c.fleet.Results().ListUsedRoutes(model); len(routes) > 0 {
		return routes
	}
	return []sums.RouteUse{{Task: outcomes.GuessTask(model)}}
}

// canMove reports whether a gateway would send a request on a route to a fallback, and whether that is the right kind
// of model.
func (c *Service) canMove(model, fallback string, route outcomes.Route) bool {
	catalog := c.registry.ModelNamesLocked().Catalog
	constraints := findConstraints(route)
	if route.API == "" && new(catalog.Model(model)).ConvertsFor(new(catalog.Model(fallback))) {
		constraints.KeepFormat = true // Without known callers, it is enough that requests in Claude's own format can move.
	}
	way := effect.NewRoute(catalog.Model(model), constraints)
	if !way.FailOver(catalog, fallback) {
		return false
	}
	return catalog[fallback].IsDeploymentOf(new(catalog.Model(model))) || !c.onlyEmbeds(fallback)
}

// onlyEmbeds reports whether a model has served nothing but embeddings. Without any traffic, its name decides.
func (c *Service) onlyEmbeds(model string) bool {
	served := c.fleet.Results().ListServedRoutes(model)
	if len(served) == 0 {
		return outcomes.GuessTask(model) == outcomes.Embed
	}
	return !slices.ContainsFunc(served, func(u sums.RouteUse) bool { return u.Task != outcomes.Embed })
}

// findConstraints returns what limits the fallbacks of the requests on a route.
func findConstraints(route outcomes.Route) effect.Constraints {
	return effect.Constraints{
		API:        route.Wire,
		KeepFormat: route.OwnFormat,
		NotChat:    route.API != "" && wires.NeedsMoreThanChat(&wire.Route{API: route.API}),
		SameModel:  route.Task == outcomes.Embed,
	}
}

// CheckFallback returns an error if a failover could move none of the requests of one of its models. The error names
// better fallbacks.
func (c *Service) CheckFallback(s *state.State, failover *correction.Correction) error {
	for _, model := range failover.Scope.Models {
		if why := c.explainUselessFallback(s, model, failover); why != "" {
			detail := "No request for " + model + " would be served by " + failover.Fallback + ", because " + why
			return api.BadField("fallback", detail, c.SuggestFallbacks(s, model)...)
		}
	}
	return nil
}

// explainUselessFallback returns the rest of CheckFallback's message, or "" if some requests can move.
func (c *Service) explainUselessFallback(s *state.State, model string, failover *correction.Correction) string {
	if c.registry.ModelNamesLocked().Catalog[model] == nil {
		return ""
	}
	routes := c.listRoutesOf(model)
	canMove := func(u sums.RouteUse) bool { return c.canMove(model, failover.Fallback, u.Route) }
	switch {
	case slices.ContainsFunc(routes, canMove):
	case routes[0].Task == outcomes.Embed:
		return "callers must not get the embeddings of another model. Choose another deployment of the same model, which has same_as in the configuration."
	case c.onlyEmbeds(failover.Fallback):
		return "that is an embedding model. Choose another model."
	case routes[0].API != "":
		return "that model does not serve the route " + routes[0].API + ", which the callers use. Choose another model."
	}
	if c.forecastFailover(s, model, failover).Refused == effect.All {
		return "other corrections refuse these requests there. Choose another model."
	}
	if slices.ContainsFunc(c.listUnpricedLimits(s, model, failover.Fallback), (*state.Record).CoversWholeModels) {
		return "a spend limit applies to them, and that model has no price. Give it a price, or choose another model."
	}
	return ""
}

// forecastFailover returns what would become of a model's requests under a failover, which replaces its earlier ones.
func (c *Service) forecastFailover(s *state.State, model string, failover *correction.Correction) effect.Impact {
	catalog := c.registry.ModelNamesLocked().Catalog
	snapshot := c.TakeSnapshot(catalog, s, c.EarliestNow())
	snapshot.Active = slices.DeleteFunc(snapshot.Active, func(a effect.Active) bool {
		isOfModel := slices.Contains(a.Scope.Models, model) && a.Params.Pin == ""
		return isOfModel || len(a.Scope.Models)+len(a.Scope.Versions) == 0 // The model itself would get these refusals too.
	})
	return snapshot.ForecastRefused(failover).Impact(catalog.Model(model))
}

// isRestricted reports whether corrections make a model a bad fallback: it is stopped, even if only for some callers,
// or Andon would refuse the requests there.
func (c *Service) isRestricted(s *state.State, model, fallback string) bool {
	entry := c.registry.ModelNamesLocked().Models[fallback]
	names := order.ModelNames{Name: fallback, Base: entry.Base, SameAs: entry.SameAs, Current: c.registry.ModelNamesLocked().Catalog[fallback].Version}
	if c.fleet.IsStoppedForCheck(s, &names, fleet.ModelCheck{Model: fallback, IsRecovery: true}) || len(c.listUnpricedLimits(s, model, fallback)) > 0 {
		return true
	}
	failover := draftFailover(model, fallback)
	return c.forecastFailover(s, model, failover).Usual != fallback
}

// draftFailover returns the failover of one entry. Unlike a stop, it leaves the model's other deployments alone.
func draftFailover(model, fallback string) *correction.Correction {
	scope := correction.Scope{Models: []string{model}, OnlyNamed: true}
	return &correction.Correction{Kind: correction.Stop, Scope: scope, Params: correction.FailoverParams(), Fallback: fallback}
}

// listUnpricedLimits returns the spend limits that would refuse a model's requests at a fallback for lack of a price.
func (c *Service) listUnpricedLimits(s *state.State, model, fallback string) []*state.Record {
	names := c.registry.ModelNamesLocked()
	lacksPrice := func(m *order.ModelNames) bool { return m.Price == nil }
	if !slices.ContainsFunc(names.ListReports(fallback), lacksPrice) {
		return nil
	}
	return slicesx.Filter(c.Unended(s), func(r *state.Record) bool {
		isLimited := func(m *order.ModelNames) bool { return effect.IncludesModel(&r.Correction, m) }
		return r.IsSpendLimit() && r.Status(c.EarliestNow()).Enforced() &&
			(slices.ContainsFunc(names.ListReports(model), isLimited) || slices.ContainsFunc(names.ListReports(fallback), isLimited))
	})
}
