package follow

import (
	"testing"

	"andon/order"
)

// On a busy machine, the answer to a heartbeat can arrive after an order that was issued later.
func TestAnOvertakenLeaseIsNoRollback(t *testing.T) {
	r, p := openSeat(t)
	l, h := &p.a.witness, &history{}
	h.grow(696, "a")
	older := &order.Lease{Checkpoint: r.checkpointLocked(h), LedgerKey: r.key}
	h.grow(4, "a")

	l.shown(older) // it waits while the order's checkpoint is cosigned
	p.a.saw(t.Context(), p, signedCheckpoint{note: r.checkpointLocked(h), key: r.key})
	p.a.saw(t.Context(), p, <-l.now)
	l.shown(older) // it was on its way then
	p.a.saw(t.Context(), p, <-l.now)
	if alarm := l.keeper.Alarm(); alarm != nil || l.size.Load() != 700 {
		t.Fatalf("%d entries are cosigned: %v", l.size.Load(), alarm)
	}

	l.shown(older) // it was asked for afterwards
	p.a.saw(t.Context(), p, <-l.now)
	if l.keeper.Alarm() == nil {
		t.Error("a rollback raises no alarm")
	}
}
