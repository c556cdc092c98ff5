package effect

import (
	"net/netip"
	"slices"

	"andon/api"
	"andon/correction"
)

// Caller is what is known about a caller. An operator rarely knows everything that a gateway knows.
// Dimensions are given by their names in a scope, such as "orgs".
type Caller struct {
	api.ExplainedCaller
	Verified bool                // Whether an API key confirms the user.
	Known    map[string]bool     // The dimensions whose value is known, or known to be absent.
	Possible map[string][]string // For dimensions that are not known, the values that the caller's API keys have.
	OwnUses  []string            // The use cases that the API keys confirm. The caller only claims the others.
	Lists    map[string]string   // The dimension of each named list.
}

// Request returns the caller's side of a request.
func (w *Caller) Request() correction.Request {
	address, _ := netip.ParseAddr(w.IP) // The zero value means that the address is not known.
	q := correction.Request{Org: w.Org, Key: w.Key, Tier: w.Tier, Surface: w.Surface, IP: address, Country: w.Country,
		Attributes: w.Attributes, Generates: true, Brings: true}
	claimed := slices.DeleteFunc(slices.Clone(w.UseCases), func(use string) bool { return slices.Contains(w.OwnUses, use) })
	q.UseCases, q.ClaimedUses = slices.Concat(w.OwnUses, claimed), len(claimed)
	if w.Session != "" {
		q.Sessions = []string{w.Session}
	}
	if w.Verified {
		q.AddVerified(w.User)
	} else {
		q.AddUser(w.User)
	}
	return q
}

// isUndecided reports whether it is unknown if the caller matches a scope's values in a dimension.
func (w *Caller) isUndecided(d correction.Dimension, s *correction.Scope) bool {
	values, possible := *s.Values(d), w.Possible[d.Name()]
	return len(values) > 0 && !w.Known[d.Name()] &&
		(possible == nil || s.Unknown == "include" || slices.ContainsFunc(values, func(v string) bool { return slices.Contains(possible, v) }))
}

// isListUndecided reports whether it is unknown if the caller is on a named list.
func (w *Caller) isListUndecided(name string) bool {
	return w.Lists[name] != "" && !w.Known[w.Lists[name]]
}

// unknownIn returns the dimensions that a scope asks for and that are not known.
func (w *Caller) unknownIn(s *correction.Scope) (unknown []string) {
	for d := range compared.Each() {
		if w.isUndecided(d, s) || !w.Known[d.Name()] && correction.WhenAsks(s.When, d.Name()) {
			unknown = append(unknown, d.Name())
		}
	}
	if correction.WhenAsks(s.When, "requests") { // A caller's next request is never known.
		unknown = append(unknown, "requests")
	}
	for _, name := range s.Lists {
		if w.isListUndecided(name) {
			unknown = append(unknown, w.Lists[name])
		}
	}
	return unknown
}

// withoutUnknown returns a scope without the conditions whose value is not known.
func (w *Caller) withoutUnknown(s correction.Scope) correction.Scope {
	if len(w.unknownIn(&correction.Scope{When: s.When})) > 0 {
		s.When = ""
	}
	for d := range compared.Each() {
		if w.isUndecided(d, &s) {
			*s.Values(d) = nil
		}
	}
	if s.Lists = slices.DeleteFunc(slices.Clone(s.Lists), w.isListUndecided); len(s.Lists) == 0 {
		s.Lists = nil
	}
	return repaired(s)
}

// unknownInStage returns the unknown dimensions that decide whether a stage of a restoration has the caller.
func (w *Caller) unknownInStage(cl *correction.Clause) []string {
	for _, d := range []struct {
		name   string
		listed []string
		own    string
	}{{"orgs", cl.Scope.Orgs, w.Org}, {"keys", cl.Scope.Keys, w.Key}, {"tiers", cl.Scope.Tiers, w.Tier}, {"surfaces", cl.Scope.Surfaces, w.Surface}} {
		if len(d.listed) > 0 && w.Known[d.name] && !slices.Contains(d.listed, d.own) {
			return nil
		}
	}
	if w.Known["orgs"] && slices.Contains(cl.ExceptOrgs, w.Org) {
		return nil
	}
	unknown := w.unknownIn(&cl.Scope)
	if len(cl.ExceptOrgs) > 0 && !w.Known["orgs"] {
		unknown = append(unknown, "orgs")
	}
	if len(cl.Names) > 0 && !w.Known["users"] {
		unknown = append(unknown, "users")
	}
	switch {
	case cl.Share == 0 || cl.Share == 1:
	case cl.By == correction.ByOrg:
		if !w.Known["orgs"] {
			unknown = append(unknown, "orgs")
		}
	case cl.By == correction.ByClaimedUser && !w.Known["users"]:
		unknown = append(unknown, "users")
	case w.Known["keys"], cl.By != correction.ByKey && w.Verified && w.Known["orgs"]:
	case cl.By == correction.ByKey || w.Known["users"]:
		unknown = append(unknown, "keys")
	default:
		unknown = append(unknown, "keys", "users")
	}
	return unknown
}

// mayBeLinked reports whether one of a block's links is the caller's, or may be.
func (w *Caller) mayBeLinked(c *correction.Correction) bool {
	links := linkedScope(c)
	return len(w.unknownIn(links)) > 0 || slices.Contains(links.Orgs, w.Org) ||
		slices.ContainsFunc(links.Attributes, func(a string) bool { return slices.Contains(w.Attributes, a) })
}

// unknownFor returns the unknown dimensions that decide whether a correction applies to the caller. In those
// of misleading, a policy takes an unknown value as a match, so its verdict would not be certain. In those of
// missing, it takes an unknown value as no match.
func (w *Caller) unknownFor(c *correction.Correction) (misleading, missing []string) {
	plain := c.Scope
	plain.When = ""
	if allowsOnly(c) || c.Scope.Unknown == "include" {
		misleading = w.unknownIn(&plain)
	} else {
		missing = w.unknownIn(&plain)
	}
	missing = append(missing, w.unknownIn(linkedScope(c))...)
	misleading = append(misleading, w.unknownIn(&correction.Scope{When: c.Scope.When})...)
	for _, s := range c.Except.Alternatives() {
		misleading = append(misleading, w.unknownIn(s)...)
	}
	if hasShare(c) && !w.Known["users"] {
		misleading = append(misleading, "users") // The share is drawn by the user.
	}
	for i := range c.Returned {
		misleading = append(misleading, w.unknownInStage(&c.Returned[i])...)
	}
	if c.Kind == correction.Use && c.Params.Basis != "inferred" && !w.Known["use_cases"] {
		missing = append(missing, "use_cases")
	}
	return misleading, missing
}
