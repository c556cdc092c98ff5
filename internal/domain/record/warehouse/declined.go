package warehouse

import (
	"context"

	"andon/internal/domain/monitoring/declined"
	"andon/internal/lib/clickhouse"
)

// requireDeclined narrows the matches to the declined requests. It must come after all other conditions.
func (s *search) requireDeclined() {
	s.unchecked = s.matches.clone()
	s.unchecked.require("is_unchecked")
	s.matches.require("declined = " + s.matches.bind("UInt8", int(declined.Declined)))
}

// countUnchecked counts the responses that pass the other filters, but were not checked.
func (s *search) countUnchecked(ctx context.Context) (count int64, err error) {
	err = s.readResult(ctx, s.unchecked.build("count()", ""), func(row *clickhouse.Row) { count = row.Int64() })
	return count, err
}
