package correction

import "slices"

// UsersWithout returns the users that are not in out, in their order. It compares exact values.
func UsersWithout(users, out []string) []string {
	gone := make(map[string]bool, len(out))
	for _, u := range out {
		gone[u] = true
	}
	return slices.DeleteFunc(slices.Clone(users), func(u string) bool { return gone[u] })
}

// UsersTakenOut returns the users that c names and a later version of it no longer does. It returns
// nil if later is another correction with the same id, which a restored backup can cause. The
// reason tells, since it never changes and orders do not have AppliedAt.
func (c *Correction) UsersTakenOut(later *Correction) []string {
	if c.allowOnly() || c.Reason != later.Reason || len(later.Scope.Users) == 0 || len(later.Scope.Users) >= len(c.Scope.Users) ||
		len(UsersWithout(later.Scope.Users, c.Scope.Users)) > 0 {
		return nil
	}
	return UsersWithout(c.Scope.Users, later.Scope.Users)
}
