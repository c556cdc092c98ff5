package correct

import (
	"time"

	"andon/correction"
	"andon/internal/control/state"
)

// endedKeys returns the revoked and expired keys that keep callers whom a correction names from being
// served after it: those that it names, and those of its orgs and users if none of theirs is valid.
// all reports whether that leaves none of its callers.
func endedKeys(s *state.State, cor *correction.Correction, now time.Time) (ids []string, all bool) {
	who := &cor.Scope
	if cor.Action() == correction.ActionAllowOnly || len(who.Keys)+len(who.Orgs)+len(who.Users) == 0 {
		return nil, false
	}
	filter := state.KeyFilter{state.KeyID: who.Keys}
	if len(who.Keys) == 0 {
		filter = state.NewKeyFilter(who.Only(correction.DimOrgs | correction.DimUsers))
		if s.KeyIndex.AnyValid(filter, now) {
			return nil, false
		}
	}
	for _, k := range s.KeyIndex.List(filter) {
		if !k.IsValid(now) {
			ids = append(ids, k.ID)
		}
	}
	return ids, len(who.Keys) > 0 && len(ids) == len(who.Keys) && len(cor.Links) == 0
}
