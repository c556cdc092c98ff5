package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/ops"
)

func (c *Service) listRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListPoints, c.listPoints),
		core.Handle(ops.RemovePoint, c.removePoint),
		core.Handle(ops.ListKinds, c.listKinds),
		core.Handle(ops.ListUseCases, listUseCases),
		core.Handle(ops.ListModels, c.listModels),
	}
}

func (c *Service) listPoints(cl *core.Call) (api.PointList, error) {
	var list api.PointList
	c.View(func(s *state.State) {
		list = api.PointList{Revision: s.Revision, Points: make([]api.Point, 0, len(c.registry.Points))}
		now := c.Cfg.Now()
		for _, p := range c.registry.Points {
			list.Points = append(list.Points, c.pointView(s, p, now))
		}
	})
	list.Trouble = c.Storage().Problem
	if c.Cfg.Term > 0 {
		list.Cluster = c.DescribeCluster()
		c.AnnounceNodes(cl.R.Context()) // Whoever sees a standby listed may stop the leader.
	}
	slices.SortFunc(list.Points, func(a, b api.Point) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// removePoint removes a gateway from the list that will not come back.
func (c *Service) removePoint(cl *core.Call) (ops.None, error) {
	name := cl.R.PathValue("name")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		return core.ReadPair(c.Core, func(*state.State) ([]core.Draft, error) {
			p := c.registry.Points[name]
			if p == nil {
				return nil, api.NewProblem("not_found", "There is no gateway "+strconv.Quote(api.Short(name))+". To see all gateways: andon gateways")
			}
			if c.Cfg.Now().Before(p.Lease) {
				return nil, api.NewProblem("point_live", "Gateway "+api.Short(name)+" is still connected, and would reappear with its next heartbeat. Stop the gateway, wait until it is no longer listed as connected, and try again.")
			}
			return []core.Draft{{Kind: entry.TypeRemoved, Body: entry.RemovedBody{Name: name}}}, nil
		})
	})
	if err != nil {
		return ops.None{}, err
	}
	c.Update(func(s *state.State) {
		c.dropPoint(s, name)
	})
	return ops.None{}, nil
}

// dropPoint takes a gateway off the list. The caller holds mu.
func (c *Service) dropPoint(s *state.State, name string) {
	c.passOnCheck(s, c.registry.Points[name])
	c.hits.End(name, knownCorrections{s}, core.UTC(c.Cfg.Now()))
	c.announcements.told.Delete(name)
	delete(c.shown, name)
	delete(c.takenReports, name)
	c.registry.Remove(name)
}

func (c *Service) listModels(cl *core.Call) (api.ModelList, error) {
	models := c.registry.Models()
	list := api.ModelList{Models: make([]api.Model, 0, len(models))}
	now := c.Cfg.Now()
	yesterday := now.UTC().Truncate(24*time.Hour).AddDate(0, 0, -1)
	served := c.above.CountServed(cl.R.Context(), yesterday)
	c.View(func(s *state.State) {
		live := c.registry.Live()
		failovers := c.Failovers(s)
		pins := s.ListPinsOfAll(cl.Op, now)
		list.Recent = c.viewRecentRequestsFor(cl.Op)
		for _, name := range slices.Sorted(maps.Keys(models)) {
			m := models[name]
			m.Failover = failovers[name]
			m.Routes = c.viewRoutes(name)
			if record := s.Outages[name]; record.IsOpen() {
				m.Outage = c.above.Outages.ViewOutage(s, cl.Op, record)
			}
			for _, p := range live {
				m.Version = cmp.Or(m.Version, p.FindConfiguredVersion(name))
			}
			m.Served = c.viewServed(&m, served[name], yesterday)
			m.Version = c.FindDefaultVersion(name, m.Version, now)
			if pin := pins.Find(name); pin != nil {
				m.Pinned = pin.Params.Pin
			}
			list.Models = append(list.Models, m)
		}
	})
	return list, nil
}

func ViewMeasured(e *state.Effects) *api.Measured {
	if e == nil {
		return nil
	}
	sorted := slices.Sorted(slices.Values(e.Last))
	rank := func(percent int) float64 { return sorted[(len(sorted)*percent+99)/100-1] }
	return &api.Measured{Last: e.Last[len(e.Last)-1], P50: rank(50), P99: rank(99), Count: e.All, At: e.At}
}

func (c *Service) listKinds(cl *core.Call) (api.KindList, error) {
	list := api.KindList{Kinds: []api.Kind{}}
	c.View(func(s *state.State) {
		drilled := DrilledClasses(s)
		for _, k := range correction.Catalogue() {
			v := api.Kind{KindInfo: k, Measured: ViewMeasured(s.Effects[string(k.Kind)]), Classes: []api.MeasuredClass{}}
			for name, e := range s.Effects {
				if strings.HasPrefix(name, string(k.Kind)+".") {
					v.Classes = append(v.Classes, api.MeasuredClass{Class: name, Measured: *ViewMeasured(e)})
				}
			}
			slices.SortFunc(v.Classes, func(a, b api.MeasuredClass) int { return cmp.Compare(a.Class, b.Class) })
			if d, ok := drilled[k.Kind]; ok {
				v.Drilled = &d
				v.Measured = cmp.Or(v.Measured, &d.Measured)
			}
			list.Kinds = append(list.Kinds, v)
		}
	})
	return list, nil
}

func listUseCases(cl *core.Call) (api.UseCaseList, error) {
	return api.UseCaseList{UseCases: correction.Taxonomy()}, nil
}
