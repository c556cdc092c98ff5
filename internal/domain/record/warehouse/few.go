package warehouse

import (
	"context"
	"errors"
	"slices"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/order"
)

// Most questions name one customer, user, trace or correction, and few records match them. Finding those is then nearly
// all the work, so one query finds them, and the page is read by the sorting key.

const (
	// maxFewMatches is how many matches are read one by one.
	maxFewMatches = 20_000
	// fewSpeedup is about how many times faster such a search gets through the records than one that adds them all up.
	fewSpeedup = 20
)

var errTooManyMatches = errors.New("too many requests match to read them one by one")

// mayMatchFew reports whether a question is for a list of requests that its filters may keep short.
func mayMatchFew(q *order.RequestsAsk) bool {
	isPlainList := q.Change == nil && q.Compare == nil && q.Usage == nil && q.Sessions == nil && q.Tool == "" && q.FindMark() == "" && q.IDs == nil
	return isPlainList && (q.Org != "" || q.Who != "" || q.TraceID != "" || q.Correction != "")
}

// listFewRequests is listRequests, but fails with errTooManyMatches if there are more than maxFewMatches.
func (s *search) listFewRequests(ctx context.Context) (*order.Requests, error) {
	sel := s.matches.clone()
	matches := sel.build(callerSQL+", app, ended, toUInt64("+sel.bindUnserved()+"), "+priceOfRowSQL, "LIMIT "+sel.bind("UInt32", s.maxFewMatches+1))
	query := sel.buildStatement("SELECT * FROM (" + matches.SQL + ") ORDER BY " + callerOrderSQL)
	sums := callerSums{prices: s.rows}
	var ends []int64
	err := s.readResult(ctx, query, func(row *clickhouse.Row) { ends = append(ends, sums.addGroup(row).UnixNano()) })
	if err != nil {
		return nil, err
	}
	if len(ends) > s.maxFewMatches {
		return nil, errTooManyMatches
	}
	page := record.NewRowSearch(s.q, s.view.Pseudonyms, s.view.Tariff)
	if ends = s.keepEndsOfPage(ends); len(ends) > 0 {
		sel = s.matches.clone()
		sel.require("ended IN " + sel.bindEnds(ends))
		if err := s.warehouse.readRows(ctx, sel, "", page.AddRow); err != nil {
			return nil, err
		}
	}
	out := page.Finish()
	sums.finish().report(out)
	return out, nil
}

// keepEndsOfPage returns those ends of the matches that selectPage would select.
func (s *search) keepEndsOfPage(ends []int64) []int64 {
	slices.Sort(ends)
	ends = slices.Compact(ends)
	if !s.q.Oldest {
		slices.Reverse(ends)
	}
	if after := record.ConvertTime(s.q.After.At); !s.q.After.At.IsZero() {
		ends = slices.DeleteFunc(ends, func(ended int64) bool { return s.q.Oldest && ended < after || !s.q.Oldest && ended > after })
	}
	return ends[:min(len(ends), s.countEndsOfPage())]
}
