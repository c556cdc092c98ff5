package fleet

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// FindServed returns what the provider last named when a gateway asked for a configured version of a model, or nil.
// The caller holds the core's lock.
func (c *Service) FindServed(model, version string) *change.Sighting {
	return c.sightings.FindLatest(model, version)
}

// FindDefaultVersion returns the version that callers got at a time if they named only the model and no pin applied. That
// is the snapshot that responses named, or else configured, which is the model's version in the configuration of that
// time. If an alias was split between snapshots, it returns the newest, because that one is being rolled out. The caller
// holds the core's lock.
func (c *Service) FindDefaultVersion(model, configured string, at time.Time) string {
	names := c.registry.ModelNamesLocked()
	if configured != "" && !names.IsDatedSnapshot(model, configured) { // No response can contradict a mere label.
		return configured
	}
	defaults := slicesx.Filter(c.sightings, func(seen change.Sighting) bool {
		return seen.Model == model && seen.Version == configured && seen.Requested != configured && !seen.MovedAt.After(at)
	})
	if len(defaults) == 0 {
		return configured
	}
	movedAt := defaults[len(defaults)-1].MovedAt
	newest := ""
	for i, seen := range defaults {
		if i == len(defaults)-1 || seen.At.After(movedAt) {
			version, _ := names.FindSnapshot(model, seen.Name)
			newest = max(newest, version)
		}
	}
	return cmp.Or(newest, configured)
}

// HasResponded reports whether a response of a model has named a version. The caller holds the core's lock.
func (c *Service) HasResponded(model, version string) bool {
	return slices.ContainsFunc(c.sightings, func(seen change.Sighting) bool { return seen.Model == model && seen.Name == version })
}

// maxServedNames limits api.Model.Served, because a router can respond with any number of names.
const maxServedNames = 32

// viewServed returns api.Model.Served from the counts by name. The latest name is added if the counts lack it, because
// gateways report it before their totals. The caller holds the core's lock.
func (c *Service) viewServed(m *api.Model, counts map[string]int64, since time.Time) (served []api.ServedVersion) {
	for name, requests := range counts {
		served = append(served, api.ServedVersion{Version: name, Requests: requests})
	}
	if latest := c.FindServed(m.Name, m.Version); latest != nil && !latest.At.Before(since) && counts[latest.Name] == 0 {
		served = append(served, api.ServedVersion{Version: latest.Name})
	}
	slices.SortFunc(served, func(a, b api.ServedVersion) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Version, b.Version))
	})
	return served[:min(len(served), maxServedNames)]
}

// Sightings returns the versions that providers have named. The caller holds the core's lock, and does not change the
// result.
func (c *Service) Sightings() change.Sightings { return c.sightings }

// CountSightingChanges returns how often a sighting has changed. The caller holds the core's lock.
func (c *Service) CountSightingChanges() uint64 { return c.sightingChanges }

// ServedReports has the versions in each gateway's latest heartbeat, by the gateway's name.
type ServedReports map[string][]order.ServedVersion

// RestoreSightings continues from the sightings of an earlier process, and from the reports that they include. Heartbeats
// add no sightings before its first call. The caller holds the core's lock for writing.
func (c *Service) RestoreSightings(saved change.Sightings, taken ServedReports) {
	recent := c.sightings
	c.sightings = slices.Clone(saved)
	for _, seen := range recent {
		c.sightings.Put(seen)
	}
	if c.hasRestoredSightings {
		return
	}
	c.hasRestoredSightings = true
	for name := range c.registry.Points {
		c.takenReports[name] = taken[name]
	}
}

// ListReportsToSave returns the reports that would mislead a restarted control plane if it took them for new ones. Those
// are the reports of gateways that mention a stage, or a model whose provider has changed a version. The caller holds the
// core's lock.
func (c *Service) ListReportsToSave() ServedReports {
	hasMoved := map[string]bool{}
	for _, seen := range c.sightings {
		if !seen.MovedAt.IsZero() {
			hasMoved[seen.Model] = true
		}
	}
	canMislead := func(report order.ServedVersion) bool { return report.Stage != "" || hasMoved[report.Model] }
	reports := ServedReports{}
	for name, taken := range c.takenReports {
		if slices.ContainsFunc(taken, canMislead) {
			reports[name] = taken
		}
	}
	return reports
}

// takeServed takes in the versions that a gateway has just reported. The caller holds the core's lock for writing.
func (c *Service) takeServed(p *registry.Point, now time.Time) {
	if !c.hasRestoredSightings { // The gateway repeats its reports, so they can wait for RestoreSightings.
		return
	}
	for _, report := range change.SelectFresh(c.takenReports[p.Gateway], p.Served) {
		isServed := slices.ContainsFunc(p.Names(), func(m order.ModelNames) bool { return m.Name == report.Model })
		if isServed && c.sightings.Add(report, now) {
			c.sightingChanges++
		}
	}
	c.takenReports[p.Gateway] = p.Served
}
