package fleet

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

// listPausedSessions returns api.Correction.PausedSessions. It leaves out the sessions that an active stop names.
func (c *Service) listPausedSessions(s *state.State, op *state.Operator, r *state.Record) (sessions []api.PausedSession) {
	now := c.EarliestNow()
	isLongOver := r.EndRecorded() && now.Sub(r.Changed) > order.PauseGrace
	if !r.Params.Filter.ReviewsSessions() || isLongOver || op.MayCall(ops.ListHolds.Spec) != nil {
		return nil
	}
	stopped := map[correction.Session]bool{} // without an organization if the stop names none
	for _, stop := range c.Unended(s) {
		if stop.Kind != correction.Stop || stop.Status(now).Phase != api.PhaseEnforced {
			continue
		}
		for _, id := range stop.Scope.Sessions {
			stopped[correction.Session{ID: id}] = stopped[correction.Session{ID: id}] || len(stop.Scope.Orgs) == 0
			for _, org := range stop.Scope.Orgs {
				stopped[correction.Session{Org: org, ID: id}] = true
			}
		}
	}
	for _, p := range s.ListPausedOnlyBy(r.ID) {
		if !stopped[correction.Session{ID: p.Session}] && !stopped[correction.Session{Org: p.Org, ID: p.Session}] {
			sessions = append(sessions, api.NewPausedSession(p.Session, p.Org, p.Key))
		}
	}
	slices.SortFunc(sessions, func(a, b api.PausedSession) int { return cmp.Or(cmp.Compare(a.Org, b.Org), cmp.Compare(a.ID, b.ID)) })
	return sessions
}
