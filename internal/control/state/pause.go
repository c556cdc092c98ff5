package state

import (
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/alertevent"
	"andon/ledger"
	"andon/order"
)

var sessionPaused = &Event[entry.PausedBody]{Type: entry.TypeHoldPaused, Fold: foldPause, Text: describePause, Alert: makePauseAlert,
	Mentions: func(b entry.PausedBody) mention.Refs { return mentionCorrections(b.Pause.Correction) }}

func foldPause(s *State, e ledger.Entry, b entry.PausedBody, _ *order.Order) (func(), error) {
	p := b.Pause
	return func() {
		if s.Holds.paused == nil {
			s.Holds.paused = map[string]order.Pause{}
		}
		s.retireEndedPauses(e.At)
		s.Holds.paused[p.ID] = p
		initial := HoldRecord{ID: p.ID, Gateway: p.Gateway, RequestID: p.RequestID, Correction: p.Correction,
			Since: p.Since, Until: p.Until, IsPause: true}
		s.Holds.update(initial, func(*HoldRecord) {})
	}, nil
}

// retireEndedPauses removes the pauses whose filter has ended, and keeps them for ListPausedOnlyBy for a while.
func (s *State) retireEndedPauses(now time.Time) {
	for _, id := range slices.Sorted(maps.Keys(s.Holds.paused)) {
		if p := s.Holds.paused[id]; s.HasFilterEnded(p.Correction) {
			s.Holds.resumed = append(s.Holds.resumed, p)
			delete(s.Holds.paused, id)
		}
	}
	s.Holds.resumed = slices.DeleteFunc(s.Holds.resumed, func(p order.Pause) bool {
		return !s.HasFilterEnded(p.Correction) || now.Sub(s.Correction(p.Correction).Changed) > order.PauseGrace
	})
}

// ListPausedOnlyBy returns one pause for each session that continues when a filter ends, or that its end has let
// continue, in no order. It leaves out the sessions that another filter still pauses.
func (s *State) ListPausedOnlyBy(filter string) (pauses []order.Pause) {
	isCovered := map[correction.Session]bool{}
	for _, p := range s.ListPauses() {
		if p.Correction != filter {
			isCovered[correction.Session{Org: p.Org, ID: p.Session}] = true
		}
	}
	candidates := slices.Collect(maps.Values(s.Holds.paused))
	if s.HasFilterEnded(filter) {
		candidates = append(candidates, s.Holds.resumed...)
	}
	for _, p := range candidates {
		session := correction.Session{Org: p.Org, ID: p.Session}
		if p.Correction == filter && !isCovered[session] {
			isCovered[session] = true
			pauses = append(pauses, p)
		}
	}
	return pauses
}

// alertResumed returns the alert about the paused sessions of a filter that has ended. how says how it ended.
func (s *State) alertResumed(r *Record, how string) []Alert {
	if !r.Params.Filter.ReviewsSessions() {
		return nil
	}
	count := len(s.ListPausedOnlyBy(r.ID))
	if count == 0 {
		return nil
	}
	text := "Session filter " + r.ID + " " + how + ". " + api.DescribeResumption(count) + " To stop such a session, open the filter, which lists them for a day."
	return []Alert{{Event: alertevent.Hold, Text: text, Correction: r.ID, Key: r.ID + " resumed", Count: count}}
}

func describeResumption(b entry.HoldEndedBody) string {
	return "filter " + b.Correction + " has ended, so an agent session that it had paused will continue unless it is stopped"
}

func describePause(b entry.PausedBody) string {
	return "filter " + b.Pause.Correction + " paused an agent session until an operator allows or stops it"
}

func makePauseAlert(_ *State, _ ledger.Entry, b entry.PausedBody) []Alert {
	return []Alert{{Event: alertevent.Hold, Text: makeSentence(describePause(b)), Correction: b.Pause.Correction, Key: b.Pause.ID, Count: 1}}
}

// HasFilterEnded reports whether the ledger has the lift or the expiry of a correction. No clock affects it.
func (s *State) HasFilterEnded(id string) bool {
	filter := s.Correction(id)
	return filter != nil && filter.EndRecorded()
}

// FindPause returns the pause with this ID, unless it was allowed, was replaced by a stop, or has ended with its filter.
func (s *State) FindPause(id string) (p order.Pause, ok bool) {
	p, ok = s.Holds.paused[id]
	return p, ok && !s.HasFilterEnded(p.Correction)
}

// ListPauses returns all that FindPause finds, in no order.
func (s *State) ListPauses() (pauses []order.Pause) {
	for _, p := range s.Holds.paused {
		if !s.HasFilterEnded(p.Correction) {
			pauses = append(pauses, p)
		}
	}
	return pauses
}
