package correction

import (
	"net/netip"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"github.com/gaissmai/bart"

	"andon/internal/lib/field"
)

// query is a request in the form in which rules are matched.
type query struct {
	r       *Request
	ip      netip.Addr // without zone, IPv4 where it is IPv4-mapped
	country string     // upper case; "" if it is not a code
	uses    []string   // use cases as FoldUse writes them
	aliases []string   // other texts by which a scope reaches the users

	pseudonym func(name string) string // nil if the policy computes no pseudonyms

	// While r stands for an origin of a request, own is that request.
	own    *Request
	origin Origin
}

func newQuery(r *Request) query {
	return query{r: r, ip: r.IP.Unmap().WithZone(""), country: country(r.Country), uses: foldUses(r.UseCases), aliases: r.Folded}
}

// one returns the value of a dimension that has a single text.
func (q *query) one(d dim) string {
	switch d {
	case dimKey:
		return q.r.Key
	case dimOrg:
		return q.r.Org
	case dimTier:
		return q.r.Tier
	case dimCountry:
		return q.country
	case dimVersion:
		return q.r.Version
	case dimSurface:
		return q.r.Surface
	case dimModel:
		if q.r.ModelUnknown {
			return unknownModel
		}
		return q.r.Model
	}
	return ""
}

// several returns the values of a dimension that can have several, in the form in which rules
// are indexed.
func (q *query) several(d dim) []string {
	switch d {
	case dimUser:
		return q.r.Users
	case dimAttribute:
		return q.r.Attributes
	case dimSession:
		return q.r.Sessions
	case dimTool:
		return q.r.Tools
	case dimUseCase, dimNode:
		return q.uses
	}
	return nil
}

// multi reports whether a request may have several values of a dimension.
func (d dim) multi() bool {
	return 1<<d&(1<<dimUser|1<<dimSession|1<<dimAttribute|1<<dimTool|1<<dimUseCase|1<<dimNode) != 0
}

// fewValues is the number of values up to which comparing them one by one is faster than a map.
const fewValues = 8

// cond is the set of values of one dimension of a scope. Most have few texts, and every rule
// has at least one cond, so the rest is kept apart in more.
type cond struct {
	dim     dim
	unknown bool // also matches if the request's value is unknown
	few     []string
	more    *values // nil: few has all
}

// values holds the values of a cond that are not just a few texts. Only one field is set,
// except that names can be set beside texts.
type values struct {
	texts map[string]struct{}
	names []string // "name=" of each listed attribute, for an except or allow_only, or with unknown
	ips   []netip.Prefix
	trie  func(netip.Addr) bool // for many prefixes; see newPrefixes
	named []namedList
}

// newCond compiles the values of one dimension. If named is set, it also collects the names of
// attributes.
func newCond(d dim, list []string, unknown, named bool) (cond, error) {
	c := cond{dim: d, unknown: unknown}
	switch {
	case d == dimIP:
		var err error
		c.more, err = newPrefixes(list)
		return c, err
	case d == dimCountry:
		upper := make([]string, len(list))
		for i, v := range list {
			upper[i] = country(v)
		}
		list = upper
	}
	byName := named && d == dimAttribute
	if len(list) <= fewValues && !byName {
		c.few = list
		return c, nil
	}
	c.more = &values{texts: make(map[string]struct{}, len(list))}
	for _, v := range list {
		c.more.texts[v] = struct{}{}
		if name := v[:strings.IndexByte(v, '=')+1]; byName && !slices.Contains(c.more.names, name) {
			c.more.names = append(c.more.names, name)
		}
	}
	return c, nil
}

func newPrefixes(list []string) (*values, error) {
	prefixes := make([]netip.Prefix, len(list))
	for i, v := range list {
		var err error
		if prefixes[i], err = field.ParsePrefix(v); err != nil {
			return nil, err
		}
	}
	if len(prefixes) <= fewValues {
		return &values{ips: prefixes}, nil
	}
	// The trie is kept as a function. If its generic type were part of Policy, every package that
	// uses a Policy would compile all of the trie's methods again.
	trie := new(bart.Lite)
	for _, p := range prefixes {
		trie.Insert(p)
	}
	return &values{trie: trie.Contains}, nil
}

// has reports whether a value is listed. An unknown value never is.
func (c *cond) has(v string) bool {
	if v == "" {
		return false
	}
	if c.more != nil {
		_, ok := c.more.texts[v]
		return ok
	}
	for _, w := range c.few {
		if v == w {
			return true
		}
	}
	return false
}

func (c *cond) hasAddr(a netip.Addr) bool {
	if !a.IsValid() {
		return false
	}
	if c.more.trie != nil {
		return c.more.trie(a)
	}
	for _, p := range c.more.ips {
		if p.Contains(a) {
			return true
		}
	}
	return false
}

// any reports whether one value of the request is listed. This is how a scope reaches.
func (c *cond) any(q *query) bool {
	if c.unknown && c.missing(q) {
		return true
	}
	switch {
	case c.dim == dimList:
		for i := range c.more.named {
			if c.more.named[i].any(q) {
				return true
			}
		}
		return false
	case c.dim == dimIP:
		return c.hasAddr(q.ip)
	case c.dim == dimModel:
		return c.has(q.one(dimModel)) || c.has(q.r.Derivative) || c.has(q.r.BaseVersion) || q.r.Former != nil && c.hasFormerName(q.r.Former)
	case c.dim == dimVersion:
		return c.has(q.r.Version) || c.has(q.r.BaseVersion) || c.has(withoutCheckpoint(q.r.Version)) || q.r.Former != nil && c.hasFormerName(q.r.Former)
	case c.dim == dimNode:
		for _, u := range q.uses {
			if covers(c.few[0], u) {
				return true
			}
		}
		return false
	case c.dim.multi():
		for _, v := range q.several(c.dim) {
			if c.has(v) {
				return true
			}
		}
		if c.dim == dimUser {
			for _, v := range q.aliases {
				if c.has(v) {
					return true
				}
			}
		}
		return false
	}
	return c.has(q.one(c.dim))
}

// all reports whether the request has a value and all its values are listed. This is how an
// except spares and an allow_only allows. Only attributes whose name is listed are compared.
// Values that only the caller claims do not count.
func (c *cond) all(q *query) bool {
	if c.dim == dimList {
		for i := range c.more.named {
			if c.more.named[i].all(q) {
				return true
			}
		}
		return false
	}
	if c.dim == dimVersion { // by any of its names, but not with the fine-tunes that were made of it
		return c.has(q.r.Version) || q.r.Derivative == "" && c.has(q.r.BaseVersion) || q.r.Former != nil && c.has(q.r.Former.Version)
	}
	if !c.dim.multi() {
		return c.any(q)
	}
	if c.dim == dimAttribute {
		return c.allOfNames(q.r.Attributes)
	}
	values := q.several(c.dim)
	if c.dim == dimUseCase {
		values = q.r.UseCases // other spellings are not spared
	}
	for _, v := range values {
		if !c.has(v) || c.dim == dimUser && IsPseudonym(v) {
			return false
		}
	}
	return len(values) > q.claimed(c.dim)
}

// claimed returns how many values at the end of a dimension only the caller claims.
func (q *query) claimed(d dim) int {
	switch d {
	case dimUser:
		return q.r.ClaimedUsers
	case dimUseCase:
		return q.r.ClaimedUses
	}
	return 0
}

// allOfNames reports whether the request has an attribute with a listed name, and all its
// attributes with listed names have listed values.
func (c *cond) allOfNames(attributes []string) bool {
	some := false
	for _, a := range attributes {
		if c.has(a) {
			some = true
		} else if slices.Contains(c.more.names, a[:strings.IndexByte(a, '=')+1]) {
			return false
		}
	}
	return some
}

// missing reports whether the request's value is unknown. One empty value among several is
// enough, so that a caller cannot hide it by adding another.
func (c *cond) missing(q *query) bool {
	switch c.dim {
	case dimList:
		for i := range c.more.named {
			if q.unknown(c.more.named[i].dim) {
				return true
			}
		}
		return false
	case dimAttribute:
		for _, name := range c.more.names {
			if !slices.ContainsFunc(q.r.Attributes, func(a string) bool { return len(a) > len(name) && strings.HasPrefix(a, name) }) {
				return true
			}
		}
		return false
	}
	return q.unknown(c.dim)
}

// unknown reports whether the request has no value of a dimension, or an empty one.
func (q *query) unknown(d dim) bool {
	switch {
	case d == dimIP:
		return !q.ip.IsValid()
	case d.multi():
		values := q.several(d)
		return len(values) == 0 || slices.Contains(values, "")
	}
	return q.one(d) == ""
}

// covers reports whether a use case is the node or below it.
func covers(node, use string) bool {
	return strings.HasPrefix(use, node) && (len(use) == len(node) || use[len(node)] == '/')
}

// spared is a compiled except, or the list of an allow_only.
type spared struct {
	conds  []cond
	when   cel.Program
	models *cond   // for an except that lists models: the models that the scope lists
	tools  bool    // tools can spare: only for rules that disable tools, since a caller can offer any
	or     *spared // the next alternative of an except

	exact []string // its exact pseudonyms, sorted
}

// spares reports whether one of the alternatives matches. when selects the alternatives with an
// expression or those without.
func (s *spared) spares(q *query, when bool) bool {
	for ; s != nil; s = s.or {
		if (s.when != nil) == when && s.holds(q) {
			return true
		}
	}
	return false
}

func (s *spared) holds(q *query) bool {
	if len(s.exact) > 0 {
		return s.holdsAsNamed(q.underPseudonyms(s.exact))
	}
	return s.holdsAsNamed(q)
}

func (s *spared) holdsAsNamed(q *query) bool {
	for i := range s.conds {
		c := &s.conds[i]
		if !c.all(q) || c.dim == dimTool && q.r.ClaimedTools && !s.tools || c.dim == dimModel && s.models != nil && s.models.has(q.r.Derivative) && !c.has(q.r.Derivative) {
			return false
		}
	}
	return s.when == nil || holds(s.when, q.r, false) && s.holdsUnclaimed(q.r)
}

// holdsUnclaimed reports whether the expression holds without the values that the caller only
// claims.
func (s *spared) holdsUnclaimed(r *Request) bool {
	if r.ClaimedUsers+r.ClaimedUses == 0 && (!r.ClaimedTools || len(r.Tools) == 0) {
		return true
	}
	return holds(s.when, unclaimed(*r), false)
}

// unclaimed returns the request without the values that its caller only claims.
func unclaimed(r Request) *Request {
	r.Users = r.Users[:max(len(r.Users)-r.ClaimedUsers, 0)]
	r.UseCases = r.UseCases[:max(len(r.UseCases)-r.ClaimedUses, 0)]
	if r.ClaimedTools {
		r.Tools = nil
	}
	return &r
}

// newSpared compiles the dimensions of a scope for which keep returns true, and its named
// lists.
func newSpared(s *Scope, keep func(*dimension) bool, lists Lists) (*spared, error) {
	out := &spared{exact: listExactPseudonyms(s.Users, s.When)}
	for i, l := range s.lists() {
		if len(*l) == 0 || !keep(&dimensions[i]) {
			continue
		}
		c, err := newCond(dimensions[i].dim, *l, false, true)
		if err != nil {
			return nil, err
		}
		out.conds = append(out.conds, c)
	}
	if len(s.Lists) > 0 {
		c, err := newListCond(s.Lists, lists, false)
		if err != nil {
			return nil, err
		}
		out.conds = append(out.conds, c)
	}
	return out, nil
}
