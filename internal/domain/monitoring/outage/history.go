// Package outage decides from the signals of all gateways whether a model is failing, was withdrawn, or has recovered.
//
// Failures arrive at once, but a gateway reports its successes up to ten seconds later, dated by the first of them.
// The rules therefore count successes from ten seconds earlier than failures, so that they never overstate the share
// of failures, and never overlook that another caller was served. The printed figures need no such margin, because a
// gateway reports the successes before and after a failure separately.
package outage

import (
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// Window is how long a History remembers requests.
const Window = 10 * time.Minute

// ReportPeriod is how much earlier than a success its report can be dated: the period of traffic.calls, and one slot.
const ReportPeriod = 11 * time.Second

// MinSuccesses is how many successes in a row show a recovery.
const MinSuccesses = 10

// MinRequests is the least number of requests that can show an outage.
const MinRequests = 20

const (
	minWithdrawals = 3  // in a row
	minOwnFailures = 10 // before another caller's success shows that they are one caller's own

	quietRecovery  = 5 * time.Minute // without failures, after which one success is enough
	recoveryWindow = time.Minute     // in which a busy model may still fail one request in ten
)

// distinct tells no value, one value and several values apart.
type distinct struct {
	first   string
	isSet   bool
	several bool
}

func (d *distinct) add(value string) { d.merge(distinct{first: value, isSet: true}) }

func (d *distinct) merge(other distinct) {
	switch {
	case !d.isSet:
		*d = other
	case other.isSet:
		d.several = d.several || other.several || other.first != d.first
	}
}

// mergeErrors is merge for kinds of error. Gateways blame their key for a 403 only after other callers have failed too,
// so a forbidden key begins as one kind and goes on as another.
func (d *distinct) mergeErrors(other distinct) {
	if d.first == "403" && other.first == "key_refused" || d.first == "key_refused" && other.first == "403" {
		d.first, other.first = "key_refused", "key_refused"
	}
	d.merge(other)
}

// tally adds up the requests of a slot, or of several.
type tally struct {
	served    int64
	failed    int64 // attempts, including those that a fallback repeated
	withdrawn int64 // the part of failed
	silent    int64 // the part of failed with Failure.IsSilent

	errors        distinct
	servedCallers distinct
	failedCallers distinct
}

func (t *tally) merge(other *tally) {
	t.served += other.served
	t.failed += other.failed
	t.withdrawn += other.withdrawn
	t.silent += other.silent
	t.errors.mergeErrors(other.errors)
	t.servedCallers.merge(other.servedCallers)
	t.failedCallers.merge(other.failedCallers)
}

// slot has the requests of one second.
type slot struct {
	start time.Time
	tally

	failedAsFallback map[string]int64 // the part of failed that has a FallbackFor, by that model
}

// History has the recent requests of one model. The zero value is empty.
type History struct {
	slots       []slot // oldest first
	lastFailure time.Time
	servedSince int64 // successes after lastFailure
	lastRequest time.Time
	lastSuccess time.Time // see NoteLastSuccess
}

// Failure is a number of requests that failed in the same way.
type Failure struct {
	At        time.Time
	Count     int64
	Caller    string
	Error     string // the cause in the signal, such as "503" or "unreachable", or ErrorNoCredit
	Withdrawn bool

	FallbackFor string // the failing model from which the requests have moved to this one, if any

	// NoticedAfter is how long after At it became a failure. A request that was left waiting is dated by when it was
	// sent, so that it is compared with the requests that were sent beside it.
	NoticedAfter time.Duration

	// IsSilent means that no signal upstream.failing reports it, because it is a stall, an empty response or a rejection.
	IsSilent bool
}

func (h *History) findSlot(at time.Time) *slot {
	h.lastRequest = timex.Later(h.lastRequest, at)
	start := at.Truncate(time.Second)
	i, found := slices.BinarySearchFunc(h.slots, start, func(s slot, start time.Time) int { return s.start.Compare(start) })
	if !found {
		h.slots = slices.Insert(h.slots, i, slot{start: start})
	}
	return &h.slots[i]
}

// AddFailure counts attempts that the provider failed.
func (h *History) AddFailure(f Failure) {
	s := h.findSlot(f.At)
	s.failed += f.Count
	if f.IsSilent {
		s.silent += f.Count
	}
	if f.Withdrawn {
		s.withdrawn += f.Count
	} else if f.FallbackFor != "" && f.Error != ErrorNoCredit { // No prompt causes a withdrawal or an empty balance.
		if s.failedAsFallback == nil {
			s.failedAsFallback = map[string]int64{}
		}
		s.failedAsFallback[f.FallbackFor] += f.Count
	}
	s.errors.mergeErrors(distinct{first: f.Error, isSet: true})
	s.failedCallers.add(f.Caller)
	noticed := f.At.Add(f.NoticedAfter)
	if !noticed.Before(h.lastFailure) {
		h.lastFailure = noticed
		h.servedSince = sum(h.between(noticed.Add(time.Second), h.lastRequest)).served // A failure can be reported late.
	}
}

// AddServed counts requests that the model served.
func (h *History) AddServed(at time.Time, caller string, count int64) {
	s := h.findSlot(at)
	s.served += count
	s.servedCallers.add(caller)
	if at.After(h.lastFailure) {
		h.servedSince += count
	}
}

// NoteLastSuccess notes when the last request of a report was served.
func (h *History) NoteLastSuccess(at time.Time) { h.lastSuccess = timex.Later(h.lastSuccess, at) }

// Forget drops what is older than Window, and what lies in the future because the clock was set back.
func (h *History) Forget(now time.Time) {
	h.slots = slices.DeleteFunc(h.slots, func(s slot) bool { return now.Sub(s.start) > Window || s.start.After(now) })
	h.lastFailure = timex.Earlier(h.lastFailure, now)
	h.lastRequest = timex.Earlier(h.lastRequest, now)
	h.lastSuccess = timex.Earlier(h.lastSuccess, now)
}

// LastRequest returns when the model last served or failed a request. It is zero if that is unknown.
func (h *History) LastRequest() time.Time { return h.lastRequest }

// LastFailure returns when the model last failed a request. It is zero if that is unknown.
func (h *History) LastFailure() time.Time { return h.lastFailure }

// Clone returns a copy to which failures without a FallbackFor can be added.
func (h *History) Clone() *History {
	clone := *h
	clone.slots = slices.Clone(h.slots)
	return &clone
}

// CountLatest counts a model's latest requests in a period: those of the two report periods before its last one. It
// leaves out one caller's failures while another caller is served.
func (h *History) CountLatest(from, until time.Time) (served, failed int64) {
	slots := h.between(timex.Later(from, h.lastRequest.Add(-2*ReportPeriod)), until)
	total := sum(slots)
	first := slices.IndexFunc(slots, func(s slot) bool { return s.failed > 0 })
	if first < 0 || h.servedSince >= MinSuccesses {
		return total.served, 0
	}
	sinceFailure := sum(slots[first:])
	everyone := total.failedCallers
	everyone.merge(sinceFailure.servedCallers)
	switch {
	case !total.failedCallers.several && everyone.several:
		return total.served, 0
	case until.Sub(slots[first].start) > ReportPeriod: // Any successes that followed the failure are known by now.
		return sinceFailure.served, total.failed
	}
	return total.served, total.failed
}

// between returns the slots that overlap a period.
func (h *History) between(from, until time.Time) []slot {
	from = from.Truncate(time.Second)
	compare := func(s slot, at time.Time) int { return s.start.Compare(at) }
	first, _ := slices.BinarySearchFunc(h.slots, from, compare)
	end, _ := slices.BinarySearchFunc(h.slots, until.Add(time.Nanosecond), compare)
	return h.slots[first:max(first, end)]
}

func sum(slots []slot) (total tally) {
	for i := range slots {
		total.merge(&slots[i].tally)
	}
	return total
}

// The values of Figures.Mode.
const (
	ModeStreamed   = "streamed"
	ModeUnstreamed = "unstreamed"
)

// Figures say how a model has failed in a period.
type Figures struct {
	From     time.Time `json:"from"`
	Cause    string    `json:"cause"`           // order.CauseFailing or order.CauseWithdrawn
	Error    string    `json:"error,omitempty"` // as in Failure; empty if the errors differ
	Failed   int64     `json:"failed"`
	Requests int64     `json:"requests"`
	Retried  bool      `json:"retried,omitzero"` // only in entries of earlier releases

	// These describe an error that nearly all requests got.
	Code   string `json:"code,omitempty"`
	Option string `json:"option,omitempty"`

	// These are set if only some of the model's requests are affected. The counts are then those of such requests.
	Route string `json:"route,omitempty"` // as in outcomes.Route.API
	Mode  string `json:"mode,omitempty"`  // ModeStreamed or ModeUnstreamed

	// IsOneCallersRejection says that the provider rejects the model's only caller, whose own requests may have changed.
	IsOneCallersRejection bool `json:"one_caller,omitzero"`

	IsSilent bool `json:"silent,omitzero"` // most of the failures sent no signal that a trigger could count
}

// Measure returns the figures from the first failure in a period. Failed is 0 if there was none.
func (h *History) Measure(from, until time.Time) Figures {
	slots := h.between(from, until)
	first := slices.IndexFunc(slots, func(s slot) bool { return s.failed > 0 })
	if first < 0 {
		return Figures{}
	}
	total := sum(slots[first:])
	f := Figures{
		From:     slots[first].start.UTC(),
		Cause:    order.CauseFailing,
		Failed:   total.failed,
		Requests: total.failed + total.served,
		IsSilent: 2*total.silent > total.failed,
	}
	if 2*total.withdrawn > total.failed {
		f.Cause = order.CauseWithdrawn
	}
	if !total.errors.several {
		f.Error = total.errors.first
	}
	return f
}

// FindStart returns when a model began to fail, judged by its requests in a period. All gateways must have reported
// everything up to until. hasFailedOver says that a gateway already skips the model, so that few failures will follow.
func (h *History) FindStart(from, until time.Time, hasFailedOver bool) (start time.Time, isFailing bool) {
	if h.lastFailure.Before(from) || h.hasServedSinceLastFailure(until) {
		return time.Time{}, false
	}
	if h.hasFailedForOneCallerOnly(from, until) {
		return time.Time{}, false
	}
	var total tally
	var lateWithdrawals int64 // after the last success, and so long ago that a later success would be known
	for _, s := range slices.Backward(h.between(from, until)) {
		if total.served == 0 && until.Sub(s.start) > ReportPeriod {
			lateWithdrawals += s.withdrawn
		}
		isAfterLastSuccess := total.served == 0
		total.merge(&s.tally)
		if s.failed == 0 {
			continue
		}
		earlier := sum(h.between(s.start.Add(-ReportPeriod), s.start.Add(-time.Second)))
		if total.mayBeOneCallersFault(earlier.servedCallers, until.Sub(s.start)) {
			continue
		}
		served := total.served + earlier.served
		failsHalf := total.failed >= served && total.failed+max(0, served-h.servedSince) >= MinRequests // A success never opens a case.
		isWithdrawn := isAfterLastSuccess && lateWithdrawals >= minWithdrawals
		if failsHalf || isWithdrawn || hasFailedOver && isAfterLastSuccess {
			start = s.start
			isFailing = true
		}
	}
	return start, isFailing
}

// mayBeOneCallersFault reports whether only one caller's requests have failed, while the model has served another
// caller or may still turn out to have done so. servedEarlier has the callers of the reports that reach into t.
func (t *tally) mayBeOneCallersFault(servedEarlier distinct, period time.Duration) bool {
	if t.failedCallers.several {
		return false
	}
	everyone := t.failedCallers
	everyone.merge(t.servedCallers)
	everyone.merge(servedEarlier)
	return everyone.several || period <= ReportPeriod
}

// hasFailedForOneCallerOnly reports whether all failures of a period are one caller's, and the model has served another
// caller after many of them. Later failures of that caller then prove nothing, even while nobody else uses the model.
func (h *History) hasFailedForOneCallerOnly(from, until time.Time) bool {
	var total tally
	hasServedAnother := false
	for _, s := range h.between(from, until) {
		callers := total.failedCallers
		callers.merge(s.servedCallers)
		hasServedAnother = hasServedAnother || total.failed >= minOwnFailures && callers.several
		total.merge(&s.tally)
	}
	return hasServedAnother && !total.failedCallers.several
}

func (h *History) hasServedSinceLastFailure(now time.Time) bool {
	return ShowsRecovery(h.servedSince, now.Sub(h.lastFailure))
}

// ShowsRecovery reports whether some successes are enough, in a period without failures.
func ShowsRecovery(served int64, period time.Duration) bool {
	return served >= MinSuccesses || served > 0 && period >= quietRecovery
}

// HasRecovered reports whether the model serves requests again, after an outage that began at start. lastHang is when
// a request last became a hang. The history may lack that failure, for example if the request's gateway was killed.
// Only requests that were served afterward show a recovery.
func (h *History) HasRecovered(start, lastHang, now time.Time) bool {
	from := timex.Later(now.Add(-recoveryWindow), start.Add(time.Second))
	recent := sum(h.between(from, now))
	if recent.served >= MinRequests && 10*recent.failed <= recent.served && !h.lastSuccess.Before(lastHang.Add(-ReportPeriod)) {
		return true
	}
	lastFailure := timex.Later(start, lastHang)
	if !lastFailure.After(h.lastFailure) {
		return h.hasServedSinceLastFailure(now)
	}
	served := sum(h.between(lastFailure.Add(time.Second), now)).served
	return ShowsRecovery(served, now.Sub(lastFailure))
}
