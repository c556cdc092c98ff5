// Package limit counts what rate corrections limit, on one gateway and on several that share
// their counts.
//
// # On one gateway
//
// A window slides in 64 steps: the sum of the current step and the 63 before it never exceeds
// the limit, so no interval of the window's length admits more. Counts expire at most one step
// late, never early. The caller passes the time in nanoseconds, which only increases (see
// [Limiter.Now]): so a jump of the machine's clock does not free anything.
//
// Amounts that are unknown when a call begins, such as tokens, are reserved by estimate and
// settled later. A call may then have used more than was left, and the next ones wait. The
// excess over the estimate counts from when it is settled, so it also counts for calls that
// run longer than the window. If a bucket is only full because of what running calls have
// reserved, [Denial.Held] is set: there may be capacity as soon as one of them ends.
//
// Distinct values (users, applications) count from when each was last seen. Values that are
// already counted pass; a new one is refused when the limit is reached. They are stored as
// 64-bit hashes, at most about twice as many as the limit.
//
// # On several gateways
//
// Gateways that exchange messages proceed in rounds (see [Fleet]). In each round, a gateway
// may take its part of what was left after the round before, and no more. So their
// reservations together never exceed the limit as long as each receives the others' messages,
// whatever the delays; Fleet has the proof. If messages of a gateway are missing, the others
// continue with its last ones, and each stays within the limit by itself: N gateways that
// receive nothing from each other admit at most N times the limit in a window. Counts of other
// gateways are only added to a gateway's own. So a message can tighten a limit, but never
// loosen it below the gateway's own exact count. Large fleets use an aggregator instead of
// rounds: see [Node]. The control plane keeps the counts of gateways that are gone: see [Node.Adopt].
//
// A Limiter is safe for concurrent use. Only calls with the same bucket (the same correction
// and the same value of its `per`) share a lock.
package limit

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"
	"time"

	"github.com/puzpuzpuz/xsync/v4"
)

const steps = 64

// Key identifies a bucket: a correction and the value that it counts by.
type Key struct {
	Rule, Value string
	By          By
	Of          string // the org or key to which the user in Value belongs
}

// By is the kind of value in a [Key].
type By uint8

const (
	ByValue   By = iota // the value that the correction counts by; "" if nothing is known about the caller
	ByKey               // that value is unknown: the id of the caller's API key
	ByOrg               // the key is unknown as well: the caller's org
	ByOrgUser           // an end user of the org Of
	ByKeyUser           // an end user of the key Of
)

// Caller returns the bucket of a caller without the value that a limit counts by: that of its
// key, else of its org.
func Caller(rule, key, org string) Key {
	switch {
	case key != "":
		return Key{Rule: rule, Value: key, By: ByKey}
	case org != "":
		return Key{Rule: rule, Value: org, By: ByOrg}
	}
	return Key{Rule: rule}
}

// User returns the bucket of an end user. Organizations, and keys without one, assign user
// names themselves: so the same name is a different user for each.
func User(rule, user, org, key string) Key {
	switch {
	case org != "":
		return Key{rule, user, ByOrgUser, org}
	case key != "":
		return Key{rule, user, ByKeyUser, key}
	}
	return Key{Rule: rule, Value: user}
}

// Hash identifies a bucket without revealing its value, on the bus and on disk.
type Hash [16]byte

// Hash returns the bucket's name outside this gateway.
func (k Key) Hash() (h Hash) {
	text := k.Rule + "\x00" + k.Value
	if k.By != ByValue { // no rule's id begins like this
		text = string([]byte{0, byte(k.By)}) + text
	}
	if k.Of != "" {
		text += "\x00" + k.Of
	}
	sum := sha256.Sum256([]byte(text))
	copy(h[:], sum[:])
	return h
}

// Spec is the limit of a bucket. Window 0 limits what is reserved at the same time.
type Spec struct {
	Limit  int64
	Window time.Duration
}

// Limiter holds the buckets of one gateway.
type Limiter struct {
	buckets  *xsync.Map[Key, *bucket]
	hashed   *xsync.Map[Hash, *bucket] // the same buckets, and those that only other gateways or an earlier process have counted
	offset   atomic.Int64              // Now minus the monotonic time
	restored int64                     // the time at which the restored counts were stored
	turn     atomic.Pointer[turn]      // nil: no other gateway was ever known
	alive    atomic.Int64              // monotonic time of the last call of its Fleet
	dirty    atomic.Pointer[bucket]    // buckets that were changed since the last round
	waiting  chan struct{}             // receives a value when a call waits for the next round
	changed  atomic.Bool               // since the last call of Changed
	unsaved  atomic.Bool               // since the last call of TakeUnsaved
	lacking  atomic.Bool               // counts of other gateways are missing: see Fleet.Expect

	heardChanged atomic.Bool // since the last call of HeardChanged
}

// New returns an empty limiter.
func New() *Limiter {
	return &Limiter{buckets: xsync.NewMap[Key, *bucket](), hashed: xsync.NewMap[Hash, *bucket](), waiting: make(chan struct{}, 1)}
}

func (l *Limiter) change() {
	if !l.changed.Load() { // avoids writes to memory that all calls share
		l.changed.Store(true)
	}
	if !l.unsaved.Load() {
		l.unsaved.Store(true)
	}
}

// Now returns the limiter's time at monotonic time mono. It includes the time of earlier
// processes.
func (l *Limiter) Now(mono int64) int64 { return l.offset.Load() + mono }

// Grant is a reservation in a bucket. The zero value reserves nothing.
type Grant struct {
	l    *Limiter
	b    *bucket
	step int64
	n    int64 // reserved in that step
	more int64 // counted later, when it was settled
	held bool  // an estimate that is not settled yet

	value uint64 // the distinct value that it has added; 0: none
}

type bucket struct {
	mu        sync.Mutex
	key       Key // zero if only its hash is known
	hash      Hash
	spec      Spec
	step      int64 // number of the current step
	sum       int64
	ring      *[steps]int64 // nil until something is counted here
	held      int           // number of estimates that are not settled yet
	reserved  int64         // the sum of these estimates
	last      int64         // the last reservation
	promised  int64         // when a caller was told to return, which is before its step ends; 0: never
	gone      bool          // deleted from the maps: get another one
	set       *set          // distinct values; nil: none are counted
	kept      *kept         // nil: it was not restored from an earlier process
	inherited int64         // what it has taken over from earlier processes of this gateway
	unsaved   bool          // it has changed since the control plane last got it

	others       []claim // claims of other gateways
	round        uint64  // the round in which rest was last increased
	rest         int64   // what may be reserved in addition to sum before it has to be announced
	used         int64   // reserved in this round, or requested without success
	told         int64   // the last announced claim
	toldReserved int64   // the last announced reserved part of it
	listed       bool    // whether it is in Fleet.told
	said         uint64  // the last closing of the fleet that announced it
	dirty        bool
	next         *bucket // next in the limiter's dirty list

	quota
}

// bucket returns the bucket of a key.
func (l *Limiter) bucket(k Key) *bucket {
	if b, ok := l.buckets.Load(k); ok {
		return b
	}
	b, _ := l.buckets.LoadOrCompute(k, func() (*bucket, bool) { return l.at(k.Hash()), false })
	b.mu.Lock()
	b.key = k
	b.mu.Unlock()
	return b
}

// at returns the bucket of a hash.
func (l *Limiter) at(h Hash) *bucket {
	b, _ := l.hashed.LoadOrCompute(h, func() (*bucket, bool) { return &bucket{hash: h}, false })
	return b
}

// Reserve reserves n in the bucket at time now. If n does not fit it reserves nothing, and
// returns when to try again. With atMost, n is reduced to what is left: so a request larger
// than the whole limit can be admitted when the bucket is empty.
func (l *Limiter) Reserve(k Key, spec Spec, now, n int64, atMost bool) (g Grant, wait time.Duration, ok bool) {
	g, no, ok := l.Take(k, spec, now, Ask{N: n, AtMost: atMost, Last: true})
	return g, no.Wait, ok
}

// Take is Reserve with all options.
func (l *Limiter) Take(k Key, spec Spec, now int64, a Ask) (g Grant, no Denial, ok bool) {
	for {
		b := l.bucket(k)
		b.mu.Lock()
		if b.gone {
			b.mu.Unlock()
			l.buckets.Compute(k, func(have *bucket, ok bool) (*bucket, xsync.ComputeOp) { // the map may have another one by now
				if ok && have == b {
					return nil, xsync.DeleteOp
				}
				return have, xsync.CancelOp
			})
			continue
		}
		g, no, ok = b.takeLocked(l, spec, now, a)
		b.mu.Unlock()
		if no.Share {
			select {
			case l.waiting <- struct{}{}:
			default:
			}
		}
		return g, no, ok
	}
}

// shareWait is how soon a call tries again if it waits for its gateway's part.
const shareWait = 5 * time.Millisecond

func (b *bucket) takeLocked(l *Limiter, spec Spec, now int64, a Ask) (g Grant, no Denial, ok bool) {
	b.fitLocked(spec, now)
	b.advanceLocked(now)
	l.touchLocked(b) // before the turn is read: see Fleet.close
	n := a.N
	var v uint64
	if a.Each {
		if v = value(b.key.Rule, a.Value); b.seenLocked(v, now, l.turn.Load()) {
			l.change()
			return g, no, true
		}
		n = 1
	}
	if n == 0 {
		b.held++
		return Grant{l: l, b: b, step: b.step, held: true}, no, true
	}
	left := spec.Limit - b.sum - b.othersLocked(now)
	avail, wait := b.availableLocked(l, a, n, left, v, now)
	if wait {
		return g, Denial{Wait: shareWait, Share: true}, false
	}
	partial := a.AtMost && a.Least <= left // the call may reserve less than its estimate
	if partial && avail > 0 && n > avail {
		n = avail
	}
	if n > avail || a.AtMost && left <= 0 {
		if a.AtMost {
			n = a.Needs()
		}
		return g, b.waitLocked(now, n), false
	}
	b.countLocked(n)
	b.rest = max(0, b.rest-n)
	b.used += n
	b.last, b.lastAmount = now, n
	l.change()
	if a.AtMost {
		b.held++
		b.reserved += n
	}
	if a.Each {
		b.addLocked(v)
		return Grant{l: l, b: b, value: v}, no, true // it stays until it was not seen for a window
	}
	return Grant{l: l, b: b, step: b.step, n: n, held: a.AtMost}, no, true
}

// countLocked counts n in the current step.
func (b *bucket) countLocked(n int64) {
	b.sum += n
	b.unsaved = true
	if b.spec.Window > 0 {
		if b.ring == nil {
			b.ring = new([steps]int64)
		}
		b.ring[b.step%steps] += n
	}
}

// fitLocked sets the limit to enforce. If the window changes, earlier counts start again in
// the current step.
func (b *bucket) fitLocked(spec Spec, now int64) {
	was := b.spec.Window
	b.spec = spec
	if was == spec.Window {
		return
	}
	b.ring, b.step = nil, 0
	if spec.Window == 0 {
		return
	}
	b.step = now / b.width()
	if b.sum != 0 {
		b.ring = new([steps]int64)
		b.ring[b.step%steps] = b.sum
	}
	b.set.moveAll(b.step)
}

func (b *bucket) width() int64 {
	// 63 full steps make up the window; the current step is extra.
	return (int64(b.spec.Window) + steps - 2) / (steps - 1)
}

func (b *bucket) advanceLocked(now int64) {
	if b.spec.Window == 0 {
		return
	}
	to := now / b.width()
	if to <= b.step {
		return
	}
	if b.ring == nil {
		b.step = to
		return
	}
	if to-b.step >= steps {
		*b.ring = [steps]int64{}
		b.sum = 0
		b.step = to
		return
	}
	for b.step < to {
		b.step++
		i := b.step % steps
		b.sum -= b.ring[i]
		b.ring[i] = 0
	}
}

// Settle replaces the reserved amount by the used one. It may be called repeatedly, also while
// the call runs.
func (g *Grant) Settle(now, used int64) {
	if g.b == nil || used < 0 || g.value != 0 {
		return
	}
	g.b.mu.Lock()
	defer g.b.mu.Unlock()
	b, diff := g.b, used-g.n-g.more
	if g.held {
		g.held = false
		b.held--
		b.reserved -= g.n
		g.l.touchLocked(b)
	}
	if diff == 0 {
		return
	}
	g.l.change()
	g.l.touchLocked(b)
	if b.spec.Window == 0 {
		g.n += diff
		b.sum += diff
		return
	}
	b.advanceLocked(now)
	if diff > 0 {
		g.more += diff
		b.countLocked(diff)
		b.rest = max(0, b.rest-diff)
		return
	}
	back := min(-diff, g.n)
	g.n -= back
	if b.step-g.step < steps && b.ring != nil { // else it has left the window already
		back = min(back, b.ring[g.step%steps])
		b.sum -= back
		b.unsaved = true
		b.ring[g.step%steps] -= back
	}
}

// Room returns how much the call may use: what it has reserved plus what is left of the limit.
func (g *Grant) Room(now int64) int64 {
	if g.b == nil {
		return 0
	}
	g.b.mu.Lock()
	defer g.b.mu.Unlock()
	g.b.advanceLocked(now)
	return g.n + max(0, g.b.spec.Limit-g.b.sum-g.b.othersLocked(now))
}

// Keep makes the reserved amount final.
func (g *Grant) Keep(now int64) { g.Settle(now, g.n+g.more) }

// Free returns everything that was reserved.
func (g *Grant) Free(now int64) {
	if g.value != 0 {
		g.b.mu.Lock()
		g.b.dropLocked(g.value)
		g.l.touchLocked(g.b)
		g.b.mu.Unlock()
	} else {
		g.Settle(now, 0)
	}
	g.b = nil
}

// Status is the state of a limit, as callers are told it.
type Status struct {
	Limit, Remaining int64
	Reset            time.Duration // time until the whole limit is available again, without further calls
}

// Look returns the state of a limit, and when n would fit; a zero denial means now.
func (l *Limiter) Look(k Key, spec Spec, now, n int64) (s Status, no Denial) {
	s = Status{Limit: spec.Limit, Remaining: spec.Limit}
	b, ok := l.buckets.Load(k)
	if !ok {
		if b, ok = l.hashed.Load(k.Hash()); !ok {
			return s, no
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fitLocked(spec, now)
	b.advanceLocked(now)
	s.Remaining = max(0, spec.Limit-b.sum-b.othersLocked(now))
	if s.Remaining < n {
		no = b.waitLocked(now, n)
	}
	if spec.Window > 0 && b.sum > 0 {
		for s0 := b.step; s0 > b.step-steps && s0 >= 0; s0-- {
			if b.ring[s0%steps] > 0 {
				s.Reset = time.Duration((s0+steps)*b.width() - now)
				break
			}
		}
	}
	for _, c := range b.others {
		if c.n > 0 && c.until > now && spec.Window > 0 {
			s.Reset = max(s.Reset, min(time.Duration(c.until-now), spec.Window+spec.Window/steps))
		}
	}
	if spec.Window > 0 {
		s.Reset = min(s.Reset, spec.Window)
	}
	return s, no
}

// longest is how long a bucket is kept for an estimate that is never settled.
const longest = int64(24 * time.Hour)

// Sweep deletes buckets that are empty, and those whose rule is not in force.
func (l *Limiter) Sweep(now int64, inForce func(rule string) bool) {
	l.hashed.Range(func(h Hash, b *bucket) bool {
		b.mu.Lock()
		b.advanceLocked(now)
		b.set.tidy(b)
		idle := b.sum == 0 && (b.held == 0 || now-b.last > longest) && b.othersLocked(now) == 0 && b.rest == 0
		if !b.dirty && (idle && b.told == 0 || b.key.Rule != "" && !inForce(b.key.Rule) && b.spec.Window > 0) {
			b.gone = true
			l.hashed.Delete(h)
			l.buckets.Delete(b.key)
		} else if idle && b.rest == 0 && b.told != 0 {
			l.touchLocked(b) // to announce that it is free
		}
		b.mu.Unlock()
		return true
	})
}

// Len returns the number of buckets in memory.
func (l *Limiter) Len() int { return l.hashed.Size() }
