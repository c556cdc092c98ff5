package state

import (
	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// stopLeaked begins the alert about a stop whose callers get the stopped model under another name.
var stopLeaked = &Event[entry.LeakBody]{Type: entry.TypeStopLeaked, Fold: foldStopLeaked, About: aboutLeak, Text: describeLeak,
	Alert: func(s *State, _ ledger.Entry, b entry.LeakBody) []Alert {
		if b.Continues {
			return nil
		}
		alert := makeLeakAlert(b, describeLeak(b))
		if !s.IsMarked(b.Correction) {
			alert.Text += " The request was for " + api.Short(b.Model) + "."
		}
		alert.Action = b.Action
		alert.Alarm = true
		return []Alert{alert}
	}}

// stopSettled ends that alert.
var stopSettled = &Event[entry.LeakBody]{Type: entry.TypeStopSettled, Fold: foldStopSettled, About: aboutLeak, Text: describeSettledLeak,
	Alert: func(s *State, _ ledger.Entry, b entry.LeakBody) []Alert {
		if s.HasLeak(b.Correction) { // The stop still fails for another model.
			return nil
		}
		alert := makeLeakAlert(b, describeSettledLeak(b))
		alert.Over = true
		return []Alert{alert}
	}}

// HasLeak reports whether the ledger has a leak of a stop that is not settled.
func (s *State) HasLeak(stop string) bool {
	for key := range s.Alert.Leaks {
		if key.Correction == stop {
			return true
		}
	}
	return false
}

// aboutLeak files an entry under its stop.
func aboutLeak(b entry.LeakBody) Subject {
	return Subject{Corrections: []string{b.Correction}}
}

// describeLeak returns the audit log's line for the start of the doubt.
func describeLeak(b entry.LeakBody) string {
	return "stop " + b.Correction + " has failed, because " + api.DoubtStoppedModelServed.Summary()
}

// describeSettledLeak returns the audit log's line for the end of the doubt.
func describeSettledLeak(b entry.LeakBody) string {
	why := map[string]string{
		entry.LeakStopEnded: "the stop no longer restricts anyone",
		entry.LeakCovered:   "another correction has closed it",
		entry.LeakQuiet:     "no response of the stopped model has passed through it for an hour",
	}
	return words.Join(", because ", "a gap in stop "+b.Correction+" is over", why[b.Cause])
}

// makeLeakAlert returns what the start and the end of the alert have in common. All leaks of a stop share one page.
func makeLeakAlert(b entry.LeakBody, line string) Alert {
	key := b.Correction + " " + string(api.DoubtStoppedModelServed)
	return Alert{Event: alertevent.Probe, Text: makeSentence(line), Correction: b.Correction, Key: key}
}

// foldStopLeaked notes the latest response of a leak.
func foldStopLeaked(s *State, _ ledger.Entry, b entry.LeakBody, _ *order.Order) (func(), error) {
	return func() {
		if s.Alert.Leaks == nil {
			s.Alert.Leaks = map[entry.LeakKey]entry.LeakBody{}
		}
		s.Alert.Leaks[b.LeakKey] = b
	}, nil
}

// foldStopSettled notes that a leak is over.
func foldStopSettled(s *State, _ ledger.Entry, b entry.LeakBody, _ *order.Order) (func(), error) {
	return func() { delete(s.Alert.Leaks, b.LeakKey) }, nil
}
