package measures

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/timex"
)

// readFacts returns the facts that a reader may see. It may leave out those from before since. Unless cited is nil, it
// adds the entries behind the real ones since then.
func (c *Service) readFacts(reader incident.Reader, since, now time.Time, cited citations) *measure.Facts {
	f := &measure.Facts{}
	var cases int
	var incidents int
	var corrections int
	var first int
	c.View(func(s *state.State) {
		cases = s.Book().CountCases()
		incidents = s.Book().CountIncidents()
		corrections = s.CountCorrections()
		first = sort.Search(corrections, func(i int) bool { return !s.CorrectionAt(i).Created().Before(since) })
	})
	isCited := func(isExercise bool, at time.Time) bool { return cited != nil && !isExercise && !at.Before(since) }
	c.visit(0, cases, func(s *state.State, i int) {
		k := c.recallCase(s, reader, i)
		if k.Case == nil {
			return
		}
		f.Cases = append(f.Cases, *k.Case)
		if isCited(k.Exercise, k.Opened) {
			cited.add("triage", k.entries...)
		}
	})
	inIncident := map[string]citedRestriction{}
	c.visit(0, incidents, func(s *state.State, i int) {
		in := c.recallCitedIncident(s, reader, i, now)
		if in.Incident == nil {
			return
		}
		f.Incidents = append(f.Incidents, in.Incident)
		for _, r := range in.restrictions {
			inIncident[r.ID] = r
		}
		if isCited(in.Exercise, in.Detected) {
			cited.addIncident(in)
		}
	})
	c.visit(first, corrections, func(s *state.State, i int) { // in the order of acceptance
		r, isInIncident := inIncident[s.CorrectionIDAt(i)]
		if !isInIncident {
			r = c.recallRestriction(s, reader, i, now)
		}
		if r.Restriction == nil {
			return
		}
		f.Restrictions = append(f.Restrictions, r.Restriction)
		if isCited(r.Exercise, r.Ordered) {
			cited.addRestriction(r)
		}
	})
	return f
}

// visit calls read for a range of positions. It holds mu only during each call, so that no command waits long.
func (c *Service) visit(from, to int, read func(s *state.State, position int)) {
	for i := from; i < to; i++ {
		c.View(func(s *state.State) {
			read(s, i)
		})
	}
}

// readCase returns the facts of a case that a signal has opened. It returns nil for other cases, and if the case was
// closed as a test. The caller holds mu.
func readCase(b *incident.Book, reader incident.Reader, k *incident.Case) *measure.Case {
	bySignal := k.Key != incident.Key{} || len(k.Signals) > 0 && b.Signal(k.Signals[0]).At.Equal(k.OpenedAt)
	if bySignal && k.Closing != incident.CloseTest && (b.Active(k) || !k.LookedAt.IsZero()) && b.SeesCase(reader, k) {
		return &measure.Case{ID: k.ID, Exercise: k.Exercise, Opened: k.OpenedAt, Judged: k.LookedAt}
	}
	return nil
}

// readIncident returns the facts of an incident, or nil if it does not count.
func readIncident(s *state.State, reader incident.Reader, in *incident.Incident, now time.Time) *measure.Incident {
	if in.MergedInto != "" || in.Closing == incident.CloseTest || !s.Book().Sees(reader, in) {
		return nil
	}
	x := IncidentFacts(s, in, now)
	for _, r := range x.Restrictions { // A review is about the restriction itself, so it overrides its incident.
		r.Verdict = cmp.Or(s.Correction(r.ID).Verdict, r.Verdict)
	}
	return x
}

// RestrictionFacts returns the times of a correction.
func RestrictionFacts(s *state.State, r *state.Record, now time.Time) *measure.Restriction {
	first := r.History[0]
	applied := core.Periods(s, r)("")
	begins := cmp.Or(applied.Whole().From, r.StartsAt) // one that was lifted before its start has no period
	x := &measure.Restriction{ID: r.ID, Automatic: strings.HasPrefix(first.By, "trigger:"), Ordered: first.At,
		From: timex.Later(first.At, begins), Gaps: applied.Gaps(), Effect: s.Measures.Effect(r.ID), Verified: s.Measures.Verification(r.ID)}
	if status := r.Status(now); status.Ended() {
		x.Until = status.EndsAt
	}
	x.Strength = measure.Negligible
	if x.HasBeenActive(now) {
		x.Strength = rateStrength(s, r)
	}
	return x
}

// rateStrength says how much a correction restricted when it was applied.
func rateStrength(s *state.State, r *state.Record) measure.Strength {
	applied := r.Correction
	applied.Scope = s.AppliedTo(r)
	refusesAll := r.Level() >= 2 || r.Action() == correction.ActionBlock
	switch {
	case r.IsNegligible():
		return measure.Negligible
	case refusesAll && applied.SelectsOnlyModels():
		return measure.Complete
	}
	return measure.Partial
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
			if r := s.Correction(l.ID); r != nil && b.IncidentOf(l.ID) == in.ID && r.Restricts(x.Exercise) {
				one := RestrictionFacts(s, r, now)
				one.ApplyLegacyFirstHit(x.Exposure)
				one.Exercise = x.Exercise
				one.Verdict = verdicts[root.Closing]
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
	if t, ok := root.Time("contained_at"); ok {
		x.Contained = t.Value
		if t.Auto {
			x.Contained = t.At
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
