package measures

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/timex"
)

// factsFor returns the facts that a reader may see. Cases and incidents that were closed as tests
// are left out, with their corrections. The caller holds mu.
func factsFor(s *state.State, reader incident.Reader, now time.Time) *measure.Facts {
	b, f := s.Book(), &measure.Facts{}
	for _, k := range b.Cases() {
		bySignal := k.Key != incident.Key{} || len(k.Signals) > 0 && b.Signal(k.Signals[0]).At.Equal(k.OpenedAt)
		if bySignal && k.Closing != incident.CloseTest && (b.Active(k) || !k.LookedAt.IsZero()) && b.SeesCase(reader, k) {
			f.Cases = append(f.Cases, measure.Case{ID: k.ID, Exercise: k.Exercise, Opened: k.OpenedAt, Judged: k.LookedAt})
		}
	}
	of := map[string]*measure.Restriction{}
	for _, in := range b.Incidents() {
		if in.MergedInto == "" && in.Closing != incident.CloseTest && b.Sees(reader, in) {
			x := IncidentFacts(s, in, now)
			f.Incidents = append(f.Incidents, x)
			for _, r := range x.Restrictions {
				of[r.ID] = r
			}
		}
	}
	for r := range s.CorrectionsFrom(0) {
		if b.IncidentOf(r.ID) == "" && restricts(r, false) {
			of[r.ID] = RestrictionFacts(s, r, now)
		}
		if x := of[r.ID]; x != nil {
			f.Restrictions = append(f.Restrictions, x)
		}
	}
	for _, v := range s.Authority.Reviews { // a review is about the restriction itself, so it overrides its incident
		if x := of[v.Subject]; x != nil && v.Of == "pull" && v.Finding != "" {
			x.Verdict = map[string]measure.Verdict{"justified": measure.Right, "not_justified": measure.Wrong}[v.Finding]
		}
	}
	return f
}

// restricts reports whether a correction counts as a restriction. Stops of dependent systems belong
// to the command that applied them, and exercises use shadow mode in place of the real thing.
func restricts(r *state.Record, exercise bool) bool {
	return r.With == "" && (r.Mode != correction.Shadow || exercise)
}

// RestrictionFacts returns the times of a correction.
func RestrictionFacts(s *state.State, r *state.Record, now time.Time) *measure.Restriction {
	first := r.History[0]
	applied := core.Periods(s, r)("")
	begins := cmp.Or(applied.Whole().From, r.StartsAt) // one that was lifted before its start has no period
	x := &measure.Restriction{ID: r.ID, Automatic: strings.HasPrefix(first.By, "trigger:"), Ordered: first.At,
		From: timex.Later(first.At, begins), Gaps: applied.Gaps(), Effect: s.Measures.Effect(r.ID)}
	if status := r.Status(now); status.Ended() {
		x.Until = status.EndsAt
	}
	return x
}

// verdicts has what the closing of an incident says about its restrictions.
var verdicts = map[string]measure.Verdict{
	incident.CloseResolved: measure.Right, incident.CloseNearMiss: measure.Right,
	incident.CloseFalsePositive: measure.Wrong, incident.CloseBenign: measure.Wrong,
}

// IncidentFacts returns the facts of an incident and of those that were merged into it. Times that
// an operator has entered override those that follow from entries.
func IncidentFacts(s *state.State, root *incident.Incident, now time.Time) *measure.Incident {
	b := s.Book()
	x := &measure.Incident{ID: root.ID, Exercise: root.Kind == incident.Exercise, Exposure: s.Measures.Exposure(root.ID)}
	earliest := func(t *time.Time, other time.Time) {
		if !other.IsZero() && (t.IsZero() || other.Before(*t)) {
			*t = other
		}
	}
	for _, in := range b.Family(root.ID) {
		earliest(&x.Detected, in.OpenedAt)
		for _, id := range in.Cases {
			k := b.Case(id)
			earliest(&x.Detected, k.LookedAt)
			if d, ok := s.Detection(k, now); ok && (x.DetectWithin == 0 || time.Duration(d.Within) < x.DetectWithin) {
				x.DetectWithin = time.Duration(d.Within)
			}
			for _, id := range k.Signals {
				earliest(&x.FirstSignal, b.Signal(id).ObservedAt)
			}
		}
		for _, l := range in.Corrections {
			if r := s.Correction(l.ID); r != nil && b.IncidentOf(l.ID) == in.ID && restricts(r, x.Exercise) {
				one := RestrictionFacts(s, r, now)
				if one.Exercise, one.Verdict = x.Exercise, verdicts[root.Closing]; x.Exposure != nil && x.Exposure.Correction == r.ID {
					one.FirstHit = x.Exposure.FirstHit
				}
				x.Restrictions = append(x.Restrictions, one)
			}
		}
	}
	slices.SortStableFunc(x.Restrictions, func(a, b *measure.Restriction) int { return a.Ordered.Compare(b.Ordered) })
	setTimes(s, root, x)
	return x
}

// setTimes replaces the times that follow from entries with those that were set in the incident.
func setTimes(s *state.State, root *incident.Incident, x *measure.Incident) {
	x.Estimated = map[string]bool{}
	countFromFirst(x, s.Book().Family(root.ID))
	for name, to := range map[string]*time.Time{"started_at": &x.Started, "first_signal_at": &x.FirstSignal, "detected_at": &x.Detected} {
		if t, ok := root.Time(name); ok && !t.Auto && !t.Value.IsZero() {
			*to = t.Value
		}
	}
	x.Fired = core.FiredAt(s, root, x.FirstSignal)
	for _, held := range root.Times {
		if t := held.Last(); !t.Auto {
			x.Estimated[held.Name] = t.Status == "estimated" || t.Precision != "second" && t.Precision != "minute"
		}
	}
}

// countFromFirst moves the first signal back to the first that a trigger of one of these incidents counted.
func countFromFirst(x *measure.Incident, family []*incident.Incident) {
	for _, in := range family {
		if t, ok := in.FirstCounted(); ok && t.Value.Before(x.FirstSignal) {
			x.FirstSignal, x.Estimated["first_signal_at"] = t.Value, t.Status == "estimated"
		}
	}
}
