package follow

import (
	"sync/atomic"
	"testing"
	"time"

	"andon/order"
)

func TestHeartbeat_RenewsOnlyWithAMatchingLease(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edit          func(*order.Lease)
		leased        bool
		err, requests string
	}{
		"the same revision":   {func(*order.Lease) {}, true, "", ""},
		"for another gateway": {func(l *order.Lease) { l.Gateway = "gw-2" }, false, "different heartbeat", ""},
		"a replayed lease":    {func(l *order.Lease) { l.Nonce = "earlier" }, false, "different heartbeat", ""},
		"a later revision":    {func(l *order.Lease) { l.Revision++ }, false, "", "state"},
		"an earlier revision": {func(l *order.Lease) { l.Revision-- }, false, "", "state"},
		"another history":     {func(l *order.Lease) { l.Head[0]++ }, false, "", "state"},
		"a malformed lease":   {func(l *order.Lease) { l.TTL = 0 }, false, "malformed", ""},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			r.editLease = c.edit
			r.expectError(r.sendHeartbeat(), c.err)
			expectEqual(t, "leased", r.isLeased(), c.leased)
			expectEqual(t, "requests", r.takeRequests(), c.requests)
		})
	}
}

func TestHeartbeat_NoLeaseWithoutAPolicy(t *testing.T) {
	t.Parallel()
	withRig(t, func(t *testing.T, r *rig) {
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "leased", r.isLeased(), false)
		expectEqual(t, "requests", r.takeRequests(), "state")
	})
}

func TestHeartbeat_UnusualControlPlanes(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "an unknown key", func(t *testing.T, r *rig) {
		r.signer = strangerKey
		r.expectError(r.sendHeartbeat(), "not trusted")
		expectEqual(t, "requests", r.takeRequests(), "keys")
		expectEqual(t, "trouble", r.trouble(), "")
	})
	withSyncedRig(t, "an expired temporary key", func(t *testing.T, r *rig) {
		r.signer = must(order.NewSession(controlKey, time.Now().Add(-2*time.Hour), time.Hour))
		r.expectError(r.sendHeartbeat(), "has expired")
		r.expectError(r.sendHeartbeat(), "has expired")
		expectEqual(t, "trouble", r.trouble(), ahead)
		expectEqual(t, "acks", r.takeAcks(), "refused")

		r.signer = controlKey
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "trouble", r.trouble(), "")
	})
	withSyncedRig(t, "one that has recorded a change of mode", func(t *testing.T, r *rig) {
		r.do(func() { r.a.modes.Changes = []order.ModeChange{{Boot: "b"}} })
		r.editLease = func(l *order.Lease) { l.ModeRecorded = "b" }
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "changes", len(r.a.modes.Changes), 0)
	})
	withSyncedRig(t, "one that has passed its probation", func(t *testing.T, r *rig) {
		r.a.cfg.Cluster.known.Store(&knownCluster{Term: 5})
		for range 2 {
			r.expectError(r.sendHeartbeat(), errDeposed.Error())
			r.sleep(probation / 2)
		}
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "requests", r.takeRequests(), "state")
	})
}

func TestHeartbeat_APanicMeanwhileRenewsNoLease(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "after an order overtook the heartbeat", func(t *testing.T, r *rig) {
		signed := r.issue(putStop("c-2"))
		r.editLease = func(*order.Lease) {
			r.deliver(signed)
			r.a.hand(func() { panic("a defect") })
		}
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "leased", r.isLeased(), false)
	})
}

func TestHeartbeat_Timeout(t *testing.T) {
	t.Parallel()
	const every = 20 * time.Second
	for name, c := range map[string]struct {
		term       uint64
		left, want time.Duration
	}{
		"a single control plane":           {0, 16 * time.Second, every},
		"a successor could save the lease": {1, 16 * time.Second, 8 * time.Second},
		"the last attempt":                 {1, 15 * time.Second, every},
	} {
		a := &Agent{cfg: Config{Cluster: new(Cluster)}, Clock: newClock((&jumpy{base: noon}).now, time.Time{})}
		a.cfg.Cluster.known.Store(&knownCluster{Term: c.term})
		a.Lease.renew(int64(c.left))
		expectEqual(t, name, a.chooseHeartbeatTimeout(every), c.want)
	}
}

func TestHeartbeat_Intervals(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare func(*rig)
		beats   int // in two seconds, from the fourth on
		warning string
	}{
		"all is well":       {func(*rig) {}, 1, ""},
		"during a failover": {func(r *rig) { r.gateway.failovers = []order.Failover{{}} }, 5, ""},
		"during a restoration": {func(r *rig) {
			r.issue(putStage())
			r.sync()
		}, 5, ""},
		"without an answer": {func(r *rig) { r.bus.broken[order.SubjectBeat] = true }, 10, "heartbeat to the control plane failed"},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			r.bus.answerInTurn(order.SubjectForgotten, "{}")
			c.prepare(r)
			go r.a.renew(t.Context(), r.bus)
			r.sleep(4050 * time.Millisecond)
			r.bus.takeMessages(order.SubjectBeat)
			r.sleep(2 * time.Second)
			expectEqual(t, "heartbeats", len(r.bus.takeMessages(order.SubjectBeat)), c.beats)
			expectEqual(t, "requests for the state", len(r.bus.takeMessages(order.SubjectSync)), 1)
			r.expectWarnings(c.warning)
		})
	}
}

func TestHeartbeat_RequestsTheStateUntilItHasArrived(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "although the lease matches", func(t *testing.T, r *rig) {
		r.bus.broken[order.SubjectSync] = true
		go r.a.renew(t.Context(), r.bus)
		r.sleep(retrySoon / 2)
		r.bus.takeMessages(order.SubjectSync)
		r.bus.repair(order.SubjectSync)
		r.sleep(ringLease / 2)
		expectEqual(t, "requests for the state", len(r.bus.takeMessages(order.SubjectSync)), 1)
	})
}

func TestHeartbeat_LeavesAnExternalServerWhileTheLeaseLasts(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "without an answer", func(t *testing.T, r *rig) {
		var left atomic.Int64
		r.a.cfg.Cluster.LeaveServer = func() { left.Add(1) }
		r.a.Lease.renew(r.a.Clock.Mono() + int64(ringLease))
		r.bus.broken[order.SubjectBeat] = true
		go r.a.renew(t.Context(), r.bus)
		r.sleep(ringLease / 2)
		expectEqual(t, "within half of the lease", left.Load(), 0)
		r.sleep(2 * retrySoon)
		expectEqual(t, "just after that", left.Load(), 1)
		r.sleep(ringLease/2 - 2*retrySoon)
		expectEqual(t, "at the end of the lease", left.Load(), 3)
		r.sleep(ringLease / 2)
		expectEqual(t, "soon after the lease", left.Load(), 3)
		r.sleep(ringLease)
		expectEqual(t, "much later", left.Load(), 4)
	})
}

func TestHeartbeat_SeeksAnotherLeaderAfterALease(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "without an answer", func(t *testing.T, r *rig) {
		var left atomic.Int64
		r.a.cfg.Cluster.LeaveServer = func() { left.Add(1) }
		r.a.cfg.Cluster.Seed([]order.Node{{Bus: "nats://a"}})
		r.bus.broken[order.SubjectBeat] = true
		go r.a.renew(t.Context(), r.bus)
		r.sleep(ringLease)
		expectEqual(t, "within the lease", left.Load(), 0)
		r.sleep(time.Second)
		expectEqual(t, "after the lease", left.Load(), 1)
	})
}

// Resetting the timer after a job must not lose the moment at which running requests have to end.
func TestLease_EndsRequestsEvenIfAJobComesFirst(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "a job at the end of the lease", func(t *testing.T, r *rig) {
		r.expectError(r.sendHeartbeat(), "")
		r.sleep(ringLease)
		before := r.gateway.rechecks.Load()
		r.do(func() {})
		r.sleep(time.Second)
		expectEqual(t, "rechecks", r.gateway.rechecks.Load(), before+1)
	})
}
