package warehouse

import (
	"cmp"
	"context"
	"math"
	"time"

	"andon/internal/domain/record"
	"andon/internal/domain/spend"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/guard"
	"andon/order"
)

// View has the inputs of a search besides the records. Each field may be nil.
type View struct {
	// Cutoffs leaves out a gateway's records that ended at its cutoff or later, because the gateway answers for them.
	Cutoffs map[string]time.Time

	Pseudonyms *record.Pseudonyms                                   // to find a user by name
	Tariff     func(model, derivative, version string) spend.Tariff // the current prices
	HasEdit    map[order.PromptHash]bool                            // which known system prompts have the question's change
}

// Reader is the record.Store in ClickHouse. Its answers name the gateway of each request. They know nothing of records
// that were deleted or never delivered, so Since is zero unless a budget has run out.
type Reader struct {
	warehouse *Warehouse
	view      View
	stepRows  float64 // the most records that a page of an export, or the first attempt of a search, looks at
	now       func() time.Time

	maxFewMatches int
}

var _ record.Store = (*Reader)(nil)

// NewReader returns a reader. It is cheap, so create one for each question.
func (w *Warehouse) NewReader(view View) *Reader {
	return &Reader{warehouse: w, view: view, stepRows: 2e6, now: time.Now, maxFewMatches: maxFewMatches}
}

// searchFrom answers a question from the records that ended at start or later, in Unix ns. With expectsFew, it can
// fail with errTooManyMatches.
func (r *Reader) searchFrom(ctx context.Context, q *order.RequestsAsk, start int64, expectsFew bool) (out *order.Requests, err error) {
	s := r.newSearch(q)
	s.since = max(s.since, start)
	if err := s.selectMatches(ctx); err != nil {
		return nil, err
	}
	switch {
	case expectsFew:
		out, err = s.listFewRequests(ctx)
	case q.Change != nil && q.Change.Count:
		out, err = s.countChange(ctx)
	case q.Compare != nil:
		out, err = s.compareSides(ctx)
	case q.Usage != nil:
		out, err = s.sumUsage(ctx)
	case q.Sessions != nil:
		out, err = s.sumSessions(ctx)
	default:
		out, err = s.listRequests(ctx)
	}
	if err == nil && q.Change != nil {
		out.Change.Uncertain, err = s.countUncertain(ctx)
	}
	if err == nil && q.Tool != "" {
		*out.ToolsIncomplete, err = s.countIncomplete(ctx)
	}
	if err == nil && q.FindMark() != "" {
		*out.Unchecked, err = s.countUnchecked(ctx)
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

// listRequests returns a page of the matching requests, and the callers of all of them.
func (s *search) listRequests(ctx context.Context) (*order.Requests, error) {
	page := record.NewRowSearch(s.q, s.view.Pseudonyms, s.view.Tariff)
	var pageErr error
	var reading guard.Group
	reading.Go(func() { pageErr = s.warehouse.readRows(ctx, s.selectPage(), "", page.AddRow) })
	callers, err := s.rankCallers(ctx)
	reading.Wait()
	if err != nil || pageErr != nil {
		return nil, cmp.Or(err, pageErr)
	}
	out := page.Finish()
	callers.report(out)
	return out, nil
}

// selectPage selects the matches that may be on the question's page.
func (s *search) selectPage() *selection {
	sel := s.matches.clone()
	direction := "DESC"
	comparison := "<="
	if s.q.Oldest {
		direction = "ASC"
		comparison = ">="
	}
	if !s.q.After.At.IsZero() {
		sel.require("ended " + comparison + " " + sel.bindTime(s.q.After.At))
	}
	sel.keepFirstEnds(direction, s.countEndsOfPage())
	return sel
}

// countEndsOfPage returns how many distinct times fill a page. One of them may have only requests of the previous page.
func (s *search) countEndsOfPage() int { return s.filter.Limit + 1 }

// keepFirstEnds narrows a selection to the records with the first distinct ends. ClickHouse finds these in the order of
// the sorting key and stops early, which FINAL would prevent, and then reads the other columns only for them.
func (s *selection) keepFirstEnds(direction string, count int) {
	limit := s.bind("UInt32", count)
	s.require("ended IN (SELECT DISTINCT ended FROM requests WHERE " + s.joinConditions() + " ORDER BY ended " + direction + " LIMIT " + limit + ")")
}

// sumSessions returns the totals of the agent sessions, and a page of their requests with tool calls.
func (s *search) sumSessions(ctx context.Context) (*order.Requests, error) {
	sel := s.matches.clone()
	sel.require("session IN " + sel.bindTexts(s.q.Sessions.IDs))
	err := s.warehouse.readRows(ctx, sel, "ORDER BY ended DESC, boot DESC, number DESC", s.rows.AddRow)
	return s.rows.Finish(), err
}

// FindRequest implements record.Store. It ignores the cutoffs, because one request cannot count twice.
func (r *Reader) FindRequest(ctx context.Context, id string) (*order.RecordedRequest, error) {
	boot, number := record.SplitID(id)
	if number == 0 {
		return nil, nil
	}
	sel := newSelection()
	sel.require(sel.matchID(boot, number))
	found, err := r.readFirst(ctx, sel)
	if found != nil || err != nil {
		return found, err
	}
	r.warehouse.requireComplete(sel, nil, 0, math.MaxInt64) // Only "not found" needs a proof.
	return r.readFirst(ctx, sel)
}

// readFirst returns the request that a selection has, or nil.
func (r *Reader) readFirst(ctx context.Context, sel *selection) (*order.RecordedRequest, error) {
	rows := record.NewRowSearch(&order.RequestsAsk{}, nil, nil)
	var found *order.RecordedRequest
	err := r.warehouse.readRows(ctx, sel, "ORDER BY is_replacement DESC, ended LIMIT 1", func(row *record.Row) error {
		request, err := rows.Describe(row)
		found = &request
		return err
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// readResult passes each row of a query's result to visit.
func (r *Reader) readResult(ctx context.Context, query clickhouse.Query, visit func(*clickhouse.Row)) error {
	return r.warehouse.selectRows(ctx, query, func(row *clickhouse.Row) error {
		visit(row)
		return nil
	})
}

// readTime reads a column of Unix ns.
func readTime(row *clickhouse.Row) time.Time { return time.Unix(0, row.Int64()).UTC() }
