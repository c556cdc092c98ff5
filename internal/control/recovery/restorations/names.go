package restorations

import (
	"context"
	"slices"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/recovery/stage"
)

// A correction that names its users returns them by name. Stages only repeat what the audit log may hold anyway: the
// users of a scope as they are written there, and the pseudonyms on a list. No pseudonym is turned into a name, and no
// name on a list is copied, because both can be erased.

// These limit the names of one stage, so that all stages fit into a ledger entry.
const (
	maxNames     = 1000
	maxNameBytes = 20 << 10
)

// listedUsers has the known users of named lists, by the name of the list.
type listedUsers map[string]namedlist.KnownUsers

// findListedUsers looks up the lists of users that some corrections restrict. The caller holds no lock.
func (c *Service) findListedUsers(ctx context.Context, ids []string) listedUsers {
	found := listedUsers{}
	for _, cor := range c.correct.WithoutStages(ids) {
		if !cor.CanReturnByName() || len(cor.Scope.Users) > 0 {
			continue
		}
		for _, name := range cor.Scope.Lists {
			found[name] = c.correct.FindKnownUsers(ctx, name, cor.ID)
		}
	}
	return found
}

// listUsers returns the users that a correction can return by name, and whether it restricts no others.
func (listed listedUsers) listUsers(cor *correction.Correction) (users []string, areComplete bool) {
	if !cor.CanReturnByName() {
		return nil, false
	}
	if len(cor.Scope.Users) > 0 {
		return cor.Scope.Users, true
	}
	areComplete = true
	for _, name := range cor.Scope.Lists {
		known := listed[name]
		if !known.IsListOfUsers {
			return nil, false
		}
		users = append(users, known.Pseudonyms...)
		areComplete = areComplete && known.AreComplete
	}
	return users, areComplete
}

// nameUsers chooses the users that each filled stage returns by name, from an index on. It replaces any names that a
// request or a plan has supplied. The caller holds the core's lock.
func (c *Service) nameUsers(records []*state.Record, listed listedUsers, stages *stage.Stages, from int) {
	var named stage.NamedUsers
	var all []string
	areComplete := true
	for _, r := range records {
		users, hasNoOthers := listed.listUsers(&r.Correction)
		if len(users) > 0 {
			named.Corrections = append(named.Corrections, r.ID)
			all = append(all, users...)
			areComplete = areComplete && hasNoOthers
		}
	}
	named.Only = len(named.Corrections) == len(records)
	if !fitsInStage(all) {
		all = nil
	}
	stages.NameUsers(from, named, groupSpellings(all, c.registry.Pseudonyms()), areComplete)
}

func fitsInStage(users []string) bool {
	users = slicesx.SortUnique(slices.Clone(users))
	size := 0
	for _, user := range users {
		size += len(user)
	}
	return len(users) <= maxNames && size <= maxNameBytes
}

// groupSpellings returns the spellings of each user, including its pseudonym. key may be nil.
func groupSpellings(users []string, key core.Pseudonyms) (groups [][]string) {
	indexes := map[string]int{}
	for _, user := range users {
		identity := correction.FoldUser(user)
		if key != nil && !correction.IsPseudonym(identity) {
			identity = key.Of(identity)
		}
		index, isKnown := indexes[identity]
		if !isKnown {
			index = len(groups)
			indexes[identity] = index
			groups = append(groups, nil)
		}
		groups[index] = slicesx.AppendUnique(groups[index], user)
	}
	return groups
}
