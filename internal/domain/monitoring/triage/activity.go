package triage

import (
	"cmp"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
)

// These durations say when a case becomes quiet, and how long a quiet case still accepts signals.
const (
	quietAfter        = time.Hour
	reportsQuietAfter = 24 * time.Hour // People send reports less often than monitors send signals.
	resumesWithin     = 24 * time.Hour
)

// Level returns the severity that decides who is alerted. A missing severity counts as SEV-2.
func Level(s incident.Severity) incident.Severity { return cmp.Or(s, incident.Sev2) }

// Activity summarizes the signals of a case, both in the ledger and in the signal log.
type Activity struct {
	Signals int64     // Signals counts the observations.
	Repeats int64     // Repeats counts how often a signal was received again.
	Logged  int64     // Logged is the part of Signals that is in the signal log.
	First   time.Time // First is when the first signal was observed.
	Last    time.Time // Last is when the last signal was received.
	QuietAt time.Time // QuietAt is when the case becomes quiet without more signals. It is zero if there are none.

	entries, repeated int               // These count the signals and the repetitions in the ledger.
	endsAt            time.Time         // endsAt is when the last signal ends. It is zero unless all have an end.
	maxLevel          incident.Severity // maxLevel is the most severe Level among the signals.
}

// Activity returns the activity of a case.
func (c *Counts) Activity(b *incident.Book, k *incident.Case) Activity {
	t := c.Of(k.ID)
	a := Activity{
		Signals: t.Signals,
		Repeats: t.Repeats,
		Logged:  t.Signals,
		First:   t.First,
		Last:    t.Last,
		entries: len(k.Signals),
	}
	pause := quietAfter
	lastEnd := time.Time{}
	allEnded := t.Signals == 0
	for _, id := range k.Signals {
		s := c.Current(b.Signal(id))
		a.Signals += s.Weight
		a.repeated += b.Signal(id).Count - 1
		a.First = timex.EarlierNonZero(a.First, s.ObservedAt)
		a.Last = timex.Later(a.Last, s.LastAt)
		lastEnd = timex.Later(lastEnd, s.EndedAt)
		allEnded = allEnded && !s.EndedAt.IsZero()
		if Level(s.Severity).Worse(a.maxLevel) {
			a.maxLevel = Level(s.Severity)
		}
		if strings.HasPrefix(s.Type, "report.") {
			pause = reportsQuietAfter
		}
	}
	a.Repeats += int64(a.repeated)
	if !a.Last.IsZero() {
		a.QuietAt = a.Last.Add(pause)
	}
	if allEnded {
		a.endsAt = lastEnd
		a.QuietAt = timex.EarlierNonZero(a.QuietAt, timex.Later(lastEnd, a.Last))
	}
	return a
}

// Quiet reports whether all signals have ended, or none has arrived for an hour. For a case with reports, the time is
// a day.
func (a *Activity) Quiet(now time.Time) bool { return !a.QuietAt.IsZero() && !now.Before(a.QuietAt) }

// hasExpired reports whether the case has been quiet for so long that the next signal opens a new case.
func (a *Activity) hasExpired(now time.Time) bool { return a.Quiet(now.Add(-resumesWithin)) }
