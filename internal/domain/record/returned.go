package record

import (
	"net/http"
	"slices"
	"time"

	"andon/correction"
	"andon/order"
)

// maskClauses returns the clauses of a correction as they decide recorded calls, and notes in p what they
// cannot decide. Caps are left out: a caller who was given back does not count as restricted.
func (r *Recorder) maskClauses(c *correction.Correction, p *plan) []correction.Clause {
	all := slices.Clone(c.Returned)
	for i := range all {
		all[i].Scope, _ = r.mask(&all[i].Scope, nil, p, false)
		all[i].Cap = nil
		masked, _ := r.maskUsers(all[i].Names, true)
		all[i].Names = slices.Concat(masked, all[i].Names) // A list matches the unmasked form of a pseudonym.
	}
	return all
}

// Baseline returns how many recorded calls were served or failed at the provider in a period, and how
// long those that were served took. It counts the calls that a stage would count. It returns nil if
// there is no question, or calls are not recorded.
func (r *Recorder) Baseline(q *order.BaselineAsk) *order.StageCounts {
	if r == nil || q == nil {
		return nil
	}
	out, from, until := new(order.StageCounts), q.From.UnixNano(), q.Until.UnixNano()
	for _, s := range r.view() {
		wanted := make([]bool, len(s.profiles))
		for i, p := range s.profiles {
			wanted[i] = p.name != "" && !p.counts && p.hook == "" && !order.ReservedOrg(p.req.Org) &&
				(q.Models == nil || slices.Contains(q.Models, p.req.Model) || slices.Contains(q.Models, p.req.Derivative))
		}
		for i := range s.rows {
			switch x := &s.rows[i]; {
			case !wanted[x.profile] || x.end() < from || x.end() >= until:
			case x.outcome == Served && x.call&0xffff < http.StatusBadRequest:
				out.Served++
				out.Latency.Count(time.Duration(x.took) * tick)
			case x.outcome == Failed:
				out.Errors++
			}
		}
	}
	return out
}
