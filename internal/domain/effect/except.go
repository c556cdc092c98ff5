package effect

import (
	"reflect"
	"slices"
	"strings"

	"andon/correction"
)

// Alternative returns one alternative of an exception without the others.
func Alternative(s *correction.Scope) correction.Scope {
	one := *s
	one.Or = nil
	return one
}

// ExceptsOrg reports whether an exception exempts every request of an organization.
func ExceptsOrg(except *correction.Scope, org string) bool {
	for _, s := range except.Alternatives() {
		if OnlyOrgs(s) && slices.Contains(s.Orgs, org) {
			return true
		}
	}
	return false
}

// ExceptsAll reports whether an exception exempts every request that a correction applies to.
func ExceptsAll(c *correction.Correction, except *correction.Scope) bool {
	return exceptsAll(except, directScope(c))
}

func exceptsAll(except, scope *correction.Scope) bool {
	for _, s := range except.Alternatives() {
		if Covers(s, scope) {
			return true
		}
	}
	return false
}

// Covers reports whether one alternative of an exception exempts every request that a scope matches.
func Covers(except, scope *correction.Scope) bool {
	if except.When != "" || len(except.Lists) > 0 {
		return false
	}
	for d := range compared.Each() {
		scoped, excepted := *scope.Values(d), *except.Values(d)
		if len(excepted) == 0 {
			continue
		}
		if d&singleValued == 0 || len(scoped) == 0 || scope.Unknown == "include" && d != correction.DimModels {
			return false
		}
		for _, value := range scoped {
			if !slices.ContainsFunc(excepted, func(v string) bool { return exceptsValue(d, value, v) }) {
				return false
			}
		}
	}
	return true
}

// OutsideScope returns an exception's values in a dimension that no request in a scope can have, so that they exempt
// nobody.
func (c Catalog) OutsideScope(d correction.Dimension, scope, except *correction.Scope) (outside []string) {
	scoped, excepted := *scope.Values(d), *except.Values(d)
	if len(scoped) == 0 || d&compared == 0 {
		return nil
	}
	if d == correction.DimAttributes {
		// A request is exempt if all its attributes with listed names have listed values.
		if scope.Unknown == "include" || slices.ContainsFunc(scoped, func(attribute string) bool {
			name, _, _ := strings.Cut(attribute, "=")
			return slices.Contains(excepted, attribute) || !slices.ContainsFunc(excepted, func(v string) bool { return strings.HasPrefix(v, name+"=") })
		}) {
			return nil
		}
		return excepted
	}
	for _, v := range excepted {
		if !slices.ContainsFunc(scoped, func(s string) bool { return c.valuesOverlap(d, s, v) || d == correction.DimModels && c.hasOrigin(v, s) }) {
			outside = append(outside, v)
		}
	}
	if d&singleValued == 0 && len(outside) < len(excepted) { // A request can have such a value beside one that matches.
		return nil
	}
	return outside
}

// Exempted returns a correction that applies only to those requests of another one that an exception exempts.
func (c Catalog) Exempted(cor *correction.Correction, except *correction.Scope) *correction.Correction {
	part := *cor
	part.Scope = *directScope(cor)
	if allowsOnly(cor) {
		part.Params = correction.Params{Mode: "block"}
	}
	scope := &part.Scope
	scope.All = false
	for d := range compared.Each() {
		own, excepted := scope.Values(d), *except.Values(d)
		if len(excepted) == 0 {
			continue
		}
		both := slices.DeleteFunc(slices.Clone(excepted), func(v string) bool { return !slices.Contains(*own, v) })
		if len(both) > 0 && d&hierarchical == 0 {
			excepted = both
		}
		*own = excepted
	}
	if len(except.Lists) > 0 {
		scope.Lists = except.Lists
	}
	switch {
	case except.When == "":
	case scope.When == "":
		scope.When = except.When
	default:
		scope.When = "(" + scope.When + ") && (" + except.When + ")"
	}
	part.Except = nil
	exempted := c.AffectedBy(&part)
	part.Except = cor.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, !exempted.hasNoneExceptedBy(&s) })
	return &part
}

// AddExcept returns the union of two exceptions, and whether it exempts more than the old one. It joins the
// values of a single-valued dimension into one alternative, because gateways of every release can read that.
func AddExcept(old, more *correction.Scope) (union *correction.Scope, added bool) {
	var all []correction.Scope
	for _, s := range old.Alternatives() {
		all = append(all, Alternative(s))
	}
	for _, s := range more.Alternatives() {
		one := Alternative(s)
		d := onlyDimension(&one)
		at := slices.IndexFunc(all, func(o correction.Scope) bool { return d&singleValued != 0 && onlyDimension(&o) == d })
		if at < 0 {
			if !slices.ContainsFunc(all, func(o correction.Scope) bool { return reflect.DeepEqual(o, one) }) {
				all, added = append(all, one), true
			}
			continue
		}
		have := all[at].Values(d)
		fresh := slices.DeleteFunc(slices.Clone(*one.Values(d)), func(v string) bool { return slices.Contains(*have, v) })
		if len(fresh) > 0 {
			*have, added = slices.Concat(*have, fresh), true
		}
	}
	return joinAlternatives(all), added
}

// joinAlternatives returns an exception with these alternatives; nil if there are none.
func joinAlternatives(all []correction.Scope) *correction.Scope {
	if len(all) == 0 {
		return nil
	}
	first := all[0]
	if len(all) > 1 {
		first.Or = all[1:]
	}
	return &first
}

// onlyDimension returns the only dimension in which a scope has a condition; 0 if it has others.
func onlyDimension(s *correction.Scope) correction.Dimension {
	for d := range compared.Each() {
		if s.Has(d) && s.HasOnly(d) {
			return d
		}
	}
	return 0
}
