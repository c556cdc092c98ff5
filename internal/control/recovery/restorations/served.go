package restorations

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
)

// This file compares an open stage with what providers serve. All its functions need the core's lock.

// maxSources limits recovery.Event.Sources. A restoration of more deployments does not follow their upstreams.
const maxSources = 256

// givesBackModel reports whether a restoration decides who gets a model. One of a blocked caller does not.
func (c *Service) givesBackModel(s *state.State, r *recovery.Record, name string) bool {
	base := c.registry.ModelNamesLocked().Catalog.Model(name).Base
	return slices.ContainsFunc(r.Corrections, func(id string) bool {
		k := s.Correction(id)
		return (len(k.Scope.Models) > 0 || k.Kind == correction.Stop) && overlap(k.Scope.Models, []string{name, base})
	})
}

// describeFaultyResponse says which faulty version a response has named since the stage opened, or returns "".
func (c *Service) describeFaultyResponse(s *state.State, r *recovery.Record) string {
	if r.Stage() == nil {
		return ""
	}
	for _, e := range append(c.fleet.ListFaultyResponses(s, r.Corrections, r.Count.Since), c.listUnpinnedFaults(s, r)...) {
		if e.IsExempt || !c.givesBackModel(s, r, e.Sighting.Model) {
			continue
		}
		// Everyone who reads the restoration gets this text.
		if !e.IsVisibleTo(s, incident.Reader{ID: "anyone"}) {
			return "a response of " + e.Sighting.Model + " named a version that must not return"
		}
		return "a response of " + e.Sighting.Model + " named " + e.Sighting.Name + ", which " + e.Fault.Describe()
	}
	return ""
}

// listUnpinnedFaults returns the faulty versions that a stage's callers got by asking for them, if the restoration
// lifts a pin. Unlike a stop, a pin leaves no stop of those versions behind.
func (c *Service) listUnpinnedFaults(s *state.State, r *recovery.Record) (found []fleet.Exposure) {
	isPin := func(id string) bool { return s.Correction(id).Params.Pin != "" }
	if r.History[0].AllVersions || !slices.ContainsFunc(r.Corrections, isPin) {
		return nil
	}
	for _, seen := range c.fleet.Sightings() {
		if seen.StagedAt.Before(r.Count.Since) {
			continue
		}
		for _, fault := range c.fleet.ListFaultsOfName(s, seen.Model, seen.Name, r.Corrections) {
			found = append(found, fleet.Exposure{Fault: fault, Sighting: new(seen)})
		}
	}
	return found
}

// describeMove says what has changed behind the configured versions since the stage under test opened, or returns "".
func (c *Service) describeMove(s *state.State, r *recovery.Record) string {
	if !r.Open {
		return ""
	}
	for i := range slices.Backward(c.fleet.Sightings()) {
		seen := &c.fleet.Sightings()[i]
		if seen.MovedAt.After(r.Count.Since) && c.isDefaultOfStage(s, r, seen) {
			return "the provider now answers requests for " + cmp.Or(seen.Version, seen.Model) + " with " + seen.Name
		}
	}
	before := r.Last(recovery.TypeOpened).Sources
	isNew := func(source string) bool { return !slices.Contains(before, source) }
	if len(before) > 0 && slices.ContainsFunc(c.listSources(s, r), isNew) {
		return "a gateway now sends the requests to another upstream or upstream model"
	}
	return ""
}

// isDefaultOfStage reports whether a sighting is of a version that a stage's callers get without naming one.
func (c *Service) isDefaultOfStage(s *state.State, r *recovery.Record, seen *change.Sighting) bool {
	return c.givesBackModel(s, r, seen.Model) && slices.Contains(s.ListDefaultVersions(seen.Model, r.Corrections), seen.Version)
}

// listSources identifies what gateways ask of which server for a stage's callers. It returns nil unless every gateway
// has reported, because the first report is no change.
func (c *Service) listSources(s *state.State, r *recovery.Record) (ids []string) {
	defaults := map[string][]string{}
	for name := range c.registry.ModelNamesLocked().Models {
		if c.givesBackModel(s, r, name) {
			defaults[name] = s.ListDefaultVersions(name, r.Corrections)
		}
	}
	for _, p := range c.registry.Ordered() {
		if p.Seen.IsZero() {
			return nil
		}
		for _, m := range p.Names() {
			for _, source := range m.Sources {
				if slices.Contains(defaults[m.Name], cmp.Or(source.Version, m.Current)) {
					ids = append(ids, source.ID)
				}
			}
		}
	}
	ids = slicesx.SortUnique(ids)
	if len(ids) > maxSources {
		return nil
	}
	return ids
}
