package effect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"andon/correction"
)

// Active is a correction that has started and not ended.
type Active struct {
	*correction.Correction

	// Replaces is set for the stop of a dependent system. It is the id of the stop that it came with, which
	// does not apply to the dependent system. A forecast treats the two as one stop with two fallbacks.
	Replaces string
}

// Snapshot is the control plane's view of what gateways enforce.
type Snapshot struct {
	Models Catalog
	Active []Active
}

// With returns the snapshot with one more active correction.
func (s Snapshot) With(c *correction.Correction) Snapshot {
	s.Active = append(slices.Clip(s.Active), Active{Correction: c})
	return s
}

// Forecast tells what happens to the requests of a population. It uses the steps that a gateway uses.
//
// It splits each correction into its conditions on the model and those on the caller. The conditions on the
// caller are compared with the population, which tells whether the correction applies to its requests
// certainly or only possibly. The conditions on the model are decided by a real policy, at each model on the
// route. Where a correction applies only possibly, the forecast follows both routes.
type Forecast struct {
	world   World
	who     *Population
	refuser string              // The id of the correction whose refused requests are forecast, if any.
	scope   correction.Scope    // The scope of that correction.
	byRule  map[string]*premise // By the id of the rule in world.Policy.
}

// premise stands for one or more corrections in the policy of a forecast.
type premise struct {
	ids      []string
	certain  bool // Whether they apply to every caller of the population.
	replaces string

	// pinned has the callers of a pin that only possibly applies. It is nil for other corrections.
	pinned *Population

	// variesByVersion is set if such a pin can apply to a caller at one version and not at another, although its
	// rule matches both.
	variesByVersion bool
}

// Forecast prepares a forecast for a population's requests.
//
// If refusing is not nil, the forecast is only about the requests that this correction refuses, and assumes
// that it applies to every caller of the population. The correction need not be active.
func (s *Snapshot) Forecast(who *Population, refusing *correction.Correction) *Forecast {
	b := forecastBuilder{callers: who.onAnyModel(), byRule: map[string]*premise{}, groups: map[string]*premise{}}
	f := &Forecast{who: who, byRule: b.byRule}
	replaces := ""
	for _, a := range s.Active {
		if refusing != nil && a.ID == refusing.ID {
			replaces = a.Replaces
		} else {
			b.addActive(a)
		}
	}
	if refusing != nil {
		f.refuser, f.scope = b.addRefusing(refusing, replaces), refusing.Scope
	}
	// If a correction is invalid, gateways do not enforce it either. The forecast is then empty.
	policy, _ := correction.Compile(b.rules)
	f.world = World{Policy: policy, Models: s.Models}
	return f
}

// ForecastRefused prepares a forecast for the requests that a correction refuses.
func (s *Snapshot) ForecastRefused(c *correction.Correction) *Forecast {
	return s.Forecast(s.Models.AffectedBy(c), c)
}

// FallbacksFor returns the models that may serve those of a population's requests that a correction refuses.
func (s *Snapshot) FallbacksFor(who *Population, refusing *correction.Correction) []string {
	if !OffersFallback(refusing) || who.RefusedBy(refusing) == None {
		return nil
	}
	return s.Forecast(who, refusing).Total().ServedBy
}

// FallbacksOf returns the models that may serve the requests which a correction refuses, sorted. It ignores
// other corrections. It also counts models that the correction names and that are not known at the moment.
func (c Catalog) FallbacksOf(cor *correction.Correction) []string {
	if !OffersFallback(cor) {
		return nil
	}
	s := Snapshot{Models: Catalog{}}
	for _, name := range slices.Concat(cor.Scope.Models, []string{cor.Fallback}) {
		s.Models[name] = new(c.Model(name))
	}
	delete(s.Models, "")
	maps.Copy(s.Models, c)
	return slices.Sorted(slices.Values(s.ForecastRefused(cor).Total().ServedBy))
}

// ByOrg returns a function that narrows the snapshot to one organization, or with "" to the corrections for
// all of them. It leaves out plain refusals of other organizations and of single callers, of which there can
// be many thousands. These cannot change which models serve the rest of the organization's requests.
// The function keeps copies of the corrections, so it stays valid when they change.
func (s *Snapshot) ByOrg() func(org string) *Snapshot {
	byOrg := map[string][]Active{}
	for _, a := range s.Active {
		orgs := []string{""}
		if scope := directScope(a.Correction); !OffersFallback(a.Correction) && a.Params.Pin == "" {
			if scope.Has(correction.DimUsers | correction.DimKeys | correction.DimIPs | correction.DimSessions | correction.DimLists) {
				orgs = nil
			} else if len(scope.Orgs) > 0 {
				orgs = scope.Orgs
			}
		}
		for _, org := range slices.Concat(orgs, linkedScope(a.Correction).Orgs) {
			byOrg[org] = append(byOrg[org], Active{new(*a.Correction), a.Replaces})
		}
	}
	return func(org string) *Snapshot {
		if org == "" {
			return &Snapshot{s.Models, byOrg[""]}
		}
		return &Snapshot{s.Models, slices.Concat(byOrg[""], byOrg[org])}
	}
}

// plainRequest is the request that forecasts decide. Its values match the rules that modelRule returns.
var plainRequest = correction.Request{Generates: true, Org: "org", Users: []string{"caller"}, UseCases: []string{"use"}}

// forecastBuilder collects the rules of a forecast's policy.
type forecastBuilder struct {
	callers *Population
	rules   []correction.Correction
	byRule  map[string]*premise
	groups  map[string]*premise // Refusals without a fallback differ only in their callers, so they share a rule.
}

// addActive adds the rules for an active correction, if it refuses or pins any of the callers.
func (b *forecastBuilder) addActive(a Active) {
	c := *a.Correction
	if c.Params.Pin != "" { // A pin applies to the same callers as a block with its scope.
		c.Kind, c.Params = correction.Access, correction.Params{Mode: "block"}
	}
	if b.callers.refusedInScopeOf(&c) == None {
		return
	}
	split := splitByModel(&c)
	c.Scope, c.Except = split.callers, split.callerExcept
	extent := b.callers.RefusedBy(&c)
	if extent == None {
		return
	}
	if extent == All && !split.neverCertain {
		p := &premise{ids: []string{a.ID}, certain: true, replaces: a.Replaces}
		b.add(modelRule(a.Correction, split.models, split.anyModelExcept), p)
	}
	if extent == Some || split.mixed {
		p := &premise{ids: []string{a.ID}, replaces: a.Replaces}
		if a.Params.Pin != "" {
			p.pinned = b.callers.models.AffectedBy(new(c))
			p.variesByVersion = split.mixed || len(c.Returned) > 0
		}
		b.add(modelRule(a.Correction, split.models, split.modelExcept), p)
	}
}

// addRefusing adds the rules for a correction that is assumed to refuse the callers.
func (b *forecastBuilder) addRefusing(refusing *correction.Correction, replaces string) (id string) {
	c := *refusing
	if c.ID = cmp.Or(c.ID, "new"); c.Kind != correction.Stop {
		c.Kind, c.Params = correction.Access, correction.Params{}
	}
	split, ids := splitByModel(&c), []string{c.ID}
	if !split.neverCertain {
		b.addAlone(modelRule(&c, split.models, split.anyModelExcept), &premise{ids: ids, certain: true, replaces: replaces})
	}
	if split.mixed {
		b.addAlone(modelRule(&c, split.models, split.modelExcept), &premise{ids: ids, replaces: replaces})
	}
	return c.ID
}

func (b *forecastBuilder) add(rule correction.Correction, p *premise) {
	if rule.Kind == correction.Stop || rule.Params.Pin != "" || OffersFallback(&rule) {
		b.addAlone(rule, p)
		return
	}
	key := strconv.FormatBool(p.certain)
	if !rule.Scope.All { // Most blocks apply to every model, and printing a scope is slow.
		key += fmt.Sprint(rule.Scope)
	}
	if rule.Except != nil { // For a nil pointer, fmt would recover from a panic in String, which is very slow.
		key += fmt.Sprint(*rule.Except)
	}
	if group := b.groups[key]; group != nil {
		group.ids = append(group.ids, p.ids...)
		return
	}
	b.groups[key] = p
	b.addAlone(rule, p)
}

func (b *forecastBuilder) addAlone(rule correction.Correction, p *premise) {
	if !p.certain {
		rule.ID += "-possibly" // The suffix keeps the order of ids, which decides between equal rules.
	}
	if b.byRule[rule.ID] == nil {
		b.rules, b.byRule[rule.ID] = append(b.rules, rule), p
	}
}

// modelRule returns a rule that does to plainRequest what a correction does to its callers, on these models.
func modelRule(c *correction.Correction, models correction.Scope, except *correction.Scope) correction.Correction {
	rule := correction.Correction{ID: c.ID, Kind: c.Kind, Scope: models, Except: except, Fallback: c.Fallback}
	switch {
	case c.Params.Pin != "":
		rule.Params.Pin = c.Params.Pin
		rule.Params.Observed = c.Params.Observed
		if c.ReachesByClaim() { // Such a pin conflicts with other pins.
			rule.Scope.Users = plainRequest.Users
		}
	case c.Kind == correction.Stop:
		rule.Params.Level = c.Params.Level
		rule.Covers = c.Covers
		if OffersFallback(c) {
			rule.Params.Cause = c.Params.Cause
		}
	case c.Kind == correction.Use:
		rule.Params.UseCase = plainRequest.UseCases[0]
	default:
		rule.Params.Mode = "block"
	}
	if len(c.Scope.Orgs) > 0 && OffersFallback(c) { // A fallback for certain organizations wins over others.
		rule.Scope.Orgs = []string{plainRequest.Org}
	}
	rule.Scope = repaired(rule.Scope)
	return rule
}
