package fleet

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file decides which faulty versions callers can get. All its functions need the core's lock.

// Exposure is a faulty version, and one way in which callers get it.
type Exposure struct {
	Fault    *evaluation.VersionResult
	Version  string // Fault.Version, or the provider's name for it
	Offer    effect.Offer
	IsExempt bool             // Only callers with an exception or on an allowlist get it.
	Sighting *change.Sighting // It is set if the provider responds with it to requests for another version.

	Gateways []string // that ask for the faulty version under another label, so that the provider is not at fault

	IsRequestable bool // Ordinary callers can ask for it, whichever way Offer describes.

	// IsWithheld says that gateways still send the requests of Sighting, but a stop keeps the responses from ordinary
	// callers. IsWithheldFromAll says that the stop has no exceptions either.
	IsWithheld        bool
	IsWithheldFromAll bool
}

// ListReachable returns the versions of a model that some caller can get once some corrections have ended, sorted.
func (c *Service) ListReachable(s *state.State, model string, ending []string) (versions []string) {
	for _, offer := range c.takeSnapshotWithout(s, ending).ListOffers() {
		if offer.Served.Name == model && offer.Served.Version != "" {
			versions = append(versions, offer.Served.Version)
		}
	}
	return slicesx.SortUnique(versions)
}

// takeSnapshotWithout returns what gateways enforce once some corrections, and their copies for dependent systems,
// have ended.
func (c *Service) takeSnapshotWithout(s *state.State, ending []string) *effect.Snapshot {
	snapshot := c.above.TakeSnapshot(c.registry.ModelNamesLocked().Catalog, s, c.EarliestNow())
	if len(ending) == 0 {
		return snapshot
	}
	var staying []effect.Active
	for _, a := range snapshot.Active {
		r := s.Correction(a.ID)
		if slices.Contains(ending, r.ID) || slices.Contains(ending, r.With) {
			continue
		}
		if slicesx.Overlap(r.Held, ending) { // The stop exempts the system whose copy ends.
			a.Correction = snapshot.Models.WidenStop(&r.Correction)
		}
		staying = append(staying, a)
	}
	snapshot.Active = staying
	return snapshot
}

// ListExposures returns each fault of each version that callers can get once some corrections have ended.
func (c *Service) ListExposures(s *state.State, ending []string) []Exposure {
	var candidates []Exposure
	for _, result := range s.ListVersionResults("") {
		for _, name := range slicesx.AppendUnique([]string{result.Version}, result.ServedAs...) {
			if result.HasFailed() && slices.Contains(s.ListFaults(result.Model, name, ending), result) {
				candidates = append(candidates, Exposure{Fault: result, Version: name})
			}
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	candidates = append(candidates, c.listLatestFaultyResponses(s, ending)...)
	var exposures, exempt []Exposure
	for _, e := range c.selectReachable(s, candidates, ending) {
		switch {
		case e.IsWithheldFromAll:
		case e.IsWithheld || e.IsExempt:
			e.IsExempt = true
			exempt = append(exempt, e)
		default:
			exposures = append(exposures, e)
		}
	}
	return append(exposures, exempt...)
}

// listLatestFaultyResponses returns the results of listFaultyResponses that no other response has followed.
func (c *Service) listLatestFaultyResponses(s *state.State, ending []string) []Exposure {
	return slicesx.Filter(c.listFaultyResponses(s, ending, time.Time{}), func(e Exposure) bool {
		return c.FindServed(e.Sighting.Model, e.Sighting.Version).Name == e.Sighting.Name
	})
}

// ListFaultyResponses returns the faulty versions with which providers have responded since a time, although gateways
// asked for another version. It has only those whose requests gateways still send once some corrections have ended.
func (c *Service) ListFaultyResponses(s *state.State, ending []string, since time.Time) []Exposure {
	return c.selectReachable(s, c.listFaultyResponses(s, ending, since), ending)
}

// listFaultyResponses is ListFaultyResponses, whether or not callers can get the versions.
func (c *Service) listFaultyResponses(s *state.State, ending []string, since time.Time) (found []Exposure) {
	for _, seen := range c.sightings {
		if seen.At.Before(since) || seen.Name == seen.Version {
			continue
		}
		faults := c.ListFaultsOfName(s, seen.Model, seen.Name, ending)
		if len(faults) == 0 || s.FindFault(faults[0].Model, seen.Version, ending) != nil {
			continue // Whoever asks for a faulty version, as an eval does, is meant to get it.
		}
		for _, fault := range faults {
			e := Exposure{Fault: fault, Version: cmp.Or(fault.Version, seen.Name), Sighting: new(seen)}
			if e.IsMislabeled() {
				e.Gateways = c.listRequesters(e.Sighting)
			}
			found = append(found, e)
		}
	}
	return found
}

// IsMislabeled reports whether a gateway's upstream_model asks for the faulty version, while its entry names another.
func (e *Exposure) IsMislabeled() bool {
	seen := e.Sighting
	return seen != nil && seen.Requested == seen.Name && seen.Requested != seen.Model
}

// listRequesters returns the gateways whose latest reports include a sighting, sorted.
func (c *Service) listRequesters(seen *change.Sighting) (names []string) {
	isSame := func(report order.ServedVersion) bool {
		return report.Model == seen.Model && report.Configured == seen.Version && report.Requested == seen.Requested
	}
	for name, p := range c.registry.Points {
		if slices.ContainsFunc(p.Served, isSame) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// ListFaultsOfName returns the faults of the version that a response of an entry has named.
func (c *Service) ListFaultsOfName(s *state.State, entry, name string, ending []string) []*evaluation.VersionResult {
	names := c.registry.ModelNamesLocked()
	faults := s.ListFaults(entry, name, ending)
	m := names.Catalog.Model(entry)
	if m.Tuned { // Some servers name the base model of a fine-tune.
		return faults
	}
	faults = slicesx.AppendUnique(faults, s.ListFaults(m.Base, name, ending)...)
	if meant, ok, err := names.Find(name); ok && err == nil && meant.Version != "" {
		faults = slicesx.AppendUnique(faults, s.ListFaults(meant.Model, meant.Version, ending)...)
	}
	return faults
}

// findRequested returns the model and the version that a gateway asks for when a caller gets the faulty version.
func (e *Exposure) findRequested() (model, version string) {
	if e.Sighting != nil {
		return e.Sighting.Model, e.Sighting.Version
	}
	return e.Fault.Model, e.Version
}

// selectReachable asks the evaluator which candidates callers can reach, and how.
func (c *Service) selectReachable(s *state.State, candidates []Exposure, ending []string) []Exposure {
	if len(candidates) == 0 {
		return nil
	}
	snapshot := c.takeSnapshotWithout(s, ending)
	unlisted := c.listUnlistedVersions(candidates)
	ofAnyone := snapshot.ListOffers(unlisted...)
	strict := snapshot.WithoutExemptCallers()
	listOrdinary := sync.OnceValue(func() []effect.Offer { return strict.ListOffers(unlisted...) })
	var reachable []Exposure
	for _, e := range candidates {
		model, version := e.findRequested()
		offers := snapshot.Models.SelectOffers(ofAnyone, model, version)
		if len(offers) == 0 {
			continue
		}
		if ordinary := snapshot.Models.SelectOffers(listOrdinary(), model, version); len(ordinary) > 0 {
			e.Offer = ordinary[0]
			e.IsRequestable = slices.ContainsFunc(ordinary, func(o effect.Offer) bool { return o.Asked.Version == e.Version })
		} else {
			e.Offer = offers[0]
			e.IsExempt = true
		}
		responders := c.listCheckedResponders(e.Sighting)
		e.IsWithheld = strict.WithholdsFromAll(responders)
		e.IsWithheldFromAll = e.IsWithheld && snapshot.WithholdsFromAll(responders)
		reachable = append(reachable, e)
	}
	return reachable
}

// listCheckedResponders returns the models that the response of a sighting stands for. It returns none if seen is nil.
func (c *Service) listCheckedResponders(seen *change.Sighting) []effect.Model {
	if seen == nil {
		return nil
	}
	names := c.registry.ModelNamesLocked()
	entry := names.Catalog.Model(seen.Model)
	return names.ListResponders(entry.AtVersion(seen.Version), seen.Requested, seen.Name)
}

// listUnlistedVersions returns the candidates that gateways forward although they are not configured, because their
// name is a model's name with a date.
func (c *Service) listUnlistedVersions(candidates []Exposure) (unlisted []effect.Model) {
	names := c.registry.ModelNamesLocked()
	for _, e := range candidates {
		model, version := e.findRequested()
		m := names.Catalog[model]
		meant, ok, err := names.Find(version)
		if m != nil && ok && err == nil && meant.Model == model && meant.Version == version && !slices.Contains(m.Versions, version) {
			unlisted = append(unlisted, m.AtVersion(version))
		}
	}
	return unlisted
}

// findRoute returns how callers get the version, as a value of api.ExposedVersion.Route.
func (e *Exposure) findRoute() string {
	switch offer := &e.Offer; {
	case e.IsExempt:
		return api.ExposedByException
	case e.Sighting != nil:
		return api.ExposedByProvider
	case offer.IsFallback:
		return api.ExposedByFallback
	case offer.Served.Version != offer.Asked.Version:
		return api.ExposedByPin
	case offer.IsDefault && offer.Asked.Name == e.Fault.Model:
		return api.ExposedByDefault
	}
	return api.ExposedByName
}
