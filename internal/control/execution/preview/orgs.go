package preview

import (
	"context"
	"time"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Orgs are the orgs whose recorded or running calls a correction affects.
type Orgs struct {
	Shares   map[string]float64 // of the most affected: their affected calls, as a part of all recorded ones
	Count    int64
	Complete bool // every live gateway has a record and has answered

	Hit    map[string]bool // orgs with a recorded call that the correction has refused, ended or changed
	Unsure bool            // only Hit can tell whom it affects, and there are more callers than a gateway lists

	all order.Sketch
}

// Has reports whether an org is affected. Of many thousands it errs towards true.
func (o *Orgs) Has(org string) bool { return o.Hit[org] || o.all.MayHave(org) }

// AffectedOrgs asks every live gateway whose calls a correction affects. The caller must not hold mu.
func (c *Service) AffectedOrgs(ctx context.Context, cor *correction.Correction) (*Orgs, error) {
	live := c.fleet.LivePoints()
	m, err := c.count(ctx, cor)
	o := newOrgs(&m, live)
	if err == nil && live > 0 {
		err = c.addHit(ctx, o, cor.ID, &m, live)
	}
	return o, err
}

func newOrgs(m *Merged, live int) *Orgs {
	o := &Orgs{Shares: map[string]float64{}, Hit: map[string]bool{}, Complete: live > 0 && len(m.records) >= live && !m.unrecorded, all: m.Orgs}
	o.Count, _ = o.all.Count()
	for name, r := range m.orgs {
		if name != "" {
			o.Shares[name] = Part(r.Requests, m.Recorded)
		}
	}
	return o
}

// maxSplitModels is the largest scope whose models are counted one by one. Each takes a question to every gateway.
const maxSplitModels = 8

// SplitByModel returns the affected orgs for each model in a correction's scope, or nil if it has too many. whole is
// the result of AffectedOrgs. The caller must not hold mu.
func (c *Service) SplitByModel(ctx context.Context, cor *correction.Correction, whole *Orgs) (map[string]*Orgs, error) {
	models := cor.Scope.Models
	if len(models) == 1 {
		return map[string]*Orgs{models[0]: whole}, nil
	}
	if len(models) > maxSplitModels {
		return nil, nil
	}
	byModel := map[string]*Orgs{}
	for _, model := range models {
		part := *cor
		part.Scope.Models = []string{model}
		counted, err := c.count(ctx, &part)
		if err != nil {
			return nil, err
		}
		byModel[model] = newOrgs(&counted, c.fleet.LivePoints())
	}
	return byModel, nil
}

// hitTime bounds the wait for gateways that do not answer about requests.
const hitTime = 2 * time.Second

// addHit adds the orgs whose calls a correction has really affected. A preview misses those for which that
// depends on what is not recorded, such as texts and sessions.
func (c *Service) addHit(ctx context.Context, o *Orgs, id string, m *Merged, live int) error {
	ask, err := json.Marshal(order.RequestsAsk{Correction: id, Limit: 1})
	if err != nil {
		return err
	}
	calls, answered := map[string]int64{}, 0
	listing := core.Read(c.Core, func(*state.State) int {
		return slicesx.Count(c.fleet.Live(), func(p *fleet.Point) bool { return p.Knows != nil && p.Knows.Requests })
	})
	for _, a := range fleet.Decoded[order.Requests](c.Log, order.SubjectRequests, c.fleet.GatherWithin(ctx, hitTime, order.SubjectRequests, ask, listing)) {
		if a.Why == "" {
			answered++
		}
		o.Unsure = o.Unsure || m.Undecided > 0 && a.Distinct > int64(len(a.Callers))
		for _, caller := range a.Callers {
			calls[caller.Org] += caller.Requests
		}
	}
	delete(calls, "")
	for org, n := range calls {
		o.Hit[org], o.Shares[org] = true, max(o.Shares[org], min(1, Part(n, m.Recorded)))
	}
	o.Count = max(o.Count, int64(len(o.Shares)))
	o.Complete = o.Complete && (m.Undecided == 0 || answered >= live)
	return nil
}
