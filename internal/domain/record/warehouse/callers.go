package warehouse

import (
	"context"
	"slices"
	"time"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// The columns that tell callers apart, and an order in which each caller's rows arrive together.
const (
	callerSQL      = "org, api_key, " + firstUserSQL + " AS first_user"
	callerOrderSQL = "first_user, api_key, org"
)

// callerTotals counts callers and their requests.
type callerTotals struct {
	all      order.Sketch
	distinct int64
	requests int64
}

func (t *callerTotals) count(caller order.RequestCaller, requests int64) {
	t.all.Add(caller.Hash())
	t.distinct++
	t.requests += requests
}

// callerRanking keeps the order.MaxRequestCallers busiest of any number of callers.
type callerRanking struct {
	callerTotals
	busiest []order.RequestCaller
	last    order.RequestCaller // No caller who ranks behind this one fits.
}

// add counts a caller, unless that caller has no requests.
func (r *callerRanking) add(caller order.RequestCaller) {
	if caller.Requests == 0 {
		return
	}
	r.count(caller, caller.Requests)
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

// callerSums adds up groups of requests by caller. The groups of a caller arrive together, so only one sum is open.
type callerSums struct {
	prices  *record.RowSearch
	ranking callerRanking
	open    order.RequestCaller
}

// addGroup reads callerSQL, the application, the last end, the unserved requests and a price group. It returns that end.
func (s *callerSums) addGroup(row *clickhouse.Row) (last time.Time) {
	next := record.DescribeCaller(row.Text(), row.Text(), row.Uint64())
	if next.User != s.open.User || next.Key != s.open.Key || next.Org != s.open.Org {
		s.ranking.add(s.open)
		s.open = next
	}
	app := row.Text()
	last = readTime(row)
	if last.After(s.open.Last) {
		s.open.Last = last
		s.open.App = app
	}
	s.open.NotServed += row.Int64()
	group := readPriceGroup(row)
	s.open.Requests += group.Requests
	s.open.Spend += s.prices.Charge(&group).Dollars
	return last
}

func (s *callerSums) finish() *callerRanking {
	s.ranking.add(s.open)
	return &s.ranking
}

// bindUnserved returns the condition that a request was refused, was cut or has failed.
func (s *selection) bindUnserved() string {
	return "has(" + s.bind("Array(UInt8)", record.ListUnservedKinds()) + ", kind)"
}

// rankCallers counts the matches by caller, and adds up those of the busiest.
func (s *search) rankCallers(ctx context.Context) (*callerRanking, error) {
	census, err := s.takeCensus(ctx)
	if err != nil {
		return nil, err
	}
	sel := s.matches.clone()
	priceKeys, err := s.findPriceKeys(ctx, sel)
	if err != nil {
		return nil, err
	}
	census.requireCandidates(sel)
	query := sel.build(callerSQL+", app, max(ended), countIf("+sel.bindUnserved()+"), "+priceGroupSQL,
		"GROUP BY org, api_key, first_user, app, "+priceKeys+" ORDER BY "+callerOrderSQL)
	sums := callerSums{prices: s.rows}
	err = s.readResult(ctx, query, func(row *clickhouse.Row) { sums.addGroup(row) })
	ranking := sums.finish()
	ranking.callerTotals = census.callerTotals
	return ranking, err
}
