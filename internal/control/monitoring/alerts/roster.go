package alerts

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/plan"
)

// Checks of rosters.
const (
	gapWarning = 24 * time.Hour   // how long before it begins a gap raises an alarm
	gapPace    = 30 * time.Second // between two checks of the same plan
	maxGaps    = 100              // in an answer
	maxGapsOut = 20               // entries per round
)

// rosterWatch caches the duties and gaps of the current plan.
type rosterWatch struct {
	mu     sync.Mutex
	of     *plan.Plan
	duties []plan.Duty
	looked time.Time
	due    []entry.RosterGapBody
}

func (c *Service) rosterRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetOnCall, c.getOnCall),
	}
}

// dutiesOf returns the duties of a plan. A plan never changes.
func (w *rosterWatch) dutiesOf(p *plan.Plan) []plan.Duty {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.of != p {
		w.of, w.duties, w.looked = p, plan.Duties(p), time.Time{}
	}
	return w.duties
}

// dueGaps drafts entries for gaps that have begun or begin within a day, and that were not
// reported yet. It checks the whole range of times that it can be now, so that no gap is
// missed if a clock has jumped. The caller holds mu.
func (c *Service) dueGaps(s *state.State, early time.Time) []core.Draft {
	p := core.Planned(s)
	if p == nil || len(p.Rosters) == 0 {
		return nil
	}
	duties := c.rosters.dutiesOf(p)
	now := c.Cfg.Now()
	late := c.Started.Round(0).Add(now.Sub(c.Started)).UTC() // by the monotonic clock
	if wall := now.Round(0).UTC(); wall.After(late) {
		late = wall
	}
	if most := early.Add(state.GapHorizon); late.After(most) {
		late = most
	}
	c.rosters.mu.Lock()
	defer c.rosters.mu.Unlock()
	if since := late.Sub(c.rosters.looked); since < 0 || since >= gapPace {
		c.rosters.looked, c.rosters.due = late, nil
		for i := range duties {
			for _, g := range gapsOf(&duties[i], early, late) {
				if !g.From.After(late.Add(gapWarning)) {
					c.rosters.due = append(c.rosters.due, entry.RosterGapBody{Duty: duties[i].Subject, Whom: duties[i].Whom, Plan: s.Plan.Version(), From: g.From, To: g.To})
				}
			}
		}
	}
	var out []core.Draft
	for i := range c.rosters.due {
		if b := &c.rosters.due[i]; !s.Alert.SaidGap(b) && len(out) < maxGapsOut {
			out = append(out, core.Draft{Kind: entry.TypeRosterGap, Body: *b})
		}
	}
	return out
}

// gapsOf returns the gaps of a duty that end after early and begin up to a week after late.
// A gap that has begun has its real beginning if that is at most a week ago.
func gapsOf(d *plan.Duty, early, late time.Time) []plan.Gap {
	gaps, err := plan.Uncovered(d.Rosters, early.Add(-state.GapHorizon).Truncate(time.Minute), late.Add(state.GapHorizon).Truncate(time.Minute))
	if err != nil {
		return nil // a roster that cannot be read is not part of a duty
	}
	return slices.DeleteFunc(gaps, func(g plan.Gap) bool { return !g.To.After(early) })
}

// getOnCall returns who is on call by the current plan.
func (c *Service) getOnCall(cl *core.Call) (api.OnCall, error) {
	now := c.Cfg.Now().UTC().Round(0)
	v := api.OnCall{At: now, Rosters: []api.OnCallRoster{}, Gaps: []api.OnCallGap{}, People: []api.OnCallPerson{}}
	var p *plan.Plan
	var taken []entry.ShiftTakenBody
	var held map[string]authority.Set
	c.View(func(s *state.State) {
		p = core.Planned(s) // read-only once it is in force
		taken = slices.Clone(s.Alert.Taken)
		v.Plan = s.Plan.Version()
		held = map[string]authority.Set{}
		for _, op := range s.Operators {
			if op.Active() {
				held[op.Name] |= op.Roles
			}
		}
	})
	if p == nil {
		return v, nil
	}
	contacts := c.Contacts(cl.R.Context(), cl.Op)
	for i := range p.Rosters {
		r := &p.Rosters[i]
		o := api.OnCallRoster{Name: r.Name, Team: r.Team, Role: r.Role, TimeZone: r.TimeZone, OnCall: []string{}, Then: []string{}}
		on, err := r.OnCall(now)
		if err == nil {
			on = WithTaken(taken, r.Name, on, now)
			for _, x := range taken {
				if x.Roster == r.Name && now.Before(x.Until) {
					o.Taken = append(o.Taken, api.TakenShift{From: x.From, By: x.By, Until: x.Until, Reason: x.Reason})
				}
			}
			o.Reach = contacts.Reach(append(slices.Clone(on), contactOf(p, r.Team))...)
			o.OnCall = append(o.OnCall, on...)
			var then []string
			o.Until, then, err = r.NextChange(now, state.GapHorizon)
			o.Then = append(o.Then, then...)
		}
		if err != nil {
			o.Trouble = err.Error()
		}
		v.Rosters = append(v.Rosters, o)
		v.People = append(v.People, unable(p, r, on, held)...)
	}
	v.Unpageable = c.findUnpageable(p, v.Rosters)
	duties := c.rosters.dutiesOf(p)
	for i := range duties {
		d := &duties[i]
		var names []string
		for j := range d.Rosters {
			names = append(names, d.Rosters[j].Name)
		}
		for _, g := range gapsOf(d, now, now) {
			v.Gaps = append(v.Gaps, api.OnCallGap{Duty: d.Subject, Whom: d.Whom, Rosters: names, From: g.From, To: g.To, Now: !g.From.After(now)})
		}
	}
	slices.SortStableFunc(v.Gaps, func(a, b api.OnCallGap) int { return a.From.Compare(b.From) })
	v.Gaps = v.Gaps[:min(len(v.Gaps), maxGaps)]
	return v, nil
}

// contactOf returns the name of a team's contact; "" if it has none.
func contactOf(p *plan.Plan, team string) string {
	for _, t := range p.Teams {
		if t.Name == team {
			return t.Contact
		}
	}
	return ""
}

// unable returns the people of a roster who lack an account or its role.
func unable(p *plan.Plan, r *plan.Roster, on []string, held map[string]authority.Set) []api.OnCallPerson {
	var out []api.OnCallPerson
	seen := map[string]bool{}
	for i := range r.Shifts {
		for _, name := range append(slices.Clone(r.Shifts[i].People), r.Shifts[i].Deputy) {
			if name == "" || seen[name] {
				continue
			}
			seen[name] = true
			x := api.OnCallPerson{Name: name, Roster: r.Name, Now: slices.Contains(on, name)}
			switch roles, has := held[name]; {
			case !has:
				x.Trouble = "has no operator account"
			case !p.MayServeAs(roles, r.Role):
				x.Trouble = fmt.Sprintf("is on call as %s but has the role %s", r.Role, roles)
				if roles == 0 {
					x.Trouble = fmt.Sprintf("is on call as %s but has no role", r.Role)
				}
			default:
				continue
			}
			out = append(out, x)
		}
	}
	return out
}
