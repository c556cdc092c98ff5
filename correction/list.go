package correction

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// List is a named list as a policy uses it: up to millions of values that are kept outside the
// correction. It is immutable and safe for concurrent use.
type List interface {
	Dimension() string          // users | orgs | keys | ips | attributes | tiers
	Has(value string) bool      // for every dimension but ips
	HasAddr(ip netip.Addr) bool // for ips
	HasPairs() bool             // for users: some entries name an organization too; see JoinPair
}

// Lists holds the lists that a policy knows, by name. A correction that names a missing one is
// not in force, since the list is still being loaded.
type Lists map[string]List

// Lost replaces a list that was loaded and can no longer be read. A scope that names it reaches
// every request, and an except or an allow_only that names it spares none, so that losing a
// list never loosens anything.
var Lost List = lost{}

type lost struct{}

func (lost) Dimension() string       { return "" }
func (lost) Has(string) bool         { return true }
func (lost) HasPairs() bool          { return false }
func (lost) HasAddr(netip.Addr) bool { return true }

// listDims maps the names of the dimensions that a list can have.
var listDims = map[string]dim{"users": dimUser, "orgs": dimOrg, "keys": dimKey, "ips": dimIP, "attributes": dimAttribute, "tiers": dimTier}

// namedList is a List in the form that a cond needs.
type namedList struct {
	List
	name string
	dim  dim
	lost bool
}

// newListCond compiles the lists that a scope names. Missing ones are left out, as if they were
// empty.
func newListCond(names []string, lists Lists, unknown bool) (cond, error) {
	c := cond{dim: dimList, unknown: unknown, more: new(values)}
	for _, name := range names {
		l := lists[name]
		if l == nil {
			continue
		}
		n := namedList{List: l, name: name, dim: numDims, lost: l == Lost}
		if !n.lost {
			d, ok := listDims[l.Dimension()]
			if !ok {
				return c, fmt.Errorf("list %s has entries of type %s, which lists do not support", words.QuoteInput(name), words.QuoteInput(l.Dimension()))
			}
			n.dim = d
		}
		c.more.named = append(c.more.named, n)
	}
	return c, nil
}

// missing reports whether a list of one of the names is missing.
func (lists Lists) missing(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return lists[name] == nil })
}

// any reports whether one value of the request is in the list.
func (l *namedList) any(q *query) bool {
	switch {
	case l.lost, slices.Contains(q.r.Listed, l.name):
		return true
	case l.dim == dimIP:
		return q.ip.IsValid() && l.HasAddr(q.ip)
	case l.dim == dimUser:
		isListed := func(user string) bool { return user != "" && l.hasUser(q.r.Org, user) }
		return slices.ContainsFunc(q.several(dimUser), isListed) || slices.ContainsFunc(q.aliases, isListed)
	case l.dim.multi():
		return slices.ContainsFunc(q.several(l.dim), func(v string) bool { return v != "" && l.Has(v) })
	}
	v := q.one(l.dim)
	return v != "" && l.Has(v)
}

// all reports whether the request has a value and all its values are in the list.
func (l *namedList) all(q *query) bool {
	if l.lost {
		return false
	}
	if !l.dim.multi() || slices.Contains(q.r.Listed, l.name) {
		return l.any(q)
	}
	values := q.several(l.dim)
	if l.dim == dimAttribute {
		return l.allOfNames(values)
	}
	for _, v := range values {
		if v == "" || IsPseudonym(v) || !l.hasUser(q.r.Org, v) {
			return false
		}
	}
	return len(values) > q.claimed(l.dim)
}

// allOfNames reports whether the request has an attribute in the list and all its other
// attributes of that name are in the list, too. A list does not tell which names it has, so a
// name counts as listed if one of its values is.
func (l *namedList) allOfNames(attributes []string) bool {
	some := false
	for _, a := range attributes {
		if !l.Has(a) {
			continue
		}
		some = true
		name := a[:strings.IndexByte(a, '=')+1]
		for _, other := range attributes {
			if strings.HasPrefix(other, name) && !l.Has(other) {
				return false
			}
		}
	}
	return some
}
