package preview

import (
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/order"
)

// Subjects returns a policy that only checks whether a caller is affected by a correction,
// including these links. It returns nil if a key alone does not tell.
func Subjects(cor *correction.Correction, links ...string) *correction.Policy {
	probe := *cor
	probe.ID, probe.Mode, probe.Links, probe.StartsAt, probe.ExpiresAt = "probe", "", links, time.Time{}, time.Time{}
	who := func(s correction.Scope) correction.Scope {
		s.Models, s.Versions, s.Surfaces, s.Tools, s.UseCases, s.When = nil, nil, nil, nil, nil, ""
		return s
	}
	if probe.Scope = who(probe.Scope); len(probe.Scope.Orgs)+len(probe.Scope.Users)+len(probe.Scope.Keys)+len(probe.Scope.Tiers)+
		len(probe.Scope.IPs)+len(probe.Scope.Countries)+len(probe.Scope.Attributes)+len(probe.Scope.Lists) == 0 {
		probe.Scope.All = true
	}
	probe.Except = probe.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
		s = who(s)
		return s, len(s.Orgs)+len(s.Users)+len(s.Keys)+len(s.Tiers)+len(s.IPs)+len(s.Countries)+len(s.Attributes)+len(s.Lists) > 0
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
	given := len(s.Users) + len(s.Keys) + len(s.Tiers) + len(s.IPs) + len(s.Countries) + len(s.Lists)
	return slices.DeleteFunc(out, func(l string) bool {
		org, isOrg := strings.CutPrefix(l, "org=")
		return isOrg && slices.Contains(s.Orgs, org) && given+len(s.Attributes) == 0 ||
			!isOrg && slices.Contains(s.Attributes, l) && given+len(s.Orgs) == 0
	})
}
