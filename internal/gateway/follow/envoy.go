package follow

import (
	"sync/atomic"
	"time"
)

// envoyQuiet is how long no Envoy must have been in observability mode before another one's requests show that
// the mode is off. Several Envoys can share a gateway, and they may change their settings one by one.
const envoyQuiet = time.Minute

// envoyMode remembers whether Envoy ignores the gateway's replies. Silence changes nothing, because an idle
// Envoy keeps its settings.
type envoyMode struct {
	observed atomic.Int64 // the monotonic time of the last request in observability mode, plus 1; 0: the mode is off
}

// note records the mode of one request, and reports whether that changes the result of observes.
func (m *envoyMode) note(observes bool, mono int64) (changed bool) {
	if observes {
		return m.observed.Swap(mono+1) == 0
	}
	last := m.observed.Load()
	return last != 0 && time.Duration(mono-last) > envoyQuiet && m.observed.CompareAndSwap(last, 0)
}

// NoteEnvoyMode records whether a request from Envoy was in observability mode. If the mode has changed, the
// control plane learns that at once. It does not block.
func (a *Agent) NoteEnvoyMode(observes bool) {
	if (observes || a.EnvoyObserves()) && a.envoy.note(observes, a.Clock.Mono()) {
		a.ask(a.beat)
	}
}

// EnvoyObserves reports whether Envoy ignores the gateway's replies.
func (a *Agent) EnvoyObserves() bool { return a.envoy.observed.Load() != 0 }
