package stage

import (
	"math"
	"slices"

	"andon/correction"
	"andon/internal/lib/words"
)

// shownUsers is how many users a description of a stage names.
const shownUsers = 3

// NameUsers turns the share of each filled stage from an index on into that part of some users. Each user has all its
// spellings, which return together. Stages that select callers in another way get no names.
//
// named says for which corrections the names apply, and areComplete whether these restrict no other users.
func (s *Stages) NameUsers(from int, named NamedUsers, users [][]string, areComplete bool) {
	users = sortReturnedFirst(users, s.Steps[:from])
	for i := from; i < len(s.Steps); i++ {
		x := &s.Steps[i]
		x.Named = nil
		if len(users) == 0 || !x.Scope().All || !correction.DrawsUsers(x.By) {
			continue
		}
		isForAll := *x.Share == 1
		followsNames := slices.ContainsFunc(s.Steps[:i], func(earlier Stage) bool { return earlier.Named != nil })
		if isForAll && (!areComplete || !followsNames) {
			continue
		}
		own := named
		own.Users = slices.Concat(users[:countReturned(*x.Share, len(users))]...)
		// A stage for all callers needs the names only to say whom it adds. But if there is just one user, it has to repeat
		// the clause of the earlier stage to get that user's requests.
		if isForAll && len(users) > 1 {
			own.Corrections = nil
		}
		x.Named = &own
	}
}

// sortReturnedFirst moves the users whom earlier stages name to the front, so that later stages include them.
func sortReturnedFirst(users [][]string, earlier []Stage) [][]string {
	var returned, others [][]string
	for _, spellings := range users {
		isNamed := func(x Stage) bool { return x.Named != nil && slices.Contains(x.Named.Users, spellings[0]) }
		if slices.ContainsFunc(earlier, isNamed) {
			returned = append(returned, spellings)
		} else {
			others = append(others, spellings)
		}
	}
	return append(returned, others...)
}

// countReturned returns how many of some users a share has: at least one, and all of several only at 100%.
func countReturned(share float64, users int) int {
	if share == 1 {
		return users
	}
	nearest := int(math.Round(share * float64(users)))
	return max(1, min(nearest, users-1))
}

// ListAddedUsers returns the named users whose requests count for the stage with an index: those that it adds, or
// all of them if it repeats an earlier stage. It returns nil for a stage without names.
func (s *Stages) ListAddedUsers(index int) []string {
	named := s.Steps[index].Named
	if named == nil {
		return nil
	}
	added := slices.Clone(named.Users)
	for _, earlier := range s.Steps[:index] {
		if earlier.Named != nil && !slices.Equal(earlier.Named.Users, named.Users) {
			added = slices.DeleteFunc(added, func(user string) bool { return slices.Contains(earlier.Named.Users, user) })
		}
	}
	return added
}

// DescribeAdded says whose requests count for the filled stage with an index.
func (s *Stages) DescribeAdded(index int) string {
	x := s.Steps[index]
	added := s.ListAddedUsers(index)
	if len(added) > 0 {
		named := *x.Named
		named.Users = added
		x.Named = &named
		return x.Whom()
	}
	if index > 0 {
		return "the callers that it adds (" + x.Whom() + ")"
	}
	return x.Whom()
}

// describeUsers returns "user a", or "users a, b, c and 2 more".
func describeUsers(users []string) string {
	var names []string
	for _, user := range users {
		names = append(names, words.Shorten(user, 40))
	}
	switch {
	case len(names) == 1:
		return "user " + names[0]
	case len(names) <= shownUsers:
		return "users " + words.And(names)
	}
	return "users " + words.Few(names, shownUsers)
}

// Clause returns what a filled stage gives back of one correction, without its name and its state.
func (x *Stage) Clause(correctionID, seed string) correction.Clause {
	clause := correction.Clause{Scope: x.Scope(), Share: *x.Share, Seed: seed, By: x.By, Cap: x.Cap, ExceptOrgs: x.ExceptOrgs}
	if x.Named != nil && slices.Contains(x.Named.Corrections, correctionID) {
		clause.Share = 1
		clause.Names = x.Named.Users
	}
	return clause
}
