package thread

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// noTier stands for the tier of an API key that has none, because an empty list in a scope would mean any tier.
const noTier = "(none)"

// Forecaster asks the evaluator what happens to each customer's requests. It is not safe for concurrent use.
type Forecaster struct {
	models      effect.Catalog
	snapshotFor func(org string) *effect.Snapshot
	listKeys    func(org string) []*order.Key
	callers     map[string][]callerGroup    // by organization
	policies    map[draw]*correction.Policy // each serves exactly the callers of its draw
	known       map[[2]string]notice.Access // by organization and model
}

// callerGroup is the API keys of an organization that have the same tier and surface, and return in the same stages.
// Without any keys, it is the whole organization.
type callerGroup struct {
	correction.Scope
	draws []draw // those that choose its keys
}

// NewForecaster copies the corrections that can decide an organization's access. The others, such as blocks of single
// users, have their own sentences in a notice. listKeys returns the valid API keys of an organization, with their
// real user IDs. It is called only for the organizations that the forecaster is asked about.
func NewForecaster(snapshot *effect.Snapshot, listKeys func(org string) []*order.Key) *Forecaster {
	whole := effect.Snapshot{Models: snapshot.Models}
	for _, a := range snapshot.Active {
		r := Restriction{Correction: *a.Correction}
		if r.Params.Pin != "" || r.withholdsAccess() && !r.selectsRequests() {
			whole.Active = append(whole.Active, a)
		}
	}
	return &Forecaster{
		models:      snapshot.Models,
		snapshotFor: whole.ByOrg(),
		listKeys:    listKeys,
		callers:     map[string][]callerGroup{},
		policies:    map[draw]*correction.Policy{},
		known:       map[[2]string]notice.Access{},
	}
}

// addKey records a valid API key, which shows its organization's tier and surface.
func (f *Forecaster) addKey(key *order.Key) {
	group := callerGroup{draws: f.listDraws(key),
		Scope: correction.Scope{Orgs: []string{key.Org}, Tiers: []string{cmp.Or(key.Tier, noTier)}}}
	if key.Surface != "" { // Otherwise a gateway may supply the surface.
		group.Surfaces = []string{key.Surface}
	}
	groups := f.callers[key.Org]
	i := slices.IndexFunc(groups, func(other callerGroup) bool {
		return slices.Equal(other.Tiers, group.Tiers) && slices.Equal(other.Surfaces, group.Surfaces) && slices.Equal(other.draws, group.draws)
	})
	if i < 0 {
		i = len(groups)
		groups = append(groups, group)
	}
	groups[i].Keys = append(groups[i].Keys, key.ID)
	f.callers[key.Org] = groups
}

// listCallers returns the groups of an organization's callers.
func (f *Forecaster) listCallers(org string) []callerGroup {
	if f.callers[org] == nil {
		for _, key := range f.listKeys(org) {
			f.addKey(key)
		}
	}
	if f.callers[org] == nil {
		f.callers[org] = []callerGroup{{Orgs: []string{org}}}
	}
	return f.callers[org]
}

// Exempts reports whether a stop or an allowlist is certain to refuse no request of an organization, even without the
// stages of a restoration.
func (f *Forecaster) Exempts(c *correction.Correction, org string) bool {
	return !slices.ContainsFunc(f.listCallers(org), func(callers callerGroup) bool { return f.models.Requests(callers.Scope).Overlaps(c) })
}

// findAccess returns what happens to the requests of some organizations for a model in the catalog.
func (f *Forecaster) findAccess(orgs []string, model string) notice.Access {
	total := notice.Access{Model: model}
	for _, org := range orgs {
		key := [2]string{org, model}
		access, isKnown := f.known[key]
		if !isKnown {
			for _, callers := range f.listCallers(org) {
				addAccess(&access, f.forecastAccess(callers, f.models.Model(model)))
			}
			f.known[key] = access
		}
		addAccess(&total, access)
	}
	return total
}

// addAccess adds the outcomes of further callers.
func addAccess(total *notice.Access, more notice.Access) {
	total.Served = total.Served || more.Served
	total.Capped = total.Capped || more.Capped
	total.Refused = total.Refused || more.Refused
	total.Instead = slicesx.Union(total.Instead, more.Instead)
	total.Versions = slicesx.AppendUnique(total.Versions, more.Versions...)
	total.Stopped = slicesx.Union(total.Stopped, more.Stopped)
}

// forecastAccess returns what happens to the requests of one group of callers.
func (f *Forecaster) forecastAccess(callers callerGroup, model effect.Model) notice.Access {
	access := notice.Access{Versions: []string{model.Version}}
	org := callers.Orgs[0]
	who := f.models.Requests(callers.Scope)
	callers.Models = []string{model.Name}
	toModel := f.models.Requests(callers.Scope)
	snapshot := effect.Snapshot{Models: f.models}
	for _, a := range f.snapshotFor(org).Active {
		a.Correction = narrowToCallers(a.Correction, who, &callers)
		switch {
		case !toModel.Overlaps(a.Correction):
		case a.Params.Pin != "":
			access.Versions = []string{""} // The pin's own sentence names the version.
		case a.BackTo(org) == correction.BackCapped:
			access.Capped = true
		case a.BackTo(org) != correction.BackToAll:
			access.Stopped = append(access.Stopped, a.Scope.Versions...)
		}
		for i := range a.Returned {
			a.Returned[i].Cap = nil // A rate limit leaves the model available.
		}
		snapshot.Active = append(snapshot.Active, a)
	}
	impact := snapshot.Forecast(who, nil).Impact(model)
	access.Refused = impact.Refused != effect.None
	access.Served = slices.Contains(impact.ServedBy, model.Name)
	access.Capped = access.Capped && access.Served
	access.Instead = slicesx.Filter(impact.ServedBy, func(name string) bool { return name != model.Name })
	return access
}

// narrowToCallers returns a copy of a correction without the exceptions and stages for other callers. A stage for a
// tier or a surface counts only if the callers are known to have it, so a notice never promises access too early.
func narrowToCallers(c *correction.Correction, who *effect.Population, callers *callerGroup) *correction.Correction {
	org := callers.Orgs[0]
	own := *c
	own.Except = c.Except.MapAlternatives(func(except correction.Scope) (correction.Scope, bool) {
		return except, len(except.Orgs) == 0 || slices.Contains(except.Orgs, org)
	})
	own.Returned = nil
	for _, stage := range c.Returned {
		if d, isDraw := findDraw(&stage); isDraw && len(callers.Keys) > 0 {
			if !slices.Contains(callers.draws, d) {
				continue
			}
			stage.Share = 0
		}
		members := &correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: stage.Scope}
		switch {
		case who.IsWithin(members):
			stage.Scope = correction.Scope{All: true}
		case !who.Overlaps(members), stage.Scope.Has(correction.DimTiers | correction.DimSurfaces):
			continue
		}
		own.Returned = append(own.Returned, stage)
	}
	return &own
}
