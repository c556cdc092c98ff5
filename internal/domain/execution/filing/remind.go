package filing

import (
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// Stages of a reminder.
const (
	StageDue     = "due"
	StageOverdue = "overdue"
	StageOver    = "over" // the filing was sent, or is not required
)

const (
	lastCall       = 2 * time.Hour  // before the deadline
	referenceGrace = 24 * time.Hour // after the sending
)

// alertHistory is what the alerts about a filing have said.
type alertHistory struct {
	active  bool
	at, due time.Time // of the last one
	overdue int       // how many were sent after a deadline
}

// Reminded causes an alert about a filing.
type Reminded struct {
	Ref
	Stage      string    `json:"stage"`
	Due        time.Time `json:"due,omitzero"`
	WasOverdue bool      `json:"was_overdue,omitzero"`
}

func (Reminded) Type() string { return "filing.reminded" }

func (x Reminded) Text() string {
	switch {
	case x.Stage == StageOver:
		return "filing " + x.ID + " is no longer due"
	case x.Stage == StageOverdue:
		return "filing " + x.ID + " has been overdue since " + FormatTime(x.Due)
	case x.Due.IsZero():
		return "filing " + x.ID + " is waiting to be submitted"
	}
	return "filing " + x.ID + " is due by " + FormatTime(x.Due)
}

func (x Reminded) Fold(b *Book, _ *incident.Book, m incident.Meta) (func(), error) {
	return b.prepareChange(x.ID, func(f *Filing) {
		f.alerts.active, f.alerts.at, f.alerts.due = true, m.At, x.Due
		switch x.Stage {
		case StageOverdue:
			f.alerts.overdue++
		case StageOver:
			f.alerts = alertHistory{}
		}
	})
}

// FindReminders returns the reminders that are due: at half time, two hours before the deadline, when it has
// passed, an hour later, and then daily.
func (g *Group) FindReminders(now time.Time) (events []Event) {
	for _, f := range g.Filings {
		due, last := g.computeDeadline(f), f.alerts
		reached := func(t time.Time) bool { return !now.Before(t) && (last.at.Before(t) || !last.due.Equal(due.At)) }
		stage, send := StageDue, !last.active
		switch {
		case g.isExercise() || f.IsSent() || !g.isRequired(f):
			stage, send = StageOver, last.active
		case due.At.IsZero():
		case now.After(due.At):
			pause := []time.Duration{0, time.Hour, 24 * time.Hour}[min(last.overdue, 2)]
			stage, send = StageOverdue, reached(due.At) || now.Sub(last.at) >= pause
		default:
			send = send || reached(due.Start.Add(due.At.Sub(due.Start)/2)) || reached(due.At.Add(-lastCall))
		}
		if send {
			events = append(events, Reminded{Ref{f.ID, g.ID}, stage, due.At, last.overdue > 0})
		}
	}
	return events
}

// NeedsAttention reports whether a filing has to be sent, or has lacked its reference for a day.
func NeedsAttention(v api.Filing, now time.Time) bool {
	return v.Open() || v.State == api.FilingSent && v.Reference == "" && now.Sub(v.SentAt) >= referenceGrace
}
