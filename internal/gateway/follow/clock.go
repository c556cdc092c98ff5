package follow

import (
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/order"
)

// Clock tells the time such that a jump of the machine's clock cannot loosen a correction.
//
// It runs on the monotonic clock. It is set at start, and again by the control plane's time in
// each signed lease. While the lease is valid, the control plane's time counts alone if the
// machine's agrees with it; otherwise both count. Without a valid lease, the machine's wall
// clock counts as well. A correction begins when the latest of the counting times reaches its
// start, and ends when the earliest reaches its end.
type Clock struct {
	now   func() time.Time // carries a monotonic reading
	base  time.Time        // its reading at start
	early int64            // wall time at start, Unix ns
	late  int64            // not before the last stored order was issued

	control atomic.Int64 // the control plane's time minus the monotonic time; 0: none received
	fresh   atomic.Int64 // monotonic time until which control may count alone
}

// agree is the largest difference between the machine and the control plane at which only the
// latter counts. A slow answer explains less than that.
const agree = 2 * time.Second

func newClock(now func() time.Time, notBefore time.Time) *Clock {
	c := &Clock{now: now, base: now()}
	c.early = c.base.UnixNano()
	c.late = max(c.early, notBefore.UnixNano())
	if notBefore.IsZero() {
		c.late = c.early
	}
	return c
}

// Now returns this machine's time, with a monotonic reading.
func (c *Clock) Now() time.Time { return c.now() }

// NowWithoutJumpsBack returns this machine's time as if its clock had not gone back since the start. The control plane
// compares it with its own clock after that has gone back, and the two may be on the same machine.
func (c *Clock) NowWithoutJumpsBack() time.Time {
	now := c.now()
	return time.Unix(0, max(now.UnixNano(), c.early+int64(now.Sub(c.base)))).UTC()
}

// Mono returns the monotonic time since start, in nanoseconds.
func (c *Clock) Mono() int64 { return int64(c.now().Sub(c.base)) }

// Heard sets the control plane's time: at was sent at the monotonic time mono, and counts
// alone until the monotonic time until, which is the end of the lease.
func (c *Clock) Heard(at time.Time, mono, until int64) {
	c.control.Store(at.UnixNano() - mono)
	c.fresh.Store(until)
}

// Control returns the control plane's time at a monotonic time, in Unix nanoseconds. It is
// only reliable if ok is true: then the lease is valid.
func (c *Clock) Control(mono int64) (at int64, ok bool) {
	off := c.control.Load()
	return off + mono, off != 0 && mono < c.fresh.Load()
}

// MeasureDifference returns how far this machine's clock is ahead of the control plane's. It returns 0 if that is
// unknown, or within order.MaxClockDifference.
func (c *Clock) MeasureDifference() time.Duration {
	now := c.now()
	control, isKnown := c.Control(int64(now.Sub(c.base)))
	ahead := time.Duration(now.UnixNano() - control)
	if !isKnown || ahead.Abs() <= order.MaxClockDifference {
		return 0
	}
	return ahead.Round(10 * time.Second) // The text of a notice should not change with each heartbeat.
}

// Span returns the interval that contains the true time, and the monotonic time.
func (c *Clock) Span() (now correction.Span, mono int64) {
	t := c.now()
	mono = int64(t.Sub(c.base))
	early, late := c.early+mono, c.late+mono
	if off := c.control.Load(); off != 0 {
		ctl := off + mono
		if mono < c.fresh.Load() && abs(ctl-early) < int64(agree) && abs(ctl-late) < int64(agree) {
			return correction.Span{Early: ctl, Late: ctl}, mono
		}
		early, late = min(early, ctl), max(late, ctl)
	}
	if mono >= c.fresh.Load() {
		wall := t.UnixNano()
		early, late = min(early, wall), max(late, wall)
	}
	return correction.Span{Early: early, Late: late}, mono
}

func abs(n int64) int64 { return max(n, -n) }
