package preview

import (
	"reflect"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/control/platform/fleet"
)

// Extent says how many of the calls that one correction reaches another one refuses.
type Extent int

// The extents.
const (
	Nobody Extent = iota
	Some
	All
)

// mostPairs bounds how many pairs of values are compared in dimensions where unequal values can
// match the same call.
const mostPairs = 1 << 16

// Callers are the calls that a correction reaches, prepared for comparisons with other
// corrections. They are compared as far as the scopes show.
type Callers struct {
	names  *fleet.ModelNames
	cor    *correction.Correction
	scope  *correction.Scope
	values []map[string]bool // of the scope, by the index in Sparable
}

// CallersReached returns the calls that a correction reaches. Accounts linked to its subjects do
// not count.
func CallersReached(n *fleet.ModelNames, cor *correction.Correction) *Callers {
	c := &Callers{names: n, cor: cor, scope: reachOf(cor), values: make([]map[string]bool, len(Sparable))}
	for i := range Sparable {
		c.values[i] = map[string]bool{}
		for _, v := range *Sparable[i].Values(c.scope) {
			c.values[i][Sparable[i].normal(v)] = true
		}
	}
	return c
}

// reachOf returns the scope that limits whom a correction affects, without linked accounts. It is read-only.
func reachOf(cor *correction.Correction) *correction.Scope {
	if cor.Params.Linked == nil {
		return bounds(cor)
	}
	own := *cor
	own.Params.Linked = nil
	return bounds(&own)
}

// normal returns a value in the form in which those that match the same calls are equal.
func (p *Sparing) normal(v string) string {
	switch p.Field {
	case "users":
		return correction.FoldUser(v)
	case "countries":
		return strings.ToUpper(v)
	}
	return v
}

// paired reports whether unequal values of a dimension can match the same call.
func (p *Sparing) paired() bool {
	return slices.Contains([]string{"models", "versions", "ips", "use_cases"}, p.Field)
}

// apart reports whether no call that a scope reaches by the i-th dimension has one of these
// values.
func (c *Callers) apart(i int, values []string) bool {
	p, own := &Sparable[i], *Sparable[i].Values(c.scope)
	switch {
	case len(own) == 0, len(values) == 0, p.Field == "tools": // a call can offer several tools
		return false
	case p.paired():
		return len(own)*len(values) <= mostPairs && !slices.ContainsFunc(values, func(v string) bool {
			return slices.ContainsFunc(own, func(o string) bool { return v == o || p.meet(c.names, v, o) || p.meet(c.names, o, v) })
		})
	case slices.ContainsFunc(values, func(v string) bool { return c.values[i][p.normal(v)] }):
		return false
	case p.Field == "attributes": // a call can have attributes of several names
		names := map[string]bool{}
		for _, o := range own {
			name, _, _ := strings.Cut(o, "=")
			names[name] = true
		}
		return slices.ContainsFunc(values, func(v string) bool { name, _, _ := strings.Cut(v, "="); return names[name] })
	}
	return true
}

// within reports whether every call that a scope reaches by the i-th dimension has one of these
// values; nil stands for any value.
func (c *Callers) within(i int, values []string) bool {
	p, own := &Sparable[i], *Sparable[i].Values(c.scope)
	switch {
	case len(values) == 0:
		return true
	case len(own) == 0:
		return false
	case p.paired():
		covers := func(v, o string) bool {
			switch p.Field {
			case "versions":
				return v == o
			case "ips":
				return p.within(o, v)
			}
			return p.meet(c.names, v, o)
		}
		return len(own)*len(values) <= mostPairs && !slices.ContainsFunc(own, func(o string) bool {
			return !slices.ContainsFunc(values, func(v string) bool { return covers(v, o) })
		})
	}
	found := map[string]bool{}
	for _, v := range values {
		if v = p.normal(v); c.values[i][v] {
			found[v] = true
		}
	}
	return len(found) == len(c.values[i])
}

// Meet reports whether another correction can reach one of these calls.
func (c *Callers) Meet(other *correction.Correction) bool {
	scope := reachOf(other)
	for i := range Sparable {
		if c.apart(i, *Sparable[i].Values(scope)) {
			return false
		}
	}
	return !admitsAll(c.cor, other) && !admitsAll(other, c.cor) && !sparesAll(c.cor.Except, scope) && !sparesAll(other.Except, c.scope)
}

// admitsAll reports whether a correction allows only some callers, and all of those that another
// one names.
func admitsAll(cor, other *correction.Correction) bool {
	return AllowsOnly(cor) && !AllowsOnly(other) && admits(&cor.Scope, &other.Scope)
}

// SparesAll reports whether an exception covers everything that a correction reaches.
func SparesAll(cor *correction.Correction, except *correction.Scope) bool {
	return sparesAll(except, reachOf(cor))
}

// sparesAll reports whether an exception covers everything that a scope reaches.
func sparesAll(except, scope *correction.Scope) bool {
	for _, s := range except.Alternatives() {
		if coversAll(scope, s) {
			return true
		}
	}
	return false
}

// RefusedBy returns how many of these calls another correction refuses while it is in force. It
// considers the stages of a restoration, and the accounts that are linked to the subjects of a block.
func (c *Callers) RefusedBy(other *correction.Correction) Extent {
	extent := c.refusedInScope(other)
	byOrg, byAttribute := linkedParts(other)
	for _, linked := range []*correction.Correction{byOrg, byAttribute} {
		if linked != nil {
			extent = max(extent, c.refusedInScope(linked))
		}
	}
	return extent
}

func (c *Callers) refusedInScope(other *correction.Correction) Extent {
	most := refuses(other, c.cor)
	if most == Nobody || !c.Meet(other) {
		return Nobody
	}
	back := other.BackTo(c.scope.Orgs...)
	if back == correction.BackToAll {
		return Nobody
	}
	if most == All && back == correction.BackToNone && c.AllReachedBy(other) {
		return All
	}
	return Some
}

// refuses returns how many of the calls that a correction reaches it refuses, and for a stop that
// lets some calls through, how many of those that cor refuses.
func refuses(other, cor *correction.Correction) Extent {
	switch {
	case other.Mode == correction.Shadow:
	case other.Kind == correction.Access:
		return All
	case other.Kind == correction.Use && other.Params.Basis != "inferred" && other.Params.Action != "acknowledge":
		return All
	case other.Kind == correction.Use:
		return Some
	case other.Kind == correction.Stop && (other.Level() >= 2 || cor.Kind == correction.Stop && other.Level() >= cor.Level()):
		return All
	case other.Level() == 1: // it refuses new sessions
		return Some
	}
	return Nobody
}

// AllReachedBy reports whether the scope, share and exceptions of another correction let it reach all
// of these calls.
func (c *Callers) AllReachedBy(other *correction.Correction) bool {
	scope := reachOf(other)
	if partial(other) || scope.When != "" && scope.When != c.scope.When ||
		c.scope.Unknown == "include" && scope.Unknown != "include" && !onlyModels(scope) ||
		len(scope.Lists) > 0 && (len(c.scope.Lists) == 0 || slices.ContainsFunc(c.scope.Lists, func(l string) bool { return !slices.Contains(scope.Lists, l) })) {
		return false
	}
	for i := range Sparable {
		if !c.within(i, *Sparable[i].Values(scope)) {
			return false
		}
	}
	if AllowsOnly(other) && !c.noneAdmitted(&other.Scope) {
		return false
	}
	for _, s := range other.Except.Alternatives() {
		if !c.beyond(s) {
			return false
		}
	}
	return true
}

// noneAdmitted reports whether allow_only with this scope admits none of the callers.
func (c *Callers) noneAdmitted(scope *correction.Scope) bool {
	if AllowsOnly(c.cor) {
		return admits(&c.cor.Scope, scope)
	}
	for i := range Sparable {
		if slices.Contains(callerFields, Sparable[i].Field) && c.apart(i, *Sparable[i].Values(scope)) {
			return true
		}
	}
	return false
}

var callerFields = []string{"orgs", "users", "keys", "tiers", "ips", "countries", "attributes"}

// beyond reports whether an exception spares none of these calls, or only such that the
// correction spares itself.
func (c *Callers) beyond(except *correction.Scope) bool {
	own := *except
	own.Or = nil
	for _, s := range c.cor.Except.Alternatives() {
		one := *s
		if one.Or = nil; reflect.DeepEqual(one, own) {
			return true
		}
	}
	for i := range Sparable {
		if c.apart(i, *Sparable[i].Values(except)) {
			return true
		}
	}
	return false
}

// Remaining are the corrections that go on to restrict the callers of one that ends.
type Remaining struct {
	All      []string                 // ids of those that together refuse all of its callers
	Some     []string                 // else ids of those that refuse a part of them
	Restrict []*correction.Correction // all that restrict them in any way, at most 5
}

// mostSplit is how many values of a dimension are compared one by one.
const mostSplit = 50

// Remain returns which of the other corrections, which are in force, go on to restrict the
// callers of one that ends.
func Remain(n *fleet.ModelNames, ends *correction.Correction, others []*correction.Correction) (v Remaining) {
	callers := CallersReached(n, ends)
	var some []*correction.Correction
	for _, o := range others {
		extent := callers.RefusedBy(o)
		if extent == Nobody && (len(v.Restrict) == 5 || o.Mode == correction.Shadow || !callers.Meet(o) || o.BackTo(callers.scope.Orgs...) == correction.BackToAll) {
			continue
		}
		if len(v.Restrict) < 5 {
			v.Restrict = append(v.Restrict, o)
		}
		switch {
		case extent == All && v.All == nil:
			v.All = []string{o.ID}
		case extent == Some:
			v.Some, some = append(v.Some, o.ID), append(some, o)
		}
	}
	if v.All == nil && len(some) > 1 && len(some) <= mostSplit {
		v.All = callers.together(some)
	}
	return v
}

// together returns the corrections that refuse all of these calls between them: one for each
// value of a dimension. It returns nil if there are none.
func (c *Callers) together(some []*correction.Correction) []string {
	for i := range Sparable {
		p := &Sparable[i]
		values := *p.Values(&c.cor.Scope)
		if len(values) < 2 || len(values) > mostSplit || AllowsOnly(c.cor) && slices.Contains(callerFields, p.Field) {
			continue
		}
		var ids []string
		if !slices.ContainsFunc(values, func(v string) bool {
			one := *c.cor
			*p.Values(&one.Scope) = []string{v}
			part := CallersReached(c.names, &one)
			at := slices.IndexFunc(some, func(o *correction.Correction) bool { return part.RefusedBy(o) == All })
			if at >= 0 && !slices.Contains(ids, some[at].ID) {
				ids = append(ids, some[at].ID)
			}
			return at < 0
		}) {
			return ids
		}
	}
	return nil
}
