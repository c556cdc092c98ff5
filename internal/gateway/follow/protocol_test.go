package follow

import (
	"strings"
	"testing"
	"time"

	"andon/order"
)

// becomeOlder makes the control plane answer as release 0.7 does, which states no protocol.
func (r *rig) becomeOlder() {
	r.editLease = func(l *order.Lease) { l.Protocol = 0 }
	r.editDescent = func(d *order.Descent) { d.Protocol = 0 }
}

func TestProtocol_NoPolicyFromAnOlderControlPlane(t *testing.T) {
	t.Parallel()
	const cause = "older release"
	withSyncedRig(t, "a gateway with a policy keeps it, until the control plane is upgraded", func(t *testing.T, r *rig) {
		r.becomeOlder()
		r.expectError(r.sendHeartbeat(), cause)
		r.deliver(r.issue(order.Order{Drop: []string{"c-1"}}))
		expectEqual(t, "fetched", r.fetch(), false)
		expectEqual(t, "corrections", r.gateway.InForce().Corrections, 1)
		expectEqual(t, "leased", r.isLeased(), false)

		r.bus.takeMessages(order.SubjectBeat)
		r.expectError(r.sendHeartbeat(), cause)
		if beat := decode[order.Beat](r.bus.takeMessages(order.SubjectBeat)[0]); !strings.Contains(beat.Error, cause) {
			t.Errorf("the heartbeat reports %q", beat.Error)
		}

		r.editLease = func(*order.Lease) {}
		r.editDescent = func(*order.Descent) {}
		r.expectError(r.sendHeartbeat(), "")
		r.sync()
		expectEqual(t, "corrections", r.gateway.InForce().Corrections, 0)
	})
	t.Run("a new pod waits, and says why", func(t *testing.T) {
		withRig(t, func(t *testing.T, r *rig) {
			r.issue(putStop("c-1"))
			r.becomeOlder()
			r.becomePod().answer(firstPlane, order.CheckInAnswer{Leads: true, Policy: r.state.Position()})
			r.sleep(2 * maxCatchUpTime)
			r.expectReady(cause)
		})
	})
	withSyncedRig(t, "a restarted pod serves with its stored policy, and takes emergency orders", func(t *testing.T, r *rig) {
		r.issue(order.Order{Drop: []string{"c-1"}})
		r.becomeOlder()
		r.becomePod().answer(firstPlane, order.CheckInAnswer{Leads: true, Policy: r.state.Position()})
		r.sleep(2 * maxCatchUpTime)
		r.expectReady("")
		_, _, err := r.a.Emergency(t.Context(), must(order.Sign(newEmergency(), emergencyKey)), time.Now())
		r.expectError(err, "")
		enforced := r.gateway.last.Load()
		expectEqual(t, "corrections", len(enforced.State.Corrections), 1)
		expectEqual(t, "emergency orders", len(enforced.Emergencies), 1)
	})
}
