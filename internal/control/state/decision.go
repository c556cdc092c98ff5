package state

import (
	"fmt"

	"andon/api"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
	"andon/order"
)

// A decision is a question with options, a deadline and a default, and the record of who
// chose what, when, by which rule and with what knowledge. Package incident defines
// decisions. The chosen option's corrections are applied in the same transaction as the
// decision.
//
// What tightens is done at once. What loosens waits for approvals, as one request. If
// nobody decides in time, the default is carried out in the name of the operator who opened
// the decision, provided it changes nothing or tightens short of a hard stop; otherwise the
// decision is overdue, with an alarm.

type decisionState struct{ All incident.Decisions }

var decisionEvents = func() (out []declared) {
	for _, t := range incident.DecisionTypes() {
		d := &Event[incident.DecisionEvent]{Type: t, Read: incident.ReadDecision, Fold: foldDecision,
			About: func(b incident.DecisionEvent) Subject {
				id, _ := b.Of()
				return Subject{Decision: id}
			},
			Tell: func(s *State, b incident.DecisionEvent) incident.Told {
				id, _ := b.Of()
				return b.Tell(s.Decision.All.Get(id))
			}}
		if t == incident.TypeDecisionOpened || t == incident.TypeDecisionMade {
			d.Alert = alertDecision
		}
		if t == incident.TypeDecisionOverdue {
			d.Alert = func(_ *State, _ ledger.Entry, b incident.DecisionEvent) []Alert {
				id, _ := b.Of()
				return []Alert{{Event: alertevent.Overdue, Text: "Decision " + id + " is overdue, and its default option was not applied. An operator needs to decide.", About: id, Detail: b.(*incident.DecisionOverdue).Why, Alarm: true}}
			}
		}
		out = append(out, d)
	}
	return out
}()

func foldDecision(s *State, e ledger.Entry, b incident.DecisionEvent, _ *order.Order) (func(), error) {
	id, _ := b.Of()
	m, made := b.(*incident.DecisionMadeBody)
	if made {
		for _, id := range m.Applied {
			if s.Correction(id) == nil {
				return nil, fmt.Errorf("decision %q refers to correction %q, which does not exist: %w", m.ID, id, api.ErrInconsistent)
			}
		}
		for _, id := range m.Lifted {
			if r := s.Correction(id); r == nil || !r.EndRecorded() {
				return nil, fmt.Errorf("decision %q lists correction %q as lifted, but it was not: %w", m.ID, id, api.ErrInconsistent)
			}
		}
	}
	apply, err := s.Decision.All.Fold(b, metaOf(e))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, api.ErrInconsistent)
	}
	return func() {
		apply()
		s.Open.decision(s.Decision.All.Get(id))
		if made {
			for _, applied := range m.Applied {
				s.indexCriteria(s.Correction(applied))
			}
			if in := s.Book().Root(m.Incident); in != nil {
				s.Book().Decided(in.ID, metaOf(e))
			}
		}
	}, nil
}
