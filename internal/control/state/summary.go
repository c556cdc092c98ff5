package state

import (
	"iter"
	"maps"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/paged"
)

// Summary has what start-up, commands, background jobs and metrics need to know about corrections that have
// ended, so that none of them has to read those corrections.
type Summary struct {
	Expired, Lifted int
	Unmeasured      map[string]bool           // lifted corrections whose time to effect is not in the ledger
	Restrictions    measure.Totals            // those that belong to no incident
	FirstNamed      paged.Map[string, uint64] // by incident: the entry of the first correction that named it
	LateChanges     int                       // changes to cases and incidents that were settled; see IsSettled

	ends      paged.List[End] // oldest first
	forgotten End             // the last before the newest endsKept
	lapsed    []End           // see LapsedKept

	fingerprinted paged.List[End] // the ends of filters that use a fingerprint
}

const (
	endsKept     = 10_000
	settledAfter = 24 * time.Hour

	// LapsedKept is how long operators are shown a correction that ended because nobody ratified it.
	LapsedKept = 24 * time.Hour
)

// End is the end of a correction.
type End struct {
	ID              string
	At              time.Time
	Entry, Revision uint64
}

func (r *Record) end() End {
	return End{r.ID, r.Changed, r.History[len(r.History)-1].Entry, r.Revision}
}

// counted is what a correction contributes to the Summary.
type counted struct {
	gone, incident                string
	restricts, measured, verified bool
	verdict                       measure.Verdict
}

// summarize updates the Summary. Each fold that changes a value of counted calls it.
func (s *State) summarize(r *Record) {
	m, effect := &s.Summary, s.Measures.Effect(r.ID)
	if delete(m.Unmeasured, r.ID); r.LiftRecorded() && r.Measured == nil {
		m.Unmeasured[r.ID] = true
	}
	verified := s.Measures.Verification(r.ID)
	was := r.counted
	is := counted{r.Gone, s.Book().IncidentOf(r.ID), r.Restricts(false), effect != nil, verified != nil, r.Verdict}
	if was == is {
		return
	}
	r.counted = is
	m.count(was, effect, verified, -1)
	m.count(is, effect, verified, 1)
	s.countLateChange(incident.Names{Incidents: []string{was.incident, is.incident}})
	if was.gone == "" && r.EndRecorded() && len(r.History) > 0 {
		m.addEnd(r)
	}
}

// Restricts reports whether a correction counts as a restriction in metrics. Stops of dependent systems belong
// to the command that applied them, and exercises use shadow mode in place of the real thing. A kept stop only
// continues an earlier restriction.
func (r *Record) Restricts(exercise bool) bool {
	return r.With == "" && r.KeptBy == "" && (r.Mode != correction.Shadow || exercise)
}

func (m *Summary) count(c counted, effect *measure.Effect, verified *measure.Verification, n int) {
	switch c.gone {
	case "expired":
		m.Expired += n
	case "lifted":
		m.Lifted += n
	}
	if !c.measured {
		effect = nil
	}
	if !c.verified {
		verified = nil
	}
	if c.restricts && c.incident == "" {
		m.Restrictions.Count(effect, verified, c.verdict, n)
	}
}

func (m *Summary) addEnd(r *Record) {
	if paged.Append(&m.ends, r.end()); paged.Len(&m.ends) > endsKept {
		m.forgotten = paged.At(&m.ends, paged.Len(&m.ends)-endsKept-1)
	}
	for len(m.lapsed) > 0 && r.Changed.Sub(m.lapsed[0].At) > 2*LapsedKept { // twice, in case the clock is set back
		m.lapsed = m.lapsed[1:]
	}
	if r.Params.Filter.UsesFingerprint() {
		paged.Append(&m.fingerprinted, r.end())
	}
	if r.Lapsed() {
		m.lapsed = append(m.lapsed, r.end())
	}
}

// IsSettled reports whether a case or incident with this time of closing is old enough that Summary.LateChanges
// counts every change to it. What is computed from it can be kept until that number rises.
func (s *State) IsSettled(closedAt time.Time) bool {
	return !closedAt.IsZero() && s.Last.Sub(closedAt) > settledAfter
}

// IsCaseSettled is IsSettled for a case, which follows its incident if it has one.
func (s *State) IsCaseSettled(k *incident.Case) bool {
	if in := s.Book().Root(k.Incident); in != nil {
		return s.IsSettled(in.ClosedAt)
	}
	return s.IsSettled(k.ClosedAt)
}

func (s *State) countLateChange(of incident.Names) {
	if k := s.Book().Case(of.Case); k != nil && s.IsCaseSettled(k) {
		s.Summary.LateChanges++
	}
	for _, id := range of.Incidents {
		if in := s.Book().Root(id); in != nil && s.IsSettled(in.ClosedAt) {
			s.Summary.LateChanges++
		}
	}
}

// UnendedOr returns the corrections that have not ended, and those whose end is recent, oldest first. If isRecent
// holds for one end, it must hold for all later ones.
func (s *State) UnendedOr(isRecent func(End) bool) []*Record {
	return SortCorrections(append(s.readEnded(paged.Backward(&s.Summary.ends), isRecent), s.Unended...))
}

// FingerprintsUsed returns the fingerprints of the filters that have not ended, or have ended after a time.
// It reads no other correction from history.
func (s *State) FingerprintsUsed(since time.Time) map[string]bool {
	ended := s.readEnded(paged.Backward(&s.Summary.fingerprinted), func(e End) bool { return e.At.After(since) })
	used := map[string]bool{}
	for _, r := range append(ended, s.Unended...) {
		if f := r.Params.Filter; f.UsesFingerprint() {
			used[f.Fingerprint] = true
		}
	}
	return used
}

// RecentlyLapsed returns the corrections that have lapsed within LapsedKept, oldest first. A restore may have
// brought them back since.
func (s *State) RecentlyLapsed(now time.Time) []*Record {
	return SortCorrections(s.readEnded(slices.Backward(s.Summary.lapsed), func(e End) bool { return now.Sub(e.At) <= LapsedKept }))
}

func (s *State) readEnded(newestFirst iter.Seq2[int, End], isRecent func(End) bool) (out []*Record) {
	for _, e := range newestFirst {
		if !isRecent(e) {
			break
		}
		out = append(out, s.Correction(e.ID))
	}
	return out
}

// SortCorrections puts the oldest correction first, and removes duplicates.
func SortCorrections(records []*Record) []*Record {
	slices.SortFunc(records, func(a, b *Record) int { return a.place - b.place })
	return slices.CompactFunc(records, func(a, b *Record) bool { return a.place == b.place })
}

// RecentIDs returns the IDs of the corrections that have not ended, and of the last n that have ended since a time.
func (s *State) RecentIDs(n int, since time.Time) map[string]bool {
	ids := map[string]bool{}
	for i, e := range paged.Backward(&s.Summary.ends) {
		if e.At.Before(since) || i < paged.Len(&s.Summary.ends)-n {
			break
		}
		ids[e.ID] = true
	}
	for _, r := range s.Unended {
		ids[r.ID] = true
	}
	return ids
}

// ForgetEnded deletes the corrections that ended before a time from a map, and those that IsForgotten reports.
func ForgetEnded[V any](s *State, byCorrection map[string]V, before time.Time) {
	keep := s.RecentIDs(endsKept, before)
	maps.DeleteFunc(byCorrection, func(id string, _ V) bool { return !keep[id] })
}

// LimitEnded keeps a map from growing with history. It is cheap enough to call after each addition.
func LimitEnded[V any](s *State, byCorrection map[string]V) {
	if len(byCorrection) > len(s.Unended)+endsKept+endsKept/10 {
		ForgetEnded(s, byCorrection, time.Time{})
	}
}

// IsForgotten reports whether so many corrections have ended after r that LimitEnded may delete it.
func (s *State) IsForgotten(r *Record) bool {
	return r.EndRecorded() && r.Revision <= s.Summary.forgotten.Revision
}
