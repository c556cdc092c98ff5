package state

import (
	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/ledger"
	"andon/order"
)

// ReviewDoubtKey names a doubt about tool calls that a filter has missed.
type ReviewDoubtKey struct {
	Correction string
	Code       api.DoubtCode
}

var filterDoubted = &Event[entry.ReviewDoubtBody]{Type: entry.TypeFilterDoubted, Fold: foldFilterDoubted, About: aboutReviewDoubt, Text: describeReviewDoubt,
	Alert: func(_ *State, _ ledger.Entry, b entry.ReviewDoubtBody) []Alert {
		if b.Continues {
			return nil
		}
		return []Alert{makeReviewDoubtAlert(b, describeReviewDoubt(b))}
	}}

var filterSettled = &Event[entry.ReviewDoubtBody]{Type: entry.TypeFilterSettled, Fold: foldFilterSettled, About: aboutReviewDoubt, Text: describeSettledDoubt,
	Alert: func(_ *State, _ ledger.Entry, b entry.ReviewDoubtBody) []Alert {
		over := makeReviewDoubtAlert(b, describeSettledDoubt(b))
		over.Over = true
		return []Alert{over}
	}}

func aboutReviewDoubt(b entry.ReviewDoubtBody) Subject {
	return Subject{Corrections: []string{b.Correction}}
}

func describeReviewDoubt(b entry.ReviewDoubtBody) string {
	return "filter " + b.Correction + " may not work, because " + b.Code.Summary()
}

func describeSettledDoubt(b entry.ReviewDoubtBody) string {
	return "the doubt " + string(b.Code) + " about filter " + b.Correction + " is over, because the filter has ended or it has not recurred for an hour"
}

func makeReviewDoubtAlert(b entry.ReviewDoubtBody, text string) Alert {
	return Alert{Event: alertevent.Probe, Text: makeSentence(text), Correction: b.Correction, Key: b.Correction + " " + string(b.Code)}
}

func foldFilterDoubted(s *State, _ ledger.Entry, b entry.ReviewDoubtBody, _ *order.Order) (func(), error) {
	return func() {
		if s.Alert.ReviewDoubts == nil {
			s.Alert.ReviewDoubts = map[ReviewDoubtKey]entry.ReviewDoubtBody{}
		}
		s.Alert.ReviewDoubts[ReviewDoubtKey{b.Correction, b.Code}] = b
	}, nil
}

func foldFilterSettled(s *State, _ ledger.Entry, b entry.ReviewDoubtBody, _ *order.Order) (func(), error) {
	return func() { delete(s.Alert.ReviewDoubts, ReviewDoubtKey{b.Correction, b.Code}) }, nil
}
