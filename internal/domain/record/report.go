package record

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// The values of Call.Code for requests that an observing gateway's configuration does not cover. Call.Name is the
// model or the route.
const (
	UnknownModel = "unknown_model"
	UnknownRoute = "unknown_route"
	Unreadable   = "unreadable_body"
)

// addedTick is the unit of row.added.
const addedTick = 10 * time.Microsecond

// ticksOf rounds an added latency up, so that only a request that was not sent has none.
func ticksOf(added time.Duration) uint16 {
	return uint16(min((added+addedTick-1)/addedTick, math.MaxUint16))
}

// Report summarizes the calls that have ended since the given time, as far as the budget allows. It leaves
// Report.Mode empty.
func (r *Recorder) Report(since time.Time, budgetMS int64) *order.Requests {
	if r == nil {
		return &order.Requests{Why: unrecorded}
	}
	report := &order.Report{}
	var added []uint16
	corrections := map[string]int64{}
	unknown := map[string]map[string]int64{UnknownModel: {}, UnknownRoute: {}}
	w := r.startSearch(&order.RequestsAsk{Since: since, BudgetMS: budgetMS})
	w.scan(func(p *profile, f found) {
		if order.ReservedOrg(p.req.Org) {
			return
		}
		report.Requests++
		if p.req.Org != "" {
			report.WithOrg++
		}
		if f.x.first() != 0 {
			report.WithUser++
		}
		if f.x.added != 0 {
			added = append(added, f.x.added)
		}
		for _, id := range p.shadows {
			corrections[id]++
		}
		if p.code == Unreadable {
			report.Unreadable++
		} else if names := unknown[p.code]; names != nil {
			names[valid(p.name)]++
		}
	})
	out := &order.Requests{Report: report}
	w.reportExtent(out)
	report.Since = timex.Later(since, out.Since).UTC()
	for _, id := range slices.Sorted(maps.Keys(corrections)) {
		report.Corrections = append(report.Corrections, order.CorrectionRequests{ID: id, Requests: corrections[id]})
	}
	report.UnknownModels, report.UnknownRoutes = listCommonest(unknown[UnknownModel]), listCommonest(unknown[UnknownRoute])
	slices.Sort(added)
	report.AddedMS = order.AddedLatency{P50: findPercentile(added, 50), P99: findPercentile(added, 99)}
	return out
}

func listCommonest(requests map[string]int64) (list []order.NamedRequests) {
	for name, n := range requests {
		list = append(list, order.NamedRequests{Name: name, Requests: n})
	}
	slices.SortFunc(list, func(a, b order.NamedRequests) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), strings.Compare(a.Name, b.Name))
	})
	return list[:min(len(list), order.MaxUnknownNames)]
}

// findPercentile returns a percentile of sorted ticks in milliseconds, or 0 if there are none.
func findPercentile(ticks []uint16, percent int) float64 {
	if len(ticks) == 0 {
		return 0
	}
	return float64(ticks[(len(ticks)*percent+99)/100-1]) / float64(time.Millisecond/addedTick)
}
