package core

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// MayUndoAlone reports whether an operator can lift a correction now without others; see UndoAlone.
func (c *Core) MayUndoAlone(s *state.State, op *state.Operator, r *state.Record) bool {
	now := c.Cfg.Now()
	if now.Before(s.Last) {
		now = s.Last // the clock went back
	}
	return now.Before(UndoAlone(s, op, r))
}

// UndoAlone returns until when an operator can lift a correction without others, by undo_alone in
// the plan; zero if they cannot. They must have applied it themselves, nobody else may have
// ratified or changed it, and nothing may depend on it: no decision, no run of a playbook, no
// incident that counts as contained, and no correction that it has replaced. A stop that a restoration has
// kept is not the work of the operator who approved that restoration.
func UndoAlone(s *state.State, op *state.Operator, r *state.Record) time.Time {
	p := Planned(s)
	if p == nil || p.UndoAlone == 0 || r.EndRecorded() || r.CreatedBy != op.ID || r.History[0].Action != "created" || r.Replaced || r.With != "" {
		return time.Time{}
	}
	if slices.ContainsFunc(r.History, func(h api.Change) bool {
		return h.By != op.ID && h.Action != "linked" && h.Action != "reached" && h.Action != "acknowledged" // by callers
	}) {
		return time.Time{}
	}
	if r.KeptBy != "" || s.Decision.All.Of(r.ID) != nil || len(r.Runs) > 0 {
		return time.Time{}
	}
	in := s.Book().Root(s.Book().IncidentOf(r.ID))
	if in != nil && !slices.Contains([]incident.Status{incident.StatusOpen, incident.StatusInvestigating, incident.StatusReopened}, in.Status) {
		return time.Time{}
	}
	return r.Created().Add(time.Duration(p.UndoAlone))
}
