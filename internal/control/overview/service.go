// Package overview collects what an operator needs to know first: corrections in force,
// what waits for people, open incidents, the gateways, and who is on call. It reads
// everything through the routes of other packages as the caller, so it never shows what
// they would refuse.
package overview

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	below map[string]*core.Route // routes that only read, by path
}

// New returns the service. below are the routes of the other packages.
func New(c *core.Core, below []core.Route) *Service {
	s := &Service{c, map[string]*core.Route{}}
	for i := range below {
		if rt := &below[i]; rt.Method() == http.MethodGet && !rt.Open {
			s.below[rt.Path()] = rt
		}
	}
	return s
}

// Module returns the package's route.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.HandleRaw(ops.GetOverview.Spec, c.getOverview),
	}}
}

func (c *Service) getOverview(cl *core.Call) error {
	brief, err := cl.Flag("brief", "true")
	if err != nil {
		return err
	}
	standing := func(id string) *correction.Correction { return c.standing(cl.Op, id) }
	m := &maker{now: c.Cfg.Now().UTC().Round(0), standing: standing, read: func(address string, into any) error {
		if brief && strings.HasPrefix(address, "/corrections?") {
			address += "&brief=true"
		}
		return c.read(cl, address, into)
	}}
	var o *api.Overview
	q := cl.Query()
	if q.Get("counts") == "true" {
		o, err = m.counts()
	} else {
		o, err = m.make(q.Number("limit", 0))
	}
	if err != nil {
		return err
	}
	if brief && (q.Get("counts") == "true" || q.Has("limit")) {
		nameModelsOnce(o.Points)
	}
	o.InForce = c.inForce()
	return cl.Reply(http.StatusOK, o)
}

// standing and inForce read the state itself, to spare a view of each correction. They are only
// called after the caller was allowed to list corrections.

// standing returns a correction that is in force or scheduled, as it acts with the stops of its dependent
// systems; nil if there is none with this id.
func (c *Service) standing(op *state.Operator, id string) *correction.Correction {
	return core.Read(c.Core, func(s *state.State) *correction.Correction {
		if r := s.Correction(id); r != nil {
			if !r.Status(c.EarliestNow()).Ended() {
				whole := preview.WithDependants(s, r, c.EarliestNow())
				if s.HiddenFrom(op, id) {
					whole = state.Conceal(whole)
				}
				return &whole
			}
		}
		return nil
	})
}

// inForce counts the corrections that gateways have to enforce now.
func (c *Service) inForce() (n int) {
	return core.Read(c.Core, func(*state.State) (n int) {
		early := c.EarliestNow()
		for _, r := range c.Unended() {
			if r.Status(early).EnforcedOrSuspended() {
				n++
			}
		}
		return n
	})
}

// read calls a route on behalf of the caller.
func (c *Service) read(cl *core.Call, address string, into any) error {
	u, err := url.Parse("/api/v1" + address)
	if err != nil {
		return err
	}
	r := cl.R.WithContext(cl.R.Context()) // a copy
	r.Method, r.URL = http.MethodGet, u
	rt := c.below[u.Path]
	if rt == nil {
		of, id := path.Split(u.Path)
		if rt = c.below[of+"{id}"]; rt == nil {
			return api.NewProblem("unknown_route", "The API has no route "+u.Path+".")
		}
		r.SetPathValue("id", id)
	}
	err = cl.Ask(rt, r, into)
	if err != nil && api.AsProblem(err).Status >= http.StatusInternalServerError {
		c.Log.Error("cannot read part of the status overview", "path", u.Path, "error", err)
	}
	return err
}
