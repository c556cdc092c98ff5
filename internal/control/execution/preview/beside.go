package preview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/wires"
	"andon/order"
)

// BesideOthers warns about effects that a correction has together with the active ones: callers may be refused
// who would not be by the correction alone. id is its own id if it already exists. The caller must not hold mu.
func (c *Service) BesideOthers(cor *correction.Correction, id string) []api.Warning {
	if cor.Mode == correction.Shadow {
		return nil
	}
	models, now := c.registry.Catalog(), c.EarliestNow()
	var out []api.Warning
	c.View(func(s *state.State) {
		out = append(allowOnlyTwice(s, cor, id, models, now), besidePins(s, cor, now)...)
		out = append(out, warnOfFaultyPin(s, cor)...)
		out = append(out, warnOfStricterLimit(s, cor, now)...)
	})
	own := *cor
	own.ID = id
	instead := c.Instead(&own)
	return slices.Concat(out,
		c.refusedStill(cor, id),
		c.refusedAtFallback(instead),
		c.warnOfRefusers(&own, func(cause effect.Cause) bool { return cause.AtFallback }),
		c.warnOfMissingChecks(&own),
		c.warnOfFailingFallback(&own),
		c.warnOfOtherSellers(instead),
		otherAPI(models, cor),
		c.besideStops(&own))
}

// besideStops warns if a stop's fallback is stopped, and about callers whose fallback it stops.
func (c *Service) besideStops(cor *correction.Correction) []api.Warning {
	if cor.Kind != correction.Stop || cor.Mode == correction.Shadow {
		return nil
	}
	others, now := effect.Snapshot{Models: c.registry.Catalog()}, c.EarliestNow()
	sameCallers := others.Models.Requests(cor.Scope.Only(correction.CallerDims))
	var partly []partStop
	c.View(func(s *state.State) {
		for _, r := range c.Unended(s) {
			switch {
			case r.ID == cor.ID || cor.ID != "" && r.With == cor.ID || !r.Status(now).Enforced():
			case appliesToEveryone(&r.Correction):
				others.Active = append(others.Active, effect.Active{Correction: new(r.Correction)})
			case r.Kind == correction.Stop && len(partly) < maxInstead && sameCallers.Overlaps(&r.Correction):
				partly = append(partly, partStop{forEveryone(&r.Correction), partWords(s, r)})
			}
		}
	})
	stop, where := forEveryone(cor), ""
	if stop.ID = cmp.Or(cor.ID, "new"); !cor.Scope.HasOnly(correction.DimModels) || cor.Except != nil {
		where = " if this correction applies to them"
	}
	out := withoutFallback(others, stop, "", where)
	isAboutFallback := func(w api.Warning) bool { return w.Field == "fallback" }
	isFallbackStopped := slices.ContainsFunc(out, isAboutFallback)
	for _, some := range partly { // Callers whom another stop refuses may depend on this model too.
		for _, w := range withoutFallback(others.With(some.Correction), stop, some.who, where) {
			if isFallbackStopped && isAboutFallback(w) { // The warning about all callers covers these.
				continue
			}
			if len(out) < maxInstead && !slices.ContainsFunc(out, func(o api.Warning) bool { return o.Detail == w.Detail }) {
				out = append(out, w)
			}
		}
	}
	return out
}

// appliesToEveryone reports whether a correction applies to all callers of its models or versions.
func appliesToEveryone(cor *correction.Correction) bool {
	return cor.Scope.HasOnly(correction.DimModels|correction.DimVersions) && cor.Except == nil && SharedOf(cor) == 1 && len(cor.Returned) == 0
}

// forEveryone returns a stop as if it applied to all callers of its models or versions.
func forEveryone(stop *correction.Correction) *correction.Correction {
	scope := correction.Scope{Models: stop.Scope.Models, Versions: stop.Scope.Versions, OnlyNamed: stop.Scope.OnlyNamed}
	return &correction.Correction{ID: stop.ID, Kind: stop.Kind, Params: stop.Params, Scope: scope, Fallback: stop.Fallback}
}

// partStop is a stop for some callers of a model, as if it applied to all of them.
type partStop struct {
	*correction.Correction
	who string // For example " (org acme)".
}

// callersIn returns the conditions of a scope on callers, with its expression.
func callersIn(s *correction.Scope) correction.Scope {
	who := s.Only(correction.CallerDims)
	who.When = s.When
	return who
}

// partWords describes the callers whom a stop reaches, with the dependent systems of the plan among
// them.
func partWords(s *state.State, r *state.Record) string {
	shown := s.ForAnyReader(&r.Correction)
	who := callersIn(&shown.Scope)
	var words []string
	if !who.HasOnly(correction.DimModels) {
		words = append(words, who.String())
	}
	if p := core.Planned(s); p != nil {
		for i := range p.Dependants {
			if d := &p.Dependants[i]; slices.ContainsFunc(d.Orgs, func(o string) bool { return slices.Contains(r.Scope.Orgs, o) }) {
				words = append(words, "dependent system "+d.Name)
			}
		}
	}
	if r.Except != nil {
		words = append(words, "except "+shown.Except.Spared())
	}
	if len(r.Returned) > 0 {
		words = append(words, "unless "+r.ID+" no longer restricts them")
	}
	if len(words) == 0 {
		return ""
	}
	return " (" + strings.Join(words, ", ") + ")"
}

// withoutFallback warns about callers who lose their fallback to a new stop, or do not get the one that it
// names. who describes them if they are not all callers of a model.
func withoutFallback(others effect.Snapshot, stop *correction.Correction, who, where string) (out []api.Warning) {
	everyone, with := others.Models.NewSessions(), others.With(stop)
	before, after, stopped := others.Forecast(everyone, nil), with.Forecast(everyone, nil), others.ForecastRefused(stop)
	for _, m := range others.Models.Sorted() {
		was, is := before.Impact(*m).Usual, after.Impact(*m).Usual
		switch {
		case len(out) >= maxInstead:
		case !new(stopped.Impact(*m)).Empty():
			fallback, ok := others.Models.FirstFallback(m.Name, stop)
			_, sharesAPI := effect.SharedAPI(m.API, fallback.API) // Otherwise otherAPI warns about it.
			sharesAPI = sharesAPI || m.ConvertsFor(&fallback)
			isRefused := before.Impact(fallback).Usual == "" || stop.Fallback != "" && after.Impact(fallback).Usual == ""
			isAlreadyStopped := who != "" && was == "" // For example, a stopped session has no model left to lose.
			if is == "" && ok && sharesAPI && isRefused && !isAlreadyStopped {
				out = append(out, warn("fallback_refused", "fallback", "Callers of %s%s will be refused%s, because the fallback model %s is also restricted.", m.Name, who, where, fallback.Name))
			}
		case was == "" || was == m.Name || was == is:
		case is == "":
			out = append(out, warn("fallback_refused", "scope", "Callers of %s%s currently get the fallback model %s, and will be refused%s.", m.Name, who, was, where))
		default:
			out = append(out, warn("fallback_refused", "scope", "Callers of %s%s currently get the fallback model %s, and will get %s instead%s.", m.Name, who, was, is, where))
		}
	}
	return out
}

// FallbackTaken warns about callers of other models whose fallback an active stop takes away. The caller must
// not hold mu.
func (c *Service) FallbackTaken(cor *correction.Correction) []api.Warning {
	return slices.DeleteFunc(c.besideStops(cor), func(w api.Warning) bool { return w.Field != "scope" })
}

// allowOnlyTwice warns about callers whom one allow_only correction admits and another
// refuses.
func allowOnlyTwice(s *state.State, cor *correction.Correction, id string, models effect.Catalog, now time.Time) (out []api.Warning) {
	if cor.Action() != correction.ActionAllowOnly {
		return nil
	}
	sameModels := models.AffectedBy(cor)
	for _, r := range s.Unended {
		if r.ID == id || r.Action() != correction.ActionAllowOnly || !r.Status(now).EnforcedOrSuspended() || !sameModels.Overlaps(&r.Correction) || effect.Admits(&r.Scope, &cor.Scope) {
			continue
		}
		if len(out) == 20 {
			return append(out, api.Warning{Code: "allow_only", Field: "scope", Detail: "More allowlists apply to the same models. To list them, run: andon corrections"})
		}
		who := callersIn(&r.Scope)
		out = append(out, api.Warning{Code: "allow_only", Field: "scope", Detail: fmt.Sprintf("Correction %s already allows only %s. Callers must be on both allowlists to be served.", r.ID, who.String())})
	}
	return out
}

// otherAPI warns about models whose fallback cannot serve all of their callers. A client of one provider's API
// cannot read the responses of another.
func otherAPI(models effect.Catalog, cor *correction.Correction) (out []api.Warning) {
	for _, m := range models.Sorted() {
		fallback, ok := models.FirstFallback(m.Name, cor)
		if !ok || len(out) == maxInstead || !effect.IncludesModel(cor, &order.ModelNames{Name: m.Name, Base: m.Base}) {
			continue
		}
		if m.ConvertsFor(&fallback) {
			out = append(out, warnOfUnconverted(m, &fallback)...)
		} else if shared, ok := effect.SharedAPI(m.API, fallback.API); !ok {
			out = append(out, warn("fallback_refused", "fallback", "The fallback model %s cannot serve callers of %s, so they will be refused. The fallback uses the %s API, but %s uses the %s API.%s",
				fallback.Name, m.Name, fallback.API, m.Name, m.API, suggestEntry(models, cor, m, fallback)))
		} else if fallback.ChatOnly && !m.ChatOnly {
			out = append(out, warnOfChatOnly(m, &fallback))
		} else if m.API == effect.AllAPIs && shared != m.API {
			out = append(out, warn("fallback_refused", "fallback", "The fallback model %s serves callers of %s only on the %s API. Callers that use other APIs will be refused.", fallback.Name, m.Name, shared))
		} else if channel, is := models.FindUnreadChannel(m, fallback.Name); is {
			out = append(out, warn("fallback_refused", "fallback", "The fallback model %s cannot read the request format of %s, so requests %s will be refused. Choose a fallback from the same maker.",
				fallback.Name, m.Name, effect.DescribeChannel(channel)))
		} else if fallback.External && !m.External {
			out = append(out, warn("fallback_refused", "fallback", "The fallback model %s has no upstream, so callers of %s will be refused. Add its upstream in gateway.models.", fallback.Name, m.Name))
		}
	}
	return out
}

// warnOfUnconverted names the other APIs of a model whose fallback is at another of Claude's sellers.
func warnOfUnconverted(m, fallback *effect.Model) []api.Warning {
	others := map[string]string{effect.AllAPIs: "other APIs", wires.Bedrock: "Converse", wires.Vertex: "Chat Completions"}[m.API]
	if others == "" {
		return nil
	}
	return []api.Warning{warn("fallback_refused", "fallback", "The fallback model %s is at another seller, so it serves only the requests for %s that are in Anthropic's format. Callers that use %s will be refused.",
		fallback.Name, m.Name, others)}
}

// warnOfChatOnly names what a fallback lacks, whether or not recent requests have needed it.
func warnOfChatOnly(m, fallback *effect.Model) api.Warning {
	w := warn("fallback_refused", "fallback", "Unlike %s, the fallback model %s serves only Chat Completions, and not the Responses API.", m.Name, fallback.Name)
	if fallback.IgnoresSchemas {
		w.Detail += " It also ignores JSON schemas."
	}
	return w
}

// suggestEntry is Catalog.SuggestEntry, unless following that advice would take the fallback from the model's main entry.
func suggestEntry(models effect.Catalog, cor *correction.Correction, m *effect.Model, fallback effect.Model) string {
	base := models[m.Base]
	if base != nil && base.API == fallback.API && slices.Contains(cor.Scope.Models, base.Name) {
		return ""
	}
	return models.SuggestEntry(*m, fallback)
}

// listStricterLimits returns the active limits that count the same thing for the same callers, and allow less.
func listStricterLimits(s *state.State, cor *correction.Correction, now time.Time) []*state.Record {
	if cor.Kind != correction.Rate {
		return nil
	}
	return slicesx.Filter(s.Unended, func(r *state.Record) bool {
		if r.Kind != correction.Rate || !r.Status(now).EnforcedOrSuspended() || !r.Params.CountsLike(&cor.Params) {
			return false
		}
		return r.Params.Maximum() < cor.Params.Maximum() && fleet.SamePlace(s.ForAnyReader(&r.Correction), cor)
	})
}

// warnOfStricterLimit says that a second, higher limit does not raise the first.
func warnOfStricterLimit(s *state.State, cor *correction.Correction, now time.Time) []api.Warning {
	stricter := listStricterLimits(s, cor, now)
	if len(stricter) == 0 {
		return nil
	}
	return []api.Warning{warn("still_refused", "instead_of", "%s", describeStricterLimit(stricter[0].ID))}
}

func describeStricterLimit(id string) string {
	return "The lower limit " + id + " still applies to the same callers, so this one does not raise it. To do that, add --instead-of " + id + "."
}
