package correct

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
)

// endedKeys returns the revoked and expired keys that keep callers whom a correction names from being
// served after it: those that it names, and those of its orgs and users if none of theirs is valid.
// all reports whether that leaves none of its callers.
func endedKeys(s *state.State, cor *correction.Correction, now time.Time) (ids []string, all bool) {
	who := &cor.Scope
	if cor.Action() == correction.ActionAllowOnly || len(who.Keys)+len(who.Orgs)+len(who.Users) == 0 {
		return nil, false
	}
	has := func(values []string, v string) bool { return len(values) == 0 || slices.Contains(values, v) }
	users := slicesx.Map(who.Users, correction.FoldUser)
	for _, k := range s.KeyList {
		switch {
		case !has(who.Keys, k.ID), len(who.Keys) == 0 && !(has(who.Orgs, k.Org) && has(users, correction.FoldUser(k.User))):
		case fleet.KeyEnded(k, now):
			ids = append(ids, k.ID)
		case len(who.Keys) == 0:
			return nil, false
		}
	}
	return ids, len(who.Keys) > 0 && len(ids) == len(who.Keys) && len(cor.Links) == 0
}
