package triage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// Event is the body of an entry of this package.
type Event interface {
	// Kind returns the entry's type.
	Kind() string
	// Text describes what happened, for those who may read the entry.
	Text() string
	// Messages returns its alerts. They can leave the company, so they have no titles and name no
	// customers.
	Messages(b *incident.Book) []Message
	// fold checks the event, and returns apply, which changes the state and cannot fail.
	fold(s *State, b *incident.Book, m incident.Meta) (apply func(), err error)
}

// Message is an alert.
type Message struct {
	Event string // one of the following
	Key   string // the same until the matter is over
	About string // id of a case, an incident or a mute
	Text  string
	Over  bool
	Page  *Page
}

// The events of alerts that this package causes.
const (
	EventCase     = alertevent.Case
	EventIncident = alertevent.Incident
	EventEnding   = alertevent.Ending
	EventPage     = alertevent.Page
	EventDetector = alertevent.Detector
)

var bodies = map[string]func() Event{
	"paging.told": func() Event { return new(Told) }, "paging.morning": func() Event { return new(Morning) },
	"mute.created": func() Event { return new(Muted) }, "mute.ended": func() Event { return new(MuteEnded) },
	"detector.flagged": func() Event { return new(Flagged) }, "detector.reviewed": func() Event { return new(Reviewed) },
}

// Types returns the types of the entries that a State folds.
func Types() []string { return slices.Sorted(maps.Keys(bodies)) }

// Read parses the body of an entry of one of Types.
func Read(kind string, raw jsontext.Value) (Event, error) {
	e := bodies[kind]()
	return e, json.Unmarshal(raw, e, json.RejectUnknownMembers(true))
}

// CaseOf returns the id of the case that an event is about; "" if it is about none, or several.
func CaseOf(e Event) string {
	if t, ok := e.(*Told); ok {
		return t.Case
	}
	return ""
}

// MentionedCases returns the cases to whose record an event belongs, although it is not about them.
func MentionedCases(e Event) []string {
	switch e := e.(type) {
	case *Morning:
		return e.Cases
	case *MuteEnded:
		return append([]string{e.Case}, e.Cases...)
	case *Flagged:
		return []string{e.Case}
	case *Reviewed:
		return []string{e.Case}
	}
	return nil
}

// Fold checks an event, and returns apply, which changes the state and cannot fail. The error is an
// *incident.Error.
func (s *State) Fold(b *incident.Book, m incident.Meta, e Event) (apply func(), err error) {
	change, err := e.fold(s, b, m)
	if err != nil {
		return nil, err
	}
	return func() { s.init(); change() }, nil
}

// Ends returns the messages that say which pages and alerts about unseen cases an entry of any type has ended.
func (s *State) Ends(entry uint64) (out []Message) {
	for _, id := range paged.Value(&s.seen, entry) {
		out = append(out, Message{Event: EventCase, Key: id, Over: true, Text: "The incident for case " + id + " no longer needs triage."})
	}
	for _, key := range paged.Value(&s.ends, entry) {
		id, _, _ := strings.Cut(key, "/")
		out = append(out, Message{Event: EventPage, Key: key, About: id, Over: true, Text: "Case " + id + " was triaged."})
	}
	return out
}

func wrong(field, format string, args ...any) *incident.Error {
	return &incident.Error{Code: incident.CodeField, Field: field, Detail: fmt.Sprintf(format, args...)}
}

func notFound(format string, args ...any) error {
	return &incident.Error{Code: incident.CodeNotFound, Detail: fmt.Sprintf(format, args...)}
}

// someOf lists the first ten ids.
func someOf(ids []string) string { return words.Few(ids, 10) }
