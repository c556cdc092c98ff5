package warehouse

import (
	"context"
	"slices"
	"time"

	"andon/internal/lib/clickhouse"
	"andon/order"
)

// usableShare is the part of the remaining time that a search plans to use.
const usableShare = 0.75

// Search implements record.Store. Without q.BudgetMS, its budget is most of the time until the context's deadline.
//
// Sums from separate periods would not give the exact busiest callers. So it first answers from the newest records, and
// then starts again with as many as the remaining time allows at the speed that it has measured.
func (r *Reader) Search(ctx context.Context, q *order.RequestsAsk) (*order.Requests, error) {
	budget := time.Duration(min(q.BudgetMS, order.MaxSearchBudget.Milliseconds())) * time.Millisecond
	if budget <= 0 {
		deadline, hasDeadline := ctx.Deadline()
		if !hasDeadline {
			return r.searchFrom(ctx, q, 0)
		}
		budget = time.Duration(usableShare * float64(time.Until(deadline)))
	}
	deadline := r.now().Add(budget)
	withinBudget, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	days, err := r.newSearch(q).measureDays(ctx)
	if err != nil {
		return nil, err
	}
	var best *order.Requests
	rows := r.stepRows * min(max(budget.Seconds()/2, 0.1), 1)
	for {
		began := r.now()
		start := findStart(days, rows)
		answer, err := r.searchFrom(ctx, q, start)
		if err != nil && best != nil { // The longer period was too much for the time, or for a limit of ClickHouse.
			return best, nil
		}
		if err != nil || start == 0 {
			return answer, err
		}
		best = answer
		best.Since = time.Unix(0, start).UTC()
		best.Deleted = true
		best.Unread = true
		ended := r.now()
		growth := usableShare * float64(deadline.Sub(ended)) / float64(max(ended.Sub(began), 1))
		rows *= growth
		if growth < 2 && findStart(days, rows) != 0 {
			return best, nil
		}
		ctx = withinBudget // Only the first attempt may overrun, so that a search that continues another gets further.
	}
}

// dayLoad estimates how many records a search has to look at on one day.
type dayLoad struct {
	since, until int64 // Unix ns
	rows         float64
}

// measureDays returns the days of the search's period that have records, oldest first. ClickHouse answers from the
// metadata of its parts, so the records of a day are assumed to be spread evenly.
func (s *search) measureDays(ctx context.Context) (days []dayLoad, err error) {
	query := clickhouse.Query{SQL: "SELECT min(ended) AS first_end, max(ended), count() FROM requests GROUP BY " + daySQL + " ORDER BY first_end"}
	err = s.readResult(ctx, query, func(row *clickhouse.Row) {
		whole := dayLoad{since: row.Int64(), until: row.Int64() + 1, rows: float64(row.Uint64())}
		part := dayLoad{since: max(whole.since, s.since), until: min(whole.until, s.until)}
		if part.since < part.until {
			part.rows = whole.rows * float64(part.until-part.since) / float64(whole.until-whole.since)
			days = append(days, part)
		}
	})
	return days, err
}

// measureSpan returns the nanoseconds, at least 1, in which the day has so many records.
func (d dayLoad) measureSpan(rows float64) int64 {
	return max(1, int64(float64(d.until-d.since)*rows/d.rows))
}

// findStart returns the time from which there are about so many records, or 0 if there are no more in all.
func findStart(days []dayLoad, rows float64) int64 {
	for _, day := range slices.Backward(days) {
		if day.rows > rows {
			return day.until - day.measureSpan(rows)
		}
		rows -= day.rows
	}
	return 0
}

// findEnd returns the time before which there are about so many records, or 0 if there are no more in all.
func findEnd(days []dayLoad, rows float64) int64 {
	for _, day := range days {
		if day.rows > rows {
			return day.since + day.measureSpan(rows)
		}
		rows -= day.rows
	}
	return 0
}
