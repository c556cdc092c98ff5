package limit

import "time"

// Denial is why a bucket refuses a call.
type Denial struct {
	Wait  time.Duration // until the call would fit, without further calls
	Share bool          // enough is left, but other gateways may take it first: try again after Wait
	Most  time.Duration // the window, since counts can expire up to 1/63 of it late; 0: none
	Held  bool          // the call would fit without what running calls and other gateways have reserved, and might not use
	Due   bool          // an earlier call was told that it would fit by now; Wait is the rest of a step
}

// RetryAfter is the waiting time that callers are told: at most the window.
func (d Denial) RetryAfter() time.Duration {
	if d.Most > 0 {
		return min(d.Wait, d.Most)
	}
	return d.Wait
}

// And combines the denials of two buckets: when both would admit the call.
func (d Denial) And(other Denial) Denial {
	if other.Wait > d.Wait {
		d.Wait, d.Most, d.Held, d.Due = other.Wait, other.Most, other.Held, other.Due
	}
	return d
}

// retrySoon is how soon to try again if a running call has to end first: when it ends is
// unknown.
const retrySoon = time.Second

// waitLocked returns when n would fit, without further calls.
func (b *bucket) waitLocked(now, n int64) Denial {
	if b.spec.Window == 0 {
		return Denial{Wait: retrySoon, Held: true}
	}
	need := b.sum + b.othersLocked(now) + n - b.spec.Limit
	if need <= 0 {
		return Denial{Wait: shareWait}
	}
	wait := b.freeLocked(now, need)
	if wait > retrySoon && need <= b.reservedLocked() {
		return Denial{Wait: retrySoon, Held: true}
	}
	if wait > b.spec.Window && now >= b.promised {
		b.promised = now + int64(b.spec.Window)
	}
	due := b.promised != 0 && now >= b.promised && now+int64(wait) <= b.promised+b.width()+steps // the width is rounded up
	return Denial{Wait: wait, Most: b.spec.Window, Due: due}
}

// reservedLocked returns what running calls have reserved here, and what other gateways might not use of their claims.
func (b *bucket) reservedLocked() int64 {
	n := min(b.reserved, b.sum)
	for i := range b.others {
		n += b.others[i].reserved
	}
	return n
}

// freeLocked returns the time until at least need has left the window.
func (b *bucket) freeLocked(now, need int64) time.Duration {
	if b.ring != nil {
		for s := b.step - steps + 1; s <= b.step; s++ {
			if s < 0 {
				continue
			}
			need -= b.ring[s%steps]
			if need <= 0 {
				return time.Duration((s+steps)*b.width() - now)
			}
		}
	}
	if until := b.untilLocked(need); until > now {
		return min(time.Duration(until-now), b.spec.Window+b.spec.Window/steps)
	}
	return b.spec.Window
}
