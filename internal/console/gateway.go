package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func gatewayRoutes() []route {
	return []route{
		{"GET /gateways", (*visit).gateways},
		{"GET /gateways/{name}", (*visit).gateway},
	}
}

const gatewaysPerPage = 100

// follows reports whether a gateway enforces the newest policy, or is about to.
func follows(p *api.Point) bool { return p.State != "stale" && p.State != "refused" }

// silent returns how many gateways do not follow.
func silent(all []api.Point) int {
	return len(slicesx.Filter(all, func(p api.Point) bool { return !follows(&p) }))
}

// sortGateways returns the gateways with problems first, and otherwise by name.
func sortGateways(all []api.Point) []api.Point {
	rank := func(p *api.Point) int {
		return slices.Index([]bool{!follows(p), p.Error != "", p.LimitsWarning() != "", true}, true)
	}
	return slices.SortedFunc(slices.Values(all), func(a, b api.Point) int {
		return cmp.Or(cmp.Compare(rank(&a), rank(&b)), strings.Compare(a.Name, b.Name))
	})
}

// gatewaysData is all gateways, with how long each took to enforce the last order about a correction.
type gatewaysData struct {
	CannotJoin string // why no gateway can be added with a token

	api.PointList
	Rows     []api.Point
	Next     string             // the first gateway of the next page
	Measured string             // id of that correction; "": there is none
	Took     map[string]float64 // milliseconds, by gateway; 0: not seen
}

// Count returns how many gateways are in a state.
func (d *gatewaysData) Count(state string) int {
	return len(slicesx.Filter(d.Points, func(p api.Point) bool { return p.State == state }))
}

// lastChanged returns the correction that an order has changed last; nil if there is none. Only such
// orders are timed, not those about keys or lists. revision is the one in force.
func lastChanged(v *visit, revision uint64) (*api.Correction, error) {
	newest, err := fetch(v, ops.Call(ops.ListCorrections).With("order", "newest").With("limit", "1"))
	if err != nil || len(newest.Corrections) == 0 {
		return nil, err
	}
	last := &newest.Corrections[0]
	if last.Revision >= revision {
		return last, nil
	}
	// An older one may have been changed since. Expiry does not count: gateways need no order for it.
	request := ops.Call(ops.ListCorrections).
		With("order", "newest").
		With("brief", "true").
		With("limit", "100").
		With("state", "scheduled", "active", "lifted").
		With("changed_after", strconv.FormatUint(last.Revision, 10))
	since, err := fetch(v, request)
	if err != nil || len(since.Corrections) == 0 {
		return last, err
	}
	id := slices.MaxFunc(since.Corrections, func(a, b api.Correction) int { return cmp.Compare(a.Revision, b.Revision) }).ID
	return fetchPointer(v, ops.Call(ops.GetCorrection, id))
}

func (v *visit) gateways() error {
	list, err := fetch(v, ops.Call(ops.ListPoints))
	if err != nil {
		return err
	}
	d := &gatewaysData{PointList: list, Took: map[string]float64{}}
	if d.Rows, d.Next, err = pageByName(v, sortGateways(list.Points), gatewaysPerPage, func(p api.Point) string { return p.Name }); err != nil {
		return err
	}
	last, err := lastChanged(v, list.Revision)
	if err != nil {
		return err
	}
	if last != nil {
		d.Measured = last.ID
		for _, p := range last.Effect.Points {
			if p.Revision >= last.Revision {
				d.Took[p.Name] = p.AfterMS
			}
		}
	}
	tokens, _ := fetch(v, ops.Call(ops.ListJoinTokens)) // Without it, the page offers the command.
	d.CannotJoin = tokens.Unavailable
	return v.show("gateways", "gateways", "Gateways", d)
}

// gatewayData is a gateway with the corrections that it lacks.
type gatewayData struct {
	api.Point
	Desired uint64 // revision that it should enforce
	Lacks   []api.Correction
	More    bool // it lacks further ones

	Stale map[string][]string // if it is silent: its models by their on_stale setting; "" if that is not known
}

func (v *visit) gateway() error {
	o, err := v.counts()
	if err != nil {
		return err
	}
	name := v.r.PathValue("name")
	at := slices.IndexFunc(o.Points, func(p api.Point) bool { return p.Name == name })
	if at < 0 {
		return problem("not_found", "There is no gateway "+api.Short(name)+".")
	}
	d := &gatewayData{Point: o.Points[at], Desired: o.Revision}
	request := ops.Call(ops.ListCorrections).
		With("state", "active").
		With("order", "newest").
		With("brief", "true").
		With("limit", "20").
		With("changed_after", strconv.FormatUint(d.Revision, 10))
	newer, err := fetch(v, request)
	if err != nil {
		return err
	}
	d.More = newer.Next != ""
	d.Lacks = slicesx.Filter(newer.Corrections, func(c api.Correction) bool { return c.Mode != correction.Shadow })
	title := name
	if d.State == "stale" {
		title += " is disconnected"
		if d.Stale, err = bySetting(v, d.Models); err != nil {
			return err
		}
	}
	return v.around(200, "gateway", "gateways", title, o, d)
}

// bySetting groups the models of a gateway by their on_stale setting.
func bySetting(v *visit, names []string) (map[string][]string, error) {
	list, err := fetch(v, ops.Call(ops.ListModels))
	by := map[string][]string{}
	for _, m := range list.Models {
		if m.OnStale == "mixed" { // which one this gateway has is not known
			m.OnStale = ""
		}
		if slices.Contains(names, m.Name) {
			by[m.OnStale] = append(by[m.OnStale], m.Name)
		}
	}
	return by, err
}

// Behind returns how many orders the gateway has not enforced yet.
func (d *gatewayData) Behind() int { return int(d.Desired - min(d.Desired, d.Revision)) }

// Remove returns the command that takes the gateway off the list.
func (d *gatewayData) Remove() string { return words.Command("gateways", "delete", d.Name) }
