// Package failover decides when a gateway sends a model's requests straight to its fallback, and when they return.
// Requests take no lock here and never wait for the disk.
//
// One caller's failures never move another caller. A failover begins with the narrowest scope that explains its
// failures: one end user, one shape of request from one caller, one caller, one organization, or everyone. Requests from outside
// the scope still go to the model, and the scope widens only if they fail too.
package failover

import (
	"slices"
	"sync/atomic"
	"time"

	"andon/order"
)

const (
	knownFor       = 7 * 24 * time.Hour // how long after its last success a model can count as withdrawn
	maxWithdrawals = 3
	windowSeconds  = 30
	minRequests    = 20
	widenAfter     = 3 // failures in a row from outside a failover's scope
	firstPause     = 30 * time.Second
	longestPause   = 10 * time.Minute
	trialInterval  = 10 * time.Second
	disputeTime    = 10 * time.Minute // how long after its last success a model counts as serving other callers
	recoveryTime   = 5 * time.Minute
)

// state is a failover. It is replaced, never changed.
type state struct {
	Cause     string    `json:"cause"`
	Since     time.Time `json:"since"`
	NextTrial time.Time `json:"next_trial"`
	Failures  int       `json:"failures,omitzero"` // failed trials, each of which doubles the pause
	Healthy   time.Time `json:"-"`                 // since when trials have succeeded; time without a process proves nothing

	Scope scope `json:"scope,omitempty"` // the requests that skip the model
	// Disputed means that the model serves requests from outside the scope. Such a failover is not reported.
	Disputed bool `json:"disputed,omitzero"`

	// The member of the scope whose trial has failed last must not keep the others on the fallback. So its further
	// failures neither delay their trials nor undo their successes.
	blamed        uint64
	othersTrial   time.Time
	othersHealthy bool
	othersAreDue  bool // The blamed member has already doubled the pause, and the others' trial is still to come.
}

func (s *state) pause() time.Duration {
	if !s.Healthy.IsZero() {
		return trialInterval
	}
	return min(firstPause<<min(max(s.Failures, 0), 10), longestPause)
}

func (s *state) isBlamed(source Source) bool {
	return s.blamed != 0 && s.Scope.findMember(source) == s.blamed
}

// Tracker follows the responses of one model at one provider.
type Tracker struct {
	set         *Set
	causes      []string              // for which the configuration lets it fail over; guarded by the set's mu
	state       atomic.Pointer[state] // nil: there is no failover
	answered    atomic.Int64          // Unix time of the last success, to within a minute
	withdrawals atomic.Int64          // in a row
	streak      atomic.Int64          // failures in a row
	misses      atomic.Int64          // requests in a row that have waited long at the fallback
	served      [2]atomic.Uint64      // the organization and the caller of the last success
	recent      recentFailures
	callers     activeCallers
	forms       formSet
	servedOrgs  formSet                                     // each together with the route
	responses   atomic.Pointer[map[string]*latestResponses] // by route; a stored map is never changed

	// Each slot has a second in its upper 24 bits, and that second's requests and failures in 20 bits each.
	// During a failover, only requests from outside its scope count.
	window [windowSeconds]atomic.Uint64
}

// Cause returns the cause of the failover, whatever its scope; "" if there is none, or if t is nil.
func (t *Tracker) Cause() string {
	if t != nil {
		if s := t.state.Load(); s != nil {
			return s.Cause
		}
	}
	return ""
}

// MayCover reports whether a failover sends a request straight to the fallback. If the source has no shape, it reports
// whether that is so for some shape.
func (t *Tracker) MayCover(source Source) bool {
	s := t.state.Load()
	return s != nil && s.Scope.mayContain(source)
}

// CoversEveryone reports whether a failover sends the requests of all callers to the fallback, or of the only ones that use the model.
func (t *Tracker) CoversEveryone() bool {
	s := t.state.Load()
	return s != nil && !s.Disputed
}

// IsWithdrawn reports whether the model is taken for withdrawn, and no response has contradicted that.
func (t *Tracker) IsWithdrawn() bool {
	s := t.state.Load()
	return s != nil && s.Cause == order.CauseWithdrawn && !s.Disputed
}

// HasAnswered reports whether the model is known to have existed, so that its name is not a typo. t may be nil.
func (t *Tracker) HasAnswered(now time.Time) bool {
	return t != nil && (now.Sub(time.Unix(t.answered.Load(), 0)) <= knownFor || t.Cause() == order.CauseWithdrawn)
}

// NoteAnswer notes that the model exists, and accepts requests of this form.
func (t *Tracker) NoteAnswer(now time.Time, form uint64) {
	t.forms.add(form)
	if since := now.Unix() - t.answered.Load(); since >= 60 || since < 0 {
		t.answered.Store(now.Unix())
		t.set.markChanged()
	}
}

// MayHaveAccepted reports false if the model has answered this process, but never a request of this form.
func (t *Tracker) MayHaveAccepted(form uint64) bool { return t.forms.mayContain(form) }

// TakeTrial reports whether a request that the failover covers is the one that tries the model.
func (t *Tracker) TakeTrial(now time.Time, source Source) bool {
	s := t.state.Load()
	if s == nil {
		return false
	}
	due := s.NextTrial
	if s.blamed != 0 && !s.isBlamed(source) {
		due = s.othersTrial
	}
	if now.Before(due) {
		return false
	}
	next := *s
	next.NextTrial = now.Add(s.pause())
	if !s.isBlamed(source) {
		next.othersTrial = next.NextTrial
	}
	return t.replace(s, &next)
}

// CountSuccess notes a response that has ended without an error.
func (t *Tracker) CountSuccess(now time.Time, source Source, trial bool) {
	s := t.state.Load()
	if s != nil && s.Scope.mayContain(source) {
		if trial {
			t.passTrial(now, s, source)
		}
		return
	}
	t.withdrawals.Store(0)
	t.streak.Store(0)
	t.served[0].Store(source[0])
	t.served[1].Store(source[1])
	t.count(now, 0)
	switch {
	case s != nil && slices.Equal(s.Scope, nobody):
		t.clear()
	case t.isFailing(now): // This may be the last of the required requests.
		t.widen(now, s, order.CauseFailing, len(t.recent.sources))
	case s != nil && !s.Disputed:
		next := *s
		next.Disputed = true
		t.replace(s, &next)
	}
}

func (t *Tracker) passTrial(now time.Time, s *state, source Source) {
	if !s.Healthy.IsZero() && now.Sub(s.Healthy) >= recoveryTime {
		t.clear()
		return
	}
	next := *s
	next.othersHealthy = s.othersHealthy || !s.isBlamed(source)
	if s.Healthy.IsZero() {
		next.Healthy = now
		next.NextTrial = now.Add(trialInterval)
		next.othersTrial = next.NextTrial
	}
	t.replace(s, &next)
}

// CountFailure notes a withdrawal or a failure.
func (t *Tracker) CountFailure(now time.Time, source Source, cause string, trial bool) {
	s := t.state.Load()
	if s != nil && s.Scope.contains(source) {
		servesOthers := now.Sub(time.Unix(t.answered.Load(), 0)) < disputeTime
		for trial && s != nil && !t.replace(s, s.afterFailedTrial(now, source, cause, servesOthers)) {
			s = t.state.Load()
		}
		return
	}
	t.recent.add(source)
	streak := int(t.streak.Add(1))
	suspected := s != nil && !s.Disputed
	if cause == order.CauseWithdrawn {
		if t.withdrawals.Add(1) >= maxWithdrawals {
			t.widen(now, s, cause, maxWithdrawals)
		} else if suspected && s.Cause == cause {
			t.widen(now, s, cause, 1)
		}
		return
	}
	t.count(now, 1)
	if t.isFailing(now) || s != nil && streak >= len(t.recent.sources) {
		t.widen(now, s, cause, len(t.recent.sources))
	} else if suspected && streak >= widenAfter {
		t.widen(now, s, cause, widenAfter)
	}
}

func (s *state) afterFailedTrial(now time.Time, source Source, cause string, servesOthers bool) *state {
	if s.isBlamed(source) && s.othersHealthy {
		next := *s
		next.NextTrial = now.Add(firstPause)
		return &next
	}
	next := &state{Cause: s.Cause, Since: s.Since, Failures: s.Failures + 1, Scope: s.Scope, Disputed: s.Disputed && servesOthers}
	if cause == order.CauseWithdrawn {
		next.Cause = cause
	}
	if s.othersAreDue && !s.isBlamed(source) {
		next.Failures = s.Failures
	}
	next.NextTrial = now.Add(next.pause())
	next.blamed = s.Scope.findMember(source)
	next.othersTrial = next.NextTrial
	if s.isBlamed(source) {
		next.othersTrial = s.othersTrial
		next.othersAreDue = true
	}
	return next
}

// widen begins a failover for the sources of the last count failures, or adds them to the failover s.
func (t *Tracker) widen(now time.Time, s *state, cause string, count int) {
	quorum := count/2 + 1 // Other callers' occasional errors must not make one caller's errors look like everyone's.
	if cause == order.CauseWithdrawn {
		quorum = count
	}
	next := &state{Cause: cause, Since: now, NextTrial: now.Add(firstPause), Scope: t.recent.findScope(count, quorum)}
	if s != nil && !s.Disputed {
		next.Since = s.Since
		next.Scope = s.Scope.join(next.Scope)
	}
	if int(t.streak.Load()) < count { // A request has succeeded among these failures.
		callers := next.Scope[:min(len(next.Scope), len(t.served))]
		next.Disputed = len(next.Scope) > len(callers) || !callers.contains(Source{t.served[0].Load(), t.served[1].Load()})
	}
	if t.replace(s, next) {
		t.resetCounts()
	}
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

func (t *Tracker) resetCounts() {
	t.withdrawals.Store(0)
	t.streak.Store(0)
	for i := range t.window {
		t.window[i].Store(0)
	}
}

// ForgetFailures ends a failover of a failing model, because its cause was removed. A withdrawn model stays withdrawn.
func (t *Tracker) ForgetFailures() {
	if t.Cause() != order.CauseWithdrawn {
		t.clear()
	}
}

func (t *Tracker) clear() {
	t.resetCounts()
	t.misses.Store(0)
	if t.state.Swap(nil) != nil {
		t.set.markChanged()
	}
}
