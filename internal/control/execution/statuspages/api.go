package statuspages

import (
	"maps"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) pageRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListStatusPages, c.listStatusPages),
		core.Handle(ops.GetStatusPage, c.getStatusPage),
	}
}

// Bounds of answers.
const (
	mostPages = 500
	mostLinks = 1000
)

// seen returns the threads whose incidents an operator may see.
func (c *Service) seen(op *state.Operator) []*history {
	all := c.threads()
	return core.Read(c.Core, func(s *state.State) []*history {
		return slices.DeleteFunc(all, func(t *history) bool { return !fleet.Knows(s, op, newest(t.all).Incident) })
	})
}

// view returns what is published about a thread, and the orgs that have a page, by name.
func (c *Service) view(t *history, key statuspage.Key) (api.StatusPage, []string) {
	last, orgs, now := newest(t.all), t.byOrg(), c.Cfg.Now()
	maps.DeleteFunc(orgs, func(_ string, ns []*notice.Notice) bool { return last.Thread == "" || expired(ns, now) })
	v := api.StatusPage{Incident: t.id, UpdatedAt: last.ReleasedAt.UTC(), NextUpdate: last.NextUpdate, Customers: len(orgs), Over: true}
	if len(t.public) > 0 {
		v.URL, v.Over = address(c.configured().URL, statuspage.IncidentPath(key.Incident(t.id))), statusOf(t.public) != statuspage.Ongoing
	}
	for _, ns := range orgs {
		v.Over = v.Over && statusOf(ns) != statuspage.Ongoing
	}
	return v, slices.Sorted(maps.Keys(orgs))
}

func (c *Service) listStatusPages(cl *core.Call) (api.StatusPages, error) {
	c.mu.Lock()
	list := api.StatusPages{URL: c.config.URL, WrittenAt: c.writtenAt, Trouble: c.trouble, Pages: []api.StatusPage{}}
	c.mu.Unlock()
	if key, err := c.key(); err != nil {
		list.Trouble = err.Error()
	} else {
		all := c.seen(cl.Op)
		for _, t := range all[:min(len(all), mostPages)] {
			v, _ := c.view(t, key)
			list.Pages = append(list.Pages, v)
		}
	}
	return list, nil
}

func (c *Service) getStatusPage(cl *core.Call) (api.StatusPage, error) {
	id := cl.R.PathValue("id")
	all := c.seen(cl.Op)
	at := slices.IndexFunc(all, func(t *history) bool { return t.id == id })
	if at < 0 {
		p := api.NewProblem("not_found", "There is no status page for "+words.QuoteInput(id)+" because no notice about it has been published to the public or to customers.")
		p.Hint = "andon notices list"
		return api.StatusPage{}, p
	}
	key, err := c.key()
	if err != nil {
		return api.StatusPage{}, err
	}
	v, orgs := c.view(all[at], key)
	base := c.configured().URL
	only := cl.Query().Get("org")
	for _, org := range orgs {
		if (only == "" || org == only) && len(v.Links) < mostLinks {
			v.Links = append(v.Links, api.CustomerPage{
				Org: org,
				URL: address(base, statuspage.CustomerPath(key.Customer(id, org))),
			})
		}
	}
	return v, nil
}
