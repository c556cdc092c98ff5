package limit

import "slices"

// source is where the quota of a gateway comes from.
type source uint8

const (
	fromRounds     source = iota // its part of each round of a Fleet
	fromAggregator               // grants
	fromRation                   // the aggregator does not answer: 1/N of what was left
	fromOwnCount                 // it has not answered for rationFor: all that was left
)

// quota is the state of a bucket in a fleet with an aggregator. Times are those of [Limiter.Now].
type quota struct {
	need       int64 // what requests wait for
	demand     int64 // what they have asked for since demandFrom
	demandFrom int64
	expires    int64 // when the bucket's rest may no longer be used
	current    int64 // until when the last answer is recent enough to refuse requests
	reported   int64
	lastAmount int64 // of the last request; a single request is no reason to ask for more in advance
	ration     int64 // the count from which requests are refused while the aggregator does not answer
	queued     bool  // it is in member.queue
	unknown    bool  // the aggregator may lack its claim

	asked   []uint64        // distinct values that requests wait for
	answers map[uint64]bool // whether the aggregator has admitted them
}

// availableLocked returns how much a request may reserve, or that it has to wait for its gateway's
// part. It needs n, or the distinct value v. left is what the known counts leave of the limit.
func (b *bucket) availableLocked(l *Limiter, a Ask, n, left int64, v uint64, now int64) (avail int64, wait bool) {
	t := l.turn.Load()
	fits := left > 0 && (n <= left || a.AtMost && a.Least <= left)
	switch {
	case t == nil, t.source == fromOwnCount, t.source == fromRounds && t.n == 1 && !l.lacking.Load():
		return left, false
	case t.source == fromRation:
		if b.round != t.serial {
			b.round, b.ration = t.serial, b.sum+max(1, left/int64(t.n))
		}
		return left, fits && b.sum >= b.ration
	case t.source == fromAggregator && a.Each:
		return b.askValueLocked(v, now)
	case t.source == fromAggregator:
		if now >= b.expires {
			b.rest = 0
		}
		avail = min(left, b.rest)
		outdated := now >= b.current && avail < n && b.sum < b.spec.Limit
		if wait = outdated || fits && avail < min(n, left); wait {
			b.addDemandLocked(n, now)
		}
		return avail, wait && !(a.Last && a.AtMost && avail > 0)
	}
	paused := now-l.offset.Load()-l.alive.Load() > int64(stood) // the others have continued without it
	if !paused && !l.lacking.Load() {
		b.openLocked(t, left)
		avail = min(left, b.rest)
	}
	if wait = fits && avail < a.findEnough(n, left) && !(a.Last && a.AtMost && avail > 0); wait {
		b.used = max(b.used, min(n, left)) // so that the part grows over the rounds
	}
	return avail, wait
}

// addDemandLocked notes that a request waits for n. Each one asks once in every shareWait, so the sum
// over that time is what all of them need.
func (b *bucket) addDemandLocked(n, now int64) {
	if now-b.demandFrom >= int64(shareWait) {
		b.demand, b.demandFrom = 0, now
	}
	b.demand = min(b.demand+min(n, maxAmount), maxAmount)
	b.need = max(b.need, b.demand)
}

// askValueLocked is availableLocked for a distinct value that this gateway does not count yet.
func (b *bucket) askValueLocked(v uint64, now int64) (avail int64, wait bool) {
	if now >= b.expires {
		b.answers = nil
	}
	admitted, answered := b.answers[v]
	if admitted {
		return b.spec.Limit - b.sum, false
	}
	if !answered && len(b.asked) < wordCounts && !slices.Contains(b.asked, v) {
		b.asked = append(b.asked, v)
	}
	return 0, !answered
}

// reportLocked returns what the aggregator has to learn about the bucket; false if there is nothing.
func (b *bucket) reportLocked(now int64) (e entry, ok bool) {
	if b.advanceLocked(now); now >= b.expires {
		b.rest = 0
	}
	bound := func(n int64) int64 { return min(max(0, n), maxAmount) }
	e = entry{Hash: b.hash, N: bound(b.sum + b.rest), Reserved: bound(b.findUnusedLocked()), Window: int64(b.spec.Window),
		Limit: bound(b.spec.Limit), Need: bound(b.need - b.rest), Restored: b.inherited > 0, Asked: b.asked}
	if b.set != nil {
		e.Values = cut(&b.set.tell, wordValues)
	} else if b.need > 0 || now-b.reported < 2*int64(Pace) && b.used > b.lastAmount {
		e.Extra = bound(2*b.used - b.rest)
	}
	isRunning := e.N > 0 && e.Window == 0 || e.Reserved > 0 // The aggregator believes this only for a while.
	renew := b.unknown && e.N+e.Limit > 0 || isRunning && now-b.reported > lifetime(0)/3
	if !renew && e.N == b.told && e.Reserved == b.toldReserved && b.need+e.Extra == 0 && len(e.Values)+len(e.Asked) == 0 && !b.uncoveredLocked() {
		return e, false
	}
	b.told, b.toldReserved, b.reported = e.N, e.Reserved, now
	b.used, b.need, b.asked, b.unknown = 0, 0, nil, false
	return e, true
}

// uncoveredLocked reports whether something was counted so long after the last report that the claim
// would expire before it.
func (b *bucket) uncoveredLocked() bool { return b.last > b.reported+quotaLasts }

// takeGrantLocked applies the aggregator's answer.
func (b *bucket) takeGrantLocked(e entry, now int64) {
	b.others = b.others[:0]
	if e.N > 0 {
		b.others = append(b.others, claim{n: e.N, reserved: e.Reserved, window: b.spec.Window, until: now + lifetime(int64(b.spec.Window))})
	}
	if b.current = now + int64(Pace); e.Need > 0 {
		b.need, b.demand = 0, 0 // requests that still lack quota ask again
		b.rest, b.told, b.expires = b.rest+e.Need, b.told+e.Need, b.reported+quotaLasts
		b.toldReserved += e.Need
	}
	if len(e.Values)+len(e.Asked) > 0 && (b.answers == nil || now >= b.expires) {
		b.answers, b.expires = map[uint64]bool{}, b.reported+quotaLasts
	}
	for _, v := range e.Values {
		b.answers[v] = true
	}
	for _, v := range e.Asked {
		b.answers[v] = false
	}
}
