// Package failover decides when a gateway sends a model's requests straight to its fallback, and when they return.
// Requests take no lock here and never wait for the disk.
package failover

import (
	"sync/atomic"
	"time"

	"andon/order"
)

const (
	knownFor       = 7 * 24 * time.Hour // how long after its last success a model can count as withdrawn
	maxWithdrawals = 3
	windowSeconds  = 30
	minRequests    = 20
	firstPause     = 30 * time.Second
	longestPause   = 10 * time.Minute
	trialInterval  = 10 * time.Second
	recoveryTime   = 5 * time.Minute
)

// state is a failover. It is replaced, never changed.
type state struct {
	Cause     string    `json:"cause"`
	Since     time.Time `json:"since"`
	NextTrial time.Time `json:"next_trial"`
	Failures  int       `json:"failures,omitzero"` // failed trials, each of which doubles the pause
	Healthy   time.Time `json:"-"`                 // since when trials have succeeded; time without a process proves nothing
}

func (s *state) pause() time.Duration {
	if !s.Healthy.IsZero() {
		return trialInterval
	}
	return min(firstPause<<min(max(s.Failures, 0), 10), longestPause)
}

// Tracker follows the responses of one model at one provider.
type Tracker struct {
	set         *Set
	causes      []string              // for which the configuration lets it fail over; guarded by the set's mu
	state       atomic.Pointer[state] // nil: there is no failover
	answered    atomic.Int64          // Unix time of the last success, to within a minute
	withdrawals atomic.Int64          // in a row

	// Each slot has a second in its upper 24 bits, and that second's requests and failures in 20 bits each.
	window [windowSeconds]atomic.Uint64
}

// Cause returns the cause of the failover; "" if there is none, or if t is nil.
func (t *Tracker) Cause() string {
	if t != nil {
		if s := t.state.Load(); s != nil {
			return s.Cause
		}
	}
	return ""
}

// HasAnswered reports whether the model is known to have existed, so that its name is not a typo. t may be nil.
func (t *Tracker) HasAnswered(now time.Time) bool {
	return t != nil && (now.Sub(time.Unix(t.answered.Load(), 0)) <= knownFor || t.Cause() == order.CauseWithdrawn)
}

// TakeTrial reports whether a request is the one that tries the model during a failover.
func (t *Tracker) TakeTrial(now time.Time) bool {
	s := t.state.Load()
	if s == nil || now.Before(s.NextTrial) {
		return false
	}
	next := *s
	next.NextTrial = now.Add(s.pause())
	return t.replace(s, &next)
}

// CountSuccess notes a successful response.
func (t *Tracker) CountSuccess(now time.Time, trial bool) {
	if since := now.Unix() - t.answered.Load(); since >= 60 || since < 0 {
		t.answered.Store(now.Unix())
		t.set.markChanged()
	}
	switch s := t.state.Load(); {
	case s == nil:
		t.withdrawals.Store(0)
		if t.count(now, 0); t.isFailing(now) { // This may be the last of the required requests.
			t.begin(now, order.CauseFailing)
		}
	case !trial:
	case s.Healthy.IsZero():
		next := *s
		next.Healthy, next.NextTrial = now, now.Add(trialInterval)
		t.replace(s, &next)
	case now.Sub(s.Healthy) >= recoveryTime:
		t.clear()
	}
}

// CountFailure notes a withdrawal or a failure.
func (t *Tracker) CountFailure(now time.Time, cause string, trial bool) {
	s := t.state.Load()
	if s == nil && t.reachesThreshold(now, cause) {
		t.begin(now, cause)
	}
	for ; s != nil && trial; s = t.state.Load() {
		next := &state{Cause: s.Cause, Since: s.Since, Failures: s.Failures + 1}
		if cause == order.CauseWithdrawn {
			next.Cause = cause
		}
		if next.NextTrial = now.Add(next.pause()); t.replace(s, next) {
			return
		}
	}
}

func (t *Tracker) begin(now time.Time, cause string) {
	t.replace(nil, &state{Cause: cause, Since: now, NextTrial: now.Add(firstPause)})
}

func (t *Tracker) reachesThreshold(now time.Time, cause string) bool {
	if cause == order.CauseWithdrawn {
		return t.withdrawals.Add(1) >= maxWithdrawals
	}
	t.count(now, 1)
	return t.isFailing(now)
}

func (t *Tracker) isFailing(now time.Time) bool {
	var requests, failures uint64
	for i := range t.window {
		if slot := t.window[i].Load(); (uint64(now.Unix())-slot>>40)%(1<<24) < windowSeconds {
			requests, failures = requests+(slot>>20)%(1<<20), failures+slot%(1<<20)
		}
	}
	return requests >= minRequests && 2*failures >= requests
}

func (t *Tracker) count(now time.Time, failures uint64) {
	second := uint64(now.Unix())
	for slot := &t.window[second%windowSeconds]; ; {
		old, counts := slot.Load(), second<<40
		if old>>40 == counts>>40 {
			counts = old
		}
		if slot.CompareAndSwap(old, counts+1<<20+failures) {
			return
		}
	}
}

func (t *Tracker) replace(old, next *state) bool {
	defer t.set.markChanged()
	return t.state.CompareAndSwap(old, next)
}

func (t *Tracker) clear() {
	t.withdrawals.Store(0)
	for i := range t.window {
		t.window[i].Store(0)
	}
	if t.state.Swap(nil) != nil {
		t.set.markChanged()
	}
}
