package alerts

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	longestTake  = 30 * 24 * time.Hour
	withoutShift = 24 * time.Hour // how long a shift is taken over that does not end within a week
)

func (c *Service) shiftRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.TakeShift, c.takeShift),
	}
}

// WithTaken returns who is on call for a roster, given who is by its shifts.
func WithTaken(taken []entry.ShiftTakenBody, roster string, by []string, at time.Time) []string {
	out := slices.Clone(by)
	for _, x := range taken {
		i := slices.Index(out, x.From)
		if x.Roster != roster || !at.Before(x.Until) || i < 0 {
			continue
		}
		if out[i] = x.By; slices.Index(out, x.By) < i { // the deputy takes over
			out = slices.Delete(out, i, i+1)
		} else if j := slices.Index(out[i+1:], x.By); j >= 0 {
			out = slices.Delete(out, i+1+j, i+2+j)
		}
	}
	return out
}

// takeShift puts the caller on call in the place of a colleague who is on call now.
func (c *Service) takeShift(cl *core.Call, b api.TakeShift) (api.OnCall, error) {
	if err := api.ReasonFits(b.Reason); err != nil {
		return api.OnCall{}, err
	}
	if b.For < 0 || time.Duration(b.For) > longestTake {
		return api.OnCall{}, api.BadField("for", "You can take over an on-call shift for at most 30 days.")
	}
	if err := cl.Op.Enrolled(); err != nil {
		return api.OnCall{}, err
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		p := core.Planned(s)
		if p == nil {
			return nil, api.NewProblem("no_plan", "There are no on-call rosters because no plan has been applied. Apply a plan with rosters first.")
		}
		var people, lacks []string
		var drafts []core.Draft
		for i := range p.Rosters {
			r := &p.Rosters[i]
			on, err := r.OnCall(now)
			if err != nil {
				continue // its trouble is shown with the rosters
			}
			on = WithTaken(s.Alert.Taken, r.Name, on, now)
			for _, name := range on {
				if name != cl.Op.Name && !slices.Contains(people, name) {
					people = append(people, name)
				}
			}
			switch {
			case !slices.Contains(on, b.From) || b.From == cl.Op.Name || b.Roster != "" && b.Roster != r.Name:
				continue
			case !p.MayServeAs(cl.Op.Roles, r.Role):
				lacks = append(lacks, string(r.Role))
				continue
			}
			until, _, err := r.NextChange(now, state.GapHorizon)
			if err != nil {
				return nil, err
			}
			if until.IsZero() {
				until = now.Add(withoutShift)
			}
			if b.For > 0 {
				until = now.Add(time.Duration(b.For))
			}
			taken := entry.ShiftTakenBody{Roster: r.Name, From: b.From, By: cl.Op.Name, Until: until, Reason: b.Reason}
			drafts = append(drafts, core.Draft{Kind: entry.TypeShiftTaken, Body: taken})
		}
		switch {
		case len(drafts) > 0:
			return drafts, nil
		case len(lacks) > 0:
			x := api.NewProblem("not_authorised", fmt.Sprintf("To take over the on-call shift of %s, you need the role %s, but you have %s.", b.From, words.Either(lacks), cl.Op.Roles))
			x.Allowed = lacks
			return nil, x
		}
		return nil, api.BadField("from", strconv.Quote(api.Short(b.From))+" is not on call now, so there is no shift to take over.", people...).WithNear(b.From)
	})
	if err != nil {
		return api.OnCall{}, err
	}
	return c.getOnCall(cl)
}
