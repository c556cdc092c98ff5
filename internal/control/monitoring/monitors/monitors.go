// Package monitors shows the detectors that gateways run as monitors: what they have scored and
// dropped, how often the cases of their findings were real, and how to make one a filter. It stores
// nothing: counts come with the gateways' heartbeats, and verdicts from the ledger.
package monitors

import (
	"cmp"
	"slices"
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
	"andon/signaltype"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
}

// New returns the service.
func New(c *core.Core, registry *registry.Service) *Service {
	return &Service{Core: c, registry: registry}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.Handle(ops.ListMonitors, c.listMonitors),
		core.Handle(ops.GetMonitor, c.getMonitor),
	}}
}

func (c *Service) listMonitors(cl *core.Call) (api.MonitorList, error) {
	return api.MonitorList{Monitors: c.all()}, nil
}

func (c *Service) getMonitor(cl *core.Call) (api.Monitor, error) {
	name := cl.R.PathValue("name")
	p := api.NewProblem("not_found", "No connected gateway runs a monitor named "+strconv.Quote(api.Short(name))+".")
	for _, m := range c.all() {
		if m.Name == name {
			return m, nil
		}
		p.Allowed = append(p.Allowed, m.Name)
	}
	return api.Monitor{}, p
}

// all returns the monitors of the connected gateways, by name.
func (c *Service) all() []api.Monitor {
	return core.Read(c.Core, func(s *state.State) []api.Monitor {
		live := c.registry.Live()
		slices.SortFunc(live, func(a, b *registry.Point) int { return cmp.Compare(a.Gateway, b.Gateway) })
		all := []api.Monitor{}
		for _, p := range live {
			for _, m := range p.Monitors {
				if !slices.ContainsFunc(all, func(v api.Monitor) bool { return v.Name == m.Name }) {
					all = append(all, c.view(s, m.Name, live))
				}
			}
		}
		slices.SortFunc(all, func(a, b api.Monitor) int { return cmp.Compare(a.Name, b.Name) })
		return all
	})
}

// view adds up a monitor. The caller holds mu.
func (c *Service) view(s *state.State, name string, live []*registry.Point) api.Monitor {
	v := api.Monitor{Monitor: registry.MonitorOf(live, name), Source: signaltype.MonitorSource + name}
	for _, p := range live {
		if i := slices.IndexFunc(p.Monitors, func(m order.Monitor) bool { return m.Name == name }); i >= 0 {
			v.Gateways = append(v.Gateways, api.MonitorPoint{Gateway: p.Gateway, Monitor: p.Monitors[i]})
		} else {
			v.Missing = append(v.Missing, p.Gateway)
		}
	}
	rating := s.Triage().Precision(triage.Kind{Source: v.Source, Type: signaltype.MonitorFlagged})
	v.Right, v.Judged = rating.Right, rating.Judged
	for _, r := range s.Unended {
		if f := r.Params.Filter; r.Mode != correction.Shadow && f != nil && f.Detector == v.Name {
			v.Filters = append(v.Filters, r.ID)
		}
	}
	filter := append([]string{"filter"}, v.Models...)
	if len(v.Models) == 0 {
		filter = append(filter, "--all")
	}
	filter = slices.Clip(append(filter, "--detector", v.Name, "--direction", v.Direction, "--threshold", strconv.FormatFloat(v.Threshold, 'g', -1, 64)))
	v.Preview = words.Command(append(filter, "--preview")...)
	v.Promote = words.Command(append(filter, "--reason", "monitor "+v.Name+" becomes a filter")...)
	return v
}
