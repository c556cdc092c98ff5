package state

import (
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/outage"
	"andon/ledger"
	"andon/order"
)

// The first alert about an outage is that of its case.
var outageEvents = []declared{
	&Event[outage.Began]{Type: outage.TypeBegan, Text: outage.Began.Describe,
		Fold: func(s *State, _ ledger.Entry, b outage.Began, _ *order.Order) (func(), error) {
			return func() { s.Outages = copyWith(s.Outages, b.Model, outage.Record{Began: b}) }, nil
		},
		Alert: func(_ *State, _ ledger.Entry, b outage.Began) []Alert {
			if !b.Resumes {
				return nil
			}
			return []Alert{{Event: alertevent.Case, Key: b.Case, Text: "Case " + b.Case + " needs attention again, because " + b.Describe() + "."}}
		}},
	&Event[outage.Checked]{Type: outage.TypeChecked, Text: outage.Checked.Describe,
		Fold: func(s *State, e ledger.Entry, b outage.Checked, _ *order.Order) (func(), error) {
			return func() { s.Recoveries = copyWith(s.Recoveries, b.Model, outage.Recovery{Checked: b, At: e.At}) }, nil
		},
		// The alert does not end the case's earlier one, because someone still has to lift the failover.
		Alert: func(_ *State, _ ledger.Entry, b outage.Checked) []Alert {
			alert := Alert{Event: alertevent.Case, Key: b.Case, Text: makeSentence(b.Describe())}
			if b.IsBack {
				alert.Text += " To end the failover, run: " + b.SuggestLift().Command()
			} else {
				alert.Text += " Keep the failover " + b.Correction + "."
			}
			if b.Case == "" {
				alert.Correction = b.Correction
			}
			return []Alert{alert}
		}},
	&Event[outage.FallbackJudged]{Type: outage.TypeFallbackJudged, Text: outage.FallbackJudged.Describe,
		Fold: func(s *State, _ ledger.Entry, b outage.FallbackJudged, _ *order.Order) (func(), error) {
			record := s.Outages[b.Model]
			record.FallbackFails = b.Failure != ""
			return func() { s.Outages = copyWith(s.Outages, b.Model, record) }, nil
		},
		Alert: func(_ *State, _ ledger.Entry, b outage.FallbackJudged) []Alert {
			if b.Failure == "" {
				return nil
			}
			return []Alert{{Event: alertevent.Case, Key: b.Case, Text: makeSentence(b.Describe())}}
		}},
	&Event[outage.Ended]{Type: outage.TypeEnded, Text: outage.Ended.Describe,
		Fold: func(s *State, e ledger.Entry, b outage.Ended, _ *order.Order) (func(), error) {
			record := s.Outages[b.Model]
			record.EndedAt = e.At
			record.Recovered = b.Recovered
			return func() { s.Outages = copyWith(s.Outages, b.Model, record) }, nil
		},
		Alert: func(_ *State, _ ledger.Entry, b outage.Ended) []Alert {
			if b.Case == "" || !b.Recovered {
				return nil
			}
			return []Alert{{Event: alertevent.Case, Key: b.Case, Text: makeSentence(b.Describe()), Over: true}}
		}},
}
