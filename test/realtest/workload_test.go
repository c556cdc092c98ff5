//go:build real

package realtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/timex"
)

// A workload sends commands and callers' requests to a cluster, and remembers what the cluster has promised.
type workload struct {
	*cluster
	stop                          func()
	acknowledged, refused, served atomic.Int64

	mu       sync.Mutex
	subjects []*subject
	failures map[string]int // counts the errors of commands
}

// A subject is a user who is blocked once. Most blocks are lifted later, and some users get an API key.
type subject struct {
	user       string
	block, key string // the IDs, if the commands were acknowledged
	lifted     bool   // the lift was acknowledged
	liftSent   atomic.Bool
	enforced   [3]atomic.Bool // the machine's gateway has confirmed the block, or has refused the user
}

var lastUser atomic.Int64

func startWorkload(t testing.TB, c *cluster) *workload {
	ctx, cancel := context.WithCancel(t.Context())
	var jobs sync.WaitGroup
	w := &workload{cluster: c, failures: map[string]int{}, stop: func() { cancel(); jobs.Wait() }}
	for range 2 {
		jobs.Go(func() { w.sendCommands(ctx, t) })
	}
	for i := range c.machines {
		jobs.Go(func() { w.sendRequests(ctx, t, i) })
	}
	t.Cleanup(w.stop)
	return w
}

// sendCommands lets the running command finish when ctx ends.
func (w *workload) sendCommands(ctx context.Context, t testing.TB) {
	var open []*subject
	for n := 0; timex.Sleep(ctx, rand.N(400*time.Millisecond)) == nil; n++ {
		w.mu.Lock()
		s := &subject{user: fmt.Sprint("u-", lastUser.Add(1))}
		w.subjects = append(w.subjects, s)
		w.mu.Unlock()
		if created, err := w.blockUser(t.Context(), s.user, "200ms"); w.countResult(err) {
			s.block, open = created.ID, append(open, s)
			for i, m := range w.machines {
				if slices.ContainsFunc(created.Effect.Points, func(p api.PointEffect) bool { return p.Name == m.name && p.State == "synced" }) {
					s.enforced[i].Store(true)
				}
			}
		}
		if n%3 == 0 { // This command has no idempotency key, so a careless retry would apply it twice.
			var key api.Key
			w.countResult(w.api.Do(t.Context(), "POST", "/keys?wait=0s", nil, map[string]string{"org": "globex", "user": s.user}, &key))
			s.key = key.ID
		}
		if len(open) > 10 {
			s, open = open[0], open[1:]
			s.liftSent.Store(true)
			s.lifted = w.countResult(w.api.Do(t.Context(), "POST", "/corrections/"+s.block+"/lift?wait=0s", nil, api.Lift{Reason: "done"}, nil))
		}
	}
}

// countResult reports whether a command was acknowledged.
func (w *workload) countResult(err error) bool {
	if err == nil {
		w.acknowledged.Add(1)
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures[err.Error()]++
	return false
}

// sendRequests calls a machine's gateway, mostly as the newest subjects, whose blocks are the easiest to lose.
func (w *workload) sendRequests(ctx context.Context, t testing.TB, machine int) {
	for m := w.machines[machine]; timex.Sleep(ctx, 40*time.Millisecond) == nil; {
		s := &subject{user: "anyone"}
		w.mu.Lock()
		if age := int(rand.ExpFloat64() * 8); age < len(w.subjects) {
			s = w.subjects[len(w.subjects)-1-age]
		}
		w.mu.Unlock()
		enforced := s.enforced[machine].Load()
		switch m.callModel(w.key, s.user) {
		case http.StatusForbidden:
			w.refused.Add(1)
			s.enforced[machine].Store(true)
		case http.StatusOK:
			w.served.Add(1)
			if enforced && !s.liftSent.Load() {
				t.Errorf("At %s, %s served %s after it had enforced the block.", time.Now().Format(time.StampMilli), m.name, s.user)
			}
		}
	}
}

// verify stops the workload, and compares what was acknowledged with the control plane's state and with the gateways.
func (w *workload) verify(t testing.TB) {
	w.stop()
	w.awaitRecovery(t)
	blocks, keys, states := map[string][]string{}, map[string][]string{}, map[string]string{}
	for _, c := range fetch[api.CorrectionList](t, w.cluster, "/corrections?state=active&state=lifted").Corrections {
		blocks[c.Reason], states[c.Reason] = append(blocks[c.Reason], c.ID), c.State
		if len(slices.DeleteFunc(c.History, func(h api.Change) bool { return h.Action != "lifted" })) > 1 {
			t.Errorf("%s was lifted twice.", c.ID)
		}
	}
	for _, k := range fetch[api.KeyList](t, w.cluster, "/keys").Keys {
		keys[k.User] = append(keys[k.User], k.ID)
	}
	for _, s := range w.subjects {
		checkOnce := func(what, acknowledged string, stored []string) {
			if len(stored) > 1 || acknowledged != "" && !slices.Contains(stored, acknowledged) {
				t.Errorf("The %s of %s was acknowledged as %q, and is stored as %q.", what, s.user, acknowledged, stored)
			}
		}
		checkOnce("block", s.block, blocks[s.user])
		checkOnce("API key", s.key, keys[s.user])
		switch state := states[s.user]; {
		case s.lifted && state != "lifted", !s.liftSent.Load() && state == "lifted":
			t.Errorf("The block of %s is %q. Lift sent: %t, acknowledged: %t.", s.user, state, s.liftSent.Load(), s.lifted)
		case state == "active":
			w.awaitStatus(t, w.key, s.user, http.StatusForbidden)
		case s.liftSent.Load() && !s.lifted:
			w.awaitStatus(t, w.key, s.user, http.StatusOK)
		}
	}
	t.Logf("%d commands were acknowledged, %d requests refused and %d served. %d gateway leases expired.",
		w.acknowledged.Load(), w.refused.Load(), w.served.Load(), w.countLogged(leaseExpired))
	for text, count := range w.failures {
		t.Logf("%d commands failed: %s", count, text)
	}
	if w.acknowledged.Load() == 0 || w.refused.Load() == 0 || w.served.Load() == 0 {
		t.Error("The workload has tested nothing.")
	}
}
