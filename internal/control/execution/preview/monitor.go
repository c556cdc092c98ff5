package preview

import (
	"fmt"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/order"
)

// monitored adds what a filter's detector has found as a monitor. Recorded calls have no texts, so
// this is the only estimate of what the filter would match. The caller must not hold mu.
func (c *Service) monitored(v *api.Preview, cor *correction.Correction) {
	f := cor.Params.Filter
	if f == nil {
		return
	}
	m := core.Read(c.Core, func(*state.State) order.Monitor {
		return registry.MonitorOf(c.registry.Live(), f.Detector)
	})
	if m.Name == "" {
		return
	}
	v.Monitor = &m
	if m.Failed > 0 && f.OnError != "pass" {
		v.Unknown = append(v.Unknown, fmt.Sprintf("how often the detector will fail. While only monitoring, it failed for %d of %d texts. The filter refuses such requests unless you add --on-error pass", m.Failed, m.Failed+m.Scored))
	}
}
