package state

import (
	"maps"
	"time"

	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/domain/monitoring/refusing"
	"andon/ledger"
	"andon/order"
)

// refusalsKeptFor is how long a period of refusals is remembered after its end.
const refusalsKeptFor = 7 * 24 * time.Hour

// The first alert about unintended refusals is that of their case. The other alerts here page nobody.
var refusalEvents = []declared{
	&Event[refusing.Began]{Type: refusing.TypeBegan, Text: refusing.Began.Describe, Fold: foldRefusalsBegan,
		About: func(b refusing.Began) Subject { return aboutRefusing(b.Correction) },
		Alert: func(_ *State, _ ledger.Entry, b refusing.Began) []Alert {
			if !b.IsIntended() {
				return nil
			}
			text := makeSentence(b.Describe()) + " " + makeSentence(b.SuggestFix().Says)
			return []Alert{{Event: alertevent.Refusal, Correction: b.Correction, Key: b.Correction, Text: text}}
		},
		StateAlert: func(_ *State, _ ledger.Entry, b refusing.Began) []Alert {
			if !b.Resumes {
				return nil
			}
			return []Alert{{Event: alertevent.Case, Key: b.Case, Text: "Case " + b.Case + " needs attention again. " + makeSentence(b.Describe())}}
		}},
	&Event[refusing.Ended]{Type: refusing.TypeEnded, Text: refusing.Ended.Describe, Fold: foldRefusalsEnded,
		About: func(b refusing.Ended) Subject { return aboutRefusing(b.Correction) },
		Alert: func(_ *State, _ ledger.Entry, b refusing.Ended) []Alert {
			if !b.IsIntended() {
				return nil
			}
			return []Alert{{Event: alertevent.Refusal, Correction: b.Correction, Key: b.Correction, Text: makeSentence(b.Describe()), Over: true}}
		},
		StateAlert: func(_ *State, _ ledger.Entry, b refusing.Ended) []Alert {
			if b.Case == "" {
				return nil
			}
			return []Alert{{Event: alertevent.Case, Key: b.Case, Text: makeSentence(b.Describe()), Over: true}}
		}},
	&Event[limitalert.Message]{Type: limitalert.Type, Text: limitalert.Message.Describe, Fold: foldLimitMessage, Alert: listLimitAlerts,
		About: func(b limitalert.Message) Subject { return aboutRefusing(b.Correction) }},
}

func aboutRefusing(correctionID string) Subject {
	if correctionID == "" {
		return Subject{}
	}
	return Subject{Corrections: []string{correctionID}}
}

func foldRefusalsBegan(s *State, e ledger.Entry, b refusing.Began, _ *order.Order) (func(), error) {
	return func() {
		s.Alert.Refusals = copyWith(s.Alert.Refusals, b.Key(), refusing.Record{Began: b})
		maps.DeleteFunc(s.Alert.Refusals, func(_ string, r refusing.Record) bool { return !r.IsOpen() && e.At.Sub(r.EndedAt) > refusalsKeptFor })
	}, nil
}

func foldRefusalsEnded(s *State, e ledger.Entry, b refusing.Ended, _ *order.Order) (func(), error) {
	record := s.Alert.Refusals[b.Key()]
	record.EndedAt = e.At.UTC()
	return func() { s.Alert.Refusals = copyWith(s.Alert.Refusals, b.Key(), record) }, nil
}

func foldLimitMessage(s *State, e ledger.Entry, b limitalert.Message, _ *order.Order) (func(), error) {
	return func() {
		if r := s.Correction(b.Correction); r != nil {
			s.Alert.Limits = copyWith(s.Alert.Limits, r.ID, s.Alert.Limits[r.ID].With(&b, r.Params.Window, e.At.UTC()))
			maps.DeleteFunc(s.Alert.Limits, func(id string, _ limitalert.History) bool {
				return s.Correction(id) == nil || s.Correction(id).EndRecorded()
			})
		}
	}, nil
}

func listLimitAlerts(s *State, e ledger.Entry, b limitalert.Message) []Alert {
	r := s.Correction(b.Correction)
	if r == nil || s.IsMarked(b.Correction) {
		return []Alert{{Event: alertevent.Refusal, Correction: b.Correction, Text: makeSentence(b.Describe()), IsMinor: true}}
	}
	text := b.Summarize(&r.Correction, r.AnonymousTitle(), e.At)
	return []Alert{{Event: alertevent.Refusal, Correction: r.ID, Text: text, Callers: b.NameCallers(&r.Correction), IsMinor: true}}
}

// FindRefusalsOfCase returns the latest period of refusals for which a case was opened, or the zero Record.
func (s *State) FindRefusalsOfCase(caseID string) refusing.Record {
	for _, record := range s.Alert.Refusals {
		if caseID != "" && record.Case == caseID {
			return record
		}
	}
	return refusing.Record{}
}
