package preview

import (
	"reflect"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// ListEarlierFailovers returns the active failovers of the same callers as a new one, which replaces them. It leaves
// out the stops that dependent systems got with them. It returns none if next has already been applied.
func ListEarlierFailovers(models effect.Catalog, s *state.State, next *correction.Correction, now time.Time) (earlier []*state.Record) {
	if !next.IsFailover() || next.Mode == correction.Shadow || next.StartsAt.After(now) || SharedOf(next) < 1 || s.Correction(next.ID) != nil {
		return nil
	}
	for _, r := range s.Unended {
		if r.IsFailover() && r.With == "" && r.Status(now).EnforcedOrSuspended() && haveSameCallers(models, WithDependants(s, r, now), *next) {
			earlier = append(earlier, r)
		}
	}
	return earlier
}

// haveSameCallers reports whether a new failover names the same requests as an old one, and exempts nobody else.
func haveSameCallers(models effect.Catalog, old, next correction.Correction) bool {
	if next.Except != nil && !reflect.DeepEqual(old.Except, next.Except) {
		return false
	}
	next.Scope.OnlyNamed = old.Scope.OnlyNamed // A failover from an earlier release also has the model's other names.
	oldStop := models.WidenStop(&correction.Correction{Kind: correction.Stop, Scope: old.Scope})
	nextStop := models.WidenStop(&correction.Correction{Kind: correction.Stop, Scope: next.Scope})
	return effect.Compare(models, oldStop, nextStop) == effect.Equal
}

// snapshotAfter is Snapshot without the failovers that a previewed correction would replace.
func snapshotAfter(models effect.Catalog, s *state.State, next *correction.Correction, now time.Time) *effect.Snapshot {
	snapshot := Snapshot(models, s, now)
	for _, old := range ListEarlierFailovers(models, s, next, now) {
		snapshot.Active = slices.DeleteFunc(snapshot.Active, func(a effect.Active) bool { return a.ID == old.ID || slices.Contains(old.Held, a.ID) })
	}
	return snapshot
}

// warnOfReplacedFailover says that a new failover has replaced an earlier one.
func warnOfReplacedFailover(old *state.Record) api.Warning {
	return warn("replaced", "fallback", "This failover replaces %s, which sent the requests to %s. The earlier failover does not return when this one ends.", old.ID, old.Fallback)
}
