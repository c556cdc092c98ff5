package triage

import (
	"math"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// These are the reasons for an alert about a case.
const (
	WhyOpened   = "opened"
	WhyWorse    = "worse"
	WhyAgain    = "again" // The case is part of an incident, and has recurred.
	WhyTenfold  = "tenfold"
	WhyWider    = "wider"    // The case has spread to another model or organization.
	WhyReminder = "reminder" // Half of the time until the case's deadline has passed.
	WhyOverdue  = "overdue"
)

// Told records an alert about a case, and how many signals the case had at that time. If Why is empty, it records
// only the count at the end of a burst.
type Told struct {
	Case     string            `json:"case"`
	Why      []string          `json:"why,omitempty"`
	Level    incident.Severity `json:"level,omitempty"`
	Signals  int64             `json:"signals"`
	Logged   int64             `json:"logged,omitzero"` // Logged is the part of Signals in the signal log.
	Reach    int               `json:"reach,omitzero"`  // Reach counts the models and organizations in the signals.
	Deadline *Deadline         `json:"deadline,omitempty"`
	Mute     string            `json:"mute,omitempty"` // Mute is the mute that suppressed the alert.
	Pages    []Page            `json:"pages,omitempty"`
}

// Kind returns the entry's type.
func (*Told) Kind() string { return "paging.told" }

func (t *Told) hasReason(why string) bool { return slices.Contains(t.Why, why) }

// needsOwnAlert reports whether the event says more than the alert that the signal's own entry has already caused.
func (t *Told) needsOwnAlert() bool {
	return slices.ContainsFunc(t.Why, func(why string) bool { return why != WhyOpened && why != WhyWorse })
}

// isOnlyGrowth reports whether the event adds nothing to the alert of a signal except that the case has grown.
func (t *Told) isOnlyGrowth() bool {
	return !t.hasReason(WhyAgain) && !t.isAboutDeadline()
}

// isAboutDeadline reports whether the event says that the case's deadline is near or has passed.
func (t *Told) isAboutDeadline() bool { return t.hasReason(WhyReminder) || t.hasReason(WhyOverdue) }

// isOnlyRecurrence reports whether the only reason for the event is that the case has recurred.
func (t *Told) isOnlyRecurrence() bool { return len(t.Why) == 1 && t.Why[0] == WhyAgain }

// isMinorRecurrence reports whether the event is only a recurrence in an incident below SEV-2. Its alert is then
// about the case instead of the incident, as it is when such an incident opens.
func (t *Told) isMinorRecurrence(b *incident.Book) bool {
	in := b.Root(b.Case(t.Case).Incident)
	return t.isOnlyRecurrence() && in != nil && incident.Sev2.Worse(in.Severity)
}

func (t *Told) prepareChange(s *State, b *incident.Book, m incident.Meta) (func(), error) {
	cs := paged.Get(&s.cases, t.Case)
	mute := s.Mute(t.Mute)
	switch {
	case cs == nil:
		return nil, newNotFoundError("Case %q was not found.", t.Case)
	case t.Mute != "" && mute == nil:
		return nil, newNotFoundError("Mute %q was not found.", t.Mute)
	case t.Deadline == nil && t.isAboutDeadline():
		return nil, newFieldError("deadline", "A reminder about a case must include the triage deadline.")
	}
	return func() {
		b.ConcernCase(t.Case, m)
		if t.Logged > cs.logged {
			cs.logged = t.Logged
			cs.loggedAt = m.At
			s.logged[cs.id] = cs
		}
		cs.recurrence.burstEnded = len(t.Why) == 0
		if cs.recurrence.burstEnded {
			return
		}
		if t.hasReason(WhyAgain) {
			cs.followRecurrence(b, t, m)
			cs.recurrence.since = time.Time{}
			cs.recurrence.actedAt = time.Time{}
			cs.recurrence.alertedAt = m.At
			cs.recurrence.alertEntry = m.Seq
			cs.unattended = cs.unattended || t.Mute == "" && t.isMinorRecurrence(b)
		}
		cs.pendingReason = ""
		cs.breadth = max(cs.breadth, t.Reach)
		cs.nextTenfold = max(cs.nextTenfold, 10)
		for cs.nextTenfold <= t.Signals && cs.nextTenfold <= math.MaxInt64/10 {
			cs.nextTenfold *= 10
		}
		if t.hasReason(WhyWider) {
			cs.widerAlerts++
			cs.widerAt = m.At
		}
		cs.reminded = cs.reminded || t.hasReason(WhyReminder)
		if t.hasReason(WhyOverdue) {
			cs.breach = t.Deadline
		}
		if t.needsOwnAlert() {
			cs.messages++
		}
		if mute != nil {
			mute.countSuppressed(t.Case)
		}
		for _, p := range t.Pages {
			s.recordPage(cs, t.Level, p, m.At)
		}
	}, nil
}

// formatMessage returns the text of the alert.
func (t *Told) formatMessage() string {
	var parts []string
	for _, why := range t.Why {
		switch why {
		case WhyOpened:
			parts = append(parts, "needs triage")
		case WhyWorse:
			parts = append(parts, "has received a more severe signal")
		case WhyAgain:
			parts = append(parts, "is receiving signals again")
		case WhyTenfold:
			parts = append(parts, "has grown to "+words.Plural(t.Signals, "signal"))
		case WhyWider:
			parts = append(parts, "now affects another model or organization")
		case WhyReminder:
			parts = append(parts, "must be assessed by "+t.Deadline.Due.UTC().Format(time.RFC3339)+
				" (half of the time has passed)")
		case WhyOverdue:
			parts = append(parts, "is overdue because nobody assessed it within "+t.Deadline.Within.String()+
				" of its first signal")
		}
	}
	if len(parts) == 0 {
		return "case " + t.Case + " has received " + words.Plural(t.Signals, "signal")
	}
	return string(t.Level) + " case " + t.Case + " " + strings.Join(parts, " and ")
}

// Text describes what happened.
func (t *Told) Text() string {
	var text strings.Builder
	text.WriteString(t.formatMessage())
	if t.Mute != "" {
		text.WriteString("; mute " + t.Mute + " suppressed the alert")
	}
	for i := range t.Pages {
		text.WriteString("; " + t.Pages[i].describeRecipient())
	}
	return text.String()
}

// composeMessage returns the alert about the case or its incident.
func (t *Told) composeMessage(b *incident.Book) Message {
	m := Message{Event: EventCase, Key: t.Case, Text: t.formatMessage()}
	if in := b.Root(b.Case(t.Case).Incident); in != nil {
		m.Text = "Incident " + in.ID + ": " + m.Text
		if !t.isMinorRecurrence(b) {
			m.Event = EventIncident
			m.Key = in.ID
		}
	}
	if t.hasReason(WhyAgain) {
		m.Text = WithCause(b, t.Case, m.Text)
	}
	m.Text += "."
	return m
}

// Messages returns the alert about the case's deadline, and the pages.
func (t *Told) Messages(b *incident.Book) (out []Message) {
	if t.Mute != "" {
		return nil
	}
	if t.isAboutDeadline() {
		out = append(out, t.composeMessage(b))
	}
	for i := range t.Pages {
		if p := &t.Pages[i]; !p.Held {
			out = append(out, Message{
				Event:     EventPage,
				Key:       p.Key,
				About:     t.Case,
				Text:      p.prefixRecipient(WithCause(b, t.Case, t.formatMessage())),
				Page:      p,
				IsOpening: t.hasReason(WhyOpened),
			})
		}
	}
	return out
}
