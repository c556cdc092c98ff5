package warehouse

import (
	"context"
	"fmt"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
)

// requireMark narrows the matches to the responses with a mark. It must come after all other conditions.
func (s *search) requireMark(m mark.Mark) {
	s.unchecked = s.matches.clone()
	s.unchecked.require("is_unchecked")
	s.matches.require(fmt.Sprintf("bitAnd(bitShiftRight(bitOr(marks, declined), %d), 3) = %d", mark.VerdictBits*m.Position(), mark.Present))
}

// requireIDs narrows the matches to the requests that have one of some IDs, or whose responses have.
func (s *search) requireIDs(ids []string) {
	var requests clickhouse.Encoder
	for _, id := range ids {
		boot, number := record.SplitID(id)
		requests.AddText(boot)
		requests.AddUint64(number)
	}
	sel := s.matches
	sel.require("(boot, number) IN " + sel.bindTable("boot String, number UInt64", &requests) + " OR response_id != '' AND response_id IN " + sel.bindTexts(ids))
}

// countUnchecked counts the responses that pass the other filters, but were not checked.
func (s *search) countUnchecked(ctx context.Context) (count int64, err error) {
	err = s.readResult(ctx, s.unchecked.build("count()", ""), func(row *clickhouse.Row) { count = row.Int64() })
	return count, err
}
