package warehouse

import (
	"context"
	"slices"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// callerID is who made a request. user is a pseudonym, or 0.
type callerID struct {
	org, key string
	user     uint64
}

// callerSQL has the expressions that readCallerID reads.
const callerSQL = "org, api_key, " + firstUserSQL

// readCallerID reads the columns of callerSQL.
func readCallerID(row *clickhouse.Row) callerID {
	return callerID{org: row.Text(), key: row.Text(), user: row.Uint64()}
}

// rankedCaller is a caller with totals.
type rankedCaller struct {
	order.RequestCaller
	id callerID
}

// callerRanking keeps the order.MaxRequestCallers busiest of any number of callers.
type callerRanking struct {
	callers []*rankedCaller
	last    *rankedCaller // No caller who ranks behind this one fits.
}

// add offers a caller.
func (r *callerRanking) add(id callerID, caller order.RequestCaller) {
	if r.last != nil && (caller.Requests < r.last.Requests || caller.Compare(r.last.RequestCaller) > 0) {
		return
	}
	r.callers = append(r.callers, &rankedCaller{caller, id})
	if len(r.callers) == 2*order.MaxRequestCallers {
		r.trimCallers()
	}
}

// trimCallers sorts the callers, and forgets those that do not fit.
func (r *callerRanking) trimCallers() {
	slices.SortFunc(r.callers, func(a, b *rankedCaller) int { return a.Compare(b.RequestCaller) })
	if len(r.callers) > order.MaxRequestCallers {
		r.callers = r.callers[:order.MaxRequestCallers]
		r.last = r.callers[len(r.callers)-1]
	}
}

// addCallers adds the number of matches and their callers to an answer.
func (s *search) addCallers(ctx context.Context, out *order.Requests) error {
	var (
		ranking callerRanking
		all     order.Sketch
	)
	sel := s.matches.clone()
	isUnserved := "has(" + sel.bind("Array(UInt8)", record.ListUnservedKinds()) + ", kind)"
	query := sel.build(callerSQL+", count(), countIf("+isUnserved+"), max(ended)", "GROUP BY "+callerSQL)
	err := s.readResult(ctx, query, func(row *clickhouse.Row) {
		id := readCallerID(row)
		caller := record.DescribeCaller(id.org, id.key, id.user)
		caller.Requests = row.Int64()
		caller.NotServed = row.Int64()
		caller.Last = readTime(row)
		out.Total += caller.Requests
		out.Distinct++
		all.Add(caller.Hash())
		ranking.add(id, caller)
	})
	if err != nil || out.Total == 0 {
		return err
	}
	if out.Distinct > order.MaxRequestCallers {
		out.AllCallers = &all
	}
	ranking.trimCallers()
	err = s.addSpend(ctx, ranking.callers)
	for _, caller := range ranking.callers {
		out.Callers = append(out.Callers, caller.RequestCaller)
	}
	return err
}

// addSpend sets the spend of some callers, and the application of their last request.
func (s *search) addSpend(ctx context.Context, callers []*rankedCaller) error {
	byID := make(map[callerID]*rankedCaller, len(callers))
	var ids clickhouse.Encoder
	for _, caller := range callers {
		byID[caller.id] = caller
		ids.AddText(caller.id.org)
		ids.AddText(caller.id.key)
		ids.AddUint64(caller.id.user)
	}
	sel := s.matches.clone()
	sel.require("(" + callerSQL + ") IN " + sel.bindTable("caller_org String, caller_key String, caller_user UInt64", &ids))
	priceKeys, err := s.findPriceKeys(ctx, sel)
	if err != nil {
		return err
	}
	query := sel.build(callerSQL+", app, max(ended), "+priceGroupSQL, "GROUP BY "+callerSQL+", app, "+priceKeys)
	return s.readResult(ctx, query, func(row *clickhouse.Row) {
		caller := byID[readCallerID(row)]
		app := row.Text()
		last := readTime(row)
		group := readPriceGroup(row)
		if caller == nil { // The result is damaged, and the query fails.
			return
		}
		if !last.Before(caller.Last) {
			caller.App = app
		}
		cost, _ := s.rows.Price(&group)
		caller.Spend += cost
	})
}
