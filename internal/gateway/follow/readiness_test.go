package follow

import (
	"strings"
	"testing"
	"time"

	"andon/order"
)

// expectReady checks that the gateway waits for a reason with this phrase, or that it is ready if the phrase is empty.
func (r *rig) expectReady(phrase string) {
	r.t.Helper()
	isReady, reason := r.a.Ready()
	if isReady != (phrase == "") || !strings.Contains(reason, phrase) {
		r.t.Errorf("ready is %t with the reason %q, want the reason %q", isReady, reason, phrase)
	}
}

// blockByList returns an order with a correction that uses a list.
func blockByList(list testList) order.Order {
	o := putStop("c-list")
	o.Put[0].Scope.All = false
	o.Put[0].Scope.Lists = []string{list.ref.Name}
	o.PutLists = []order.ListRef{list.ref}
	return o
}

func TestReadiness_OfARestartedPod(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "without a control plane, it uses its stored policy", func(t *testing.T, r *rig) {
		r.becomePod()
		r.sleep(catchUpTime - time.Millisecond)
		r.expectReady("current policy")
		expectEqual(t, "waiting", r.a.IsWaiting(), false)
		r.sleep(3 * time.Millisecond)
		r.expectReady("")
		expectEqual(t, "leased", r.isLeased(), false)
	})
	withSyncedRig(t, "it first takes a newer policy", func(t *testing.T, r *rig) {
		r.issue(putStop("c-2"))
		r.becomePod().answer(firstPlane, r.describeState())
		r.sleep(catchUpTime / 2)
		r.expectReady("")
		expectEqual(t, "revision", r.gateway.InForce().Revision, 2)
	})
	withSyncedRig(t, "it keeps a policy that is newer than the control plane's", func(t *testing.T, r *rig) {
		planes := r.becomePod()
		planes.answer(firstPlane, order.CheckInAnswer{Protocol: order.Protocol, Withheld: "another gateway has a newer policy"})
		r.sleep(catchUpTime + time.Second)
		r.expectReady("")
		expectEqual(t, "sources", len(planes.copyCalls().fetchedFrom), 0)
	})
	withSyncedRig(t, "it waits longer for a leader, but not forever", func(t *testing.T, r *rig) {
		planes := r.becomePod()
		planes.change(func() { planes.isConnected = true })
		planes.answer(firstPlane, order.CheckInAnswer{Protocol: order.Protocol, Leads: true, Policy: order.Position{Revision: 2}})
		r.sleep(maxCatchUpTime - time.Second)
		r.expectReady("current policy")
		r.sleep(2 * time.Second)
		r.expectReady("")
	})
	withSyncedRig(t, "a revoked one stays out of service", func(t *testing.T, r *rig) {
		planes := r.becomePod()
		planes.change(func() { planes.refusal = ErrRefused })
		r.sleep(time.Second)
		planes.change(func() { planes.refusal = nil }) // The control plane goes down.
		r.sleep(maxCatchUpTime + time.Second)
		r.expectReady("refuses")
	})
}

func TestReadiness_OfANewPod(t *testing.T) {
	t.Parallel()
	withSyncedRig(t, "its policy from before a departure does not count, even after a crash", func(t *testing.T, r *rig) {
		r.expectError(MarkNew(r.dir), "")
		for range 2 {
			r.becomePod()
			r.sleep(maxCatchUpTime + time.Second)
			r.expectReady("current policy")
			expectEqual(t, "waiting", r.a.IsWaiting(), true)
		}
		r.becomePod().answer(firstPlane, r.describeState())
		r.sleep(2 * checkInEvery)
		r.expectReady("")
		expectEqual(t, "waiting", r.a.IsWaiting(), false)

		r.becomePod()
		r.sleep(catchUpTime + time.Second)
		r.expectReady("")
	})
	t.Run("it obeys a control plane that withholds its policy", func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			planes := r.becomePod()
			answer := r.describeState()
			answer.Withheld = "a backup was restored"
			planes.answer(firstPlane, answer)
			r.sleep(maxCatchUpTime + time.Second)
			r.expectReady("because a backup was restored")
			planes.answer(firstPlane, r.describeState())
			r.sleep(2 * checkInEvery)
			r.expectReady("")
		})
	})
	t.Run("it gives a leader's bus time, because only that brings a lease", func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			answer := r.describeState()
			answer.Leads = true
			r.becomePod().answer(firstPlane, answer)
			r.sleep(catchUpTime - time.Millisecond)
			r.expectReady("no valid policy")
			r.sleep(2 * checkInEvery)
			r.expectReady("")
		})
	})
	t.Run("it waits for its lists", func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			list := newTestList("users", "u1")
			r.issue(blockByList(list))
			planes := r.becomePod()
			planes.answer(firstPlane, r.describeState())
			r.sleep(time.Minute)
			r.expectReady("caller list banned")
			planes.change(func() { planes.list = list.answer })
			r.sleep(2 * listPause)
			r.expectReady("")
		})
	})
}

func TestReadiness_OfAGatewayWithAToken(t *testing.T) {
	t.Parallel()
	list := newTestList("users", "u1")
	t.Run("it waits for the lists that its corrections use", func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			r.issue(blockByList(list))
			r.sync()
			r.expectReady("caller list banned")
			r.bus.answers[order.SubjectList] = list.answer
			go r.a.fetchLists(t.Context(), r.bus)
			r.sleep(listPause)
			r.expectReady("")
		})
	})
	t.Run("it needs no unused list, and stays ready when a correction begins to use it", func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			r.issue(order.Order{PutLists: []order.ListRef{list.ref}})
			r.sync()
			r.expectReady("")
			r.deliver(r.issue(blockByList(list)))
			expectEqual(t, "revision", r.gateway.InForce().Revision, 2)
			r.expectReady("")
		})
	})
}
