package namedlist

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) viewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListLists, c.listLists),
		core.Handle(ops.GetList, c.getList),
	}
}

func ViewKey(k *state.KeyRecord) api.Key {
	v := api.Key{
		ID: k.ID, Org: k.Org, User: k.User, Tier: k.Tier, Surface: k.Surface, Attributes: k.Attributes, UseCases: k.UseCases,
		ExpiresAt: k.ExpiresAt, CreatedAt: k.CreatedAt, CreatedBy: k.CreatedBy, RevokedAt: k.RevokedAt, Revision: k.Revision,
	}
	if k.Rotation != nil {
		v.RotatedAt = k.Rotation.At
		v.OldSecretUntil = k.Rotation.PreviousUntil
	}
	return v
}

// States of a list at a gateway.
const (
	ListHeld    = "held"    // it uses this version
	ListOld     = "old"     // it uses another version until it has this one completely
	ListLoading = "loading" // it has none; corrections that use the list are not in force there yet
	ListLost    = "lost"    // it cannot read its copy, and treats every caller as listed until it has this version
	ListUnknown = "unknown" // it has not reported yet
)

func viewPoint(p *registry.Point, l *state.ListRecord, now time.Time) api.ListPoint {
	h, told := p.Lists[l.Name]
	v := api.ListPoint{Name: p.Gateway, Percent: h.Percent, Digest: h.Digest, Stale: !now.Before(p.Lease), Error: api.Short(h.Error)}
	switch {
	case !told:
		v.State = ListUnknown
	case h.Digest == l.Digest:
		v.State = ListHeld
	case !h.Digest.IsZero():
		v.State = ListOld
	case h.Lost:
		v.State = ListLost
	default:
		v.State = ListLoading
	}
	return v
}

// viewList returns a list as the API shows it. The caller holds mu.
func (c *Service) viewList(l *state.ListRecord, naming []string, now time.Time) api.List {
	v := api.List{Name: l.Name, Dimension: l.Dimension, Entries: l.Names(), Bytes: l.Bytes, Digest: l.Digest, Revision: l.Revision,
		Since: l.Since, By: l.By, Action: l.Body.Action, Reason: l.Body.Reason, Source: l.Body.Source, Entry: l.Entry, Corrections: naming, Points: []api.ListPoint{}}
	if err := c.Store.Lost(l.Digest); err != nil {
		v.Lost = "The stored content of this list cannot be read. Load the list again from its file."
	}
	for _, p := range c.registry.Points {
		v.Points = append(v.Points, viewPoint(p, l, now))
	}
	slices.SortFunc(v.Points, func(a, b api.ListPoint) int { return strings.Compare(a.Name, b.Name) })
	return v
}

func (c *Service) ListView(name string) (api.List, error) {
	return core.ReadPair(c.Core, func(s *state.State) (api.List, error) {
		l := s.Lists[name]
		if l == nil {
			return api.List{}, NoList(name)
		}
		return c.viewList(l, naming(s)[name], c.Cfg.Now()), nil
	})
}

func (c *Service) getList(cl *core.Call) (api.List, error) {
	name := cl.R.PathValue("name")
	v, err := c.ListView(name)
	if err != nil {
		return api.List{}, err
	}
	v.Warnings = c.fleet.ListWarnings(name)
	return v, nil
}

func (c *Service) listLists(cl *core.Call) (api.ListList, error) {
	var out api.ListList
	c.View(func(s *state.State) {
		out = api.ListList{Revision: s.Revision, Lists: []api.List{}}
		naming := naming(s)
		now := c.Cfg.Now()
		for _, ref := range s.ListRefs() {
			out.Lists = append(out.Lists, c.viewList(s.Lists[ref.Name], naming[ref.Name], now))
		}
	})
	return out, nil
}

// OperatorName returns an operator's name, or the id if there is no such operator.
func OperatorName(s *state.State, id string) string { return s.LabelOf(id) }

// formerLists returns versions from a restored backup that an operator can still go back
// to, and that must be kept.
func formerLists(s *state.State) (out []order.ListRef) {
	for _, i := range s.Unseen() {
		if !i.Was.Digest.IsZero() {
			out = append(out, i.Was)
		}
	}
	return out
}
