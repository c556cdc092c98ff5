package effect

import (
	"cmp"
	"encoding/json/v2"
	"reflect"
	"slices"
	"time"

	"andon/correction"
)

// Relation says how one correction compares with another while both are active.
type Relation int

// The relations.
const (
	Disjoint    Relation = iota // No request is affected by both.
	Overlapping                 // Some requests may be affected by both, and each adds something.
	Equal                       // They do the same to the same requests, with the same fallback.
	Stricter                    // The first refuses every request of the second, which adds nothing beside it.
	Weaker                      // The second is stricter than the first.
)

// Compare returns how a compares with b. It ignores their notes and schedules. Use it instead of comparing
// fields, because stages, shares, exceptions and fallbacks all weaken a correction.
func Compare(models Catalog, a, b *correction.Correction) Relation {
	switch {
	case haveSameEffect(models, a, b):
		return Equal
	case isStricter(models, a, b):
		return Stricter
	case isStricter(models, b, a):
		return Weaker
	case models.AffectedBy(a).Overlaps(b):
		return Overlapping
	}
	return Disjoint
}

// DoesAlready reports whether an existing correction does what a new one would do if it were applied now:
// they are Equal, and the existing one starts no later and ends no earlier. Use it wherever Andon says that
// something is active already, or adds nothing for that reason.
func DoesAlready(models Catalog, existing, next correction.Correction, now time.Time) bool {
	startsLater := existing.StartsAt.After(now) && existing.StartsAt.After(next.StartsAt)
	endsEarlier := !existing.ExpiresAt.IsZero() && (next.ExpiresAt.IsZero() || next.ExpiresAt.After(existing.ExpiresAt))
	isUncovered := func(name correction.CoveredName) bool { return !slices.Contains(existing.Covers, name) }
	coversLess := slices.ContainsFunc(next.Covers, isUncovered)
	return !startsLater && !endsEarlier && !coversLess && haveSameEffect(models, &existing, &next)
}

func haveSameEffect(models Catalog, a, b *correction.Correction) bool {
	if len(a.Returned) > 0 || hasShare(a) { // Each correction has its own stages, and draws its own share.
		return false
	}
	x, errA := json.Marshal(normalForm(models, *a), json.Deterministic(true))
	y, errB := json.Marshal(normalForm(models, *b), json.Deterministic(true))
	return errA == nil && errB == nil && string(x) == string(y)
}

// normalForm returns what a correction does while it is active. Equal effects have the same encoding.
func normalForm(models Catalog, c correction.Correction) correction.Correction {
	c = c.Without(^correction.EffectField)
	c.Mode, c.Share = cmp.Or(c.Mode, correction.Enforce), cmp.Or(c.Share, 1)
	if c.IsSpendLimit() { // 50 and 50.00 are the same amount.
		c.Params.Limit, c.Params.Amount = new(c.Params.Maximum()), ""
	}
	c.Params.DisablePrefixes = slices.Sorted(slices.Values(c.Params.DisablePrefixes))
	c.Params.Ready = slices.Sorted(slices.Values(c.Params.Ready))
	if f := c.Params.Filter; f != nil {
		c.Params.Filter = new(*f)
		c.Params.Filter.In = slices.Sorted(slices.Values(f.In))
		if c.Params.Ready != nil { // A filter of release 0.7 has the patterns of its sets, in their order.
			c.Params.Filter.Regexps = slices.Sorted(slices.Values(f.Regexps))
		}
	}
	if !OffersFallback(&c) {
		c.Fallback = correction.NoFallback
	} else if c.Fallback == "" && len(c.Scope.Models) == 1 {
		c.Fallback = new(models.Model(c.Scope.Models[0])).findOwnFallback(c.IsFailover())
	}
	c.Scope = sortedScope(c.Scope, !allowsOnly(&c))
	c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return sortedScope(s, false), true })
	return c
}

// sortedScope returns a scope with its values in order. If it restricts the callers that it names, rather
// than exempting them, the spellings of a name count as the same.
func sortedScope(s correction.Scope, restricts bool) correction.Scope {
	for d := range compared.Each() {
		values := slices.Clone(*s.Values(d))
		for j := 0; restricts && j < len(values); j++ {
			values[j] = normalize(d, values[j])
		}
		slices.Sort(values)
		*s.Values(d) = slices.Compact(values)
	}
	s.Lists = slices.Sorted(slices.Values(s.Lists))
	return s
}

// isStricter reports whether b has no effect while a is active. If b refuses requests without a fallback, it
// has an effect wherever it takes away the fallback of a.
func isStricter(models Catalog, a, b *correction.Correction) bool {
	if b.Kind == correction.Stop && a.Level() <= b.Level() || models.Requests(*OuterScope(b)).excepting(b.Except).RefusedBy(a) != All {
		return false
	}
	return !RefusesWithoutFallback(models, b) || len(models.FallbacksOf(a)) == 0
}

// excepting returns the population without the requests that an exception exempts.
func (p *Population) excepting(except *correction.Scope) *Population {
	narrowed, of := *p, *p.of
	of.Except, narrowed.of = except, &of
	return &narrowed
}

// RefusesWithoutFallback reports whether a correction refuses requests that no other model then serves.
func RefusesWithoutFallback(models Catalog, c *correction.Correction) bool {
	refuses := c.Action().Refuses() && c.Level() != 0 || c.Action() == correction.ActionDisable
	return refuses && len(models.FallbacksOf(c)) == 0
}

// Conflict reports whether two corrections for the same requests refuse more together than either does
// alone: two pins, or two allow-only corrections.
func Conflict(a, b *correction.Correction) bool {
	switch {
	case a.Mode == correction.Shadow, b.Mode == correction.Shadow, a.ID == b.ID,
		cmp.Or(a.Share, 1) != cmp.Or(b.Share, 1), !reflect.DeepEqual(a.Except, b.Except):
		return false
	case a.Params.Pin != "" && b.Params.Pin != "":
		return reflect.DeepEqual(a.Scope, b.Scope) // Otherwise the later pin decides.
	case allowsOnly(a) && allowsOnly(b):
		x, y := a.Scope.Without(correction.CallerDims), b.Scope.Without(correction.CallerDims)
		x.When, y.When = "", ""
		return reflect.DeepEqual(x, y)
	}
	return false
}

// Remaining lists the corrections that go on restricting the callers of one that ends.
type Remaining struct {
	All      []string                 // The ids of those that together refuse all of its callers.
	Some     []string                 // The ids of those that refuse a part of them.
	Restrict []*correction.Correction // Those that restrict them in any way, up to maxRemaining.
}

const (
	maxRemaining = 5
	maxSplit     = 50 // How many values of a dimension are compared one by one.
)

// Remaining returns which of some active corrections restrict the population.
func (p *Population) Remaining(active []*correction.Correction) (v Remaining) {
	var some []*correction.Correction
	for _, c := range active {
		extent := p.RefusedBy(c)
		if len(v.Restrict) < maxRemaining &&
			(extent != None || c.Mode != correction.Shadow && p.Overlaps(c) && c.BackTo(p.scope.Orgs...) != correction.BackToAll) {
			v.Restrict = append(v.Restrict, c)
		}
		switch {
		case extent == All && v.All == nil:
			v.All = []string{c.ID}
		case extent == Some:
			v.Some, some = append(v.Some, c.ID), append(some, c)
		}
	}
	if v.All == nil && len(some) > 1 && len(some) <= maxSplit {
		v.All = p.refusedTogetherBy(some)
	}
	return v
}

// refusedTogetherBy returns the ids of corrections that refuse the whole population between them, one for
// each value of a dimension. It returns nil if there are none.
func (p *Population) refusedTogetherBy(some []*correction.Correction) []string {
	for d := range compared.Each() {
		values := *p.of.Scope.Values(d)
		if len(values) < 2 || len(values) > maxSplit || allowsOnly(p.of) && d&admitting != 0 {
			continue
		}
		var ids []string
		if !slices.ContainsFunc(values, func(v string) bool {
			one := *p.of
			*one.Scope.Values(d) = []string{v}
			part := p.models.AffectedBy(&one)
			at := slices.IndexFunc(some, func(c *correction.Correction) bool { return part.RefusedBy(c) == All })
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
