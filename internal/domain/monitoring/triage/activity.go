package triage

import (
	"cmp"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
)

// When a case is quiet, and how long it still takes signals then.
const (
	quietAfter        = time.Hour
	reportsQuietAfter = 24 * time.Hour // people write less often than monitors
	resumesWithin     = 24 * time.Hour
)

// Level returns the severity by which people are told: what has none counts as SEV-2.
func Level(s incident.Severity) incident.Severity { return cmp.Or(s, incident.Sev2) }

// Activity sums up the signals of a case, in the ledger and in the signal log.
type Activity struct {
	Signals int64     // observations
	Repeats int64     // how often a signal was received again
	Logged  int64     // the part of Signals that is in the signal log
	First   time.Time // when the first signal was observed
	Last    time.Time // when the last one was received
	QuietAt time.Time // from when on the case is quiet, unless another signal comes; zero: it has no signals

	entries, repeated int               // signals and repetitions in the ledger
	worst             incident.Severity // the highest Level of its signals
}

// Activity returns the activity of a case.
func (c *Counts) Activity(b *incident.Book, k *incident.Case) Activity {
	t := c.Of(k.ID)
	a := Activity{Signals: t.Signals, Repeats: t.Repeats, Logged: t.Signals, First: t.First, Last: t.Last, entries: len(k.Signals)}
	pause, ends, allEnd := quietAfter, time.Time{}, t.Signals == 0
	for _, id := range k.Signals {
		s := c.Current(b.Signal(id))
		a.Signals += s.Weight
		a.repeated += b.Signal(id).Count - 1
		a.First, a.Last, ends = timex.EarlierNonZero(a.First, s.ObservedAt), timex.Later(a.Last, s.LastAt), timex.Later(ends, s.EndedAt)
		allEnd = allEnd && !s.EndedAt.IsZero()
		if Level(s.Severity).Worse(a.worst) {
			a.worst = Level(s.Severity)
		}
		if strings.HasPrefix(s.Type, "report.") {
			pause = reportsQuietAfter
		}
	}
	a.Repeats += int64(a.repeated)
	if !a.Last.IsZero() {
		a.QuietAt = a.Last.Add(pause)
	}
	if allEnd {
		a.QuietAt = timex.EarlierNonZero(a.QuietAt, timex.Later(ends, a.Last))
	}
	return a
}

// Quiet reports whether all signals have ended, or none has come for an hour (reports: a day).
func (a *Activity) Quiet(now time.Time) bool { return !a.QuietAt.IsZero() && !now.Before(a.QuietAt) }

// over reports whether the case has been quiet for so long that a signal opens a new one.
func (a *Activity) over(now time.Time) bool { return a.Quiet(now.Add(-resumesWithin)) }
