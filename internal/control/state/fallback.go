package state

import (
	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// fallbackFailing begins the alert about a failover that does not help its callers.
var fallbackFailing = &Event[entry.FallbackBody]{Type: entry.TypeFallbackFailing, Fold: foldFallbackFailing, About: aboutFallback, Text: describeFailingFallback,
	Alert: func(s *State, _ ledger.Entry, b entry.FallbackBody) []Alert {
		alert := makeFallbackAlert(b, describeFailingFallback(b))
		if !s.IsMarked(b.Correction) {
			alert.Text = words.Join(" ", "Failover "+b.Correction+" is not helping.", b.Doubt)
		}
		alert.Action = b.Action
		return []Alert{alert}
	}}

// fallbackSettled ends that alert.
var fallbackSettled = &Event[entry.FallbackBody]{Type: entry.TypeFallbackSettled, Fold: foldFallbackSettled, About: aboutFallback, Text: describeSettledFallback,
	Alert: func(_ *State, _ ledger.Entry, b entry.FallbackBody) []Alert {
		alert := makeFallbackAlert(b, describeSettledFallback(b))
		alert.Over = true
		return []Alert{alert}
	}}

// aboutFallback files an entry under its failover.
func aboutFallback(b entry.FallbackBody) Subject {
	return Subject{Corrections: []string{b.Correction}}
}

// describeFailingFallback returns the audit log's line for the start of the doubt.
func describeFailingFallback(b entry.FallbackBody) string {
	return "failover " + b.Correction + " is not helping, because " + api.DoubtFallbackFailing.Summary()
}

// describeSettledFallback returns the audit log's line for the end of the doubt.
func describeSettledFallback(b entry.FallbackBody) string {
	if b.HasEnded {
		return "failover " + b.Correction + " has ended, so it no longer moves requests to its failing fallback"
	}
	return "recent requests no longer show that the fallback of failover " + b.Correction + " is failing"
}

// makeFallbackAlert returns what the start and the end of the alert have in common.
func makeFallbackAlert(b entry.FallbackBody, line string) Alert {
	key := b.Correction + " " + string(api.DoubtFallbackFailing)
	return Alert{Event: alertevent.Probe, Text: makeSentence(line), Correction: b.Correction, Key: key}
}

// foldFallbackFailing notes that the alert is open.
func foldFallbackFailing(s *State, _ ledger.Entry, b entry.FallbackBody, _ *order.Order) (func(), error) {
	return func() { s.Alert.FailingFallbacks = copyWith(s.Alert.FailingFallbacks, b.Correction, true) }, nil
}

// foldFallbackSettled notes that the alert is over.
func foldFallbackSettled(s *State, _ ledger.Entry, b entry.FallbackBody, _ *order.Order) (func(), error) {
	return func() { delete(s.Alert.FailingFallbacks, b.Correction) }, nil
}
