package follow

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"andon/internal/lib/durable"
)

// envoyQuiet is how long no Envoy must have been in observability mode before another one's requests show that
// the mode is off. Several Envoys can share a gateway, and they may change their settings one by one.
const envoyQuiet = time.Minute

// envoyMode remembers whether Envoy ignores the gateway's replies. Silence changes nothing, because an idle
// Envoy keeps its settings.
type envoyMode struct {
	observed atomic.Int64 // the monotonic time of the last request in observability mode, plus 1; 0: the mode is off
	stored   bool         // envoyFile exists; only the agent's loop uses this while it runs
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
		select {
		case a.jobs <- a.storeEnvoyMode:
		default: // Finish stores it.
		}
	}
}

// envoyFile exists while Envoy is in observability mode. Without it, a gateway that is restarted to enforce would
// report corrections as enforced until Envoy's next request.
const envoyFile = "envoy-observes"

// restoreEnvoyMode takes over the mode from before a restart. The first request in the other mode then changes it.
func (a *Agent) restoreEnvoyMode() {
	if _, err := os.Stat(filepath.Join(a.cfg.Data, envoyFile)); !errors.Is(err, fs.ErrNotExist) {
		a.envoy.observed.Store(-int64(envoyQuiet) - 1)
		a.envoy.stored = true
	}
}

func (a *Agent) storeEnvoyMode() {
	var err error
	file, observes := filepath.Join(a.cfg.Data, envoyFile), a.EnvoyObserves()
	switch {
	case observes == a.envoy.stored:
	case observes:
		err = durable.WriteFile(file, nil, 0o600)
	default:
		err = os.RemoveAll(file)
	}
	if err != nil {
		a.log.Error("cannot store whether Envoy is in observability mode, so the gateway may report it wrongly after a restart", "error", err)
		return
	}
	a.envoy.stored = observes
}

// EnvoyObserves reports whether Envoy ignores the gateway's replies.
func (a *Agent) EnvoyObserves() bool { return a.envoy.observed.Load() != 0 }
