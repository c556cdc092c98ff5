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

// takeServed takes in the versions that a heartbeat reports. The caller holds the core's lock for writing.
func (c *Service) takeServed(p *Point, reports []order.ServedVersion, now time.Time) {
	reports = reports[:min(len(reports), order.MaxServedVersions)]
	for _, report := range change.SelectFresh(p.Served, reports) {
		if p.fillConfigured(&report) && c.Sightings.Add(report, now) {
			c.SightingChanges++
		}
	}
	p.Served = reports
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
