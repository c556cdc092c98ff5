package preview

import (
	"context"

	"andon/correction"
	"andon/order"
)

// Orgs are the orgs whose recorded or running calls a correction affects.
type Orgs struct {
	Shares   map[string]float64 // of the most affected: their affected calls, as a part of all recorded ones
	Count    int64
	Complete bool // every live gateway has a record and has answered

	all order.Sketch
}

// Has reports whether an org is affected. Of many thousands it errs towards true.
func (o *Orgs) Has(org string) bool { return o.all.MayHave(org) }

// AffectedOrgs asks every live gateway whose calls a correction affects. The caller must not hold mu.
func (c *Service) AffectedOrgs(ctx context.Context, cor *correction.Correction) (*Orgs, error) {
	live := c.fleet.LivePoints()
	m, err := c.count(ctx, cor)
	o := &Orgs{Shares: map[string]float64{}, Complete: live > 0 && len(m.records) >= live && !m.unrecorded, all: m.Orgs}
	o.Count, _ = o.all.Count()
	for name, r := range m.orgs {
		if name != "" {
			o.Shares[name] = Part(r.Requests, m.Recorded)
		}
	}
	return o, err
}
