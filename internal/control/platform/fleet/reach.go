package fleet

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/unreached"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

const (
	maxReachStops = 20 // how many of an incident's stops are examined
	maxLookBacks  = 3  // how many models get a step to look back
)

// LookBackPeriod is how far an operator looks back at who used a model.
const LookBackPeriod = 30 * 24 * time.Hour

// reachKinds and reachStates order the rows, the least reassuring first.
var (
	reachKinds  = []string{api.ReachDerivative, api.ReachVersion, api.ReachFallback, api.ReachPartner, api.ReachSurface}
	reachStates = []string{api.ReachUnknown, api.ReachAsked, api.ReachConfirmed, api.ReachStopped}
)

// AddReach adds to an incident where its stopped models can still be reached, and the steps that look back at who
// used them. The caller may see the incident, and holds no lock.
func (c *Service) AddReach(cl *core.Call, v *api.Incident) {
	if v.MergedInto != "" {
		return
	}
	var models []string
	var stops []correction.Scope
	c.View(func(s *state.State) {
		list := reachList{Service: c, s: s, reader: cl.Op, enforced: map[string]bool{}}
		for _, r := range c.listModelStops(s, v.ID) {
			list.addStop(r)
			models = slicesx.AppendUnique(models, r.Scope.Models...)
			stops = append(stops, r.Scope)
		}
		v.Reach = list.sort()
	})
	if !v.ClosedAt.IsZero() || v.Status == incident.StatusResolved || cl.Op.MayCall(ops.GetCustomerUsage.Spec) != nil {
		return
	}
	var stored *registry.Period
	if c.registry.StoresRequests() && cl.Op.MayCall(ops.ListRequests.Spec) == nil {
		stored = new(c.registry.FindStoredPeriod())
	}
	for _, model := range models[:min(len(models), maxLookBacks)] {
		v.OtherSteps = append(v.OtherSteps, newLookBackStep(v, model, findStoppedVersion(stops, model), stored))
	}
}

// findStoppedVersion returns the only version of a model that some stops cover, or "" if they cover more than one.
func findStoppedVersion(stops []correction.Scope, model string) string {
	var versions []string
	for _, scope := range stops {
		if !slices.Contains(scope.Models, model) {
			continue
		}
		if len(scope.Versions) == 0 {
			return ""
		}
		versions = slicesx.AppendUnique(versions, scope.Versions...)
	}
	if len(versions) != 1 {
		return ""
	}
	return versions[0]
}

// newLookBackStep returns the step that lists who used a model before an incident was noticed. It prefers the request
// records, which are exact, to the totals by hour. stored is the period that ClickHouse keeps, or nil.
func newLookBackStep(v *api.Incident, model, version string, stored *registry.Period) api.Step {
	noticed, event := v.OpenedAt, "the incident was created"
	if !v.FirstSignal.IsZero() && v.FirstSignal.Before(noticed) {
		noticed, event = v.FirstSignal, "the first signal"
	}
	until := noticed.UTC().Truncate(time.Second).Add(time.Second)
	since := until.Add(-LookBackPeriod)
	used := model
	action := words.ListCustomers.New().Flag("model", model)
	if stored != nil && !stored.Since.After(since) {
		action = words.ListRequests.New().Flag("model", model)
		if version != "" {
			used = version
			action = action.Flag("version", version)
		}
		action = action.Switch("answered").Switch("callers")
	}
	return api.Step{
		Says:   "look back at who used " + used + " in the 30 days before " + event,
		Action: action.Flag("since", since.Format(time.RFC3339)).Flag("until", until.Format(time.RFC3339)),
	}
}

// listModelStops returns an incident's active stops that are meant to take a model or a version away from everyone.
func (c *Service) listModelStops(s *state.State, incidentID string) (stops []*state.Record) {
	for _, r := range c.Unended(s) {
		if r.Kind != correction.Stop || r.KeptBy != "" || !c.IsActiveStop(r, unreached.DoubtLevel) || !r.SelectsOnlyModels() {
			continue
		}
		if in := s.FindIncidentOf(r.ID); in != nil && in.ID == incidentID {
			stops = append(stops, r)
		}
	}
	slices.SortStableFunc(stops, func(a, b *state.Record) int { return b.Level() - a.Level() })
	return stops[:min(len(stops), maxReachStops)]
}

// reachList collects the routes to an incident's stopped models. Its user holds mu.
type reachList struct {
	*Service
	s        *state.State
	reader   *state.Operator
	enforced map[string]bool // by stop
	rows     []api.ReachRow
}

func (l *reachList) addStop(r *state.Record) {
	p := core.Planned(l.s)
	names := l.registry.ModelNamesLocked()
	for _, d := range unreached.ListDerivatives(&r.Correction, p) {
		l.add(l.describeName(r, api.ReachDerivative, d.Name, d.Of))
	}
	for _, model := range r.Scope.Models {
		if fallback, ok := names.Catalog.FirstFallback(model, &r.Correction); ok {
			l.add(l.describeName(r, api.ReachFallback, fallback.Name, model))
		}
	}
	for _, m := range unreached.ListStoppedModels(&r.Correction, p) {
		for _, version := range m.Versions {
			isCurrent := len(r.Scope.Versions) == 0 && version == names.Catalog.Model(m.Name).Version
			if !isCurrent && !slices.Contains(r.Scope.Versions, version) {
				l.add(l.describeName(r, api.ReachVersion, version, m.Name))
			}
		}
		for _, name := range m.Surfaces {
			if surface := p.Surface(name); surface != nil && surface.Route != plan.RoutePartner {
				l.add(l.describeSurface(r, surface, unreached.ListStoppedNames(&r.Correction, &m)))
			}
		}
	}
	for _, host := range unreached.ListHosts(&r.Correction, p) {
		row, _ := describePartner(l.s, r, host)
		l.add(row)
	}
}

// add adds a row. A route has one row for each state, and a stop at a higher level speaks for the models that it names.
func (l *reachList) add(row api.ReachRow) {
	row.Models = slices.Clone(row.Models)
	var same *api.ReachRow
	for i := range l.rows {
		earlier := &l.rows[i]
		if earlier.Kind != row.Kind || earlier.Name != row.Name {
			continue
		}
		row.Models = slices.DeleteFunc(row.Models, func(model string) bool { return slices.Contains(earlier.Models, model) })
		if earlier.Says == row.Says {
			same = earlier
		}
	}
	if same != nil {
		same.Models = append(same.Models, row.Models...)
	} else if len(row.Models) > 0 {
		l.rows = append(l.rows, row)
	}
}

func (l *reachList) sort() []api.ReachRow {
	slices.SortStableFunc(l.rows, func(a, b api.ReachRow) int {
		return cmp.Or(
			slices.Index(reachStates, a.State)-slices.Index(reachStates, b.State),
			slices.Index(reachKinds, a.Kind)-slices.Index(reachKinds, b.Kind),
		)
	})
	return l.rows
}

// describeName returns the row of a derivative, a version or a fallback of a model that r stops.
func (l *reachList) describeName(r *state.Record, kind, name, model string) api.ReachRow {
	row := api.ReachRow{Kind: kind, Name: name, Models: []string{model}, State: api.ReachUnknown}
	m, isServed := l.registry.ModelNamesLocked().FindServedModel(name)
	if !isServed {
		row.Says = "No gateway lists it. Check whether it runs elsewhere."
		return row
	}
	if stop := l.findCoveringStop(l.s, r, &m); stop != nil {
		l.describeStop(stop, &row)
		return row
	}
	row.Served = true
	if kind == api.ReachFallback {
		row.Says = "It serves the stopped callers. Check that it does not have the same problem."
		return row
	}
	row.Says = "Gateways still serve it, because no stop covers it."
	row.Action = suggestStop(l.s, r, name)
	return row
}

func (l *reachList) describeSurface(r *state.Record, surface *plan.Surface, stopped []string) api.ReachRow {
	row := api.ReachRow{Kind: api.ReachSurface, Name: surface.Name, Models: stopped, State: api.ReachUnknown}
	missing := slicesx.Filter(surface.Gateways, func(name string) bool { return l.registry.Points[name] == nil })
	_, isBypassed := FindSurfaceBypass(l.s, surface.Name)
	switch {
	case surface.Route == plan.RouteDirect:
		row.Says = "Its requests pass no gateway. Ask team " + surface.Owner + " to stop them."
	case isBypassed:
		row.Says = "Test requests have found that its address does not lead to a gateway."
	case len(missing) > 0:
		row.Says = "Your plan lists gateways for it that Andon does not know: " + words.Few(missing, maxNamedModels) + "."
	case surface.Route == plan.RouteGateway && len(surface.Gateways) == 0 && len(l.ObserveSurfaces(l.s).ListGateways(surface)) == 0:
		row.Says = "Andon knows of no gateway that serves it."
	default:
		l.describeStop(r, &row)
	}
	return row
}

// describeStop sets the state of a route that a stop covers.
func (l *reachList) describeStop(stop *state.Record, row *api.ReachRow) {
	name := "Another stop"
	if !l.s.HiddenFrom(l.reader, stop.ID) {
		name = "Stop " + stop.ID
		row.Correction = stop.ID
	}
	switch {
	case !l.isEnforced(stop):
		row.Says = name + " covers it, but is not known to hold on every gateway."
	case len(stop.Returned) > 0:
		row.Says = name + " covers it, but access is returning in stages."
	case hasExceptions(l.s, stop):
		row.Says = name + " covers it, but has exceptions."
	default:
		row.State = api.ReachStopped
		row.Says = name + " covers it."
	}
}

// isEnforced reports whether every gateway has confirmed a stop and can enforce it, and nothing has shown it to fail.
func (l *reachList) isEnforced(stop *state.Record) bool {
	isEnforced, isKnown := l.enforced[stop.ID]
	if !isKnown {
		var found Findings
		l.addGatewayDoubts(l.s, &found, stop)
		isEnforced = found.conclude().IsVerified() && !l.Assess(l.s, stop).HasFailed()
		l.enforced[stop.ID] = isEnforced
	}
	return isEnforced
}
