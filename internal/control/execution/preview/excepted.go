package preview

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
)

// Exceptions apply within the scope. One that covers the whole scope leaves no effect of
// the correction, and one outside of the scope has no effect: both look as if they had one.

// Sparing is a dimension of scopes in which exceptions are compared with the scope.
type Sparing struct {
	Field, flag string // name in the API and on the command line
	Values      func(*correction.Scope) *[]string

	// Single means that a call has exactly one value, so a scope and an exception with the
	// same values match the same calls. In other dimensions a call may have several values,
	// or declare them itself.
	Single bool
	// meet reports whether a call that the scope matches by one value may match an
	// exception by another; nil: only if they are equal.
	meet func(n *fleet.ModelNames, reached, spared string) bool
}

var Sparable = []Sparing{
	{"models", "model", func(s *correction.Scope) *[]string { return &s.Models }, true, derives},
	{"versions", "version", func(s *correction.Scope) *[]string { return &s.Versions }, false, maySpare},
	{"surfaces", "surface", func(s *correction.Scope) *[]string { return &s.Surfaces }, true, nil},
	{"orgs", "org", func(s *correction.Scope) *[]string { return &s.Orgs }, true, nil},
	{"users", "user", func(s *correction.Scope) *[]string { return &s.Users }, false, func(_ *fleet.ModelNames, a, b string) bool {
		return correction.FoldUser(a) == correction.FoldUser(b) || correction.IsPseudonym(a) != correction.IsPseudonym(b)
	}},
	{"keys", "key", func(s *correction.Scope) *[]string { return &s.Keys }, true, nil},
	{"tiers", "tier", func(s *correction.Scope) *[]string { return &s.Tiers }, true, nil},
	{"ips", "ip", func(s *correction.Scope) *[]string { return &s.IPs }, true, func(_ *fleet.ModelNames, a, b string) bool {
		return network(a).Overlaps(network(b))
	}},
	{"countries", "country", func(s *correction.Scope) *[]string { return &s.Countries }, true, func(_ *fleet.ModelNames, a, b string) bool {
		return strings.EqualFold(a, b)
	}},
	{"attributes", "attribute", func(s *correction.Scope) *[]string { return &s.Attributes }, false, nil},
	{"tools", "tool", func(s *correction.Scope) *[]string { return &s.Tools }, false, nil},
	{"use_cases", "use-case", func(s *correction.Scope) *[]string { return &s.UseCases }, false, func(_ *fleet.ModelNames, a, b string) bool {
		return correction.CoversUse(a, b)
	}},
	{"sessions", "session", func(s *correction.Scope) *[]string { return &s.Sessions }, false, func(*fleet.ModelNames, string, string) bool {
		return true // one may have started the other
	}},
}

// network parses an address or prefix of a valid scope.
func network(text string) netip.Prefix {
	if p, err := netip.ParsePrefix(text); err == nil {
		return p.Masked()
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{}
	}
	return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
}

// derives reports whether a model is from, or derived from it.
func derives(n *fleet.ModelNames, from, model string) bool {
	for range mostHops {
		if model == from {
			return true
		}
		if model = n.Models[model].Base; model == "" {
			return false
		}
	}
	return true
}

// maySpare returns false only for two different versions of models that are not derived,
// since a version of a derived model also counts as the version that it was made from.
func maySpare(n *fleet.ModelNames, reached, spared string) bool {
	plain := func(version string) bool {
		for _, m := range n.Models {
			if m.Base != "" {
				continue
			}
			for _, v := range m.Versions {
				if v == version {
					return !strings.HasPrefix(v, "ft:")
				}
			}
		}
		return false
	}
	return reached == spared || !plain(reached) || !plain(spared)
}

// bounds returns the scope without conditions that do not limit whom the correction
// affects: those by which allow_only admits callers, and subjects whose linked accounts are
// affected as well. It is read-only.
func bounds(cor *correction.Correction) *correction.Scope {
	if !AllowsOnly(cor) && len(cor.Params.Linked) == 0 && cor.Params.Disable == nil && cor.Kind != correction.Use {
		return &cor.Scope
	}
	s := cor.Scope
	if AllowsOnly(cor) || len(cor.Params.Linked) > 0 {
		for _, l := range CallersOf(&s) {
			*l = nil
		}
	}
	if cor.Params.Disable != nil {
		s.Tools = nil // other tools in the same call are also disabled
	}
	if cor.Kind == correction.Use && cor.Params.Basis != "inferred" && len(s.UseCases) == 0 {
		s.UseCases = []string{cor.Params.UseCase}
	}
	return &s
}

// ExceptWarnings warns about exceptions that cover the whole scope, and about those that
// have no effect in it.
func ExceptWarnings(n *fleet.ModelNames, cor *correction.Correction) (out []api.Warning) {
	scope := bounds(cor)
	for at, s := range cor.Except.Alternatives() {
		if coversAll(scope, s) {
			return []api.Warning{{Code: "reaches_nobody", Field: "except" + at, Detail: "it excepts everything in the scope (" + s.String() + "), so this affects no caller"}}
		}
		if cor.Kind != correction.Capability || cor.Params.Disable == nil {
			if len(s.Tools) > 0 {
				out = append(out, api.Warning{Code: "spares_nobody", Field: "except" + at + ".tools", Detail: "exceptions for tools only work in corrections that disable tools (andon disable), so this has no effect"})
				continue
			}
		}
		for i := range Sparable {
			p := &Sparable[i]
			reached, spared := *p.Values(scope), *p.Values(s)
			if beside := Beside(n, p, scope.Unknown, reached, spared); len(beside) > 0 {
				out = append(out, api.Warning{Code: "spares_nobody", Field: "except" + at + "." + p.Field, Detail: p.besideWords(reached, beside)})
			}
		}
	}
	return out
}

// coversAll reports whether an exception covers every call that the scope matches.
func coversAll(scope, s *correction.Scope) bool {
	if s.When != "" || len(s.Lists) > 0 {
		return false
	}
	for i := range Sparable {
		p := &Sparable[i]
		reached, spared := *p.Values(scope), *p.Values(s)
		if len(spared) == 0 {
			continue
		}
		if !p.Single || len(reached) == 0 || scope.Unknown == "include" && p.Field != "models" {
			return false
		}
		for _, r := range reached {
			if !slices.ContainsFunc(spared, func(v string) bool { return p.within(r, v) }) {
				return false
			}
		}
	}
	return true
}

// within reports whether an exception's value covers everything that a scope's value
// matches.
func (p *Sparing) within(reached, spared string) bool {
	switch p.Field {
	case "ips":
		a, b := network(reached), network(spared)
		return b.Overlaps(a) && b.Bits() <= a.Bits()
	case "countries":
		return strings.EqualFold(reached, spared)
	}
	return reached == spared
}

// Beside returns the values of an exception that no call in the scope can have.
func Beside(n *fleet.ModelNames, p *Sparing, unknown string, reached, spared []string) (out []string) {
	if len(reached) == 0 {
		return nil
	}
	if p.Field == "attributes" {
		// A call is excepted if all its attributes with listed names have listed values.
		if unknown == "include" || slices.ContainsFunc(reached, func(r string) bool {
			name, _, _ := strings.Cut(r, "=")
			return slices.Contains(spared, r) || !slices.ContainsFunc(spared, func(v string) bool { return strings.HasPrefix(v, name+"=") })
		}) {
			return nil
		}
		return spared
	}
	for _, v := range spared {
		if !slices.ContainsFunc(reached, func(r string) bool { return r == v || p.meet != nil && p.meet(n, r, v) }) {
			out = append(out, v)
		}
	}
	if !p.Single && len(out) < len(spared) { // a call may have such a value in addition to a matching one
		return nil
	}
	return out
}

// besideWords explains that values are not in the scope, and how to except several values.
func (p *Sparing) besideWords(reached, beside []string) string {
	name := strings.ReplaceAll(p.flag, "-", " ")
	text := fmt.Sprintf("the scope only has %s %s, so the exception for %s has no effect", name, few(reached), few(beside))
	both := slices.Concat(beside, reached)
	if len(both) > 4 || slices.ContainsFunc(both, func(v string) bool { return len(v) > 64 || strings.ContainsAny(v, ", \t") }) {
		return text + "; to except several values, use --except for each"
	}
	if p.Field == "attributes" {
		return text + "; to except all of them, use --except attribute=" + strings.Join(both, " --except attribute=")
	}
	return text + "; to except all of them, use --except " + p.flag + "=" + strings.Join(both, ",") + ", or --except for each"
}
