package follow

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/durable"
	"andon/order"
)

// A gateway is ready once it has a signed policy and the lists that its corrections use. It then stays ready, so that no
// policy can take a whole fleet out of service. A pod must also know that its policy is current:
//
//   - A pod that has restarted with its disk tries to catch up, and uses its stored policy if no control plane helps.
//   - A new pod serves nothing until a control plane has confirmed its policy. One that had left the fleet is new too,
//     because nobody has waited for it since, and its stored policy may be weeks old.

const (
	// catchUpTime is how long a restarted pod waits for a control plane, from its start or from the last answer.
	catchUpTime = 5 * time.Second

	// maxCatchUpTime limits that wait if a control plane keeps answering, but its policy does not arrive.
	maxCatchUpTime = maxFetchTimeout

	// newPodFile exists from a pod's joining until it is ready.
	newPodFile = "new"
)

const reasonNoPolicy = "no valid policy received from the control plane yet"

// readiness says whether the gateway is ready. Only the agent's goroutine changes it.
type readiness struct {
	isReady atomic.Bool
	reason  atomic.Pointer[string] // why it is not
	isNew   bool                   // unchanged after Open

	isConfirmed bool   // A control plane has confirmed the policy.
	isRefused   bool   // A control plane refuses the gateway's credential.
	withheld    string // why the control plane does not confirm the policy yet
	lastHelp    int64  // the monotonic time at which a control plane last offered a policy
}

// MarkNew records that a pod is about to join, so that it does not serve with what its data folder has from before.
// That policy stays on disk, because it may have stops that a restored control plane lacks.
func MarkNew(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("cannot create the gateway's data folder: %w", err)
	}
	return durable.WriteFile(filepath.Join(dir, newPodFile), nil, 0o600)
}

// openReadiness finds out whether the gateway is a new pod.
func (a *Agent) openReadiness() {
	_, err := os.Stat(filepath.Join(a.cfg.Data, newPodFile))
	isMarked := !errors.Is(err, fs.ErrNotExist)
	a.readiness.isNew = a.cfg.IsPod && (isMarked || a.cfg.IsNewPod || !a.synced)
	a.readiness.reason.Store(new(reasonNoPolicy))
}

// Ready reports whether load balancers should send requests to the gateway, and why not. It is safe for concurrent use.
func (a *Agent) Ready() (bool, string) {
	if a.IsRevoked() {
		return false, "this gateway's credential was revoked. Join it again with a new join token"
	}
	if a.readiness.isReady.Load() {
		return true, ""
	}
	reason := *a.readiness.reason.Load()
	if denial := a.denial.Load(); denial != nil {
		reason += ", because " + denial.Error()
	} else if a.isControlOlder.Load() {
		reason += ", because " + errOlderControl.Error()
	}
	return false, reason
}

// IsWaiting reports whether the gateway is a new pod that must not serve yet, even if it has a policy. It is safe for
// concurrent use, and false for a nil agent.
func (a *Agent) IsWaiting() bool {
	return a != nil && a.readiness.isNew && !a.readiness.isReady.Load()
}

// updateReadiness makes the gateway ready if nothing is missing any more.
func (a *Agent) updateReadiness() {
	r := &a.readiness
	if r.isReady.Load() {
		return
	}
	if reason := a.explainUnready(); reason != "" {
		r.reason.Store(&reason)
		return
	}
	if a.cfg.IsPod && !r.isConfirmed {
		a.log.Warn("no control plane has confirmed the stored policy, so the gateway serves with it, and each model follows its on_stale setting", "revision", a.State().Revision)
	}
	marker := filepath.Join(a.cfg.Data, newPodFile)
	if err := durable.Bound(marker, func() error { return os.RemoveAll(marker) }); err != nil {
		a.log.Warn("cannot record that the gateway has a current policy, so it will need a control plane to restart", "error", err)
	}
	a.detour.Store(nil)
	r.isReady.Store(true)
}

// explainUnready returns what the gateway still waits for, or "".
func (a *Agent) explainUnready() string {
	r := &a.readiness
	active := a.gateway.InForce()
	mustCatchUp := a.cfg.IsPod && !r.isConfirmed
	switch {
	case mustCatchUp && r.isRefused:
		return "the control plane refuses this gateway's credential or join secret"
	case mustCatchUp && r.withheld != "":
		return "waiting for the current policy, because " + r.withheld
	case active == nil:
		return reasonNoPolicy
	case mustCatchUp && (r.isNew || a.Clock.Mono() < r.findDeadline()):
		return "waiting for the current policy"
	}
	if name := findMissingList(a.follower.InForceWithoutKeys(), active.Lists); name != "" {
		return "waiting for the caller list " + name
	}
	return ""
}

// findDeadline returns the monotonic time at which a restarted pod stops trying to catch up.
func (r *readiness) findDeadline() int64 {
	return min(r.lastHelp+int64(catchUpTime), int64(maxCatchUpTime))
}

// findMissingList returns the name of a list that a correction uses and whose current content is not held, or "".
func findMissingList(policy *order.State, held Lists) string {
	for _, list := range policy.Lists {
		if held.isCurrent(list) {
			continue
		}
		usesList := func(c *correction.Correction) bool { return slices.Contains(effect.ListNames(c), list.Name) }
		if slices.ContainsFunc(policy.Corrections, usesList) {
			return list.Name
		}
	}
	return ""
}

// offer is what a control plane has said about the policy of a gateway that is not ready.
type offer struct {
	isHeld   bool   // The gateway enforces the control plane's revision.
	isComing bool   // The control plane has a policy for the gateway, which is on its way.
	withheld string // why a new pod must not serve with that policy yet
}

// noteOffer passes a control plane's answer to the agent's goroutine. If that drops it, the next answer replaces it.
func (a *Agent) noteOffer(o offer) {
	if a.readiness.isReady.Load() {
		return
	}
	a.hand(func() {
		r := &a.readiness
		r.isRefused = false
		r.withheld = ""
		if r.isNew {
			r.withheld = o.withheld
		}
		r.isConfirmed = r.isConfirmed || o.isHeld && r.withheld == ""
		if o.isComing {
			r.lastHelp = a.Clock.Mono()
		}
	})
}
