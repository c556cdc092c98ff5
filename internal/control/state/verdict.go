package state

import (
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/alertevent"
	"andon/ledger"
	"andon/order"
)

var verdictEvents = []declared{
	&Event[verdict.Change]{Type: verdict.Type, Fold: foldProbeResult, Text: verdict.Change.Text,
		About: func(b verdict.Change) Subject { return Subject{Corrections: b.Corrections()} },
		Alert: func(_ *State, _ ledger.Entry, b verdict.Change) []Alert {
			if failed := verdict.Failed(b.State); failed || verdict.Failed(b.Was) {
				return []Alert{{Event: alertevent.Probe, Text: b.Headline(), Detail: b.Why, Correction: b.Correction, Key: b.Subject(), Over: !failed, Alarm: failed}}
			}
			return nil
		}},
	&Event[assessment.Changed]{Type: assessment.TypeChanged, Text: assessment.Changed.Text,
		Fold:  into(func(s *State) *assessment.Book { return &s.Assessments }, (*assessment.Book).Fold),
		About: func(b assessment.Changed) Subject { return Subject{Corrections: b.Corrections} }},
}

// foldProbeResult also adds a failure, and its end, to the history of the correction's verdict.
func foldProbeResult(s *State, e ledger.Entry, b verdict.Change, _ *order.Order) (func(), error) {
	apply, err := s.Verdicts.Fold(e, b)
	if err != nil || b.Correction == "" {
		return apply, err
	}
	return func() {
		apply()
		if verdict.Failed(b.State) {
			s.Assessments.AddProbeFailure(e, b.Correction, b.State == verdict.TooWide)
		} else if b.State == verdict.Effective {
			s.Assessments.EndProbeFailure(e, b.Correction)
		}
	}, nil
}
