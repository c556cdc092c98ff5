package preview

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// BesideOthers warns about effects that a correction has together with those in force:
// callers may be refused who would not be by the correction alone. id is its own id if it
// already exists. The caller must not hold mu.
func (c *Service) BesideOthers(cor *correction.Correction, id string) []api.Warning {
	if cor.Mode == correction.Shadow {
		return nil
	}
	models := c.fleet.Models()
	now := c.EarliestNow()
	c.RLock()
	out := append(allowOnlyTwice(c.State, cor, id, models, now), besidePins(c.State, cor, now)...)
	own := func(o *correction.Correction) bool {
		return o.ID == id || id != "" && c.State.Corrections[o.ID].With == id
	}
	var stops []correction.Correction
	var partly []partStop
	if cor.Kind == correction.Stop {
		stops = slices.DeleteFunc(stopsForAll(c.State, now), func(o correction.Correction) bool { return own(&o) || o.Returned != nil })
		partly = slices.DeleteFunc(stopsForSome(c.State, &cor.Scope, now), func(o partStop) bool { return own(&o.Correction) })
	}
	c.RUnlock()
	out = append(out, c.refusedStill(cor, id)...)
	out = append(out, c.refusedAtFallback(cor, id, c.Instead(cor))...)
	out = append(out, c.fallbackRefused(cor, false)...)
	out = append(out, c.otherAPI(cor)...)
	if cor.Kind != correction.Stop {
		return out
	}
	probe := correction.Correction{ID: "probe", Kind: correction.Stop, Params: cor.Params, Fallback: cor.Fallback, Reason: cor.Reason,
		Scope: correction.Scope{All: len(cor.Scope.Models)+len(cor.Scope.Versions) == 0, Models: cor.Scope.Models, Versions: cor.Scope.Versions}}
	where := ""
	if !onlyModels(&cor.Scope) || cor.Except != nil {
		where = " where this reaches them"
	}
	out = append(out, withoutFallback(stops, probe, models, now, "", where)...)
	for _, some := range partly { // callers whom another stop refuses may depend on this model, too
		for _, w := range withoutFallback(append(slices.Clone(stops), some.Correction), probe, models, now, some.who, where) {
			if len(out) < mostInstead && !slices.Contains(out, w) {
				out = append(out, w)
			}
		}
	}
	return out
}

// withoutFallback warns about callers who get answers from a model that probe stops, because
// other stops refuse the model that they ask for. who describes them if they are not all of the
// model's callers.
func withoutFallback(stops []correction.Correction, probe correction.Correction, models map[string]api.Model, now time.Time, who, where string) (out []api.Warning) {
	before, err := correction.Compile(stops)
	if err != nil {
		return nil
	}
	after, err := correction.Compile(append(slices.Clone(stops), probe))
	if err != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(models)) {
		if len(out) >= mostInstead {
			break
		}
		was, then := routeOf(before, models, models[name], &anyone, now).by, routeOf(after, models, models[name], &anyone, now)
		is := then.by
		switch {
		case slices.Contains(then.refused, probe.ID): // callers of the model itself are refused
			own, other := models[name], models[probe.Fallback]
			_, speaks := common(core.ModelApis(&own), core.ModelApis(&other)) // otherwise otherAPI warns about it
			at := routeOf(after, models, other, &anyone, now).by              // if it answers, another stop permits no fallback
			if is == "" && at == "" && probe.Fallback != "" && probe.Fallback != correction.NoFallback && speaks {
				out = append(out, api.Warning{Code: "fallback_refused", Field: "fallback", Detail: fmt.Sprintf("callers of %s are refused%s: %s, the fallback, is refused itself", name, where, probe.Fallback)})
			}
		case was == "" || was == name || was == is:
		case is == "":
			out = append(out, api.Warning{Code: "fallback_refused", Field: "scope", Detail: fmt.Sprintf("callers of %s%s who get answers from %s now are refused%s", name, who, was, where)})
		default:
			out = append(out, api.Warning{Code: "fallback_refused", Field: "scope", Detail: fmt.Sprintf("callers of %s%s who get answers from %s now get them from %s%s", name, who, was, is, where)})
		}
	}
	return out
}

// FallbackTaken returns those of BesideOthers that name callers of other models whose fallback a stop in
// force takes away. The caller must not hold mu.
func (c *Service) FallbackTaken(cor *correction.Correction) []api.Warning {
	if cor.Kind != correction.Stop {
		return nil
	}
	return slices.DeleteFunc(c.BesideOthers(cor, cor.ID), func(w api.Warning) bool { return w.Code != "fallback_refused" || w.Field != "scope" })
}

// anyone is a caller of whom nothing is known.
var anyone = correction.Request{Generates: true}

// allowOnlyTwice warns about callers whom one allow_only correction admits and another
// refuses.
func allowOnlyTwice(s *state.State, cor *correction.Correction, id string, models map[string]api.Model, now time.Time) (out []api.Warning) {
	if !AllowsOnly(cor) {
		return nil
	}
	for _, r := range s.List {
		if r.ID == id || r.Gone != "" || !AllowsOnly(&r.Correction) || r.Mode == correction.Shadow || r.StateAt(now) != "active" || !meet(&cor.Scope, &r.Scope, models) || admits(&r.Scope, &cor.Scope) {
			continue
		}
		if len(out) == 20 {
			return append(out, api.Warning{Code: "allow_only", Field: "scope", Detail: "and more corrections allow only some callers"})
		}
		who := correction.Scope{When: r.Scope.When}
		for i, l := range CallersOf(&who) {
			*l = *CallersOf(&r.Scope)[i]
		}
		out = append(out, api.Warning{Code: "allow_only", Field: "scope", Detail: fmt.Sprintf("%s allows only %s: callers that are not allowed by both are refused", r.ID, who.String())})
	}
	return out
}

func AllowsOnly(cor *correction.Correction) bool {
	return cor.Kind == correction.Access && cor.Params.Mode == "allow_only"
}

// CallersOf returns the conditions of a scope by which allow_only admits callers.
func CallersOf(s *correction.Scope) []*[]string {
	return []*[]string{&s.Orgs, &s.Users, &s.Keys, &s.Tiers, &s.IPs, &s.Countries, &s.Attributes, &s.Sessions, &s.Lists}
}

// admits reports whether all callers that match b also match a, as far as their values
// show.
func admits(a, b *correction.Scope) bool {
	for i, l := range CallersOf(a) {
		own := *CallersOf(b)[i]
		if len(*l) > 0 && (len(own) == 0 || slices.ContainsFunc(own, func(v string) bool { return !slices.Contains(*l, v) })) {
			return false
		}
	}
	return a.When == "" || a.When == b.When
}

// meet reports whether two scopes can match the same model on the same surface.
func meet(a, b *correction.Scope, models map[string]api.Model) bool {
	apart := func(a, b []string, same func(x, y string) bool) bool {
		return len(a) > 0 && len(b) > 0 && !slices.ContainsFunc(a, func(x string) bool {
			return slices.ContainsFunc(b, func(y string) bool { return same(x, y) })
		})
	}
	equal := func(x, y string) bool { return x == y }
	return !apart(a.Surfaces, b.Surfaces, equal) && !apart(a.Versions, b.Versions, equal) &&
		!apart(a.Models, b.Models, func(x, y string) bool { return x == y || models[x].Base == y || models[y].Base == x })
}
