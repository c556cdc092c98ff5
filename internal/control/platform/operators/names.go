package operators

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/plan"
)

// unnamed is the name of an operator for whom the identity provider sent no usable name.
const unnamed = "person"

// nameOf returns the name that a user's claims suggest. It is never an email address, because names stay in the ledger
// permanently. verified is true if the provider controls the name: it is the user name, or a user name or verified
// address in one of NameDomains. Users can usually choose their display name, and ann@globex.example is not acme's ann.
func (i *issuer) nameOf(claims map[string]any) (name string, verified bool) {
	for _, claim := range []string{"preferred_username", "email", "name"} {
		text, _ := claims[claim].(string)
		name, domain, isAddress := strings.Cut(text, "@")
		if name = strings.TrimSpace(name); name == "" || api.CheckLine("name", name, 100) != nil {
			continue
		}
		controlled := claim == "preferred_username" || claim == "email" && claims["email_verified"] == true
		return name, controlled && (!isAddress || containsFold(i.NameDomains, domain))
	}
	return unnamed, false
}

// isOutsider reports whether NameDomains is set and does not vouch for a user's name. Without that setting, guests
// cannot be told from other users.
func (i *issuer) isOutsider(who identity) bool {
	return len(i.NameDomains) > 0 && !who.Verified && who.Name != unnamed
}

// freeName returns a name that no operator has, since names must be unique. It changes a reserved or taken name
// instead of refusing it: users often cannot choose their names at the provider.
//
// A name in the plan gives access to its teams' need-to-know incidents. A user gets such a name only if it is their
// verified name, and if no other account has had it. An outsider's name always gets a number, because a later plan
// may use the plain name for somebody else.
func freeName(s *state.State, who identity) string {
	for n, name := 2, who.Name; ; n++ {
		if api.ReservedName(name) {
			name = "sso_" + strings.ReplaceAll(name, "-", "_")
		}
		planned := isInPlan(s, name)
		taken := slices.ContainsFunc(s.OperatorList, func(id string) bool {
			op := s.Operators[id]
			return strings.EqualFold(op.Name, name) && (op.Active() || planned)
		})
		allowed := !planned
		if name == who.Name {
			allowed = who.Verified || !planned && !who.Outsider
		}
		if allowed && !taken {
			return name
		}
		name = who.Name + "-" + strconv.Itoa(n)
	}
}

var nameNumber = regexp.MustCompile(`-[0-9]+$`)

// betterName returns a new name for an operator who is still called "person", or whose real name was not available
// and now is. It returns "" if the name stays, as it always does while the plan refers to it.
func betterName(s *state.State, op *state.Operator, who identity) string {
	if who.Name == unnamed || who.Name == op.Name || isInPlan(s, op.Name) {
		return ""
	}
	base, name := nameNumber.ReplaceAllString(op.Name, ""), freeName(s, who)
	if base == unnamed || base == who.Name && name == who.Name {
		return name
	}
	return ""
}

// warnAboutName logs if a user did not get their own name, or has a name in the plan that the provider does not verify.
func (c *Service) warnAboutName(name string, who identity) {
	planned := core.Read(c.Core, func(s *state.State) bool {
		return isInPlan(s, name)
	})
	const advice = "If the identity provider names users by email address, list your domains in control.oidc.name_domains."
	switch {
	case !planned && who.Name != unnamed && nameNumber.ReplaceAllString(name, "") == who.Name && name != who.Name:
		c.Log.Warn("a single sign-on user got a different operator name, because their name is not verified or was used by another account. "+advice,
			"operator", name, "withheld", who.Name, "verified", who.Verified)
	case planned && name == who.Name && !who.Verified:
		c.Log.Warn("the plan names an operator whose single sign-on name is not verified. Check who owns the account. "+advice, "operator", name)
	}
}

// isInPlan reports whether the plan trusts a name, as a member of a team or as a sender of signals.
func isInPlan(s *state.State, name string) bool {
	p := s.Plan.Current
	if p == nil {
		return false
	}
	for _, senders := range p.SignalSenders {
		if containsFold(senders, name) {
			return true
		}
	}
	return slices.ContainsFunc(p.Teams, func(t plan.Team) bool { return containsFold(t.Members, name) })
}

func containsFold(list []string, text string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, text) })
}
