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

// Why people are told about a case.
const (
	WhyOpened   = "opened"
	WhyWorse    = "worse"
	WhyAgain    = "again" // it is part of an incident, and has begun again
	WhyTenfold  = "tenfold"
	WhyWider    = "wider"    // it reaches another model or org
	WhyReminder = "reminder" // half of the time to its deadline has passed
	WhyOverdue  = "overdue"
)

// Told records that people were told about a case, and how many signals it had then. Without Why it
// only records the count at the end of a burst.
type Told struct {
	Case     string            `json:"case"`
	Why      []string          `json:"why,omitempty"`
	Level    incident.Severity `json:"level,omitempty"`
	Signals  int64             `json:"signals"`
	Logged   int64             `json:"logged,omitzero"` // the part of Signals that is in the signal log
	Reach    int               `json:"reach,omitzero"`  // how many models and orgs its signals name
	Deadline *Deadline         `json:"deadline,omitempty"`
	Mute     string            `json:"mute,omitempty"` // it hid the message
	Pages    []Page            `json:"pages,omitempty"`
}

// Kind returns the entry's type.
func (*Told) Kind() string { return "paging.told" }

func (t *Told) has(why string) bool { return slices.Contains(t.Why, why) }

// grown reports whether the event says more than the alert about a signal's own entry has said.
func (t *Told) grown() bool {
	return slices.ContainsFunc(t.Why, func(why string) bool { return why != WhyOpened && why != WhyWorse })
}

// onlyAgain reports whether the event says no more than that the case has begun again.
func (t *Told) onlyAgain() bool { return len(t.Why) == 1 && t.Why[0] == WhyAgain }

// mild reports whether the event is told like the opening of an incident below SEV-2: by an alert about its case.
func (t *Told) mild(b *incident.Book) bool {
	in := b.Root(b.Case(t.Case).Incident)
	return t.onlyAgain() && in != nil && incident.Sev2.Worse(in.Severity)
}

func (t *Told) fold(s *State, b *incident.Book, m incident.Meta) (func(), error) {
	w, mute := paged.Get(&s.cases, t.Case), s.Mute(t.Mute)
	switch {
	case w == nil:
		return nil, notFound("Case %q was not found.", t.Case)
	case t.Mute != "" && mute == nil:
		return nil, notFound("Mute %q was not found.", t.Mute)
	case t.Deadline == nil && (t.has(WhyReminder) || t.has(WhyOverdue)):
		return nil, wrong("deadline", "A reminder about a case must include the triage deadline.")
	}
	return func() {
		b.ConcernCase(t.Case, m)
		if t.Logged > w.logged {
			w.logged, w.loggedAt, s.logged[w.id] = t.Logged, m.At, w
		}
		if w.again.rested = len(t.Why) == 0; w.again.rested {
			return
		}
		if t.has(WhyAgain) {
			w.again.since, w.again.actedAt, w.again.toldAt, w.again.entry = time.Time{}, time.Time{}, m.At, m.Seq
			w.unseen = w.unseen || t.Mute == "" && t.mild(b)
		}
		w.news, w.reach = "", max(w.reach, t.Reach)
		for w.tenfold = max(w.tenfold, 10); w.tenfold <= t.Signals && w.tenfold <= math.MaxInt64/10; {
			w.tenfold *= 10
		}
		if t.has(WhyWider) {
			w.widened, w.widerAt = w.widened+1, m.At
		}
		w.reminded = w.reminded || t.has(WhyReminder)
		if t.has(WhyOverdue) {
			w.breach = t.Deadline
		}
		if t.grown() {
			w.messages++
		}
		if mute != nil {
			mute.hide(t.Case)
		}
		for _, p := range t.Pages {
			s.page(w, t.Level, p, m.At)
		}
	}, nil
}

// says returns the message.
func (t *Told) says() string {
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
			parts = append(parts, "must be assessed by "+t.Deadline.Due.UTC().Format(time.RFC3339)+" (half of the time has passed)")
		case WhyOverdue:
			parts = append(parts, "is overdue because nobody assessed it within "+t.Deadline.Within.String()+" of its first signal")
		}
	}
	if len(parts) == 0 {
		return "case " + t.Case + " has received " + words.Plural(t.Signals, "signal")
	}
	return string(t.Level) + " case " + t.Case + " " + strings.Join(parts, "and ")
}

// Text describes what happened.
func (t *Told) Text() string {
	text := t.says()
	if t.Mute != "" {
		text += "; mute " + t.Mute + " suppressed the alert"
	}
	for i := range t.Pages {
		text += "; " + t.Pages[i].text()
	}
	return text
}

// Messages returns the alert about the case or its incident, and the pages.
func (t *Told) Messages(b *incident.Book) (out []Message) {
	if t.Mute != "" {
		return nil
	}
	if t.grown() {
		m := Message{Event: EventCase, Key: t.Case, Text: t.says()}
		if in := b.Root(b.Case(t.Case).Incident); in != nil {
			if m.Text = "Incident " + in.ID + ": " + m.Text; !t.mild(b) {
				m.Event, m.Key = EventIncident, in.ID
			}
		}
		if t.has(WhyAgain) {
			m.Text = WithCause(b, t.Case, m.Text)
		}
		m.Text += "."
		out = append(out, m)
	}
	for i := range t.Pages {
		if p := &t.Pages[i]; !p.Held {
			out = append(out, Message{Event: EventPage, Key: p.Key, About: t.Case, Text: p.addressed(WithCause(b, t.Case, t.says())), Page: p})
		}
	}
	return out
}
