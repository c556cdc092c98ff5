package follow

import "time"

// schedule sets the timer to the next time at which something changes without an order: a
// correction begins, a drain ends, a key expires, or the lease does. An early timer does no
// harm, so it is never set to more than a minute.
func (a *Agent) schedule() {
	next := time.Minute
	now, mono := a.Clock.Span()
	if a.recheckAt != 0 && mono >= a.recheckAt { // Another job came first, and resetting the timer would lose this change.
		a.gateway.Recheck()
	}
	sooner := func(d int64) {
		if d > 0 && d < int64(next) {
			next = time.Duration(d)
		}
	}
	if t := a.gateway.NextChange(time.Unix(0, now.Late)); !t.IsZero() {
		sooner(t.UnixNano() - now.Late)
	}
	sooner(a.Lease.until.Load() - mono)
	if !a.readiness.isReady.Load() {
		sooner(a.readiness.findDeadline() - mono)
	}
	if leased := !a.Lease.Over(mono); leased != a.leased {
		if a.leased = leased; leased {
			a.log.Info("lease renewed; the gateway is in contact with the control plane")
		} else {
			a.log.Warn("lost contact with the control plane for longer than the lease; each model now follows its on_stale setting")
		}
	}
	a.recheckAt = mono + int64(next)
	a.wake.Reset(next + time.Millisecond)
}
