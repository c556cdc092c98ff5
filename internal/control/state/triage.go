package state

import (
	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/triage"
	"andon/ledger"
	"andon/order"
)

// Triage returns the messages, mutes and precision of triage cases, for reading.
func (s *State) Triage() *triage.State { return &s.Incident.triage }

var triageEvents = func() (out []declared) {
	for _, t := range triage.Types() {
		out = append(out, &Event[triage.Event]{Type: t, Read: triage.Read, Text: triage.Event.Text,
			About: func(b triage.Event) Subject {
				return Subject{Case: triage.CaseOf(b), Inside: triage.ListConfidential(b)}
			},
			Mentions: func(b triage.Event) mention.Refs { return mention.Refs{Cases: triage.MentionedCases(b)} },
			Fold: func(s *State, e ledger.Entry, b triage.Event, _ *order.Order) (func(), error) {
				return s.Triage().Fold(s.Book(), metaOf(e), b)
			},
			StateAlert: func(s *State, _ ledger.Entry, b triage.Event) []Alert {
				return alertsOf(triage.ListStateMessages(s.Book(), b))
			},
			Alert: func(s *State, _ ledger.Entry, b triage.Event) []Alert { return alertsOf(b.Messages(s.Book())) }})
	}
	return out
}()

func alertsOf(all []triage.Message) (out []Alert) {
	for _, m := range all {
		out = append(out, Alert{Event: m.Event, Key: m.Key, About: m.About, Text: m.Text, Over: m.Over, Page: m.Page, IsOpening: m.IsOpening})
	}
	return out
}
