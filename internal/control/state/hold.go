package state

import (
	"maps"
	"time"

	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// AlertHold is the event for a request that waits for an operator.
const AlertHold = "hold"

// holdAlertPause is the shortest time between two alerts for one caller and correction.
const holdAlertPause = 10 * time.Minute

var holdAlerted = Event[entry.HoldAlertBody]{Type: entry.TypeHoldAlert, Fold: foldHoldAlert, Text: describeHoldAlert,
	Mentions: func(b entry.HoldAlertBody) mention.Refs { return mentionCorrections(b.Correction) },
	Alert: func(_ *State, _ ledger.Entry, b entry.HoldAlertBody) []Alert {
		return []Alert{{Event: AlertHold, Text: makeSentence(describeHoldAlert(b)), Correction: b.Correction, Key: b.ID, Count: b.Count}}
	}}

// endHoldAlert lets a pager close the alert about a request once an operator has decided on it.
func endHoldAlert(_ *State, _ ledger.Entry, b entry.HoldBody) []Alert {
	return []Alert{{Event: AlertHold, Over: true, Text: "An operator has decided on a request that filter " + b.Correction + " held.", Correction: b.Correction, Key: b.ID}}
}

func describeHoldAlert(b entry.HoldAlertBody) string {
	return "filter " + b.Correction + " is holding " + words.Plural(int64(b.Count), "request") + " for an operator to allow or reject"
}

func foldHoldAlert(s *State, e ledger.Entry, b entry.HoldAlertBody, _ *order.Order) (func(), error) {
	return func() {
		if s.Alert.Held == nil {
			s.Alert.Held = map[string]time.Time{}
		}
		maps.DeleteFunc(s.Alert.Held, func(group string, _ time.Time) bool { return s.IsHoldAlertDue(group, e.At) })
		s.Alert.Held[b.Group] = e.At.UTC()
	}, nil
}

// IsHoldAlertDue reports whether a new hold in this group causes an alert.
func (s *State) IsHoldAlertDue(group string, now time.Time) bool {
	return now.Sub(s.Alert.Held[group]) >= holdAlertPause
}
