package filings

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/filing"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// AddSteps adds the nearest deadline of a filing, and the reports that may be required, to an incident that the caller may
// see. The caller holds no lock.
func (c *Service) AddSteps(cl *core.Call, v *api.Incident) {
	if len(v.Harm) > 0 {
		c.catchUp() // The command that recorded a harm reports the deadline that it started.
	}
	var next []api.Filing
	var unstarted []api.Step
	c.readState(func(s *state.State) {
		g := s.FilingsOf(v.ID)
		if g.ID != v.ID { // It was merged into another incident.
			return
		}
		v.NextFiling = g.FindNext(c.RecordTime(s))
		next = g.ListNext(c.RecordTime(s))
		if v.Status != incident.StatusResolved && v.Status != incident.StatusClosed {
			unstarted = g.ListUnstartedDeadlines()
		}
		if len(s.Plan.Current.ListRegimes()) == 0 && v.Kind != incident.Exercise {
			v.PossibleFilings = g.ListUnconsidered(plan.BuiltInRegimes())
		}
	})
	if len(next) > 0 {
		nearest := api.Step{Says: filing.DescribeDuty(next[0], c.Cfg.Now()), Action: words.ShowFiling.On(next[0].ID)}
		if len(next) > 1 {
			nearest.Says += ". That is the nearest of " + words.Plural(int64(len(next)), "deadline")
			nearest.Action = words.ListIncidentFilings.New().Flag("incident", v.ID)
		}
		v.OtherSteps = append(v.OtherSteps, nearest)
	}
	v.OtherSteps = append(v.OtherSteps, unstarted...)
	if len(v.PossibleFilings) == 0 {
		return
	}
	step := api.Step{Says: filing.DescribePossible(v.PossibleFilings), Action: words.ListIncidentFilings.New().Flag("incident", v.ID)}
	if len(v.PossibleFilings) == 1 && cl.Op.MayCall(ops.DecideRegime.Spec) == nil {
		step.Action = words.CreateFiling.On(v.ID).Operand("regime", v.PossibleFilings[0].Regime)
	}
	v.OtherSteps = append(v.OtherSteps, step)
}

// addPossible adds to a list what the harms of one incident may require, or with "" those of all open incidents.
func (c *Service) addPossible(list *api.FilingList, op *state.Operator, incidentID string) {
	c.readState(func(s *state.State) {
		regimes := listRegimes(s)
		if incidentID != "" {
			g := s.FilingsOf(incidentID)
			list.Harms = g.ListHarms()
			list.Possible = g.ListPossible(regimes)
			list.OtherSteps = g.ListUnstartedDeadlines()
			return
		}
		if len(s.Plan.Current.ListRegimes()) > 0 {
			return // The plan says which laws apply.
		}
		for _, in := range s.Book().Unclosed() {
			if len(in.Harm) > 0 && in.MergedInto == "" && in.Kind != incident.Exercise && !s.HiddenFrom(op, in.ID) {
				list.Possible = append(list.Possible, s.FilingsOf(in.ID).ListUnconsidered(regimes)...)
			}
		}
	})
}
