package words

import (
	"maps"
	"slices"
)

// OrgUsersFlag names the users of one further organization in a block, as in --org-users globex=u-1,u-2.
const OrgUsersFlag = "org-users"

// UsersByOrg adds exact pairs of organizations and users, so that the action reaches no namesake. Users without an
// organization are added only if there are no others, because no scope selects them alone.
func (a *Action) UsersByOrg(users map[string][]string) *Action {
	orgs := slices.Sorted(maps.Keys(users))
	if len(orgs) > 1 && orgs[0] == "" {
		orgs = orgs[1:]
	}
	for i, org := range orgs {
		sorted := slices.Sorted(slices.Values(users[org]))
		switch {
		case i > 0:
			a = a.Flag(OrgUsersFlag, Condition(org, sorted...))
		case org == "":
			a = a.Condition("user", sorted...)
		default:
			a = a.Condition("user", sorted...).Conditions("org", org)
		}
	}
	return a
}
