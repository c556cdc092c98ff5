package follow

import (
	"testing"
	"testing/synctest"
	"time"

	"andon/correction"
	"andon/order"
)

const stagePatience = 3 * time.Second

// putStage returns an order in which the unproven stage "1" gives access back.
func putStage() order.Order {
	c := newStop("c-1")
	c.Returned = []correction.Clause{{Stage: "1", Scope: correction.Scope{All: true}, Unwatched: correction.Duration(stagePatience)}}
	return order.Order{Put: []correction.Correction{c.Ordered()}}
}

func (r *rig) isStageOpen() bool {
	last := r.gateway.last.Load()
	return len(last.State.Corrections[0].Returned) > 0
}

// openStage delivers an unproven stage, and confirms it with a lease.
func (r *rig) openStage() {
	r.t.Helper()
	r.deliver(r.issue(putStage()))
	expectEqual(r.t, "open without a lease", r.isStageOpen(), false)
	expectEqual(r.t, "requests", r.takeRequests(), "heartbeat")
	r.expectError(r.sendHeartbeat(), "")
	expectEqual(r.t, "open with a lease", r.isStageOpen(), true)
}

func TestStages_Close(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "when the control plane stays away", func(t *testing.T, r *rig) {
		r.openStage()
		r.sleep(stagePatience - time.Millisecond)
		expectEqual(t, "open before the time limit", r.isStageOpen(), true)
		r.sleep(time.Millisecond)
		expectEqual(t, "open at the time limit", r.isStageOpen(), false)
	})
	withSyncedRig(t, "when the control plane cannot watch", func(t *testing.T, r *rig) {
		r.openStage()
		r.editLease = func(l *order.Lease) { l.Unwatched = []string{"1"} }
		r.expectError(r.sendHeartbeat(), "")
		expectEqual(t, "open", r.isStageOpen(), false)
	})
	withSyncedRig(t, "at the second attempt", func(t *testing.T, r *rig) {
		r.openStage()
		r.gateway.setError(errScripted)
		r.sleep(stagePatience)
		r.expectWarnings("restricted the callers", "cannot open or close")
		r.gateway.setError(nil)
		r.sleep(retrySoon)
		expectEqual(t, "open", r.isStageOpen(), false)
	})
}

// sendOvertakenHeartbeat sends a heartbeat, and delivers another order before its answer arrives.
func (r *rig) sendOvertakenHeartbeat(unwatched ...string) {
	r.t.Helper()
	r.editLease = func(l *order.Lease) {
		r.deliver(r.issue(putStop("c-2")))
		l.Revision = r.state.Revision
		l.Head = r.state.Head
		l.Unwatched = unwatched
	}
	r.expectError(r.sendHeartbeat(), "")
}

func TestStages_WhenOrdersOvertakeEveryHeartbeat(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "the gateway keeps its lease", func(t *testing.T, r *rig) {
		r.openStage()
		for range 4 {
			r.sleep(ringLease / 3)
			r.sendOvertakenHeartbeat()
		}
		expectEqual(t, "leased", r.isLeased(), true)
		expectEqual(t, "requests", r.takeRequests(), "heartbeat")
	})
	withSyncedRig(t, "the stage gets no more time", func(t *testing.T, r *rig) {
		r.openStage()
		r.sleep(stagePatience - time.Millisecond)
		r.sendOvertakenHeartbeat()
		r.sleep(time.Millisecond)
		expectEqual(t, "open at the time limit", r.isStageOpen(), false)
		r.sendOvertakenHeartbeat()
		expectEqual(t, "open after another answer", r.isStageOpen(), false)
	})
	withSyncedRig(t, "the stage stays closed after a restart", func(t *testing.T, r *rig) {
		r.openStage()
		r.restart()
		r.sendOvertakenHeartbeat()
		r.sendOvertakenHeartbeat()
		expectEqual(t, "leased", r.isLeased(), true)
		expectEqual(t, "open", r.isStageOpen(), false)
	})
	withSyncedRig(t, "the control plane can close the stage", func(t *testing.T, r *rig) {
		r.openStage()
		r.sendOvertakenHeartbeat("1")
		expectEqual(t, "open", r.isStageOpen(), false)
	})
}

func TestFinish_ReportsFinalCounts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare func(*rig)
		beats   int
		failed  bool
	}{
		"of a stage":        {func(*rig) {}, 1, false},
		"without a stage":   {func(r *rig) { r.deliver(r.issue(putStop("c-1"))) }, 1, false}, // It has the hits.
		"without a bus":     {func(r *rig) { r.a.cfg.Bus = nil }, 0, false},
		"after a panic":     {func(r *rig) { r.do(func() { r.a.undone = true }) }, 0, false},
		"without an answer": {func(r *rig) { r.bus.broken[order.SubjectBeat] = true }, 1, true},
	} {
		withSyncedRig(t, name, func(t *testing.T, r *rig) {
			r.deliver(r.issue(putStage()))
			c.prepare(r)
			r.stop()
			synctest.Wait()
			r.log.takeLines()
			r.a.Finish()
			expectEqual(t, "heartbeats", len(r.bus.takeMessages(order.SubjectBeat)), c.beats)
			expectEqual(t, "a failure is logged", len(r.log.takeLines()) > 0, c.failed)
		})
	}
}
