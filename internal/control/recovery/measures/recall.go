package measures

import (
	"slices"
	"time"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
)

// memos have the facts of finished records.
type memos struct {
	cases       state.Memo[citedCase]
	incidents   state.Memo[citedIncident]
	corrections state.Memo[citedRestriction]
	unmeasured  state.Memo[bool] // by incident
}

// RecallIncident returns the facts of the incident at a position, which the caller must not change. It returns nil if
// the incident is part of another, was a test, or is hidden from the reader.
func (c *Service) RecallIncident(s *state.State, reader incident.Reader, position int, now time.Time) *measure.Incident {
	return c.recallCitedIncident(s, reader, position, now).Incident
}

func (c *Service) recallCitedIncident(s *state.State, reader incident.Reader, position int, now time.Time) citedIncident {
	return state.RecallIncident(&c.memos.incidents, s, reader, position, func(in *incident.Incident) citedIncident {
		facts := readIncident(s, reader, in, now)
		if facts == nil {
			return citedIncident{}
		}
		return citeIncident(s, facts)
	})
}

// lacksExposure reports whether the incident at a position has a period of exposure that has not been measured.
func (c *Service) lacksExposure(s *state.State, position int, now time.Time) bool {
	return state.RecallIncident(&c.memos.unmeasured, s, incident.Reader{}, position, func(in *incident.Incident) bool {
		if in.MergedInto != "" || len(in.Corrections)+len(in.Merged) == 0 {
			return false
		}
		facts := IncidentFacts(s, in, now)
		containing, _, _ := facts.Exposed()
		return containing != nil && !facts.Measured()
	})
}

func (c *Service) recallCase(s *state.State, reader incident.Reader, position int) citedCase {
	return state.RecallCase(&c.memos.cases, s, reader, position, func(k *incident.Case) citedCase {
		return citedCase{readCase(s.Book(), reader, k), slices.Clone(k.Entries)}
	})
}

// recallRestriction returns the facts of a correction that belongs to no incident.
func (c *Service) recallRestriction(s *state.State, reader incident.Reader, position int, now time.Time) citedRestriction {
	return state.RecallCorrection(&c.memos.corrections, s, reader, position, func(r *state.Record) citedRestriction {
		if s.Book().IncidentOf(r.ID) != "" || !r.Restricts(false) {
			return citedRestriction{}
		}
		facts := RestrictionFacts(s, r, now)
		facts.Verdict = r.Verdict
		return citeRestriction(s, facts)
	})
}
