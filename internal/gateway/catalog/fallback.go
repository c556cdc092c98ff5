package catalog

import (
	"slices"
	"sync/atomic"

	"andon/internal/gateway/failover"
	"andon/internal/gateway/settings"
	"andon/order"
)

// Slots limits how many requests a model serves as a fallback, so that the traffic of a stopped model does not overload
// it. A nil *Slots has no limit.
type Slots struct {
	limit int64
	taken *atomic.Int64 // shared with the same model of later catalogs
}

// Take takes a slot, and reports whether there was one.
func (s *Slots) Take() bool {
	if s == nil {
		return true
	}
	if s.taken.Add(1) > s.limit {
		s.taken.Add(-1)
		return false
	}
	return true
}

// Free returns a slot that was taken.
func (s *Slots) Free() {
	if s != nil {
		s.taken.Add(-1)
	}
}

// modelFailover is a model's on_withdrawn and on_failing. All its versions share it.
type modelFailover struct {
	causes   []string                              // for which it fails over
	trackers map[failover.Target]*failover.Tracker // of the configured versions
}

// trackFailovers sets up the failover of a configured model.
func (b *Builder) trackFailovers(m *Model) {
	if b.Failovers == nil {
		return
	}
	f := &modelFailover{trackers: map[failover.Target]*failover.Tracker{}}
	if m.OnWithdrawn == settings.UseFallback {
		f.causes = append(f.causes, order.CauseWithdrawn)
	}
	if m.OnFailing == settings.UseFallback {
		f.causes = append(f.causes, order.CauseFailing)
	}
	if len(f.causes) > 0 {
		m.failover = f
	}
	for _, v := range m.ListConfigured() {
		target := v.failoverTarget()
		f.trackers[target] = b.Failovers.Track(target, f.causes)
	}
}

func (m *Model) failoverTarget() failover.Target {
	return failover.Target{Model: m.Name, BaseURL: m.Endpoint.BaseURL, UpstreamModel: m.UpstreamModel}
}

// CanFailOver reports whether the model's fallback serves its requests for any cause.
func (m *Model) CanFailOver() bool { return m.failover != nil }

// FailsOverFor reports whether it does so for order.CauseWithdrawn or for order.CauseFailing.
func (m *Model) FailsOverFor(cause string) bool {
	return m.CanFailOver() && slices.Contains(m.failover.causes, cause)
}

// Tracker returns the model's tracker. It is nil if the model cannot fail over, and for a version that is not configured.
func (m *Model) Tracker() *failover.Tracker {
	if !m.CanFailOver() {
		return nil
	}
	return m.failover.trackers[m.failoverTarget()]
}
