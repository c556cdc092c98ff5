package follow

import (
	"math"
	"sync/atomic"
	"time"
)

// Lease is the control plane's confirmation that this gateway is up to date. It is valid for a
// limited time, on the monotonic clock, from the moment at which the gateway asked for it: so
// it never ends later here than the control plane assumes.
type Lease struct{ until atomic.Int64 }

// renew extends the lease. It never shortens it, since answers may arrive in another order.
func (l *Lease) renew(until int64) {
	for {
		was := l.until.Load()
		if until <= was && was != math.MinInt64 || l.until.CompareAndSwap(was, until) {
			return
		}
	}
}

// end ends the lease at once.
func (l *Lease) end() { l.until.Store(math.MinInt64) }

// Over reports whether the lease has expired at a reading of Clock.Mono. Without a lease, it
// is true.
func (l *Lease) Over(mono int64) bool { return mono >= l.until.Load() }

// Left returns how long the lease is still valid at a reading of Clock.Mono; 0 if it has
// expired.
func (l *Lease) Left(mono int64) time.Duration {
	if until := l.until.Load(); until > mono {
		return time.Duration(until - mono)
	}
	return 0
}
