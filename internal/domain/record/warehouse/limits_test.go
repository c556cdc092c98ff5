//go:build slow

package warehouse

import (
	"math"
	"slices"
	"testing"
	"time"

	"andon/internal/domain/record/recordtest"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/order"
)

// The profile lets a query read 3,000 of the 7,500 records.
func TestLimits_MakeQueriesSmaller(t *testing.T) {
	t.Parallel()
	db := clickhousetest.NewWith(t, clickhousetest.Options{Profile: "<max_rows_to_read>3000</max_rows_to_read>"})
	clickhousetest.Exec(t, db.Client, tables[0].define()+" SETTINGS index_granularity = 64") // So few records can then be skipped.
	w := New(clickhousetest.Connect(t, db.URL))
	if err := w.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	embedded := recordtest.Record(slices.Concat(slices.Collect(recordtest.DrawTraffic(7500))...), recordtest.TrafficBoot)
	rows := embedded.ListRows("")
	insertBatches(t, w, rows)

	reader := w.NewReader(sampleView)
	partial := recordtest.Search(t, reader, &order.RequestsAsk{Limit: 5, BudgetMS: 30_000})
	if !partial.Unread || partial.Total < 300 {
		t.Fatalf("a search has %d requests, and unread is %v", partial.Total, partial.Unread)
	}
	expectSameAnswer(t, "the period that it states", embedded.Requests(&order.RequestsAsk{Limit: 5, Since: partial.Since}), partial)
	compareExports(t, &order.RequestsAsk{Limit: 3000}, embedded, reader)

	never := time.Unix(0, math.MaxInt64)
	erasures := order.ErasedUsers{{User: rows[0].Users[0]}: never, {User: rows[7499].Users[0]}: never}
	erasureTable{w, t}.eraseAndCheck(erasures, erasures)
}
