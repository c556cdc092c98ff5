package record

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// subjectMatcher picks the calls of one subject, and holds their counts.
type subjectMatcher struct {
	*order.RequestSubject
	sent    SentPrompts   // for a prompt
	callers *worker       // for callers
	change  *changeSearch // for a change

	restrictions []*restriction

	counts    order.SubjectCounts
	positions map[caller]int // in counts.Senders
}

func (r *Recorder) newSubjectMatcher(subject *order.RequestSubject, context MatchingContext) (*subjectMatcher, error) {
	m := &subjectMatcher{RequestSubject: subject, positions: map[caller]int{}}
	var err error
	switch {
	case subject.Prompt != nil:
		m.sent = context.FindSent(subject.Prompt)
	case subject.Change != nil:
		m.change = r.newChangeSearch(subject.Change)
	case subject.Callers != nil: // Their requests are those that their stop would refuse.
		stop := correction.Correction{Kind: correction.Stop, Scope: *subject.Callers, Params: correction.Params{Level: "L3"}}
		m.callers, err = r.newJudge(stop, context)
	}
	return m, err
}

func (m *subjectMatcher) matches(p *profile, f found) bool {
	switch {
	case m.sent != nil:
		return m.sent.Has(time.Unix(0, f.end), func() string { return f.s.id(f.x) })
	case m.callers != nil:
		return m.callers.judgeFound(p, f, nil) == refused
	case slicesx.Overlap(p.corrections, m.Corrections):
		return true
	case m.change != nil:
		matches, _ := m.change.match(p, f)
		return matches
	}
	return m.wasAnsweredByModel(p, f)
}

func (m *subjectMatcher) wasAnsweredByModel(p *profile, f found) bool {
	if !p.wasAnswered(f.x) {
		return false
	}
	named := f.s.namedVersion(f.x)
	if m.Version != "" && string(named) == m.Version { // The alias of another model can lead to this version too.
		return true
	}
	var room [3]string
	if !slices.Contains(p.appendAnsweringNames(room[:0]), m.Model) {
		return false
	}
	if m.Version != "" {
		return p.findSentVersion() == m.Version
	}
	return !slices.ContainsFunc(m.PassedVersions, func(passed string) bool { return passed == string(named) || passed == p.findSentVersion() })
}

func (m *subjectMatcher) noteSender(sender caller, isRemaining bool) {
	position, isKnown := m.positions[sender]
	if !isKnown && len(m.positions) == order.MaxMatchingSenders {
		m.counts.MoreSenders = true
		return
	}
	if !isKnown {
		position = len(m.positions)
		m.positions[sender] = position
		ref := order.CallerRef{Org: sender.org, Key: sender.key, User: order.Pseudonym(sender.describe().User)}
		m.counts.Senders = append(m.counts.Senders, order.MatchingSender{CallerRef: ref})
	}
	if isRemaining {
		m.counts.Senders[position].IsRemaining = true
	}
}

// countRecent counts a call as served or restricted, and reports whether it was served. One that the provider has
// failed is neither.
func (m *subjectMatcher) countRecent(f found, result treatment) (isServed bool) {
	if result.wasRestricted {
		m.counts.Restricted++
		return false
	}
	if result.wasAllowed || f.x.outcome == Failed {
		return false
	}
	began := time.Unix(0, f.x.at).UTC()
	m.counts.Served++
	m.counts.FirstServed = timex.EarlierNonZero(m.counts.FirstServed, began)
	m.counts.LastServed = timex.Later(m.counts.LastServed, began)
	switch declined := f.s.readVerdict(f.x).Flag(); {
	case declined == nil:
	case *declined:
		m.counts.Declined++
	default:
		m.counts.Complied++
	}
	return true
}
