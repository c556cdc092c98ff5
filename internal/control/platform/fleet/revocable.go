package fleet

import (
	"time"

	"andon/correction"
	"andon/internal/control/state"
)

// maxRevocableKeys bounds api.Correction.RevocableKeys.
const maxRevocableKeys = 20

// listRevocableKeys returns the valid API keys that an active stop or block names. It returns none in shadow mode, and
// so none in an exercise, because a revocation is always real. It returns none for a stop of an agent either,
// because its key also serves the customer's other traffic.
func listRevocableKeys(s *state.State, r *state.Record, now time.Time) (ids []string) {
	stopsTraffic := r.Kind == correction.Stop || r.Action() == correction.ActionBlock
	if !stopsTraffic || r.IsOfAgents() || !r.Status(now).EnforcedOrSuspended() {
		return nil
	}
	for _, id := range r.Scope.Keys {
		key := s.Keys[id]
		isValid := key != nil && key.IsValid(now)
		if isValid && len(ids) < maxRevocableKeys {
			ids = append(ids, id)
		}
	}
	return ids
}
