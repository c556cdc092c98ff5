package measures

import (
	"slices"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
)

// memos have the facts of finished records. The callers of the functions in this file hold mu.
type memos struct {
	cases       state.Memo[citedCase]
	incidents   state.Memo[citedIncident]
	corrections state.Memo[citedRestriction]
}

// RecallIncident returns the facts of the incident at a position, which the caller must not change. It returns nil if
// the incident is part of another, was a test, or is hidden from the reader.
func (c *Service) RecallIncident(reader incident.Reader, position int, now time.Time) *measure.Incident {
	return c.recallCitedIncident(reader, position, now).Incident
}

func (c *Service) recallCitedIncident(reader incident.Reader, position int, now time.Time) citedIncident {
	return state.RecallIncident(&c.memos.incidents, c.State, reader, position, func(in *incident.Incident) citedIncident {
		facts := readIncident(c.State, reader, in, now)
		if facts == nil {
			return citedIncident{}
		}
		return citeIncident(c.State, facts)
	})
}

func (c *Service) recallCase(reader incident.Reader, position int) citedCase {
	return state.RecallCase(&c.memos.cases, c.State, reader, position, func(k *incident.Case) citedCase {
		return citedCase{readCase(c.State.Book(), reader, k), slices.Clone(k.Entries)}
	})
}

// recallRestriction returns the facts of a correction that belongs to no incident.
func (c *Service) recallRestriction(reader incident.Reader, position int, now time.Time) citedRestriction {
	return state.RecallCorrection(&c.memos.corrections, c.State, reader, position, func(r *state.Record) citedRestriction {
		if c.State.Book().IncidentOf(r.ID) != "" || !r.Restricts(false) {
			return citedRestriction{}
		}
		facts := RestrictionFacts(c.State, r, now)
		facts.Verdict = r.Verdict
		return citeRestriction(c.State, facts)
	})
}
