package sums

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/timex"
)

// This file decides whether requests count for or against their deployment, and keeps the latest of them.

const (
	maxResults = 10_000 // for each deployment

	// reportSkew is how far the times that two gateways give to one moment can differ.
	reportSkew = 250 * time.Millisecond

	// waitRounding is how much longer than the truth a reported wait can be.
	waitRounding = time.Second
)

// JudgeRow changes a row's result to what it means for its callers. An empty response has failed, a stall is a wait if
// it was far longer than usual, and a content policy's refusal was served.
func (s *Sums) JudgeRow(r *Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.findLocked(r.Entry).profile.judgeRow(r)
}

func (p *Profile) judgeRow(r *Row) {
	switch {
	case r.IsPolicyRefusal:
		r.Result = outcomes.Served
	case r.Trouble == outcomes.Empty:
		r.Result = outcomes.Failed
	case r.Trouble == outcomes.Stalled, r.Result == outcomes.Waiting: // The stored signals of release 0.6 have no trouble.
		r.Trouble = ""
		limit, isKnown := p.findStallLimit(r.findKind(), r.hasContent())
		if isKnown && r.measureSilence() >= limit {
			r.Result = outcomes.Waiting
			r.Trouble = outcomes.Stalled
		} else if r.Move.By != "" && r.Result == outcomes.Abandoned {
			r.Result = outcomes.Waiting // The fallback is as slow as ever, but these callers are used to another model.
		}
	}
}

// hasContent reports whether a stalled row's streams had begun.
func (r *Row) hasContent() bool { return r.Pause > 0 }

// measureSilence returns how long a stalled row's provider has made no progress.
func (r *Row) measureSilence() time.Duration { return cmp.Or(r.Pause, r.Wait) }

// harm is the way in which requests count against a deployment. It is zero for requests that were served well.
type harm struct {
	name        string // as in outage.Failure.Error
	code        string
	option      string
	isRejection bool
	isPlain     bool // The provider has failed, so the signal upstream.failing has reported it too.
	isMoved     bool // A correction has sent the requests here, so their past is at another deployment.
}

func (h harm) isStall() bool { return h.name == outage.ErrorHang || h.name == outage.ErrorStall }

// resultKey is what requests must have in common to be one result.
type resultKey struct {
	second int64
	kind   RequestKind
	caller Caller
	harm   harm
}

// result is a number of requests that count for or against their deployment.
type result struct {
	resultKey
	count int64

	// at is chosen so that a period never overstates the harm. It is the end of the last success or of the first failure.
	// A stall is dated by its start, so that it is compared with the requests that ran beside it.
	at time.Time

	// knownAt is chosen so that a recovery is never overstated. It is the end of the first success or of the last failure,
	// or when a stall began to count.
	knownAt time.Time

	timing        outcomes.Timing
	hasUsualTimes bool // Its timing is still to be learned.
	isInOutage    bool
	markedCount   int64 // the part of count that markOutage has seen
}

func (r *result) isAgainst() bool { return r.harm != harm{} }

func (r *result) countShare() Share {
	if r.isAgainst() {
		return Share{Against: r.count}
	}
	return Share{Served: r.count}
}

// countForPast leaves out the failures of an outage, so that a relapse is noticed. A lane's bad times are usual for it.
func (r *result) countForPast() Share {
	if r.isAgainst() && r.isInOutage && r.kind.Lane == "" {
		return Share{}
	}
	return r.countShare()
}

// describeFailure returns a result that counts against as a failure for which no gateway has sent a signal.
func (r *result) describeFailure() outage.Failure {
	failure := outage.Failure{At: r.at, Count: r.count, Caller: r.caller.String(), Error: r.harm.name, IsSilent: true}
	if r.harm.isStall() {
		failure.NoticedAfter = r.knownAt.Sub(r.at)
	}
	return failure
}

// readResultLocked returns a row that has been judged as a result, or false if it counts neither way.
func (s *Sums) readResultLocked(r *Row) (result, bool) {
	next := result{count: r.Count, at: r.At, knownAt: r.At.Add(r.Span),
		kind:   r.findKind(),
		caller: r.Caller}
	switch {
	case r.Result == outcomes.Served:
		next.at = r.At.Add(r.Span - reportSkew)
		next.knownAt = r.At
		next.timing = r.Timing
	case r.Trouble == outcomes.Stalled && r.Result == outcomes.Waiting:
		patience, _ := s.findLocked(r.Entry).profile.findPatience(r.findKind(), r.hasContent())
		return describeStall(r, r.At.Add(waitRounding-r.measureSilence()), patience), true
	case r.Trouble == outcomes.Empty:
		next.harm = harm{name: outage.ErrorEmpty}
	case r.Result == outcomes.Failed && r.Move.By == "": // A moved request may carry the error of another deployment.
		next.harm = harm{name: nameFailure(r.Error), isPlain: true}
	case r.Result == outcomes.Rejected && s.isNewRejectionLocked(r):
		next.harm = harm{name: strconv.Itoa(r.Error.Status), code: r.Error.Code, option: r.Error.Option, isRejection: true}
		next.harm.isMoved = r.Move.By != ""
	default:
		return result{}, false
	}
	return next, true
}

// nameFailure names a provider's failure as the signal upstream.failing does.
func nameFailure(e outcomes.Error) string {
	if cause, isOwnCode := strings.CutPrefix(e.Code, "upstream_"); isOwnCode {
		return cause
	}
	if e.Status < http.StatusBadRequest {
		return "error_event"
	}
	return strconv.Itoa(e.Status)
}

// describeStall returns the result of requests that have made no progress since a time.
func describeStall(r *Row, since time.Time, patience time.Duration) result {
	stall := result{count: r.Count, at: since, knownAt: timex.Earlier(r.At, since.Add(patience)),
		kind:   r.findKind(),
		caller: r.Caller}
	stall.harm.name = outage.ErrorHang
	if r.hasContent() {
		stall.harm.name = outage.ErrorStall
	}
	return stall
}

// isNewRejectionLocked reports whether a rejection has made its caller worse off. A caller that the route has never
// served may simply be wrong, so it counts only as a second opinion on one caller's trouble. A failover's requests count
// against that failover, since the fallback may well serve its own callers.
func (s *Sums) isNewRejectionLocked(r *Row) bool {
	switch {
	case r.Error.Digest == "":
		return false
	case r.Move.By == "":
		d := s.findLocked(r.Entry)
		isSecondOpinion := d.troubles[""] != nil && d.troubles[""].isOneCaller
		return isSecondOpinion || d.profile.hasServed(r)
	case r.Move.By == outcomes.ByCorrection:
		return s.findLocked(r.Entry).profile.hasServed(r) || s.findLocked(r.Move.From).profile.hasServed(r)
	}
	return false
}

// latestResults has a deployment's results of the last outage.Window. The zero value is empty.
type latestResults struct {
	list  []*result // the oldest first, after forget
	byKey map[resultKey]*result

	// completeFrom is the time before which results were dropped for lack of room.
	completeFrom time.Time
}

// add joins results of the same second, because one API key can have thousands of users with a row each.
func (l *latestResults) add(next result) {
	next.second = next.at.Unix()
	known := l.byKey[next.resultKey]
	switch {
	case known == nil:
		if l.byKey == nil {
			l.byKey = map[resultKey]*result{}
		}
		l.byKey[next.resultKey] = &next
		l.list = append(l.list, &next)
		return
	case next.isAgainst():
		known.at = timex.Earlier(known.at, next.at)
		known.knownAt = timex.Later(known.knownAt, next.knownAt)
	default:
		known.at = timex.Later(known.at, next.at)
		known.knownAt = timex.Earlier(known.knownAt, next.knownAt)
	}
	known.count += next.count
}

func compareTimes(a, b *result) int { return a.at.Compare(b.at) }

// forget passes the results that are too old or too many to the profile. It also drops what lies in the future, because
// the clock was set back.
func (l *latestResults) forget(now time.Time, profile *Profile) {
	slices.SortStableFunc(l.list, compareTimes)
	excess := len(l.list) - maxResults
	l.completeFrom = timex.Earlier(l.completeFrom, now)
	if excess > 0 {
		l.completeFrom = l.list[excess].at
	}
	kept := l.list[:0]
	for i, r := range l.list {
		switch {
		case i < excess, now.Sub(r.at) > outage.Window:
			profile.learnFrom(r)
			delete(l.byKey, r.resultKey)
		case r.at.After(now):
			delete(l.byKey, r.resultKey)
		default:
			kept = append(kept, r)
		}
	}
	clear(l.list[len(kept):])
	l.list = kept
}
