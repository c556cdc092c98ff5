package preview

import (
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/order"
)

// knownCallerDims are the dimensions that identify a caller. Sessions do not, because callers choose their IDs.
const knownCallerDims = correction.CallerDims &^ correction.DimSessions

// Subjects returns a policy that only checks whether a caller is affected by a correction,
// including these links. It returns nil if a key alone does not tell.
func Subjects(cor *correction.Correction, links ...string) *correction.Policy {
	probe := *cor
	probe.ID, probe.Mode, probe.Links, probe.StartsAt, probe.ExpiresAt = "probe", "", links, time.Time{}, time.Time{}
	who := func(s correction.Scope) correction.Scope {
		s.When = ""
		return s.Without(correction.TargetDims)
	}
	if probe.Scope = who(probe.Scope); !probe.Scope.Has(knownCallerDims) {
		probe.Scope.All = true
	}
	probe.Except = probe.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
		s = who(s)
		return s, s.Has(knownCallerDims)
	})
	p, err := correction.Compile([]correction.Correction{probe})
	if err != nil {
		return nil
	}
	return p
}

// RefusesKey reports whether a policy refuses the holder of a key for these use cases.
func RefusesKey(p *correction.Policy, k *order.Key, uses []string, v *correction.Verdict) bool {
	q := correction.Request{Org: k.Org, Key: k.ID, Tier: k.Tier, Surface: k.Surface, Attributes: k.Attributes, UseCases: uses}
	if k.User != "" {
		q.Users = []string{k.User}
		if f := correction.FoldUser(k.User); f != k.User {
			q.Folded = []string{f}
		}
	}
	p.Decide(&q, correction.At(time.Unix(1<<30, 0)), v)
	return !v.Allowed()
}

// LinkValues returns the links by which a caller can be recognised.
func LinkValues(cor *correction.Correction, org string, attributes []string) (out []string) {
	for _, name := range cor.Params.Linked {
		if name == "org" && org != "" {
			out = append(out, "org="+org)
		}
		for _, a := range attributes {
			if n, v, _ := strings.Cut(a, "="); n == name && name != "org" && v != "" {
				out = append(out, a)
			}
		}
	}
	// A value that is the correction's only subject is matched without a link.
	s := &cor.Scope
	return slices.DeleteFunc(out, func(l string) bool {
		org, isOrg := strings.CutPrefix(l, "org=")
		return isOrg && slices.Contains(s.Orgs, org) && !s.Has(knownCallerDims&^correction.DimOrgs) ||
			!isOrg && slices.Contains(s.Attributes, l) && !s.Has(knownCallerDims&^correction.DimAttributes)
	})
}
