package usage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/usagetable"
)

// benchmarkDays is how long every key of the benchmark makes requests.
const benchmarkDays = 30

// BenchmarkListCustomers makes the report on all API keys for 30 days. Each key uses one of four models every day.
func BenchmarkListCustomers(b *testing.B) {
	for _, keys := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint("SQLite/keys=", keys), func(b *testing.B) {
			file := filepath.Join(b.TempDir(), "usage.db")
			table := openSQLite(b, file)
			measureListing(b, table, keys)
			check(b, table.Close())
			info, err := os.Stat(file)
			check(b, err)
			b.ReportMetric(float64(info.Size())/1e6, "MB")
		})
		b.Run(fmt.Sprint("PostgreSQL/keys=", keys), func(b *testing.B) {
			url := pgtest.URL(b)
			measureListing(b, openPostgres(b, url), keys)
			size, err := strconv.ParseFloat(pgtest.Exec(b, url, "SELECT pg_total_relation_size('andon_usage')"), 64)
			check(b, err)
			b.ReportMetric(size/1e6, "MB")
		})
	}
}

// measureListing fills a table, and times the query.
func measureListing(b *testing.B, table *usagetable.Table, keys int) {
	rows := make([]usagetable.Row, keys)
	for i := range rows {
		model := fmt.Sprint("model-", i*4/keys)
		rows[i].Key = usagetable.Key{Model: model, ServedVersion: model + "-2030-01-01", Org: fmt.Sprintf("org-%05d", i/5), APIKey: fmt.Sprint("k-", i)}
	}
	var saved usagetable.Progress
	for days := range benchmarkDays {
		bucket := usagetable.FindBucket(usagetable.Day, midnight.AddDate(0, 0, days).UnixMilli())
		for i := range rows {
			rows[i].Bucket = bucket
			rows[i].Counts = usagetable.Counts{Requests: 1000, Served: 990, First: bucket.Start, Last: bucket.End() - 1}
			rows[i].Costs = usagetable.Costs{Measured: 990, Input: 2e6, Output: 3e5, Cost: 5e6 + int64(i), Estimated: 100}
		}
		for page := range slices.Chunk(rows, usagetable.PageRows) {
			check(b, table.Apply(b.Context(), usagetable.Change{Progress: saved, Add: page}))
			saved.Revision++
		}
	}
	for b.Loop() {
		totals, _, err := sumRows(b.Context(), table, Query{Since: midnight, ByDay: true}, nil)
		if err != nil || len(groupRows(totals, grouping{Org: true, Key: true})) != keys || totals[0].Requests != 1000*benchmarkDays {
			b.Fatalf("The query returns %d totals and the error %v.", len(totals), err)
		}
	}
	b.ReportMetric(float64(keys*benchmarkDays), "rows")
}
