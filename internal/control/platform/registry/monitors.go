package registry

import (
	"cmp"
	"slices"

	"andon/internal/lib/sensitive"
	"andon/order"
)

// maxMonitors bounds the monitors that are kept of one gateway.
const maxMonitors = 64

// MonitorOf adds up the counts of a monitor at these gateways. It has the settings of the first
// that runs it, and no name if none does. The caller holds mu.
func MonitorOf(points []*Point, name string) (sum order.Monitor) {
	for _, p := range points {
		for _, m := range p.Monitors {
			switch {
			case m.Name != name:
			case sum.Name == "":
				sum = m
			default:
				sum.Scored, sum.Flagged, sum.Shortened = sum.Scored+m.Scored, sum.Flagged+m.Flagged, sum.Shortened+m.Shortened
				sum.Dropped, sum.Failed, sum.Waiting = sum.Dropped+m.Dropped, sum.Failed+m.Failed, sum.Waiting+m.Waiting
				sum.Error = cmp.Or(sum.Error, m.Error)
			}
		}
	}
	return sum
}

// HasDetector reports whether the gateway has a configured or built-in detector of this name.
func (p *Point) HasDetector(name string) bool {
	return slices.Contains(p.Detectors, name) || sensitive.IsDetector(name)
}
