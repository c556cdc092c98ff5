package state

import (
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

func bypassBook(s *State) *finding.Book { return &s.Bypasses }

// The alert about a bypass is that of its case.
var bypassEvents = []declared{
	&Event[finding.Bypass]{Type: finding.TypeFound, Fold: foldBypass, Text: finding.Bypass.Describe,
		About: func(b finding.Bypass) Subject { return Subject{Corrections: b.Corrections} }},
	&Event[finding.Coverage]{Type: finding.TypeCoverage, Fold: into(bypassBook, (*finding.Book).FoldCoverage), Text: finding.Coverage.Describe},
	&Event[finding.Health]{Type: finding.TypeFailing, Fold: into(bypassBook, (*finding.Book).FoldFailing), Text: finding.Health.DescribeFailure,
		Alert: func(_ *State, _ ledger.Entry, h finding.Health) []Alert {
			return []Alert{{Event: alertevent.Alarm, Key: "source:" + h.Source, Text: makeSentence(h.DescribeFailure()), Detail: h.Error, Alarm: true}}
		}},
	&Event[finding.Health]{Type: finding.TypeRecovered, Fold: into(bypassBook, (*finding.Book).FoldRecovered), Text: finding.Health.DescribeRecovery,
		Alert: func(_ *State, _ ledger.Entry, h finding.Health) []Alert {
			return []Alert{{Event: alertevent.Alarm, Key: "source:" + h.Source, Text: makeSentence(h.DescribeRecovery()), Over: true}}
		}},
	&Event[finding.Blindness]{Type: finding.TypeBlind, Fold: into(bypassBook, (*finding.Book).FoldBlind), Text: finding.Blindness.DescribeStart,
		Alert: func(_ *State, _ ledger.Entry, b finding.Blindness) []Alert {
			return []Alert{{Event: alertevent.Alarm, Key: "source-tokens:" + b.Source, Text: makeSentence(b.DescribeStart()), Alarm: true}}
		}},
	&Event[finding.Blindness]{Type: finding.TypeCounting, Fold: into(bypassBook, (*finding.Book).FoldCounting), Text: finding.Blindness.DescribeEnd,
		Alert: func(_ *State, _ ledger.Entry, b finding.Blindness) []Alert {
			return []Alert{{Event: alertevent.Alarm, Key: "source-tokens:" + b.Source, Text: makeSentence(b.DescribeEnd()), Over: true}}
		}},
	&Event[finding.Unexplained]{Type: finding.TypeUnexplained, Fold: into(bypassBook, (*finding.Book).FoldUnexplained),
		Text: finding.Unexplained.DescribeStart, About: aboutUnexplained, Alert: alertUnexplained},
	&Event[finding.Unexplained]{Type: finding.TypeSettled, Fold: into(bypassBook, (*finding.Book).FoldSettled),
		Text: finding.Unexplained.DescribeEnd, About: aboutUnexplained, Alert: alertUnexplained},
}

// aboutUnexplained files unexplained usage under its stop.
func aboutUnexplained(u finding.Unexplained) Subject {
	return Subject{Corrections: []string{u.Correction}}
}

// alertUnexplained returns the start or the end of the alert about unexplained usage.
func alertUnexplained(_ *State, e ledger.Entry, u finding.Unexplained) []Alert {
	if u.Continues || u.IsSilent {
		return nil
	}
	alert := Alert{Event: alertevent.Probe, Correction: u.Correction, Key: u.Subject(), IsMinor: u.Origin.IsMinor()}
	if e.Type == finding.TypeSettled {
		alert.Text = makeSentence(u.DescribeEnd())
		alert.Over = true
	} else {
		alert.Text = makeSentence(u.DescribeStart())
		alert.Action = words.ShowTraffic.New().Switch("sources")
	}
	return []Alert{alert}
}

// foldBypass also adds the bypass to the history of each stop's verdict.
func foldBypass(s *State, e ledger.Entry, b finding.Bypass, _ *order.Order) (func(), error) {
	apply, err := s.Bypasses.FoldBypass(e, b)
	if err != nil {
		return nil, err
	}
	return func() {
		maps.DeleteFunc(s.Bypasses.ByCase, func(_ string, old finding.Bypass) bool { return !s.FindClosing(old).IsZero() })
		apply()
		for _, id := range b.Corrections {
			s.Assessments.AddBypass(e, id)
		}
	}, nil
}

// FindClosing returns when the case of a bypass was closed, or the zero time while it is open. A case that has become
// part of an incident is closed with that incident.
func (s *State) FindClosing(b finding.Bypass) time.Time {
	k := s.Book().Case(b.Case)
	switch {
	case k == nil || s.Book().Active(k):
		return time.Time{}
	case k.Status == incident.CasePromoted:
		return s.Book().Root(k.Incident).ClosedAt
	}
	return k.ClosedAt
}

// ListBypasses returns the bypasses that make a stop's verdict failed: those whose case is open, or was still open
// when the stop ended.
func (s *State) ListBypasses(r *Record, now time.Time) (open []finding.Record) {
	for _, found := range s.Bypasses.OfStop(r.ID) {
		closed := s.FindClosing(found.Bypass)
		status := r.Status(now)
		if closed.IsZero() || status.Ended() && closed.After(status.EndsAt) {
			open = append(open, found)
		}
	}
	return open
}

// ListOpenBypasses returns the latest bypass of each open case, however old it is.
func (s *State) ListOpenBypasses() (open []finding.Bypass) {
	for _, id := range slices.Sorted(maps.Keys(s.Bypasses.ByCase)) {
		if b := s.Bypasses.ByCase[id]; s.FindClosing(b).IsZero() {
			open = append(open, b)
		}
	}
	return open
}
