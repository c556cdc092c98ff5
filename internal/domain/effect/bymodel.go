package effect

import (
	"reflect"
	"slices"

	"andon/correction"
)

// ModelIndex tells which enforced corrections restrict a model, whoever calls it. It leaves out the corrections that
// apply to all models alike.
type ModelIndex struct {
	possible, certain *correction.Policy // with one stop for each correction
	ofOneEntry        map[string]bool    // the corrections that do not follow origins, by ID
}

// IndexByModel builds the index of a policy.
func IndexByModel(policy *correction.Policy) (*ModelIndex, error) {
	var wide, narrow []correction.Correction
	ofOneEntry := map[string]bool{}
	policy.Each(func(r *correction.Rule) bool {
		if c := r.Correction; c.Mode != correction.Shadow && dependsOnModel(c) {
			wide = append(wide, stopModelsOf(c, true))
			narrow = append(narrow, stopModelsOf(c, false))
			ofOneEntry[c.ID] = isOfOneEntry(c)
		}
		return true
	})
	possible, err := correction.Compile(wide)
	if err != nil {
		return nil, err
	}
	certain, err := correction.Compile(narrow)
	if err != nil {
		return nil, err
	}
	return &ModelIndex{possible: possible, certain: certain, ofOneEntry: ofOneEntry}, nil
}

// Has reports whether the index has a correction.
func (x *ModelIndex) Has(id string) (found bool) {
	x.possible.Each(func(r *correction.Rule) bool {
		found = r.Correction.ID == id
		return !found
	})
	return found
}

// ListPossible returns the IDs of the corrections that may restrict a model.
func (x *ModelIndex) ListPossible(m Model) []string { return x.list(x.possible, m) }

// ListCertain leaves out those that an expression or an exception may keep from the model.
func (x *ModelIndex) ListCertain(m Model) []string { return x.list(x.certain, m) }

func (x *ModelIndex) list(policy *correction.Policy, m Model) []string {
	ids := listStopsOf(policy, &m)
	if m.Origins.Find(m.Base, m.Derivative) == nil {
		return ids
	}
	m.Origins = nil
	own := listStopsOf(policy, &m)
	return slices.DeleteFunc(ids, func(id string) bool { return x.ofOneEntry[id] && !slices.Contains(own, id) })
}

// ListScopedModels returns the names of models in the scopes of enforced corrections. Names can repeat.
func ListScopedModels(policy *correction.Policy) (names []string) {
	policy.Each(func(r *correction.Rule) bool {
		if c := r.Correction; c.Mode != correction.Shadow {
			names = append(names, c.Scope.Models...)
		}
		return true
	})
	return names
}

func listStopsOf(policy *correction.Policy, m *Model) (ids []string) {
	var request correction.Request
	var verdict correction.Verdict
	m.Describe(&request)
	policy.Decide(&request, correction.Span{}, &verdict)
	for _, r := range verdict.Refused {
		ids = append(ids, r.Correction.ID)
	}
	return ids
}

// dependsOnModel reports whether the model or its version decides whether a correction applies.
func dependsOnModel(c *correction.Correction) bool {
	asksForModel := func(s *correction.Scope) bool {
		return len(s.Models) > 0 || len(s.Versions) > 0 || hasModelExpression(s)
	}
	if asksForModel(&c.Scope) {
		return true
	}
	for _, s := range c.Except.Alternatives() {
		if asksForModel(s) {
			return true
		}
	}
	return false
}

func hasModelExpression(s *correction.Scope) bool {
	return s.When != "" && (correction.WhenAsks(s.When, "models") || correction.WhenAsks(s.When, "versions"))
}

// stopModelsOf returns a stop of the models that a correction restricts. If more than the model decides whether a
// request is restricted, the stop covers that model only if isWide is set.
func stopModelsOf(c *correction.Correction, isWide bool) correction.Correction {
	stop := correction.Correction{ID: c.ID, Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Reason: c.Reason}
	stop.Scope = correction.Scope{Models: c.Scope.Models, Versions: c.Scope.Versions, OnlyNamed: c.Scope.OnlyNamed}
	stop.Covers = c.Covers
	stop.Fallback = findSparedFallback(c)
	stop.Scope.All = len(c.Scope.Models)+len(c.Scope.Versions) == 0
	hasExpression := hasModelExpression(&c.Scope)
	stop.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
		hasExpression = hasExpression || hasModelExpression(&s)
		onlyModels := correction.Scope{Models: s.Models, Versions: s.Versions}
		namesModels := len(s.Models)+len(s.Versions) > 0
		return onlyModels, namesModels && (!isWide || reflect.DeepEqual(s, onlyModels))
	})
	if hasExpression && !isWide {
		stop.Scope = correction.Scope{Models: []string{"no model has this name"}}
		stop.Covers = nil
	}
	return stop
}
