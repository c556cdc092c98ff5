package correction

import (
	"fmt"
	"slices"
)

// NeedsReturnedExcept is the feature of gateways that know Clause.ExceptOrgs. Any other gateway gets an expression
// with the same meaning.
const NeedsReturnedExcept = "returned.except_orgs"

func (cl *Clause) checkExceptOrgs() *FieldError {
	for i, org := range cl.ExceptOrgs {
		err := checkName(fmt.Sprintf("except_orgs[%d]", i), org, MaxValueBytes)
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Correction) hasExceptedOrgs() bool {
	return slices.ContainsFunc(c.Returned, func(cl Clause) bool { return len(cl.ExceptOrgs) > 0 })
}

// withoutReturnedExcept moves the excepted organizations of each clause into its expression. If that becomes too long,
// the clause returns nobody.
func withoutReturnedExcept(c *Correction) (beyond string) {
	c.Returned = slices.Clone(c.Returned)
	for i := range c.Returned {
		cl := &c.Returned[i]
		if len(cl.ExceptOrgs) == 0 {
			continue
		}
		isExcepted, _ := (&Scope{Orgs: cl.ExceptOrgs}).expression() // Every list of organizations has one.
		when := "!" + isExcepted
		if cl.Scope.When != "" {
			when += " && (" + cl.Scope.When + ")"
		}
		if len(when) > MaxWhenBytes {
			when = "false"
			beyond = "still restricts some callers whose access has been restored"
		}
		cl.Scope.All = false
		cl.Scope.When = when
		cl.ExceptOrgs = nil
	}
	return beyond
}
