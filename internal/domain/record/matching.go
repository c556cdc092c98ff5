package record

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// This file counts the requests that a case or an incident is about.

// SentPrompts knows which requests had a subject's prompt.
type SentPrompts interface {
	Has(end time.Time, findID func() string) bool

	// ExplainMissing says why a request that ended at a time may lack a fingerprint, or returns "".
	ExplainMissing(end time.Time) string
}

// MatchingContext is what a gateway knows besides its records.
type MatchingContext struct {
	Beside   Beside
	Lists    correction.Lists
	Now      correction.Span
	FindSent func(*order.MatchedPrompt) SentPrompts
}

// matcher answers one order.MatchingAsk.
type matcher struct {
	q          *order.MatchingAsk
	subjects   []*subjectMatcher
	candidates []*worker
	senders    map[caller]bool // without their keys
	out        order.Matching
}

// CountMatching counts the requests of some subjects, and what corrections do to them.
func (r *Recorder) CountMatching(q *order.MatchingAsk, context MatchingContext) (*order.Matching, error) {
	if r == nil {
		return nil, errors.New(unrecorded)
	}
	segments := r.view() // This comes first, so that the fingerprints are at least as new as the records.
	m, err := r.newMatcher(q, context)
	if err != nil {
		return nil, fmt.Errorf("the gateway cannot read the question: %w", err)
	}
	var replaced replacedCalls
	replaced.collect(segments...)
	for i := range slices.Backward(segments) { // A restriction needs to see the newest requests first.
		s := &segments[i]
		for j := range slices.Backward(s.rows) {
			if j%yield == yield-1 {
				runtime.Gosched() // This lets requests run.
			}
			x := &s.rows[j]
			p := s.profiles[x.profile]
			if p.req.Org != order.EvalOrg && !p.counts && !replaced.hides(s, x) {
				m.count(p, found{x.end(), s, x})
			}
		}
	}
	if q.CountsHarm && r.hasOlderRecordsSince(q.Recent) {
		m.out.Incomplete = "no longer has all records of that time in memory"
	}
	for _, subject := range m.subjects {
		m.out.Subjects = append(m.out.Subjects, subject.counts)
	}
	return &m.out, nil
}

// hasOlderRecordsSince reports whether calls since a time have left the memory.
func (r *Recorder) hasOlderRecordsSince(since time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.deleted && r.from.After(since)
}

func (r *Recorder) newMatcher(q *order.MatchingAsk, context MatchingContext) (*matcher, error) {
	if len(q.Subjects) > order.MaxMatchingSubjects || len(q.Restrictions) > order.MaxMatchingRestrictions ||
		len(q.Candidates) > order.MaxMatchingCandidates {
		return nil, errors.New("it has too many subjects or corrections")
	}
	m := &matcher{q: q, senders: map[caller]bool{}}
	for i := range q.Subjects {
		subject, err := r.newSubjectMatcher(&q.Subjects[i], context)
		if err != nil {
			return nil, err
		}
		m.subjects = append(m.subjects, subject)
	}
	for _, given := range q.Restrictions {
		compiled, err := r.newRestriction(given, context)
		if err != nil {
			return nil, err
		}
		for _, subject := range m.subjects { // A filter can match one subject and miss another, so each has a copy.
			subject.restrictions = append(subject.restrictions, new(*compiled))
		}
	}
	for _, candidate := range q.Candidates {
		c, err := correction.Parse(candidate.Correction)
		if err != nil {
			return nil, err
		}
		w, err := r.newJudge(c, context)
		if err != nil {
			return nil, err
		}
		m.candidates = append(m.candidates, w)
	}
	m.out.Candidates = make([]order.CandidateCounts, len(q.Candidates))
	for _, sender := range q.Senders {
		m.senders[caller{org: sender.Org, user: order.ParsePseudonym(sender.User)}] = true
	}
	return m, nil
}

// newJudge returns a worker that decides calls as a preview of one correction does.
func (r *Recorder) newJudge(c correction.Correction, context MatchingContext) (*worker, error) {
	beside := context.Beside
	beside.Policy = nil
	p, err := r.planPreview(c, beside, context.Lists, context.Now)
	if err == nil && len(c.Covers) > 0 { // Such a stop does not refuse the requests that a pin sends under another name.
		err = p.stand(context.Beside, r.withLists(context.Lists, c.Scope.Lists, p))
	}
	if err != nil {
		return nil, err
	}
	return newWorker(p), nil
}

// judgeFound returns the effect on a call, with what only its details say. subject is nil unless the call matches one.
func (w *worker) judgeFound(p *profile, f found, subject *order.RequestSubject) impact {
	if w.p.excludes(p) {
		return none
	}
	w.channel = w.p.channelOf(p)
	q := w.request(p, f.x)
	if w.p.c.Scope.Sessions != nil {
		q.Sessions = []string{string(f.s.sessionID(f.x))}
	}
	if subject != nil && subject.Version != "" { // Under an alias, only the response has named the version.
		q.Model = subject.Model
		q.Version = subject.Version
	}
	return w.judgeRequest(q, p, f.x)
}

// count adds one call to the answer.
func (m *matcher) count(p *profile, f found) {
	if !m.q.Until.IsZero() && f.x.at > m.q.Until.UnixNano() {
		return
	}
	for i, subject := range m.subjects {
		if subject.matches(p, f) {
			m.countMatching(i, p, f)
			return
		}
	}
	if p.hook == "" && p.name != "" && m.isKnownToDiffer(p, f) {
		m.countOther(p, f)
	}
}

// isKnownToDiffer reports whether a call that matches no subject had a fingerprint to compare. If a recent one may have
// had none, it marks the answer as incomplete.
func (m *matcher) isKnownToDiffer(p *profile, f found) bool {
	end := time.Unix(0, f.end)
	for _, subject := range m.subjects {
		if subject.sent == nil || !p.req.Generates {
			continue
		}
		why := subject.sent.ExplainMissing(end)
		if why == "" {
			continue
		}
		if !end.Before(m.q.Recent) {
			m.out.Incomplete = why
		}
		return false
	}
	return true
}

func (m *matcher) countOther(p *profile, f found) {
	user := f.x.first()
	if user != 0 && m.senders[caller{org: p.req.Org, user: user}] {
		return
	}
	m.out.Others++
	for i, w := range m.candidates {
		if w.judgeFound(p, f, nil) >= changed {
			m.out.Candidates[i].OthersAffected++
		}
	}
}

func (m *matcher) countMatching(position int, p *profile, f found) {
	subject := m.subjects[position]
	counts := &subject.counts
	var result treatment
	for _, r := range subject.restrictions {
		of := r.treat(subject.RequestSubject, p, f)
		result.add(of)
		if of.isCovered {
			counts.RestrictedBy = slicesx.AppendUnique(counts.RestrictedBy, r.id)
		}
	}
	result.wasRestricted = result.wasRestricted || slices.Contains(RestrictedOutcomes, f.x.outcome)
	isRemaining := !result.isCovered && !result.isExempt
	counts.Matching++
	addUser(&counts.Users, p, f.x)
	if isRemaining {
		counts.Remaining++
	}
	if subject.sent != nil {
		subject.noteSender(caller{valid(p.req.Org), p.req.Key, f.x.first()}, isRemaining)
	}
	isServed := f.end >= m.q.Recent.UnixNano() && subject.countRecent(f, result)
	if isServed && m.q.CountsHarm {
		counts.AddServed(valid(p.req.Org), 1)
	}
	for i, w := range m.candidates {
		if m.q.Candidates[i].Subject != position || w.judgeFound(p, f, subject.RequestSubject) < changed {
			continue
		}
		stopped := &m.out.Candidates[i]
		stopped.Stopped++
		addUser(&stopped.Users, p, f.x)
		if isRemaining {
			stopped.StoppedRemaining++
		}
	}
}

// addUser counts a call's end user, if it has one. The same name in another organization is another user.
func addUser(users *order.Sketch, p *profile, x *row) {
	if user := x.first(); user != 0 {
		users.Add(user ^ order.HashName(p.req.Org))
	}
}
