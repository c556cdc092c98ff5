package paging

import (
	"reflect"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/ops"
)

func (c *Service) muteRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.CreateMute, c.createMute),
		core.HandleBody(ops.PreviewMute, c.previewMute),
		core.Handle(ops.ListMutes, c.listMutes),
		core.Handle(ops.GetMute, c.getMute),
		core.HandleBody(ops.EndMute, c.endMute),
	}
}

// matchOf returns the values that a request names, itself or by a case.
func matchOf(s *state.State, op *state.Operator, x *api.NewMute) (triage.Match, error) {
	if x.Case == "" {
		return triage.Match(x.MuteMatch), nil
	}
	k := s.Book().Case(x.Case)
	switch {
	case !reflect.ValueOf(x.MuteMatch).IsZero():
		return triage.Match{}, api.BadField("case", "Specify either a case to mute or the signal values to match, but not both.")
	case !s.Book().SeesCase(s.ReaderOf(op), k):
		return triage.Match{}, api.BadField("case", "Case "+strconv.Quote(api.Short(x.Case))+" was not found.")
	}
	match, err := s.Triage().MatchOf(k)
	return match, casework.IncidentProblem(err)
}

func viewPreview(match triage.Match, p *triage.Preview) *api.MutePreview {
	return &api.MutePreview{MuteMatch: api.MuteMatch(match), Says: match.String(), Signals: p.Signals, Messages: p.Messages, Cases: p.Cases, Right: p.Right, Kept: p.Kept,
		Level: p.Level, EndsAt: triage.SpikeFactor * p.Usual}
}

func (c *Service) previewMute(cl *core.Call, x api.NewMute) (api.MutePreview, error) {
	cl.Preview = true
	var match triage.Match
	preview, err := core.ReadPair(c.Core, func(s *state.State) (_ triage.Preview, err error) {
		match, err = matchOf(s, cl.Op, &x)
		if err != nil {
			return triage.Preview{}, err
		}
		return s.Triage().Preview(c.situation(s, c.RecordTime(s)), &match)
	})
	if err != nil {
		return api.MutePreview{}, casework.IncidentProblem(err)
	}
	return *viewPreview(match, &preview), nil
}

func (c *Service) createMute(cl *core.Call, x api.NewMute) (api.Mute, error) {
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.Mute{}, err
	}
	var id string
	var lastWeek *api.MutePreview
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		match, err := matchOf(s, cl.Op, &x)
		if err != nil {
			return nil, err
		}
		e, p, err := s.Triage().NewMute(c.situation(s, now), match, time.Duration(x.For), x.Reason)
		if err != nil {
			return nil, casework.IncidentProblem(err)
		}
		id = e.ID
		lastWeek = viewPreview(match, &p)
		return draft(s, cl.Op.ID, now, e)
	})
	if err != nil {
		return api.Mute{}, err
	}
	v, err := c.findMute(id)
	if err != nil {
		return api.Mute{}, err
	}
	v.LastWeek = lastWeek
	cl.SetLocation(ops.GetMute.Spec, id)
	return v, nil
}

func (c *Service) endMute(cl *core.Call, x api.MuteEnd) (api.Mute, error) {
	if err := api.ReasonFits(x.Reason); err != nil {
		return api.Mute{}, err
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		m := s.Triage().Mute(cl.R.PathValue("id"))
		if m == nil || m.Ended != nil { // the answer says that it does not exist, or how it ended
			return nil, nil
		}
		e := m.End(c.counts, triage.MuteLifted, now)
		e.Reason = x.Reason
		return draft(s, cl.Op.ID, now, e)
	})
	if err != nil {
		return api.Mute{}, err
	}
	return c.getMute(cl)
}

func (c *Service) getMute(cl *core.Call) (api.Mute, error) {
	return c.findMute(cl.R.PathValue("id"))
}

func (c *Service) findMute(id string) (api.Mute, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.Mute, error) {
		m := s.Triage().Mute(id)
		if m == nil {
			return api.Mute{}, api.NewProblem("not_found", "Mute "+strconv.Quote(api.Short(id))+" was not found.")
		}
		return c.view(m, c.RecordTime(s)), nil
	})
}

const mostListed = 500

func (c *Service) listMutes(cl *core.Call) (api.MuteList, error) {
	all := cl.Query().Get("all") == "true"
	list := api.MuteList{Mutes: []api.Mute{}}
	c.View(func(s *state.State) {
		now := c.RecordTime(s)
		for _, m := range slices.Backward(s.Triage().Mutes) {
			if m.Active(now) || all && len(list.Mutes) < mostListed {
				list.Mutes = append(list.Mutes, c.view(m, now))
			}
		}
	})
	return list, nil
}

// view returns a mute. The caller holds mu.
func (c *Service) view(m *triage.Mute, now time.Time) api.Mute {
	v := api.Mute{ID: m.ID, MuteMatch: api.MuteMatch(m.Match), Says: m.Match.String(), State: "active", Reason: m.Reason, Level: m.Level, EndsAt: triage.SpikeFactor * m.Usual,
		CreatedBy: m.By, CreatedAt: m.At, ExpiresAt: m.Until, EndedAt: m.EndedAt, Messages: m.Hidden, Cases: slices.Clone(m.Cases)}
	v.Signals, _ = m.Signals(c.counts, now)
	if end := m.Ending(c.counts, now); end != nil {
		v.State, v.Ended = end.Why, end.Text()
	}
	return v
}
