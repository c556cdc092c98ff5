package measures

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/measure"
)

// settled has the counts of cases and incidents that are long over, so that scrapes read each of them only once.
type settled struct {
	lateChanges, plan int // The counts are valid while these stay the same.
	counts            api.Metrics
	cases, incidents  unsettled
}

// unsettled has the positions in a list that are not in the counts.
type unsettled struct {
	positions []int
	next      int // This position and all later ones have not been read yet.
}

// read calls settle for each position below count, and drops those for which it returns true.
func (u *unsettled) read(c *Service, count int, settle func(s *state.State, position int) bool) {
	for ; u.next < count; u.next++ {
		u.positions = append(u.positions, u.next)
	}
	var left []int
	c.visit(0, len(u.positions), func(s *state.State, i int) {
		if !settle(s, u.positions[i]) {
			left = append(left, u.positions[i])
		}
	})
	u.positions = left
}

// countAll returns the counts and sums of everything that has no need-to-know list, and updates kept.
func (c *Service) countAll(kept *settled) api.Metrics {
	now := c.EarliestNow()
	var cases int
	var incidents int
	c.View(func(s *state.State) {
		if kept.lateChanges != s.Summary.LateChanges || kept.plan != s.Plan.Version() {
			*kept = settled{lateChanges: s.Summary.LateChanges, plan: s.Plan.Version()}
		}
		cases = s.Book().CountCases()
		incidents = s.Book().CountIncidents()
	})
	facts := map[bool]*measure.Facts{false: {}, true: {}} // by whether they are settled
	kept.cases.read(c, cases, func(s *state.State, i int) bool {
		k := s.Book().CaseAt(i)
		isSettled := s.IsCaseSettled(k)
		if x := readCase(s.Book(), incident.Reader{}, k); x != nil {
			f := facts[isSettled]
			f.Cases = append(f.Cases, *x)
		}
		return isSettled
	})
	kept.incidents.read(c, incidents, func(s *state.State, i int) bool {
		in := s.Book().IncidentAt(i)
		isSettled := isIncidentSettled(s, s.Book().Root(in.ID), now)
		if x := readIncident(s, incident.Reader{}, in, now); x != nil {
			f := facts[isSettled]
			f.Incidents = append(f.Incidents, x)
			f.Restrictions = append(f.Restrictions, x.Restrictions...)
		}
		return isSettled
	})
	counts, all := c.compute(facts[true], time.Time{}, now), c.compute(facts[false], time.Time{}, now)
	measure.AddCounts(&counts, kept.counts)
	measure.AddCounts(&all, counts)
	kept.counts = counts
	return core.Read(c.Core, func(s *state.State) api.Metrics {
		s.Summary.Restrictions.AddTo(&all)
		return all
	})
}

// isIncidentSettled reports whether the figures of an incident no longer change as time passes.
func isIncidentSettled(s *state.State, root *incident.Incident, now time.Time) bool {
	return s.IsSettled(root.ClosedAt) && !slices.ContainsFunc(IncidentFacts(s, root, now).Restrictions, func(r *measure.Restriction) bool {
		return !s.IsSettled(r.Until) || !s.IsSettled(r.From)
	})
}
