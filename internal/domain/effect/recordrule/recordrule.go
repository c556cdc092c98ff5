// Package recordrule decides whether a stop or a pin applies to a recorded request. A record shows only some of its
// caller's values, so the package reports a refusal only if the missing ones cannot change it.
package recordrule

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
)

const modelDims = correction.DimModels | correction.DimVersions

// Rule is one revision of a stop or a pin, prepared for the evaluator. It never changes.
type Rule struct {
	Revision uint64
	whole    correction.Correction
	callers  correction.Correction // It lacks the conditions on the model.

	policy      *correction.Policy // nil if the correction cannot be compiled here
	modelPolicy *correction.Policy // It lacks the conditions on callers, and can be nil too.
}

// New prepares a revision of a correction.
func New(c correction.Correction, revision uint64) *Rule {
	models := c
	models.Share = 0
	models.Returned = nil
	models.Scope = c.Scope.Only(modelDims)
	models.Scope.OnlyNamed = c.Scope.OnlyNamed
	models.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, s.HasOnly(modelDims) })
	if c.Scope.Has(correction.DimVersions) {
		models.Scope.Unknown = c.Scope.Unknown
	}

	callers := c
	callers.Scope = c.Scope.Without(modelDims)
	callers.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, !s.HasOnly(modelDims) })
	if asksOnlyForModels(&c.Scope) {
		models.Scope.When = c.Scope.When
		callers.Scope.When = ""
	}
	if callers.Scope.HasOnly(0) {
		callers.Scope = correction.Scope{All: true}
	}
	models.Scope.All = models.Scope.HasOnly(0)

	r := &Rule{Revision: revision, whole: c, callers: callers}
	r.policy, _ = correction.Compile([]correction.Correction{c}) // Gateways cannot enforce an invalid one either.
	r.modelPolicy, _ = correction.Compile([]correction.Correction{models})
	return r
}

// asksOnlyForModels reports whether a scope's expression depends on nothing but the model and its version.
func asksOnlyForModels(scope *correction.Scope) bool {
	given := scope.GivenWhen()
	for d := range (correction.AllDims &^ modelDims).Each() {
		if correction.WhenAsks(given, d.Name()) {
			return false
		}
	}
	return !correction.WhenAsks(given, "requests")
}

// applies reports whether a policy refuses or pins a request for a model.
func applies(policy *correction.Policy, q correction.Request, m *effect.Model, now time.Time) bool {
	if policy == nil {
		return false
	}
	q.Generates = true
	m.Describe(&q)
	var v correction.Verdict
	policy.Decide(&q, correction.Span{Early: now.UnixNano(), Late: now.UnixNano()}, &v)
	return !v.Allowed() || len(v.Pins) > 0
}

// CoversModel reports whether the correction applies to one of some models, at least for some callers.
func (r *Rule) CoversModel(now time.Time, models ...effect.Model) bool {
	return slices.ContainsFunc(models, func(m effect.Model) bool { return applies(r.modelPolicy, correction.Request{}, &m, now) })
}

// CoversCallersOf reports whether the correction applies to all callers of a stop.
func (r *Rule) CoversCallersOf(stop *Rule, models effect.Catalog) bool {
	hasSameStages := slices.EqualFunc(r.whole.Returned, stop.whole.Returned, func(a, b correction.Clause) bool { return a.Stage == b.Stage })
	return (len(r.whole.Returned) == 0 || hasSameStages) && models.AffectedBy(&stop.callers).IsWithin(&r.callers)
}

// Caller is what a request's record shows of its caller.
type Caller struct {
	Request correction.Request
	Known   correction.Dimension // The request has all of the caller's values in these dimensions.
}

// Refuses reports whether a stop is certain to refuse a caller's request for one of some models.
func (r *Rule) Refuses(who Caller, models []effect.Model, catalog effect.Catalog, now time.Time) bool {
	if r.isDecidedBy(who) {
		return slices.ContainsFunc(models, func(m effect.Model) bool { return applies(r.policy, who.Request, &m, now) })
	}
	// The organization and the API key may still rule out every exception.
	var alike correction.Scope
	if who.Request.Org != "" {
		alike.Orgs = []string{who.Request.Org}
	}
	if who.Request.Key != "" {
		alike.Keys = []string{who.Request.Key}
	}
	return r.CoversModel(now, models...) && catalog.Requests(alike).RefusedBy(&r.callers) == effect.All
}

// isDecidedBy reports whether the correction depends only on what is known of a caller.
func (r *Rule) isDecidedBy(who Caller) bool {
	isIdentified := who.Request.Org != "" || who.Request.Key != ""
	canDraw := who.Known&correction.DimUsers != 0 && isIdentified
	isSample := func(share float64) bool { return share > 0 && share < 1 }
	if !r.callers.Scope.HasOnly(who.Known) || isSample(r.whole.Share) && !canDraw {
		return false
	}
	for _, except := range r.whole.Except.Alternatives() {
		if !except.HasOnly(who.Known) {
			return false
		}
	}
	return !slices.ContainsFunc(r.whole.Returned, func(stage correction.Clause) bool {
		drawsUsers := correction.DrawsUsers(stage.By) || !isIdentified
		needsUser := len(stage.Names) > 0 || isSample(stage.Share) && drawsUsers
		return !stage.Scope.HasOnly(who.Known) || needsUser && !canDraw
	})
}
