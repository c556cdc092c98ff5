package warehouse

import (
	"context"
	"slices"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// callerRanking keeps the order.MaxRequestCallers busiest of any number of callers.
type callerRanking struct {
	busiest []order.RequestCaller
	last    order.RequestCaller // No caller who ranks behind this one fits.

	all      order.Sketch
	distinct int64
	requests int64
}

// add counts a caller, unless that caller has no requests.
func (r *callerRanking) add(caller order.RequestCaller) {
	if caller.Requests == 0 {
		return
	}
	r.all.Add(caller.Hash())
	r.distinct++
	r.requests += caller.Requests
	if caller.Compare(r.last) > 0 {
		return
	}
	r.busiest = append(r.busiest, caller)
	if len(r.busiest) == 2*order.MaxRequestCallers {
		r.trimCallers()
	}
}

// trimCallers sorts the callers, and forgets those that do not fit.
func (r *callerRanking) trimCallers() {
	slices.SortFunc(r.busiest, order.RequestCaller.Compare)
	if len(r.busiest) > order.MaxRequestCallers {
		r.busiest = r.busiest[:order.MaxRequestCallers]
		r.last = r.busiest[len(r.busiest)-1]
	}
}

// report adds the callers and the number of their requests to an answer.
func (r *callerRanking) report(out *order.Requests) {
	r.trimCallers()
	out.Callers = append(out.Callers, r.busiest...)
	out.Total = r.requests
	out.Distinct = r.distinct
	if r.distinct > order.MaxRequestCallers {
		out.AllCallers = &r.all
	}
}

// rankCallers adds up the matches by caller. The groups of a caller arrive together, so only one sum is open at a time.
func (s *search) rankCallers(ctx context.Context) (*callerRanking, error) {
	sel := s.matches.clone()
	priceKeys, err := s.findPriceKeys(ctx, sel)
	if err != nil {
		return nil, err
	}
	isUnserved := "has(" + sel.bind("Array(UInt8)", record.ListUnservedKinds()) + ", kind)"
	query := sel.build("org, api_key, "+firstUserSQL+" AS first_user, app, max(ended), countIf("+isUnserved+"), "+priceGroupSQL,
		"GROUP BY org, api_key, first_user, app, "+priceKeys+" ORDER BY first_user, api_key, org")
	ranking := &callerRanking{}
	var caller order.RequestCaller
	err = s.readResult(ctx, query, func(row *clickhouse.Row) {
		next := record.DescribeCaller(row.Text(), row.Text(), row.Uint64())
		if next.User != caller.User || next.Key != caller.Key || next.Org != caller.Org {
			ranking.add(caller)
			caller = next
		}
		app := row.Text()
		last := readTime(row)
		if last.After(caller.Last) {
			caller.Last = last
			caller.App = app
		}
		caller.NotServed += row.Int64()
		group := readPriceGroup(row)
		cost, _ := s.rows.Price(&group)
		caller.Requests += group.Requests
		caller.Spend += cost
	})
	ranking.add(caller)
	return ranking, err
}
