package correction

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// A pseudonym stands for an end user in what gateways record and report: "~" and 16 hexadecimal
// digits. Among the users of a scope, or in a named list of users, it reaches that user, so that
// restricting a caller does not require revealing the name. It never spares or admits a caller.

// PseudonymBytes is the length of a pseudonym.
const PseudonymBytes = 17

// IsPseudonym reports whether a user is written as a pseudonym. Like names, pseudonyms are
// compared regardless of case and surrounding blanks.
func IsPseudonym(user string) bool {
	if len(user) < PseudonymBytes || strings.IndexByte(user, '~') < 0 {
		return false
	}
	digits, ok := strings.CutPrefix(FoldUser(user), "~")
	return ok && len(digits) == PseudonymBytes-1 && strings.Trim(digits, "0123456789abcdef") == ""
}

// NamesPseudonym reports whether the users of the scope include a pseudonym by which the
// correction reaches requests.
func (c *Correction) NamesPseudonym() bool {
	return slices.ContainsFunc(c.Scope.Users, IsPseudonym) && !c.allowOnly()
}

// ListsPseudonyms reports whether the correction reaches requests by a named list for which has
// returns true.
func (c *Correction) ListsPseudonyms(has func(list string) bool) bool {
	return slices.ContainsFunc(c.Scope.Lists, has) && !c.allowOnly()
}

// WithPseudonyms returns a policy that also reaches users by their pseudonyms. of returns the
// pseudonym of a name, and must be safe for concurrent use. listed says whether a named list may
// hold pseudonyms. If it does not and no correction names one, the policy never calls of.
func (p *Policy) WithPseudonyms(of func(name string) string, listed bool) *Policy {
	next := *p
	if next.pseudonym = nil; listed || p.base.pseudonymous+p.recent.pseudonymous > 0 {
		next.pseudonym = of
	}
	return &next
}

// Aliases returns the other texts by which a scope reaches the request's users: Folded, and the
// pseudonyms of all spellings. of returns the pseudonym of a name.
func (r *Request) Aliases(of func(name string) string) []string {
	if len(r.Users) == 0 {
		return r.Folded
	}
	all := append(make([]string, 0, len(r.Users)+2*len(r.Folded)), r.Folded...)
	for _, names := range [...][]string{r.Users, r.Folded} {
		for _, name := range names {
			if name != "" {
				all = append(all, of(name))
			}
		}
	}
	return all
}

// checkSpared refuses a pseudonym where a correction names whom it spares or admits.
func (c *Correction) checkSpared() *FieldError {
	find := func(field string, users []string) *FieldError {
		i := slices.IndexFunc(users, IsPseudonym)
		if i < 0 {
			return nil
		}
		return wrong(fmt.Sprintf("%s.users[%d]", field, i), words.QuoteInput(users[i])+" is a pseudonym, which can be used to restrict a user but not to exempt or allow one. Use the user's name or API key.")
	}
	if c.allowOnly() {
		if err := find("scope", c.Scope.Users); err != nil {
			return err
		}
	}
	for at, s := range c.Except.Alternatives() {
		if err := find("except"+at, s.Users); err != nil {
			return err
		}
	}
	return nil
}
