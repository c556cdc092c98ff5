package triage

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
	"andon/plan"
)

// Situation is what State needs beside itself to decide what is due.
type Situation struct {
	Book   *incident.Book
	Counts *Counts
	Plan   *plan.Plan    // nil: none is in force
	Duties func() []Duty // who is on call now, by roster; called only if a page is due
	Now    time.Time

	// Restricted reports whether a correction of an incident restricted a subject when it began again. nil: none did.
	Restricted func(in *incident.Incident, who *incident.Subject, at time.Time) bool
}

const (
	// News that is older is not told: it is from before an upgrade, or before the plan had rosters.
	staleAfter = 24 * time.Hour

	// That a case reaches another model or org is told at once so often, and then with pauses.
	widerAtOnce = 3
	widerPause  = 10 * time.Minute

	mostTold = 100 // cases in one call of Due; the others follow
)

// Due returns the events that have to be written now, in one transaction and in this order.
func (s *State) Due(x *Situation) (out []Event) {
	if out = s.endedMutes(x); len(out) > 0 {
		return out // first, since what a mute no longer hides has to be told
	}
	var due []*Told
	for _, w := range s.open {
		if t := s.news(x, w); t != nil {
			due = append(due, t)
		}
	}
	slices.SortFunc(due, func(a, b *Told) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(incident.Number(a.Case), incident.Number(b.Case)))
	})
	r := &round{State: s, Situation: x, woken: map[string]int{}, incidents: map[[2]string]incident.Severity{}}
	told := map[string]bool{}
	for _, t := range due {
		if len(out) < mostTold && (t.Mute != "" || r.address(t) || t.grown()) {
			out, told[t.Case] = append(out, t), true
		}
	}
	for _, id := range x.Counts.Cases() {
		tally := x.Counts.Of(id)
		if tally.Signals == 0 {
			continue
		}
		if w := paged.Get(&s.cases, id); w != nil && !told[id] && tally.Signals > w.logged && (s.open[id] == nil || x.Now.Sub(tally.Last) >= quietAfter) {
			out = append(out, &Told{Case: id, Signals: w.signals + tally.Signals, Logged: tally.Signals})
		}
	}
	return slices.Concat(out, r.mornings(), s.flagged(x.Plan))
}

// news returns what people have to be told about a case, without the pages; nil if there is nothing.
func (s *State) news(x *Situation, w *watch) *Told {
	tally := x.Counts.Of(w.id)
	subject := w.subject
	if !tally.Last.IsZero() {
		subject.Add(tally.Subject)
	}
	signals, reach, changed := w.signals+tally.Signals, reachOf(subject), timex.Later(w.changed, tally.Last)
	k := x.Book.Case(w.id)
	var why []string
	if x.Now.Sub(changed) < staleAfter {
		if w.news != "" && x.Plan != nil && len(x.Plan.Rosters) > 0 {
			why = append(why, w.news)
		}
		if w.beganAgain(x, k, &tally) {
			why = append(why, WhyAgain)
		}
		if signals >= w.tenfold {
			why = append(why, WhyTenfold)
		}
		if reach > w.reach && (len(why) > 0 || w.widened < widerAtOnce || x.Now.Sub(w.widerAt) >= widerPause) {
			why = append(why, WhyWider)
		}
	}
	var deadline *Deadline
	if k.LookedAt.IsZero() && w.breach == nil {
		switch d, threat := w.deadline(x.Plan); {
		case threat == nil || x.Now.Sub(timex.Later(d.Due, changed)) >= staleAfter:
		case x.Now.After(d.Due):
			why, deadline = append(why, WhyOverdue), &d
		case !w.reminded && !x.Now.Before(d.half()):
			why, deadline = append(why, WhyReminder), &d
		}
	}
	if len(why) == 0 {
		return nil
	}
	t := &Told{Case: w.id, Why: why, Level: w.level, Signals: signals, Logged: tally.Signals, Reach: reach, Deadline: deadline}
	if m := s.muting(k, w, subject, x.Now); m != nil {
		t.Mute = m.ID
	}
	return t
}
