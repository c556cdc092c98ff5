package probe

import (
	"net/netip"
	"slices"
	"strings"

	"andon/correction"
)

// match says whether a request is in a scope. Probes are only made of requests that clearly are or are not.
type match int

const (
	no match = iota
	unclear
	yes
)

func matchIf(is bool) match {
	if is {
		return yes
	}
	return no
}

func (m match) not() match { return yes - m }

// reaches says whether the correction is meant for the request's caller and model, whatever else it asks for.
func (p *planner) reaches(q *correction.Request) match {
	return min(p.inScope(q), p.givenBack(q).not())
}

// inScope is reaches without the correction's clauses.
func (p *planner) inScope(q *correction.Request) match {
	c, s := p.c, &p.c.Scope
	m := p.called(s, q, false)
	if c.Action() == correction.ActionAllowOnly {
		m = min(m, caller(s, q, true).not())
	} else if listed := caller(s, q, false); listed == no && linked(c, q) {
		m = min(m, unclear)
	} else {
		m = min(m, listed)
	}
	for _, except := range c.Except.Alternatives() {
		m = min(m, min(p.called(except, q, true), caller(except, q, true)).not())
	}
	if slices.Contains(c.Acknowledged, q.Org) || slices.Contains(c.Acknowledged, "key:"+q.Key) {
		return no
	}
	return min(m, matchIf(p.inShare(q)))
}

func linked(c *correction.Correction, q *correction.Request) bool {
	return slices.ContainsFunc(c.Links, func(link string) bool { return link == "org="+q.Org || slices.Contains(q.Attributes, link) })
}

// among matches one value. An unknown one is in no list, unless the scope says otherwise.
func among(s *correction.Scope, listed []string, value string, is func(listed string) bool) match {
	switch {
	case len(listed) == 0:
		return yes
	case value == "" && s.Unknown == "include":
		return unclear
	case is == nil:
		return matchIf(slices.Contains(listed, value))
	}
	return matchIf(value != "" && slices.ContainsFunc(listed, is))
}

// called matches the dimensions that say what is called. spares is set for an except.
func (p *planner) called(s *correction.Scope, q *correction.Request, spares bool) match {
	m, use := among(s, s.Surfaces, q.Surface, nil), first(q.UseCases)
	m = min(m, among(s, s.UseCases, use, func(node string) bool {
		return slices.ContainsFunc(q.UseCases, func(u string) bool { return correction.CoversUse(node, u) })
	}))
	if len(s.Models) > 0 {
		m = min(m, matchIf(slices.Contains(s.Models, q.Model) || q.Derivative != "" && slices.Contains(s.Models, q.Derivative)))
	}
	if len(s.Tools) > 0 {
		m = min(m, matchIf(slices.ContainsFunc(q.Tools, func(t string) bool { return slices.Contains(s.Tools, t) })))
	}
	if len(s.Versions) > 0 {
		m = min(m, matchIf(p.decides(correction.Correction{Scope: correction.Scope{Versions: s.Versions}}, q)))
	}
	if s.When != "" {
		m = min(m, matchIf(p.decides(correction.Correction{Scope: correction.Scope{When: s.When}}, q)))
	}
	// An except spares by fewer values than a scope reaches by.
	claims := q.ClaimedUses > 0 && (len(s.UseCases) > 0 || s.When != "") || q.ClaimedUsers > 0 && s.When != ""
	if spares && (claims || len(s.Tools) > 0 || len(s.UseCases) > 0 && len(q.UseCases) > 1 || q.Derivative != "" && len(s.Models)+len(s.Versions) > 0) {
		m = min(m, unclear)
	}
	if spares && m == yes && s.When != "" && !p.decidesToSpare(s.When, q) {
		m = unclear // the expression has failed, or holds only with what the caller claims
	}
	return m
}

// caller matches the dimensions that say who calls. spares is set for an except and for allow-only.
func caller(s *correction.Scope, q *correction.Request, spares bool) match {
	user, ip := first(q.Users), ""
	if q.IP.IsValid() {
		ip = q.IP.String()
	}
	m := min(among(s, s.Orgs, q.Org, nil), among(s, s.Keys, q.Key, nil), among(s, s.Tiers, q.Tier, nil),
		among(s, s.Users, user, func(u string) bool { return correction.FoldUser(u) == correction.FoldUser(user) }),
		among(s, s.Countries, q.Country, func(c string) bool { return strings.EqualFold(c, q.Country) }),
		among(s, s.IPs, ip, func(text string) bool { return prefix(text).Contains(q.IP) }), attributes(s, q.Attributes, spares))
	if len(s.Sessions) > 0 {
		m = min(m, matchIf(slices.Contains(s.Sessions, first(q.Sessions))))
	}
	if len(s.Lists) > 0 && !slices.ContainsFunc(q.Listed, func(l string) bool { return slices.Contains(s.Lists, l) }) {
		m = min(m, matchIf(s.Unknown == "include" && q.Org == ""), unclear)
	}
	if spares && len(s.Users) > 0 && (q.ClaimedUsers > 0 || correction.IsPseudonym(user) || !slices.Contains(s.Users, user)) {
		m = min(m, unclear)
	}
	return m
}

func attributes(s *correction.Scope, has []string, spares bool) match {
	listed, other, missing := false, false, false
	for _, a := range s.Attributes {
		name, _, _ := strings.Cut(a, "=")
		named := slices.DeleteFunc(slices.Clone(has), func(h string) bool { return !strings.HasPrefix(h, name+"=") })
		listed, missing = listed || slices.Contains(named, a), missing || len(named) == 0
		other = other || slices.ContainsFunc(named, func(h string) bool { return !slices.Contains(s.Attributes, h) })
	}
	if listed && spares && other || !listed && missing && s.Unknown == "include" {
		return unclear
	}
	return matchIf(listed || len(s.Attributes) == 0)
}

// prefix parses an address or a prefix of a scope.
func prefix(text string) netip.Prefix {
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
	}
	p, _ := netip.ParsePrefix(text) // the correction was validated
	if a := p.Addr(); a.Is4In6() && p.Bits() >= 96 {
		p = netip.PrefixFrom(a.Unmap(), p.Bits()-96)
	}
	return p.Masked()
}

func first(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// inShare reports whether the request's subject is in the correction's share.
func (p *planner) inShare(q *correction.Request) bool {
	return p.c.Share == 0 || p.decides(correction.Correction{Share: p.c.Share, Scope: correction.Scope{All: true}}, q)
}

func (p *planner) decidesToSpare(when string, q *correction.Request) bool {
	return !p.decides(correction.Correction{Scope: correction.Scope{All: true}, Except: &correction.Scope{When: when}}, q)
}

// decides reports whether a stop with the scope, the except and the share of part would refuse a request.
func (p *planner) decides(part correction.Correction, q *correction.Request) bool {
	key := partKey{part.Share, part.Scope.When, strings.Join(part.Scope.Versions, "\n"), ""}
	if part.Except != nil {
		key.except = part.Except.When
	}
	policy, compiled := p.parts[key]
	if !compiled {
		part.ID, part.Kind, part.Params.Level, part.Reason = p.c.ID, correction.Stop, "L3", "probe"
		policy, _ = correction.Compile([]correction.Correction{part}) // nil after an error, though the whole has compiled
		p.parts[key] = policy
	}
	return policy != nil && !p.decide(policy, q).Allowed()
}

type partKey struct {
	share                  float64
	when, versions, except string
}

// decide returns a verdict that is valid until the next call.
func (p *planner) decide(policy *correction.Policy, q *correction.Request) *correction.Verdict {
	policy.Decide(q, correction.At(p.w.Now), &p.verdict)
	return &p.verdict
}

// emptyList is a named list of a dimension, without entries.
type emptyList string

func (l emptyList) Dimension() string     { return string(l) }
func (emptyList) Has(string) bool         { return false }
func (emptyList) HasAddr(netip.Addr) bool { return false }
