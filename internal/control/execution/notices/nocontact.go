package notices

import (
	"maps"
	"slices"

	"andon/api"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// countsCustomersOf reports whether gateways are asked whom a restriction affects even if no contact depends on that.
func (t *topic) countsCustomersOf(r *thread.Restriction) bool {
	return t.Incident != "" && !t.Exercise && r.DecidesAccess() && r.With == "" && !r.Ended && !r.Foreign && !r.Kept && !r.Unapplied
}

// listWithoutContact returns one row for all affected customers that have no contact and no row, if there are any.
func (c *Service) listWithoutContact(l *toldList) []api.ToldRow {
	var ids []string
	for _, r := range l.Restrictions {
		if l.countsCustomersOf(r) {
			c.records.want(r)
		}
		if !r.Foreign && !r.Kept && !r.Unapplied {
			ids = append(ids, r.ID)
		}
	}
	listed := slices.AppendSeq(slices.Clone(l.untoldOrgs), maps.Keys(l.byOrg))
	for _, orgs := range l.dir.orgs {
		listed = append(listed, orgs...)
	}
	for _, d := range l.Plan.DependantsOf(nil, nil) {
		listed = append(listed, d.Orgs...)
	}
	count := c.records.countAffected(ids, slicesx.Union(listed, []string{order.EvalOrg, order.DrillOrg}))
	if count == 0 {
		return nil
	}
	name := words.Number(count) + " customers have no contact"
	if count == 1 {
		name = "1 customer has no contact"
	}
	return []api.ToldRow{{Kind: api.ToldCustomer, Name: name, State: api.ToldNothing, WithoutContact: count}}
}

// countAffected returns how many organizations, apart from some, the corrections affect.
func (all *records) countAffected(corrections, apartFrom []string) int64 {
	named := map[string]float64{}
	all.mu.Lock()
	for _, id := range corrections {
		maps.Copy(named, all.ended[id])
		if x := all.of[id]; x != nil && x.orgs != nil {
			maps.Copy(named, x.orgs.Shares)
		}
	}
	all.mu.Unlock()
	for _, org := range apartFrom {
		delete(named, org)
	}
	maps.DeleteFunc(named, func(org string, _ float64) bool { return org == "" || order.ReservedOrg(org) })
	return int64(len(named))
}
