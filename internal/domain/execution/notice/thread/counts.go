package thread

import (
	"slices"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// ownCounts is one customer's part of a restriction. A message has it only if all its readers are that customer.
type ownCounts struct {
	users    int    // on the restriction's list
	affected string // a sentence about the requests that got the change
}

// findOnlyOrg returns the one organization that all readers belong to, or "".
func findOnlyOrg(readers []Party) string {
	for _, p := range readers {
		if !IsCaller(p.Audience) || len(p.Orgs) != 1 || p.Orgs[0] != readers[0].Orgs[0] {
			return ""
		}
	}
	return readers[0].Orgs[0]
}

// CountFor makes the restriction's sentences use the counts of one organization, or with "" of none.
func (r *Restriction) CountFor(org string) {
	r.counts = ownCounts{}
	if len(r.Scope.Orgs) == 0 || slices.Contains(r.Scope.Orgs, org) {
		r.counts.users = int(r.UsersByOrg[org])
	}
	if r.Undoes == nil {
		return
	}
	i := slices.IndexFunc(r.Undoes.Customers, func(c incident.CustomerCounts) bool { return c.Org == org })
	if i < 0 {
		return
	}
	own := r.Undoes.Customers[i]
	text := "This undoes a change that affected " + r.Undoes.Qualify(words.Number(own.Requests)) + " of your requests"
	if own.Users > 0 {
		text += ", from " + words.Plural(own.Users, "user")
	}
	r.counts.affected = text + "."
}
