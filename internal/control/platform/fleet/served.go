package fleet

import (
	"slices"
	"time"

	"andon/internal/domain/monitoring/change"
	"andon/order"
)

// FindServed returns what the provider last named when a gateway asked for a configured version of a model, or nil.
// The caller holds the core's lock.
func (c *Service) FindServed(model, version string) *change.Sighting {
	return c.Sightings.FindLatest(model, version)
}

// ServedReports has the versions in each gateway's latest heartbeat, by the gateway's name.
type ServedReports map[string][]order.ServedVersion

// RestoreSightings continues from the sightings of an earlier process, and from the reports that they include. Heartbeats
// add no sightings before its first call. The caller holds the core's lock for writing.
func (c *Service) RestoreSightings(saved change.Sightings, taken ServedReports) {
	recent := c.Sightings
	c.Sightings = slices.Clone(saved)
	for _, seen := range recent {
		c.Sightings.Put(seen)
	}
	if c.hasRestoredSightings {
		return
	}
	c.hasRestoredSightings = true
	for name, p := range c.Points {
		p.takenReports = taken[name]
	}
}

// ListReportsToSave returns the reports that would mislead a restarted control plane if it took them for new ones. Those
// are the reports of gateways that mention a stage, or a model whose provider has changed a version. The caller holds the
// core's lock.
func (c *Service) ListReportsToSave() ServedReports {
	hasMoved := map[string]bool{}
	for _, seen := range c.Sightings {
		if !seen.MovedAt.IsZero() {
			hasMoved[seen.Model] = true
		}
	}
	canMislead := func(report order.ServedVersion) bool { return report.Stage != "" || hasMoved[report.Model] }
	reports := ServedReports{}
	for name, p := range c.Points {
		if slices.ContainsFunc(p.takenReports, canMislead) {
			reports[name] = p.takenReports
		}
	}
	return reports
}

// takeServed takes in the versions that a heartbeat reports. The caller holds the core's lock for writing.
func (c *Service) takeServed(p *Point, reports []order.ServedVersion, now time.Time) {
	p.Served = reports[:min(len(reports), order.MaxServedVersions)]
	if !c.hasRestoredSightings { // The gateway repeats its reports, so they can wait for RestoreSightings.
		return
	}
	for _, report := range change.SelectFresh(p.takenReports, p.Served) {
		if p.fillConfigured(&report) && c.Sightings.Add(report, now) {
			c.SightingChanges++
		}
	}
	p.takenReports = p.Served
}

// fillConfigured adds the configured version to the report of an older gateway. It returns false if the requested
// name does not show which version that is.
func (p *Point) fillConfigured(report *order.ServedVersion) bool {
	i := slices.IndexFunc(p.names, func(m order.ModelNames) bool { return m.Name == report.Model })
	if report.Configured != "" || i < 0 {
		return i >= 0
	}
	m := &p.names[i]
	if version := m.Versions[report.Requested]; version != "" {
		report.Configured = version
		return true
	}
	report.Configured = m.Current
	return report.Requested == m.Name || slices.Contains(m.Aliases, report.Requested) || len(p.Versions[m.Name]) <= 1
}
