package effect

import (
	"slices"

	"andon/correction"
)

// InShadowMode returns copies of the corrections in shadow mode.
func InShadowMode(all []*correction.Correction) []*correction.Correction {
	copies := make([]*correction.Correction, len(all))
	for i, c := range all {
		copies[i] = new(*c)
		copies[i].Mode = correction.Shadow
	}
	return copies
}

// ListAcknowledgements returns the enforced corrections that ask callers to acknowledge a use case.
func ListAcknowledgements(policy *correction.Policy) (all []*correction.Correction) {
	policy.Each(func(r *correction.Rule) bool {
		if c := r.Correction; c.Params.Action == "acknowledge" && c.Mode != correction.Shadow {
			all = append(all, c)
		}
		return true
	})
	return all
}

// RedactsResponses reports whether a rule has an enforced filter that redacts what models return.
func RedactsResponses(r *correction.Rule) bool {
	f := r.Filter()
	return f != nil && f.Action == "redact" && f.Direction != "input" && r.Correction.Mode != correction.Shadow
}

// MaskUsers returns a policy that also lists each user by a pseudonym, for requests of which only the pseudonyms are
// stored. It returns the same policy if no correction depends on users.
func MaskUsers(policy *correction.Policy, lists correction.Lists, pseudonymOf func(user string) string) (*correction.Policy, error) {
	m := userMasker{pseudonymOf: pseudonymOf}
	var all []correction.Correction
	policy.Each(func(r *correction.Rule) bool {
		c := *r.Correction
		c.Scope.Users = m.addPseudonyms(c.Scope.Users)
		c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) {
			s.Users = m.addPseudonyms(s.Users)
			return s, true
		})
		c.Returned = m.maskClauses(c.Returned)
		all = append(all, c)
		return true
	})
	if !m.hasChanged {
		return policy, nil
	}
	return correction.CompileWith(all, lists)
}

// userMasker is the state of MaskUsers.
type userMasker struct {
	pseudonymOf func(user string) string
	hasChanged  bool
}

func (m *userMasker) addPseudonyms(users []string) []string {
	if len(users) == 0 {
		return users
	}
	m.hasChanged = true
	all := slices.Clone(users)
	for _, user := range users {
		all = append(all, m.pseudonymOf(correction.FoldUser(user)))
	}
	return all
}

// maskClauses leaves out the clauses that draw a share of users, because a pseudonym would be drawn differently.
func (m *userMasker) maskClauses(all []correction.Clause) (kept []correction.Clause) {
	for _, clause := range all {
		if correction.DrawsUsers(clause.By) && clause.Share > 0 && clause.Share < 1 {
			m.hasChanged = true
			continue
		}
		clause.Scope.Users = m.addPseudonyms(clause.Scope.Users)
		clause.Names = m.addPseudonyms(clause.Names)
		kept = append(kept, clause)
	}
	return kept
}
