package preview

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
)

// AreAlreadyStopped reports whether a stop takes nothing from some organizations, because an earlier stop without an
// expiry already refuses the same requests. These organizations then need no advance notice.
func AreAlreadyStopped(models effect.Catalog, s *state.State, stop *correction.Correction, orgs []string, now time.Time) bool {
	if stop.Kind != correction.Stop || len(stop.Scope.Models) == 0 {
		return false
	}
	requests := models.Requests(correction.Scope{Models: stop.Scope.Models, Versions: stop.Scope.Versions, OnlyNamed: stop.Scope.OnlyNamed, Orgs: orgs})
	return slices.ContainsFunc(s.Unended, func(r *state.Record) bool {
		switch {
		case r.Level() < max(2, stop.Level()), r.ID == stop.ID, !r.AppliedAt.Before(cmp.Or(stop.AppliedAt, now)):
			return false
		case !r.Status(now).Enforced(), !r.ExpiresAt.IsZero(), r.IsFailover(), changesFallback(models, &r.Correction, stop):
			return false
		}
		return requests.RefusedBy(new(WithDependants(s, r, now))) == effect.All
	})
}

// changesFallback reports whether a stop has another fallback than an earlier stop, for any of its models.
func changesFallback(models effect.Catalog, earlier, stop *correction.Correction) bool {
	return slices.ContainsFunc(stop.Scope.Models, func(name string) bool {
		before, _ := models.FirstFallback(name, earlier)
		after, _ := models.FirstFallback(name, stop)
		return before.Name != after.Name
	})
}
