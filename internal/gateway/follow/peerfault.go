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

// A peerFault remembers that Envoy, LiteLLM or an agent is set up in a way that lets forbidden requests through. Only their
// requests show that. Silence changes nothing, because an idle program keeps its settings.
type peerFault struct {
	// file exists in the data folder while the fault does. Without it, a restarted gateway would report corrections
	// as enforced until the next request.
	file string

	// quiet is how long no request must have shown the fault before another request shows that it is gone. Several
	// instances can share a gateway, and they may change their settings one by one.
	quiet time.Duration

	seen   atomic.Int64 // the monotonic time of the last request with the fault, plus 1; 0: there is no fault
	stored bool         // the file exists; only the agent's loop uses this while it runs
}

func (f *peerFault) exists() bool { return f.seen.Load() != 0 }

// note records whether one request shows the fault, and reports whether that changes the result of exists.
func (f *peerFault) note(isFaulty bool, mono int64) (changed bool) {
	if isFaulty {
		return f.seen.Swap(mono+1) == 0
	}
	last := f.seen.Load()
	return last != 0 && time.Duration(mono-last) > f.quiet && f.seen.CompareAndSwap(last, 0)
}

// restore takes over a fault from before a restart. The first request without the fault then ends it.
func (f *peerFault) restore(file string, quiet time.Duration) {
	f.file = file
	f.quiet = quiet
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		f.seen.Store(-int64(quiet) - 1)
		f.stored = true
	}
}

func (f *peerFault) store() (err error) {
	exists := f.exists()
	switch {
	case exists == f.stored:
	case exists:
		err = durable.Bound(f.file, func() error { return durable.WriteFile(f.file, nil, 0o600) })
	default:
		err = durable.Bound(f.file, func() error { return os.RemoveAll(f.file) })
	}
	if err == nil {
		f.stored = exists
	}
	return err
}

func (a *Agent) restorePeerFaults() {
	a.envoyObserves.restore(filepath.Join(a.cfg.Data, "envoy-observes"), time.Minute)
	a.hookMissing.restore(filepath.Join(a.cfg.Data, "litellm-without-hook"), 10*time.Minute)
	a.modelMissing.restore(filepath.Join(a.cfg.Data, "checks-without-model"), 24*time.Hour)
	a.modelLate.restore(filepath.Join(a.cfg.Data, "prompts-without-model"), 24*time.Hour)
	for _, fault := range []*peerFault{&a.modelMissing, &a.modelLate} {
		if fault.exists() { // Only time ends this fault, so its quiet time begins again.
			fault.note(true, a.Clock.Mono())
		}
	}
}

func (a *Agent) storePeerFaults() {
	if err := errors.Join(a.envoyObserves.store(), a.hookMissing.store(), a.modelMissing.store(), a.modelLate.store()); err != nil {
		a.log.Error("cannot store how Envoy, LiteLLM or agents are set up, so the gateway may report it wrongly after a restart", "error", err)
	}
}

// notePeerFault records what one request shows. The control plane learns of a change at once. It does not block.
func (a *Agent) notePeerFault(fault *peerFault, isFaulty bool) {
	if (isFaulty || fault.exists()) && fault.note(isFaulty, a.Clock.Mono()) {
		a.ask(a.beat)
		select {
		case a.jobs <- a.storePeerFaults:
		default: // Finish stores it.
		}
	}
}

// NoteEnvoyMode records whether a request from Envoy was in observability mode.
func (a *Agent) NoteEnvoyMode(observes bool) { a.notePeerFault(&a.envoyObserves, observes) }

// EnvoyObserves reports whether Envoy ignores the gateway's replies.
func (a *Agent) EnvoyObserves() bool { return a.envoyObserves.exists() }

// NoteLiteLLMHook records whether a check from LiteLLM was sent by Andon's hook.
func (a *Agent) NoteLiteLLMHook(hasHook bool) { a.notePeerFault(&a.hookMissing, !hasHook) }

// LiteLLMLacksHook reports whether a LiteLLM asks the gateway without Andon's hook.
func (a *Agent) LiteLLMLacksHook() bool { return a.hookMissing.exists() }

// NoteCheckWithoutModel records that an agent has sent a check whose model the gateway does not know.
func (a *Agent) NoteCheckWithoutModel() { a.notePeerFault(&a.modelMissing, true) }

// ChecksLackModel reports whether such a check has arrived within a day. Agents come and go, so silence ends this fault.
func (a *Agent) ChecksLackModel() bool {
	a.notePeerFault(&a.modelMissing, false)
	return a.modelMissing.exists()
}

// NotePromptWithoutModel is NoteCheckWithoutModel for a prompt whose agent asks again before it calls a model.
func (a *Agent) NotePromptWithoutModel() { a.notePeerFault(&a.modelLate, true) }

// PromptsLackModel reports whether such a prompt has arrived within a day.
func (a *Agent) PromptsLackModel() bool {
	a.notePeerFault(&a.modelLate, false)
	return a.modelLate.exists()
}
