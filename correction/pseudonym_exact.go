package correction

import (
	"regexp"
	"slices"

	"andon/internal/lib/slicesx"
)

// An exact pseudonym is "~~" and the 16 digits of the pseudonym of one spelling of a user ID. It stands for that
// spelling where a correction exempts or allows a user, so it has the same effect as the ID: it counts only if an
// API key or a trusted proxy confirms the user.

// ExactPseudonym returns the exact pseudonym of a user ID. of returns the pseudonym of a name.
func ExactPseudonym(user string, of func(name string) string) string { return "~" + of(user) }

// IsExactPseudonym reports whether a user is written as an exact pseudonym.
func IsExactPseudonym(user string) bool {
	return len(user) == PseudonymBytes+1 && user[0] == '~' && IsPseudonym(user[1:])
}

// PseudonymOf returns the pseudonym by which a scope reaches a user, who is given by ID or by either kind of
// pseudonym. of returns the pseudonym of a name.
func PseudonymOf(user string, of func(name string) string) string {
	switch {
	case IsExactPseudonym(user):
		return user[1:]
	case IsPseudonym(user):
		return FoldUser(user)
	}
	return of(FoldUser(user))
}

// quotedPseudonym finds a pseudonym of either kind in an expression.
var quotedPseudonym = regexp.MustCompile(`["'](~~?[0-9a-f]{16})["']`)

func hasQuotedPseudonym(expr string) bool { return expr != "" && quotedPseudonym.MatchString(expr) }

// listExactPseudonyms returns the exact pseudonyms among users and in an expression, sorted.
func listExactPseudonyms(users []string, expr string) []string {
	var all []string
	for _, user := range users {
		if IsExactPseudonym(user) {
			all = append(all, user)
		}
	}
	for _, match := range quotedPseudonym.FindAllStringSubmatch(expr, -1) {
		if IsExactPseudonym(match[1]) {
			all = append(all, match[1])
		}
	}
	return slicesx.SortUnique(all)
}

// sparesByPseudonym reports whether an exception or a stage has an exact pseudonym, or an expression with any pseudonym.
func (s *Scope) sparesByPseudonym() bool {
	return slices.ContainsFunc(s.Users, IsExactPseudonym) || hasQuotedPseudonym(s.When)
}

func (c *Correction) allowsByPseudonym() bool {
	return c.allowOnly() && slices.ContainsFunc(c.Scope.Users, IsExactPseudonym)
}

func (cl *Clause) returnsByPseudonym() bool { return cl.Scope.sparesByPseudonym() }

// usesExactPseudonyms reports whether the correction has an exact pseudonym, or an expression with any pseudonym.
func (c *Correction) usesExactPseudonyms() bool {
	for _, except := range c.Except.Alternatives() {
		if except.sparesByPseudonym() {
			return true
		}
	}
	for i := range c.Returned {
		if c.Returned[i].returnsByPseudonym() {
			return true
		}
	}
	return c.allowsByPseudonym() || hasQuotedPseudonym(c.Scope.When)
}

// UsesPseudonyms reports whether a gateway has to compute pseudonyms to enforce the correction, apart from its lists.
func (c *Correction) UsesPseudonyms() bool { return c.NamesPseudonym() || c.usesExactPseudonyms() }

// underPseudonyms returns the query as a condition with pseudonyms sees it. A user whose exact pseudonym is in the
// sorted list appears under that pseudonym, and Folded has the pseudonyms of all users.
func (q *query) underPseudonyms(exact []string) *query {
	if q.pseudonym == nil || len(q.r.Users) == 0 {
		return q
	}
	rename := func(user string) string {
		pseudonym := ExactPseudonym(user, q.pseudonym)
		if _, isListed := slices.BinarySearch(exact, pseudonym); isListed {
			return pseudonym
		}
		return user
	}
	request := *q.r
	request.Users = slicesx.Map(request.Users, rename)
	request.Sent = slicesx.Map(request.Sent, rename)
	request.Folded = q.aliases
	renamed := *q
	renamed.r = &request
	return &renamed
}
