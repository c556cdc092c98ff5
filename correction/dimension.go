package correction

import (
	"fmt"
	"iter"
	"slices"
)

// dim is one dimension of a scope, or the node of a use correction.
type dim uint8

// If two dimensions are equally good for a rule's index, the first one here is chosen: those
// that differ most between callers come first.
const (
	dimKey dim = iota
	dimSession
	dimUser
	dimOrg
	dimIP
	dimAttribute
	dimTool
	dimNode // Params.UseCase: matches a use case and all below it
	dimUseCase
	dimTier
	dimCountry
	dimVersion
	dimSurface
	dimModel
	numDims // number of dimensions; as the dimension of a rule's index: none
	dimList // named lists, which are not a dimension of their own
)

// dimension describes one dimension of a scope.
type dimension struct {
	id          Dimension
	dim         dim
	name        string // JSON name
	one         string // singular, for messages and flags
	unknown     bool   // a request's value may be unknown; otherwise a missing value means that there is none
	description string
}

// dimensionTable has a row for each list in Scope, in the order of the fields.
var dimensionTable = [...]dimension{
	{DimModels, dimModel, "models", "model", false, "models"},
	{DimVersions, dimVersion, "versions", "version", true, "model versions"},
	{DimSurfaces, dimSurface, "surfaces", "surface", true, "surfaces (the channels that offer a model, set by gateway.surface or the API key)"},
	{DimOrgs, dimOrg, "orgs", "org", true, "organizations"},
	{DimUsers, dimUser, "users", "user", true, "end users"},
	{DimKeys, dimKey, "keys", "key", true, "API key IDs, such as k-2"},
	{DimTiers, dimTier, "tiers", "tier", true, "service tiers"},
	{DimIPs, dimIP, "ips", "ip", true, "IP addresses or networks"},
	{DimCountries, dimCountry, "countries", "country", true, "countries (two-letter codes, such as DE)"},
	{DimAttributes, dimAttribute, "attributes", "attribute", true, "verified caller attributes, each as name=value"},
	{DimTools, dimTool, "tools", "tool", false, "tools that a request offers, by name or type"},
	{DimUseCases, dimUseCase, "use_cases", "use case", true, "declared use cases"},
	{DimSessions, dimSession, "sessions", "session", false, "agent sessions, including the sessions that they started"},
	{DimLists, dimList, "lists", "list", true, "named lists of callers"}, // must be the last row
}

// dimensions leaves out the named lists, because rules match those in a different way.
var dimensions = [len(dimensionTable) - 1]dimension(dimensionTable[:])

// subject reports whether the dimension says who calls.
func (d *dimension) subject() bool { return d.id&CallerDims != 0 }

// subject reports whether a dimension says who calls. All named lists do.
func (d dim) subject() bool { return subjects[d] }

var subjects = func() (is [dimList + 1]bool) {
	for _, d := range dimensionTable {
		is[d.dim] = d.subject()
	}
	return is
}()

// allLists returns the scope's lists in the order of dimensionTable.
func (s *Scope) allLists() [len(dimensionTable)]*[]string {
	return [...]*[]string{
		&s.Models, &s.Versions, &s.Surfaces, &s.Orgs, &s.Users, &s.Keys, &s.Tiers, &s.IPs, &s.Countries,
		&s.Attributes, &s.Tools, &s.UseCases, &s.Sessions, &s.Lists,
	}
}

// lists returns the scope's lists in the order of dimensions.
func (s *Scope) lists() [len(dimensions)]*[]string {
	all := s.allLists()
	return [len(dimensions)]*[]string(all[:])
}

// Alternatives yields an except itself and each scope in its Or, with their paths in it: "",
// ".or[0]". A request that matches one of them is spared. A nil scope has none.
func (s *Scope) Alternatives() iter.Seq2[string, *Scope] {
	return func(yield func(string, *Scope) bool) {
		if s == nil || !yield("", s) {
			return
		}
		for i := range s.Or {
			if !yield(fmt.Sprintf(".or[%d]", i), &s.Or[i]) {
				return
			}
		}
	}
}

// MapAlternatives returns an except made of f's result for each alternative of s. f gets the
// alternative without its Or; if it returns false, the alternative is left out. The result is
// nil if none is left.
func (s *Scope) MapAlternatives(f func(Scope) (Scope, bool)) *Scope {
	var out *Scope
	for _, a := range s.Alternatives() {
		one := *a
		one.Or = nil
		next, ok := f(one)
		switch {
		case !ok:
		case out == nil:
			out = &next
		default:
			out.Or = append(out.Or, next)
		}
	}
	return out
}

// values returns the scope's values of one dimension, with the folded forms of users and other
// names of versions, and use cases only in folded form. It is nil if scopes do not have the
// dimension.
func (s *Scope) values(d dim) []string {
	switch d {
	case dimModel:
		return s.withFormer(s.Models)
	case dimVersion:
		return spellings(s.Versions)
	case dimUser:
		return foldUsers(s.Users)
	case dimUseCase:
		uses := slices.Clone(s.UseCases)
		for i, u := range uses {
			uses[i] = FoldUse(u)
		}
		return uses
	}
	for i, l := range s.lists() {
		if dimensions[i].dim == d {
			return *l
		}
	}
	return nil
}

// names returns the JSON names of the dimensions in a set.
func (d Dimension) names() []string {
	var names []string
	for one := range d.Each() {
		names = append(names, one.Name())
	}
	return names
}

// country returns the upper-case form of an ISO 3166-1 alpha-2 code, or "" if s cannot be one.
// It does not allocate.
func country(s string) string {
	if len(s) != 2 {
		return ""
	}
	a, b := s[0]&^0x20, s[1]&^0x20
	if a < 'A' || a > 'Z' || b < 'A' || b > 'Z' {
		return ""
	}
	i := (int(a-'A')*26 + int(b-'A')) * 2
	return countries[i : i+2]
}

// countries holds all pairs of letters, so that country can return a substring of it.
var countries = func() string {
	b := make([]byte, 0, 26*26*2)
	for i := byte('A'); i <= 'Z'; i++ {
		for j := byte('A'); j <= 'Z'; j++ {
			b = append(b, i, j)
		}
	}
	return string(b)
}()
