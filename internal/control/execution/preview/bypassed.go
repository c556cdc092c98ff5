package preview

import (
	"slices"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
)

// maxRerouting is how many of the newest corrections with a fallback are examined, because the state is locked meanwhile.
const maxRerouting = 20

// Bypass says that a correction sends the requests for a model to a fallback on which a restriction does not apply.
type Bypass struct {
	By              string // the ID of the correction with the fallback
	Model, Fallback string
}

// bypassCache keeps the bypasses of all restrictions while the policy, the models and the second stay the same. The
// time matters because corrections can start and expire without a new revision.
type bypassCache struct{ last atomic.Pointer[bypasses] }

type bypasses struct {
	revision      uint64
	names         *registry.ModelNames
	second        int64
	byRestriction map[string][]Bypass
}

// ListBypasses returns the fallbacks that operators chose, and that take requests out of a restriction's scope. The
// result must not be changed. The caller holds the core's lock.
func (c *Service) ListBypasses(s *state.State, cor *correction.Correction) []Bypass {
	if !canBeBypassed(cor) {
		return nil
	}
	names := c.registry.ModelNamesLocked()
	now := c.EarliestNow()
	last := c.bypasses.last.Load()
	if last == nil || last.revision != s.Revision || last.names != names || last.second != now.Unix() {
		last = &bypasses{revision: s.Revision, names: names, second: now.Unix(), byRestriction: c.findBypasses(s, names.Catalog, now)}
		c.bypasses.last.Store(last)
	}
	return last.byRestriction[cor.ID]
}

// canBeBypassed reports whether a correction stays with its model, and may not apply to every model.
func canBeBypassed(cor *correction.Correction) bool {
	dependsOnModel := cor.Scope.Has(correction.DimModels|correction.DimVersions) || cor.Scope.When != "" || cor.Except != nil
	return dependsOnModel && effect.StaysWithModel(cor)
}

func (c *Service) findBypasses(s *state.State, models effect.Catalog, now time.Time) map[string][]Bypass {
	rerouting := slicesx.Filter(s.Unended, func(r *state.Record) bool {
		return !r.IsFailover() && r.Action().Refuses() && effect.OffersFallback(&r.Correction) && r.Status(now).Enforced()
	})
	if len(rerouting) == 0 {
		return nil
	}
	snapshot := Snapshot(models, s, now)
	// Blocks of single callers are by far the most numerous corrections, and cannot end a bypass for the other callers.
	snapshot.Active = slices.DeleteFunc(snapshot.Active, func(a effect.Active) bool {
		return a.Correction.Kind != correction.Stop && !effect.OffersFallback(a.Correction) && !canBeBypassed(a.Correction)
	})
	found := map[string][]Bypass{}
	for _, r := range rerouting[max(0, len(rerouting)-maxRerouting):] {
		for _, dropped := range snapshot.ListDropped(&r.Correction) {
			for _, id := range dropped.IDs {
				found[id] = append(found[id], Bypass{By: r.ID, Model: dropped.Model, Fallback: dropped.Fallback})
			}
		}
	}
	return found
}
