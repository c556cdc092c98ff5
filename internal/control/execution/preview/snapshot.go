package preview

import (
	"reflect"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/effect/stopparts"
)

// Snapshot returns the enforced corrections, for the evaluator. It points into the state, so the caller must
// hold mu until it has made its forecasts, or has detached it.
func Snapshot(models effect.Catalog, s *state.State, now time.Time) *effect.Snapshot {
	snapshot := &effect.Snapshot{Models: models}
	for _, r := range s.Unended {
		if !r.Status(now).EnforcedOrSuspended() {
			continue
		}
		a := effect.Active{Correction: &r.Correction, Replaces: r.With}
		if findDeniedFallback(models, s, r, now) != "" {
			a.Replaces = ""
		}
		if len(r.Held) > 0 {
			a.Correction = new(WithDependants(s, r, now))
		}
		a.Correction = models.WidenStop(a.Correction) // Gateways do the same for names that were added since.
		snapshot.Active = append(snapshot.Active, a)
	}
	return snapshot
}

// forecastRefused prepares a forecast for the requests that a correction refuses. The caller must not hold mu.
func (c *Service) forecastRefused(cor *correction.Correction) *effect.Forecast {
	return c.readRelated(c.registry.Catalog(), cor).ForecastRefused(cor)
}

// readRelated returns a detached snapshot of the corrections that matter to the fallback of another one. The caller
// must not hold mu.
func (c *Service) readRelated(models effect.Catalog, cor *correction.Correction) *effect.Snapshot {
	return c.readDetached(func(s *state.State) *effect.Snapshot {
		return omitUnrelated(snapshotAfter(models, s, cor, c.EarliestNow()), cor)
	})
}

// readSnapshot returns a detached snapshot of all enforced corrections. The caller must not hold mu.
func (c *Service) readSnapshot(models effect.Catalog) *effect.Snapshot {
	return c.readDetached(func(s *state.State) *effect.Snapshot { return Snapshot(models, s, c.EarliestNow()) })
}

// readDetached takes a snapshot, and makes it usable without mu. Copying its corrections takes a small part of the time
// of a forecast, for which a stop would otherwise wait.
func (c *Service) readDetached(take func(*state.State) *effect.Snapshot) *effect.Snapshot {
	const spare = 8 // for corrections that are applied meanwhile
	count := core.Read(c.Core, func(s *state.State) int { return len(s.Unended) })
	copies := make([]correction.Correction, 0, count+spare) // without mu, because this can wait for the garbage collector
	return core.Read(c.Core, func(s *state.State) *effect.Snapshot {
		snapshot := take(s)
		for i, a := range snapshot.Active {
			copies = append(copies, *a.Correction)
			snapshot.Active[i].Correction = &copies[i]
		}
		return snapshot
	})
}

// Withholds returns a function that tells whether the active corrections keep an organization from a fallback
// of a correction. The organization "" stands for all callers. The caller must not hold mu.
func (c *Service) Withholds() func(cor *correction.Correction, org, fallback string) bool {
	models := c.registry.Catalog()
	snapshotFor := c.readSnapshot(models).ByOrg()
	return func(cor *correction.Correction, org, fallback string) bool {
		var callers correction.Scope
		if org != "" {
			callers.Orgs = []string{org}
		}
		return !slices.Contains(snapshotFor(org).Forecast(models.Requests(callers), cor).Total().ServedBy, fallback)
	}
}

// WithDependants returns a stop as it acts together with the stops that dependent systems got with
// it: it does not except their orgs, as long as these stops restrict as much as it does.
func WithDependants(s *state.State, r *state.Record, now time.Time) correction.Correction {
	cor := r.Correction
	if len(r.Held) == 0 {
		return cor
	}
	stopped := func(org string) bool {
		return slices.ContainsFunc(r.Held, func(id string) bool {
			one := s.Correction(id)
			return one != nil && slices.Contains(one.Scope.Orgs, org) && restrictsAsMuch(one, r, now)
		})
	}
	return stopparts.Join(cor, stopped)
}

// restrictsAsMuch reports whether the stop of a dependent system restricts its organizations as much as the
// main stop restricts the others: now, or when the main stop ended.
func restrictsAsMuch(one, main *state.Record, now time.Time) bool {
	own, mains := one.Status(now), main.Status(now)
	if own.Ended() && (!mains.Ended() || own.EndsAt.Before(mains.EndsAt)) {
		return false
	}
	late := one.StartsAt.After(now) && one.StartsAt.After(main.StartsAt)
	return !late && one.Except == nil && one.Share == main.Share && (len(one.Returned) == 0 || reflect.DeepEqual(one.Returned, main.Returned))
}

// SaysAlone describes a correction where the stops of its dependent systems are not shown beside it. The text
// is fit for any reader.
func SaysAlone(s *state.State, r *state.Record, now time.Time) string {
	return s.Describe(new(WithDependants(s, r, now)))
}
