package correction

import (
	"fmt"
	"slices"
)

// MaxClauseNames is the largest number of names in one clause.
const MaxClauseNames = 10_000

// BlocksUsers reports whether the correction blocks named users, or the callers on a list.
func (c *Correction) BlocksUsers() bool {
	return c.Action() == ActionBlock && c.Scope.Has(DimUsers|DimLists)
}

// CanReturnByName reports whether the correction reaches a request only if that has one of the users of its scope, or
// an entry of its lists. A caller who sends another name is then not restricted anyway, so a stage needs no verified
// identity. The caller of this method has to check that the lists contain users.
func (c *Correction) CanReturnByName() bool {
	return c.Scope.Has(DimUsers|DimLists) && !c.reachesUnnamed()
}

// reachesUnnamed reports whether the correction can reach callers that its scope does not name.
func (c *Correction) reachesUnnamed() bool {
	return c.allowOnly() || len(c.Params.Linked)+len(c.Links) > 0 || c.Scope.Unknown == include
}

// returnedNames is the compiled form of Clause.Names.
type returnedNames struct {
	returned cond
	users    cond        // of the correction's scope
	lists    []namedList // of the correction's scope, if that has no users
}

// newReturnedNames returns nil for a clause without names.
func newReturnedNames(c *Correction, cl *Clause, lists Lists) (*returnedNames, error) {
	if len(cl.Names) == 0 {
		return nil, nil
	}
	nobody := &returnedNames{}
	if c.reachesUnnamed() {
		return nobody, nil
	}
	names := &returnedNames{returned: textCond(dimUser, cl.Names), users: textCond(dimUser, c.Scope.Users)}
	if len(c.Scope.Users) > 0 {
		return names, nil
	}
	listed, err := newListCond(c.Scope.Lists, lists, false)
	if err != nil {
		return nil, err
	}
	names.lists = listed.more.named
	if slices.ContainsFunc(names.lists, func(l namedList) bool { return l.dim != dimUser }) {
		return nobody, nil
	}
	return names, nil
}

// holds reports whether the request has a returned user, and none that the correction still restricts. A restricted
// user therefore gains nothing by adding the name of a returned one.
func (n *returnedNames) holds(q *query) bool {
	if n == nil {
		return true
	}
	hasReturned := false
	for _, users := range [...][]string{q.r.Users, q.aliases} {
		for _, user := range users {
			if n.returned.has(user) {
				hasReturned = true
			} else if n.isInScope(q.r.Org, user) {
				return false
			}
		}
	}
	return hasReturned
}

func (n *returnedNames) isInScope(org, user string) bool {
	for i := range n.lists {
		if user != "" && n.lists[i].hasUser(org, user) {
			return true
		}
	}
	return n.users.has(user)
}

func (cl *Clause) checkNames() *FieldError {
	if len(cl.Names) > MaxClauseNames {
		return wrong("names", fmt.Sprintf("The stage names %d users, but the maximum is %d.", len(cl.Names), MaxClauseNames))
	}
	for i, name := range cl.Names {
		err := checkName(fmt.Sprintf("names[%d]", i), name, MaxValueBytes)
		if err != nil {
			return err
		}
	}
	return nil
}

// returnsByName reports whether a clause of the correction has names.
func (c *Correction) returnsByName() bool {
	return slices.ContainsFunc(c.Returned, func(cl Clause) bool { return len(cl.Names) > 0 })
}
