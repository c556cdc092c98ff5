package warehouse

import (
	"context"
	"math"
	"time"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// search is one attempt to answer a question.
type search struct {
	*Reader
	q      *order.RequestsAsk
	rows   *record.RowSearch
	filter record.Filter

	since, until int64 // the period that it reads, in Unix ns

	matches    *selection // set by selectMatches
	uncertain  string     // the condition for matches that may not have got the change
	unchecked  *selection // set by requireMark
	incomplete *selection // set by requireTool
}

// clockSlack allows for gateways whose clocks are behind that of the control plane.
const clockSlack = time.Hour

// newSearch returns a search of the whole period in which requests can match.
func (r *Reader) newSearch(q *order.RequestsAsk) *search {
	s := &search{Reader: r, q: q, rows: record.NewRowSearch(q, r.view.Pseudonyms, r.view.Tariff)}
	s.filter = s.rows.Filter()
	s.since = max(s.filter.Since, 0)
	s.until = max(s.filter.Until, 0)
	if q.Change == nil {
		s.since = max(s.since, record.ConvertTime(q.FilesSince.Add(-clockSlack)))
		return s
	}
	s.since = max(s.since, record.ConvertTime(q.Change.Since))
	if !q.Change.Until.IsZero() {
		s.until = min(s.until, record.ConvertTime(q.Change.Until))
	}
	return s
}

// selectMatches sets matches to the records of the period that pass the question's filters.
func (s *search) selectMatches(ctx context.Context) error {
	q := s.q
	sel := newSelection()
	s.matches = sel
	s.warehouse.requireComplete(sel, s.view.Cutoffs, s.since, s.until)
	sel.require(sel.matchPeriod(s.since, s.until))
	if q.Org != "" {
		sel.require("org = " + sel.bindText(s.filter.Org))
	}
	if q.Answered {
		sel.require("org != " + sel.bindText(order.EvalOrg))
	}
	if q.Who != "" {
		sel.require(s.matchWho())
	}
	if len(q.Outcomes) > 0 {
		sel.require("has(" + sel.bind("Array(UInt8)", s.filter.Kinds) + ", kind)")
	}
	if q.Correction != "" {
		id := sel.bindText(q.Correction)
		condition := "has(corrections, " + id + ") OR has(shadows, " + id + ")"
		for _, other := range q.OrCorrections {
			condition += " OR has(corrections, " + sel.bindText(other) + ")"
		}
		sel.require(condition)
	}
	if q.IDs != nil {
		s.requireIDs(q.IDs)
	}
	if q.TraceID != "" {
		sel.require("trace = " + sel.bindText(s.filter.Trace))
	}
	if q.Version != "" {
		version := sel.bindText(q.Version)
		sel.require("listed_version = " + version + " OR named_version = " + version)
	}
	if q.Change != nil {
		s.requireChange()
	}
	sel.require(s.matchModel()) // ClickHouse tests the conditions in order, and the following ones exclude little.
	sel.require("number != 0")
	sel.requireCutoffs(s.view.Cutoffs)
	if err := s.hideReplaced(ctx, sel, s.since, s.until); err != nil {
		return err
	}
	if q.Tool != "" {
		if err := s.requireTool(ctx); err != nil {
			return err
		}
	}
	if m := q.FindMark(); m != "" {
		s.requireMark(m)
	}
	return nil
}

// matchModel returns the condition for the question's model.
func (s *search) matchModel() string {
	condition := "1"
	if s.q.Model != "" {
		name := s.matches.bindText(s.q.Model)
		condition = "(model = " + name + " OR derivative = " + name + ")"
		if s.q.Answered {
			condition = "has(answered_as, " + name + ")"
		}
	}
	if s.filter.WithoutModel {
		return "model = '' OR " + condition
	}
	return "model != '' AND " + condition
}

// matchWho returns the condition for an API key, a user or a request's ID.
func (s *search) matchWho() string {
	sel := s.matches
	condition := "api_key = " + sel.bindText(s.q.Who) + " OR has(users, " + sel.bind("UInt64", s.filter.User) + ")"
	if boot, number := record.SplitID(s.q.Who); number != 0 {
		condition += " OR " + sel.matchID(boot, number)
	}
	return condition
}

// matchID returns the condition for the records of one request.
func (s *selection) matchID(boot string, number uint64) string {
	return "(boot = " + s.bindText(boot) + " AND number = " + s.bind("UInt64", number) + ")"
}

// matchPeriod returns the condition for a period in Unix ns.
func (s *selection) matchPeriod(since, until int64) string {
	condition := "ended >= " + s.bind("Int64", since)
	if until < math.MaxInt64 {
		condition += " AND ended < " + s.bind("Int64", until)
	}
	return condition
}

// maxReplacementDelay is longer than a gateway remembers a request whose response it may still block.
const maxReplacementDelay = int64(24 * time.Hour)

// hideReplaced leaves out the records of a period that a later one replaces; see record.ResponseBlocked. Most periods
// have none, and asking once is cheaper than the condition in each query.
func (r *Reader) hideReplaced(ctx context.Context, sel *selection, since, until int64) error {
	until = min(until, math.MaxInt64-maxReplacementDelay) + maxReplacementDelay
	replacements := newSelection()
	r.warehouse.requireComplete(replacements, r.view.Cutoffs, since, until)
	replacements.require("is_replacement AND " + replacements.matchPeriod(since, until))
	hasAny := false
	query := replacements.buildStatement("SELECT ended FROM requests WHERE " + replacements.joinConditions() + " LIMIT 1")
	err := r.readResult(ctx, query, func(row *clickhouse.Row) { hasAny = row.Int64() != 0 })
	if hasAny {
		replaced := "SELECT boot, number FROM requests WHERE is_replacement AND " + sel.matchPeriod(since, until)
		sel.require("is_replacement OR (boot, number) NOT IN (" + replaced + ")")
	} else {
		sel.require("NOT is_replacement") // One that arrives meanwhile must not count beside the record that it replaces.
	}
	return err
}
