package correction

import (
	"cmp"
	"strconv"
	"strings"
)

// shown is how many values of a dimension a description lists.
const shown = 3

// String describes the scope for operators: "everything", "model sim-large, org acme", "user u1
// or u2 or u3 or 997 more". It names subjects, so do not show it to callers; use
// [Correction.PublicScope] for them.
func (s *Scope) String() string {
	return s.describeInOrgs(writeDimension)
}

// describeInOrgs is describe, with the orgs after the keys or users that they narrow: "key k-7 of org acme".
// As an item of its own, the org would read as if all of it were meant, and users next to keys as an
// alternative to them: they are "user bob with key k-7".
func (s *Scope) describeInOrgs(write func(*strings.Builder, *dimension, []string)) string {
	if len(s.Keys)+len(s.Users) == 0 {
		return s.describe(write)
	}
	rest := *s
	if rest.Orgs = nil; len(s.Keys) > 0 {
		rest.Users = nil
	}
	return rest.describe(func(b *strings.Builder, d *dimension, values []string) {
		if d.name == "keys" && len(s.Users) > 0 {
			write(b, &dimensionTable[DimUsers.index()], s.Users)
			b.WriteString(" with ")
		}
		if write(b, d, values); len(s.Orgs) > 0 && (d.name == "keys" || d.name == "users") {
			b.WriteString(" of ")
			write(b, &dimensionTable[DimOrgs.index()], s.Orgs)
		}
	})
}

func writeDimension(b *strings.Builder, d *dimension, values []string) {
	b.WriteString(d.one)
	b.WriteByte(' ')
	writeValues(b, values)
}

// Public describes the scope for anybody. It names the models and other things that are
// restricted, but not the subjects ("model sim-large, certain orgs") or the when expression.
func (s *Scope) Public() string {
	return s.public(func(name string) string { return "certain " + name })
}

// public describes the scope with other words for each dimension that names callers.
func (s *Scope) public(callers func(dimension string) string) string {
	if s.When != "" && !s.All && !s.Has(AllDims) {
		return "requests that meet certain conditions"
	}
	pub := *s
	if pub.When != "" {
		pub.When = "certain conditions are met"
	}
	return pub.describe(func(b *strings.Builder, d *dimension, values []string) {
		if d.subject() {
			b.WriteString(callers(d.name))
			return
		}
		writeDimension(b, d, values)
	})
}

// callerWords says what a dimension that names callers means for a call that was refused, and for an org
// that the scope reaches. The words show neither values nor whether other orgs are named.
var callerWords = map[string]struct{ call, org string }{
	"orgs":       {"your organization", "your organization"},
	"users":      {"this end user", "selected end users"},
	"keys":       {"this API key", "one or more of your API keys"},
	"tiers":      {"this service tier", "selected service tiers"},
	"ips":        {"this IP address", "requests from selected IP addresses"},
	"countries":  {"requests from this country", "requests from selected countries"},
	"attributes": {"accounts such as this one", "selected kinds of accounts"},
	"sessions":   {"this session", "selected sessions"},
	"lists":      {"this caller (on a list of restricted callers)", "your callers that are on a list of restricted callers"},
}

// PublicScope describes the scope for a caller whom the correction has refused: "model sim-large, your
// organisation". It names the models and other things that are restricted, but no subject and no expression.
func (c *Correction) PublicScope() string {
	return c.publicScope(func(name string) string { return callerWords[name].call })
}

// ScopeForOrg is PublicScope for an org that the correction reaches, perhaps in only some of its calls.
func (c *Correction) ScopeForOrg() string {
	return c.publicScope(func(name string) string { return callerWords[name].org })
}

func (c *Correction) publicScope(callers func(dimension string) string) string {
	rest := c.Scope
	if !c.allowOnly() {
		// Next to "this API key", "your organisation" would read as if all of it were restricted.
		if rest.Orgs = nil; !rest.Has(CallerDims) {
			rest.Orgs = c.Scope.Orgs
		}
		return rest.public(callers)
	}
	rest = rest.Without(CallerDims) // its subjects are those whom it does not refuse
	const others = "all callers that are not on the allowlist"
	if rest.All || !rest.HasOnly(0) {
		return rest.Public() + ", " + others
	}
	return others
}

// Spared describes an except for operators and shows which conditions must hold together: "org
// hospital and tier gold, or org clinic".
func (s *Scope) Spared() string {
	var parts []string
	for _, a := range s.Alternatives() {
		parts = append(parts, a.join(" and ", writeSpared))
	}
	return strings.Join(parts, ", or ")
}

// Allowed describes the scope of an allow_only for operators.
func (s *Scope) Allowed() string { return s.join(", ", writeSpared) }

// writeSpared writes a dimension of an except or allow_only. Attributes are grouped by name,
// since each listed name must match.
func writeSpared(b *strings.Builder, d *dimension, values []string) {
	if d.dim != dimAttribute {
		writeDimension(b, d, values)
		return
	}
	byName, names := map[string][]string{}, []string(nil)
	for _, v := range values {
		name, _, _ := strings.Cut(v, "=")
		if byName[name] == nil {
			names = append(names, name)
		}
		byName[name] = append(byName[name], v)
	}
	for i, name := range names {
		if i > 0 {
			b.WriteString(" and ")
		}
		writeDimension(b, d, byName[name])
	}
}

func (s *Scope) describe(write func(*strings.Builder, *dimension, []string)) string {
	return s.join(", ", write)
}

// join describes the conditions of a scope, with and between them.
func (s *Scope) join(and string, write func(*strings.Builder, *dimension, []string)) string {
	if s.All {
		return "everything"
	}
	var b strings.Builder
	sep := func() {
		if b.Len() > 0 {
			b.WriteString(and)
		}
	}
	for i, l := range s.allLists() {
		if values := *l; len(values) > 0 {
			sep()
			write(&b, &dimensionTable[i], values)
		}
	}
	if s.Unknown == include {
		b.WriteString(" or unknown")
	}
	when, added := splitWhen(s.When)
	for _, phrase := range added {
		sep()
		b.WriteString(phrase)
	}
	if when != "" {
		sep()
		b.WriteString("when ")
		b.WriteString(when)
	}
	if b.Len() == 0 {
		return "nothing"
	}
	return b.String()
}

func writeValues(b *strings.Builder, values []string) {
	for i, v := range values {
		if i > 0 {
			b.WriteString(" or ")
		}
		if i == shown && len(values) > shown+1 {
			b.WriteString(strconv.Itoa(len(values)-shown) + " more")
			return
		}
		b.WriteString(v)
	}
}

// Counted describes a scope without any of its values: "2 users in 1 org".
func (s *Scope) Counted() string {
	var parts []string
	orgs := ""
	s.describe(func(_ *strings.Builder, d *dimension, values []string) {
		text := "1 " + d.one
		if len(values) > 1 {
			text = strconv.Itoa(len(values)) + " " + strings.ReplaceAll(d.name, "_", " ")
		}
		if d.name == "orgs" {
			orgs = text
		} else {
			parts = append(parts, text)
		}
	})
	if len(parts) > 0 && orgs != "" {
		return strings.Join(parts, " and ") + " in " + orgs
	}
	return cmp.Or(strings.Join(parts, " and "), orgs, "certain requests")
}
