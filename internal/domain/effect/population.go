package effect

import (
	"reflect"
	"slices"
	"strings"

	"andon/correction"
)

// Extent says how many requests of a population something applies to.
type Extent int

// The extents. None and All are certain. Some includes the cases that the scopes alone do not decide.
const (
	None Extent = iota
	Some
	All
)

// maxPairs bounds how many pairs of values are compared in a hierarchical dimension.
const maxPairs = 1 << 16

// Population is a set of requests, prepared for comparisons with corrections. They are compared as far as
// the scopes show: the members of named lists and the results of expressions are not known here.
type Population struct {
	models Catalog
	of     *correction.Correction
	scope  *correction.Scope
	values map[correction.Dimension]map[string]bool // The scope's values, normalized.
}

// AffectedBy returns the requests that a correction applies to, without those of linked accounts.
func (c Catalog) AffectedBy(cor *correction.Correction) *Population {
	p := &Population{models: c, of: cor, scope: directScope(cor), values: map[correction.Dimension]map[string]bool{}}
	for d := range compared.Each() {
		p.values[d] = map[string]bool{}
		for _, v := range *p.scope.Values(d) {
			p.values[d][normalize(d, v)] = true
		}
	}
	return p
}

// Requests returns the requests that a scope matches.
func (c Catalog) Requests(scope correction.Scope) *Population { return c.AffectedBy(blockOf(scope)) }

// NewSessions returns all requests that start an agent session, which stops at level L1 refuse too.
func (c Catalog) NewSessions() *Population {
	return c.AffectedBy(&correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L1"}})
}

// blockOf returns a correction that refuses exactly the requests that a scope matches.
func blockOf(scope correction.Scope) *correction.Correction {
	return &correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: scope}
}

// OuterScope returns a read-only scope that contains every request which a correction can affect. It lacks
// the conditions by which allow-only admits callers, and the subjects whose linked accounts are blocked too.
func OuterScope(c *correction.Correction) *correction.Scope {
	if len(c.Params.Linked) > 0 {
		return new(directScope(c).Without(correction.CallerDims))
	}
	return directScope(c)
}

// directScope is OuterScope without linked accounts.
func directScope(c *correction.Correction) *correction.Scope {
	if len(c.Covers) > 0 {
		return new(c.WidenScope())
	}
	if !allowsOnly(c) && !c.Params.Disables() && c.Kind != correction.Use {
		return &c.Scope
	}
	s := c.Scope
	if allowsOnly(c) {
		s = s.Without(correction.CallerDims)
	}
	if c.Params.Disables() {
		s.Tools = nil // Other tools in the same request are disabled too.
	}
	if c.Kind == correction.Use && c.Params.Basis != "inferred" && len(s.UseCases) == 0 {
		s.UseCases = []string{c.Params.UseCase}
	}
	return &s
}

// linkedScope returns the organizations and attributes that a block affects besides its subjects. Unlike in
// other scopes, a request needs to match only one of the two lists.
func linkedScope(c *correction.Correction) *correction.Scope {
	var s correction.Scope
	for _, link := range c.Links {
		if org, ok := strings.CutPrefix(link, "org="); ok {
			s.Orgs = append(s.Orgs, org)
		} else {
			s.Attributes = append(s.Attributes, link)
		}
	}
	return &s
}

// linkedBlocks returns the blocks that a linked block amounts to for linked organizations and attributes.
func linkedBlocks(c *correction.Correction) (blocks []*correction.Correction) {
	if len(c.Links) == 0 {
		return nil
	}
	links := linkedScope(c)
	for _, linked := range []correction.Scope{{Orgs: links.Orgs}, {Attributes: links.Attributes}} {
		if hasConditions(&linked) {
			block := *c
			block.Scope, block.Params.Linked, block.Links = c.Scope.Without(correction.CallerDims), nil, nil
			block.Scope.Orgs, block.Scope.Attributes = linked.Orgs, linked.Attributes
			blocks = append(blocks, &block)
		}
	}
	return blocks
}

// hasNoneOf reports whether no request of the population has one of these values in a dimension.
func (p *Population) hasNoneOf(d correction.Dimension, values []string) bool {
	own := *p.scope.Values(d)
	switch {
	case len(own) == 0, len(values) == 0, d == correction.DimTools: // A request can offer several tools.
		return false
	case d&hierarchical != 0:
		return len(own)*len(values) <= maxPairs && !slices.ContainsFunc(values, func(v string) bool {
			return slices.ContainsFunc(own, func(o string) bool { return p.models.valuesOverlap(d, v, o) || p.models.valuesOverlap(d, o, v) })
		})
	case slices.ContainsFunc(values, func(v string) bool { return p.values[d][normalize(d, v)] }):
		return false
	case d == correction.DimAttributes: // A request can have attributes of several names.
		names := map[string]bool{}
		for _, o := range own {
			name, _, _ := strings.Cut(o, "=")
			names[name] = true
		}
		return !slices.ContainsFunc(values, func(v string) bool { name, _, _ := strings.Cut(v, "="); return !names[name] }) && len(names) == 1
	}
	return true
}

// hasOnly reports whether every request of the population has one of these values in a dimension.
// An empty list stands for any value.
func (p *Population) hasOnly(d correction.Dimension, values []string) bool {
	own := *p.scope.Values(d)
	switch {
	case len(values) == 0:
		return true
	case len(own) == 0:
		return false
	case d&hierarchical != 0:
		contains := func(v, o string) bool {
			if d == correction.DimVersions || d == correction.DimIPs {
				return exceptsValue(d, o, v)
			}
			return p.models.valuesOverlap(d, v, o)
		}
		return len(own)*len(values) <= maxPairs && !slices.ContainsFunc(own, func(o string) bool {
			return !slices.ContainsFunc(values, func(v string) bool { return contains(v, o) })
		})
	}
	found := map[string]bool{}
	for _, v := range values {
		if v = normalize(d, v); p.values[d][v] {
			found[v] = true
		}
	}
	return len(found) == len(p.values[d])
}

// Overlaps reports whether a correction can apply to one of the population's requests.
func (p *Population) Overlaps(c *correction.Correction) bool {
	scope := directScope(c)
	dims := compared
	if p.scope.Unknown == "include" && scope.Unknown == "include" { // Both match the requests that lack a value.
		dims = correction.DimModels
	}
	if p.isOutside(scope, dims) || p.models.missesNamedEntries(scope, p.scope) || p.models.missesNamedEntries(p.scope, scope) {
		return false
	}
	return !admitsAllOf(p.of, c) && !admitsAllOf(c, p.of) && !exceptsAll(p.of.Except, scope) && !exceptsAll(c.Except, p.scope)
}

// isOutside reports whether one of the dimensions shows that no request of the population matches a scope.
func (p *Population) isOutside(scope *correction.Scope, dims correction.Dimension) bool {
	for d := range dims.Each() {
		if p.hasNoneOf(d, *scope.Values(d)) {
			return true
		}
	}
	return false
}

// admitsAllOf reports whether a correction is an allow-only that admits every caller whom another one names.
func admitsAllOf(c, other *correction.Correction) bool {
	return allowsOnly(c) && !allowsOnly(other) && other.Scope.Unknown != "include" && Admits(&c.Scope, &other.Scope)
}

// Admits reports whether all callers that match b also match a, as far as the values show.
func Admits(a, b *correction.Scope) bool {
	for d := range correction.CallerDims.Each() {
		listed, own := *a.Values(d), *b.Values(d)
		if len(listed) > 0 && (len(own) == 0 || slices.ContainsFunc(own, func(v string) bool { return !slices.Contains(listed, v) })) {
			return false
		}
	}
	return a.When == "" || a.When == b.When
}

// RefusedBy returns how many of the population's requests a correction refuses while it is active. It takes
// account of the stages of a restoration and of linked accounts, but not of fallbacks: see Forecast.
func (p *Population) RefusedBy(c *correction.Correction) Extent {
	extent := p.refusedDirectlyBy(c)
	for _, linked := range linkedBlocks(c) {
		extent = max(extent, p.refusedDirectlyBy(linked))
	}
	return extent
}

func (p *Population) refusedDirectlyBy(c *correction.Correction) Extent {
	inScope := p.refusedInScopeOf(c)
	if inScope == None || !p.Overlaps(c) {
		return None
	}
	restored := c.BackTo(p.scope.Orgs...)
	if restored == correction.BackToAll {
		return None
	}
	if inScope == All && restored == correction.BackToNone && p.IsWithin(c) {
		return All
	}
	return Some
}

// refusedInScopeOf returns how many of the population's requests a correction refuses among those that it
// applies to.
func (p *Population) refusedInScopeOf(c *correction.Correction) Extent {
	switch {
	case c.Mode == correction.Shadow:
	case c.Kind == correction.Access:
		return All
	case c.Kind == correction.Use && c.Params.Basis != "inferred" && c.Params.Action != "acknowledge":
		return All
	case c.Kind == correction.Use:
		return Some
	case c.Kind == correction.Stop && (c.Level() >= 2 || p.of.Kind == correction.Stop && c.Level() >= p.of.Level()):
		return All
	case c.Level() == 1: // It refuses only new sessions.
		return Some
	}
	return None
}

// IsWithin reports whether the scope, share and exceptions of a correction let it apply to every request of
// the population.
func (p *Population) IsWithin(c *correction.Correction) bool {
	scope := directScope(c)
	if len(c.Covers) > 0 { // A covered name is only a part of its entry's requests.
		scope = &c.Scope
	}
	onOtherList := func(name string) bool { return !slices.Contains(scope.Lists, name) }
	switch {
	case hasShare(c),
		c.CoversOnlyNamedEntries() && !p.hasOnlyEntries(scope.Models),
		scope.When != "" && scope.When != p.scope.When,
		p.scope.Unknown == "include" && scope.Unknown != "include" && !scope.HasOnly(correction.DimModels),
		len(scope.Lists) > 0 && (len(p.scope.Lists) == 0 || slices.ContainsFunc(p.scope.Lists, onOtherList)),
		allowsOnly(c) && !p.hasNoneAdmittedBy(&c.Scope):
		return false
	}
	for d := range compared.Each() {
		if !p.hasOnly(d, *scope.Values(d)) {
			return false
		}
	}
	for _, except := range c.Except.Alternatives() {
		if !p.hasNoneExceptedBy(except) {
			return false
		}
	}
	return true
}

// hasNoneAdmittedBy reports whether an allow-only with this scope admits none of the population's callers.
func (p *Population) hasNoneAdmittedBy(scope *correction.Scope) bool {
	if allowsOnly(p.of) {
		return Admits(&p.of.Scope, scope)
	}
	return p.isOutside(scope, admitting)
}

// hasNoneExceptedBy reports whether one alternative of an exception exempts none of the population's requests.
func (p *Population) hasNoneExceptedBy(except *correction.Scope) bool {
	for _, own := range p.of.Except.Alternatives() {
		if reflect.DeepEqual(Alternative(own), Alternative(except)) {
			return true
		}
	}
	return p.isOutside(except, compared)
}

// AffectsOrg reports whether a correction can affect requests of an organization, without linked accounts.
// orgOfKey returns the organization to which an API key was issued.
func AffectsOrg(c *correction.Correction, org string, orgOfKey func(id string) string) bool {
	if ExceptsOrg(c.Except, org) {
		return false
	}
	s := &c.Scope
	if allowsOnly(c) {
		admitsOnlySome := s.Has(correction.CallerDims&^correction.DimOrgs) || s.When != ""
		return admitsOnlySome || !slices.Contains(s.Orgs, org)
	}
	if orgs := c.SessionOrgs(); len(s.Orgs) > 0 && !slices.Contains(s.Orgs, org) || orgs != nil && !slices.Contains(orgs, org) {
		return false
	}
	return len(s.Keys) == 0 || slices.ContainsFunc(s.Keys, func(id string) bool { return org != "" && orgOfKey(id) == org })
}

// CanFollowToOrg reports whether a linked block can follow its subject to an organization, whichever
// organizations its scope names.
func CanFollowToOrg(c *correction.Correction, org string) bool {
	return len(c.Params.Linked) > 0 && !ExceptsOrg(c.Except, org)
}
