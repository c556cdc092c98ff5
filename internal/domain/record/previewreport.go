package record

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/order"
)

// breakdown sums the tallies of profiles by what a preview reports, so that the profiles need not stay in memory.
type breakdown struct {
	models, orgs, keys map[string]*order.Reach
	tools              toolOffers
}

// newBreakdown returns an empty breakdown for a correction.
func newBreakdown(c *correction.Correction) *breakdown {
	return &breakdown{models: map[string]*order.Reach{}, orgs: map[string]*order.Reach{}, keys: map[string]*order.Reach{}, tools: newToolOffers(c)}
}

// foldTallies moves all tallies from byProfile into the breakdown.
func (w *worker) foldTallies() {
	for p, t := range w.byProfile {
		w.foldTally(p, t)
	}
	clear(w.byProfile)
}

// foldTally adds one tally to the breakdown.
func (w *worker) foldTally(p *profile, t *tally) {
	channel := w.p.channelOf(p)
	if p.req.Features&correction.Embeddings != 0 && !w.p.movesEmbeddings(&p.req) {
		channel.NoReroute = true
	}
	countFallbackNeeds(reach(w.folded.models, p.req.Model, t), channel, p.form, t.touched)
	reach(w.folded.orgs, p.req.Org, t)
	key := reach(w.folded.keys, p.req.Key, t)
	key.Org = smaller(key.Org, p.req.Org)
	for _, attribute := range p.req.Attributes {
		if value, ok := strings.CutPrefix(attribute, "criticality="); ok {
			key.Criticality = smaller(key.Criticality, value)
		}
	}
	w.folded.tools.add(p, t.total)
}

// report returns the counts.
func (w *worker) report() *order.Preview {
	out := &order.Preview{Others: w.p.itself}
	out.Recorded, out.Unseen = w.total, w.unseen
	out.ByEndpoint = true
	if w.total > 0 {
		out.Since, out.Until = time.Unix(0, w.oldest).UTC(), time.Unix(0, w.latest).UTC()
	}
	e := &w.effects
	out.Refused, out.Limited, out.Changed, out.Undecided = e[refused], e[limited], e[changed], e[undecided]
	out.Requests = out.Refused + out.Limited + out.Changed
	out.Reached = out.Requests + out.Undecided + e[reached]
	out.Already, out.Maybe = w.stopped, w.maybe
	out.Users, out.Peaks = w.distinct, w.peaks
	w.foldTallies()
	maxOrgs := order.MaxReach
	if w.p.allOrgs {
		maxOrgs = order.MaxNamedOrgs
	}
	out.Models = touched(w.folded.models, nil, order.MaxReach)
	out.ByOrg = touched(w.folded.orgs, &out.Orgs, maxOrgs)
	out.ByKey = touched(w.folded.keys, &out.Keys, order.MaxReach)
	for i, k := range w.p.dims {
		out.Known = append(out.Known, order.Known{Dimension: k.String(), Unknown: w.unknown[i]})
	}
	slices.SortFunc(out.Known, func(a, b order.Known) int { return cmp.Compare(a.Dimension, b.Dimension) })
	if w.total > 0 {
		out.Tools = w.folded.tools.list()
		out.AmbiguousTools = w.folded.tools.ambiguous
	}
	if w.p.rules != nil {
		out.Rules = &w.rules
	}
	if len(w.noPrice) > 0 {
		w.p.notes = append(w.p.notes, cmp.Or(w.p.c.Params.Metric, "session_spend")+" refuses every request to a model without a price, and these models have no price in gateway.models: "+strings.Join(slices.Sorted(maps.Keys(w.noPrice)), ", "))
	}
	if w.guessedShare {
		w.p.notes = append(w.p.notes, noteShareEstimated)
	}
	if w.refusedFirst {
		w.p.notes = append(w.p.notes, noteRefusedFirst)
		out.RefusedFirst = true
	}
	if w.earlier {
		w.p.unknown = append(w.p.unknown, unknownEarlier)
	}
	out.Unknown, out.Notes, out.Incomplete = w.p.unknown, w.p.notes, w.p.incomplete
	if n := out.Undecided; n > 0 && len(out.Unknown) == 0 {
		out.Unknown = append(out.Unknown, fmt.Sprintf("%s (%d requests), because %s", whatFor(w.p), n, "a preview cannot see texts, tool calls or sessions"))
	}
	return out
}

func reach(m map[string]*order.Reach, name string, t *tally) *order.Reach {
	r := m[name]
	if r == nil {
		r = &order.Reach{Name: strings.Clone(name)} // The name would keep its whole profile in memory.
		m[r.Name] = r
	}
	r.Requests += t.touched
	r.Of += t.total
	return r
}

// touched returns the entries with affected calls: those with a stated criticality first, then
// by the number of affected calls. It adds all names to count.
func touched(m map[string]*order.Reach, count *order.Sketch, limit int) (list []order.Reach) {
	for name, r := range m {
		if r.Requests == 0 {
			continue
		}
		list = append(list, *r)
		if count != nil && name != "" {
			count.Add(order.HashName(name))
		}
	}
	slices.SortFunc(list, func(a, b order.Reach) int {
		return cmp.Or(cmp.Compare(flag(a.Criticality == ""), flag(b.Criticality == "")), cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	return list[:min(len(list), limit)]
}

// smaller returns the smaller of two texts; "" counts as missing. So if a key has several
// values, every preview shows the same one.
func smaller(a, b string) string {
	if a == "" || b != "" && b < a {
		return strings.Clone(b)
	}
	return a
}
