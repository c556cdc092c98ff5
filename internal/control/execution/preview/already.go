package preview

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// DoesAlready reports whether the correction is does what cor would do if it were applied now: the
// same to the same calls, with the same fallback, from no later and until no earlier. One that a
// restoration has suspended for any caller never does.
//
// Use it wherever Andon says that something is in force already, or adds nothing for that reason. It
// leaves out texts and review dates, and compares every field that it does not name. Pass a stored
// correction through WithDependants first.
func DoesAlready(models map[string]api.Model, is, cor correction.Correction, now time.Time) bool {
	switch {
	case len(is.Returned) > 0,
		is.StartsAt.After(now) && is.StartsAt.After(cor.StartsAt),
		!is.ExpiresAt.IsZero() && (cor.ExpiresAt.IsZero() || cor.ExpiresAt.After(is.ExpiresAt)),
		partial(&is): // each correction draws its own share of the callers
		return false
	}
	return string(core.Body(effectOf(models, is))) == string(core.Body(effectOf(models, cor)))
}

// partial reports whether a correction reaches only a share of the callers in its scope.
func partial(cor *correction.Correction) bool { return cor.Share > 0 && cor.Share < 1 }

// effectOf returns what a correction does while it is in force, in a form in which equal effects
// have the same encoding.
func effectOf(models map[string]api.Model, c correction.Correction) correction.Correction {
	c.StartsAt, c.ExpiresAt, c.AppliedAt, c.ReviewBy = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	c.ID, c.Reason, c.PublicReason, c.LegalOrder, c.Incident, c.Ticket = "", "", "", "", "", ""
	c.Links, c.Acknowledged, c.Reached, c.ReachedMore, c.Needs, c.PseudonymKey = nil, nil, nil, false, nil, "" // these follow from the others
	c.Mode, c.Share = cmp.Or(c.Mode, correction.Enforce), cmp.Or(c.Share, 1)
	if !OffersFallback(&c) {
		c.Fallback = correction.NoFallback
	} else if c.Fallback == "" && len(c.Scope.Models) == 1 {
		c.Fallback = models[c.Scope.Models[0]].Fallback
	}
	c.Scope = sorted(c.Scope, !AllowsOnly(&c))
	c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return sorted(s, false), true })
	return c
}

// sorted returns a scope with its values in order. If it restricts the callers that it names, rather
// than sparing them, their spellings count as the same.
func sorted(s correction.Scope, restricts bool) correction.Scope {
	for i := range Sparable {
		values := slices.Clone(*Sparable[i].Values(&s))
		for j := range values {
			if restricts {
				values[j] = Sparable[i].normal(values[j])
			}
		}
		slices.Sort(values)
		*Sparable[i].Values(&s) = slices.Compact(values)
	}
	s.Lists = slices.Sorted(slices.Values(s.Lists))
	return s
}

// WithDependants returns a stop as it acts together with the stops that dependent systems got with
// it: it does not except their orgs, as long as these stops restrict as much as it does.
func WithDependants(s *state.State, r *state.Record, now time.Time) correction.Correction {
	cor := r.Correction
	if len(r.Held) == 0 {
		return cor
	}
	stopped := func(org string) bool {
		return slices.ContainsFunc(r.Held, func(id string) bool {
			one := s.Corrections[id]
			return one != nil && slices.Contains(one.Scope.Orgs, org) && covers(one, r, now)
		})
	}
	cor.Except = cor.Except.MapAlternatives(func(except correction.Scope) (correction.Scope, bool) {
		if !core.OnlyOrgs(&except) {
			return except, true
		}
		except.Orgs = slices.DeleteFunc(slices.Clone(except.Orgs), stopped)
		return except, len(except.Orgs) > 0
	})
	return cor
}

// covers reports whether the stop of a dependent system restricts its orgs as much as r restricts the others:
// now, or when r ended.
func covers(one, r *state.Record, now time.Time) bool {
	if end := endOf(one, now); !end.IsZero() && (endOf(r, now).IsZero() || end.Before(endOf(r, now))) {
		return false
	}
	late := one.StartsAt.After(now) && one.StartsAt.After(r.StartsAt)
	return !late && one.Except == nil && one.Share == r.Share && (len(one.Returned) == 0 || reflect.DeepEqual(one.Returned, r.Returned))
}

// endOf returns when a correction ended; zero if it has not.
func endOf(r *state.Record, now time.Time) time.Time {
	switch {
	case r.StateAt(now) == "expired":
		return r.ExpiresAt
	case r.Gone != "":
		return r.Changed
	}
	return time.Time{}
}

// SaysAlone describes a correction where the stops of its dependent systems are not shown beside it.
func SaysAlone(s *state.State, r *state.Record, now time.Time) string {
	return state.CorrectionFully(new(WithDependants(s, r, now)))
}

// FallbacksOf returns the models that may answer the calls which a correction refuses, sorted. It does
// not consider other corrections.
func FallbacksOf(models map[string]api.Model, cor *correction.Correction) (out []string) {
	if !OffersFallback(cor) || len(cor.Scope.Models)+len(cor.Scope.Versions) == 0 { // it reaches the fallback, too
		return nil
	}
	named := func(name string) bool {
		return slices.Contains(cor.Scope.Models, name) || slices.Contains(cor.Scope.Models, models[name].Base)
	}
	out = []string{cor.Fallback}
	for _, name := range slices.Sorted(maps.Keys(models)) {
		if cor.Fallback == "" && (named(name) || len(cor.Scope.Models) == 0) {
			out = append(out, models[name].Fallback)
		}
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(name string) bool { return name == "" || len(cor.Scope.Versions) == 0 && named(name) })
}

// Hides reports whether a stop refuses all calls of the models that cor restricts, so that cor has no
// effect while the stop is in force. A weaker correction that refuses has one if it takes the stop's
// fallback away. dependants are the orgs that got a fallback of their own with the stop.
func Hides(models map[string]api.Model, stop, cor *correction.Correction, dependants []string) bool {
	rest := stop.Scope
	rest.All, rest.Models = false, nil
	switch {
	case stop.Level() < 2, stop.Level() <= cor.Level(), stop.Mode == correction.Shadow, partial(stop), stop.Except != nil, len(stop.Returned) > 0,
		string(core.Body(rest)) != string(core.Body(correction.Scope{})):
		return false
	case stop.Scope.All:
		return true
	case len(cor.Scope.Models) == 0, slices.ContainsFunc(cor.Scope.Models, func(m string) bool { return !slices.Contains(stop.Scope.Models, m) }):
		return false
	}
	refusing := cor.Kind == correction.Access || cor.Kind == correction.Use || cor.Level() >= 1 || cor.Params.Disable != nil
	orgs := bounds(cor).Orgs
	ownFallback := slices.ContainsFunc(dependants, func(org string) bool { return len(orgs) == 0 || slices.Contains(orgs, org) })
	return !refusing || len(FallbacksOf(models, cor)) > 0 || !ownFallback && len(FallbacksOf(models, stop)) == 0
}

// linkedParts returns the parts of a linked block that reach the orgs and the attributes which are
// linked to its subjects; nil for a part without links.
func linkedParts(cor *correction.Correction) (byOrg, byAttribute *correction.Correction) {
	var orgs, attributes []string
	for _, link := range cor.Links {
		if org, ok := strings.CutPrefix(link, "org="); ok {
			orgs = append(orgs, org)
		} else {
			attributes = append(attributes, link)
		}
	}
	part := func(orgs, attributes []string) *correction.Correction {
		if orgs == nil && attributes == nil {
			return nil
		}
		part := *cor
		for _, values := range CallersOf(&part.Scope) {
			*values = nil
		}
		part.Scope.Orgs, part.Scope.Attributes, part.Params.Linked, part.Links = orgs, attributes, nil, nil
		return &part
	}
	return part(orgs, nil), part(nil, attributes)
}
