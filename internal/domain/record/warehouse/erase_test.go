//go:build slow

package warehouse

import (
	"maps"
	"slices"
	"testing"
	"time"

	"andon/internal/domain/record"
	"andon/internal/domain/record/recordtest"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/order"
)

// erasureTable is a warehouse whose rows a test can compare.
type erasureTable struct {
	*Warehouse
	t *testing.T
}

// newErasureTable returns a new warehouse with one insert for each batch.
func newErasureTable(t *testing.T, batches ...[]record.Row) erasureTable {
	t.Helper()
	w := New(clickhousetest.Connect(t, clickhousetest.New(t).URL))
	if err := w.Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, rows := range batches {
		if err := w.Insert(t.Context(), rows); err != nil {
			t.Fatal(err)
		}
	}
	return erasureTable{w, t}
}

// dumpRows returns all columns of the distinct rows on the disk, including replaced ones.
func (w erasureTable) dumpRows() (rows []string) {
	w.t.Helper()
	query := clickhouse.Query{SQL: "SELECT DISTINCT toString(tuple(* EXCEPT received)) AS line FROM requests ORDER BY line"}
	err := w.client.Select(w.t.Context(), query, func(row *clickhouse.Row) error {
		rows = append(rows, row.Text())
		return nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return rows
}

// expectRows compares the table with one that was given these rows.
func (w erasureTable) expectRows(rows []record.Row) {
	w.t.Helper()
	got := w.dumpRows()
	want := newErasureTable(w.t, rows).dumpRows()
	if len(got) != len(want) {
		w.t.Fatalf("the table has %d rows, want %d", len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			w.t.Fatalf("the table has\n%q, want\n%q", got[i], want[i])
		}
	}
}

// eraseAndCheck erases users, of whom the table must have exactly those in present.
func (w erasureTable) eraseAndCheck(erasures, present order.ErasedUsers) {
	w.t.Helper()
	unfinished, err := w.FindUnfinished(w.t.Context(), erasures)
	if err != nil || !maps.Equal(unfinished, present) {
		w.t.Fatalf("unfinished before the erasure: %v, %v; want %v", unfinished, err, present)
	}
	if err := w.Erase(w.t.Context(), erasures); err != nil {
		w.t.Fatal(err)
	}
	unfinished, err = w.FindUnfinished(w.t.Context(), erasures)
	if err != nil || len(unfinished) > 0 {
		w.t.Fatalf("unfinished after the erasure: %v, %v", unfinished, err)
	}
}

// recordCallsToErase records random calls over about eight minutes.
func recordCallsToErase(start time.Time) *record.Recorder {
	const boot = "r-0000000a-"
	generator := recordtest.NewGenerator(1, boot, start)
	var calls []*record.Call
	for range 500 {
		calls = append(calls, generator.NextCall())
	}
	return recordtest.Record(calls, boot)
}

func TestErase_RemovesWhatAGatewayRemoves(t *testing.T) {
	t.Parallel()
	recorder := recordCallsToErase(time.Now().Add(-time.Hour))
	rows := recorder.ListRows("gateway-1")
	stored := newErasureTable(t, rows, rows[:200])

	now := time.Now()
	spelledTwoWays := recordtest.Pseudonyms.Number("user-1")
	alias := recordtest.Pseudonyms.Number("user-2")
	present := order.ErasedUsers{{User: spelledTwoWays}: now, {User: alias}: now}
	erasures := maps.Clone(present)
	for i := range uint64(maxErasedAtOnce) { // They need a second statement.
		erasures[order.OrgUser{User: 1<<63 + i}] = now
	}
	stored.eraseAndCheck(erasures, present)
	recorder.Erase(order.ErasedUsers{{User: spelledTwoWays}: {}, {User: alias}: {}})
	stored.expectRows(recorder.ListRows("gateway-1"))

	record.EraseRows(rows, erasures)
	stored.expectRows(rows)
}

func TestErase_KeepsLaterRequests(t *testing.T) {
	t.Parallel()
	start := time.Now().Add(-time.Hour)
	rows := recordCallsToErase(start).ListRows("gateway-1")
	stored := newErasureTable(t, rows)
	user := recordtest.Pseudonyms.Number("user-1")
	erasures := order.ErasedUsers{{User: user}: start.Add(4 * time.Minute)}
	stored.eraseAndCheck(erasures, erasures)

	record.EraseRows(rows, erasures)
	stored.expectRows(rows)
	if !slices.ContainsFunc(rows, func(row record.Row) bool { return slices.Contains(row.Users, user) }) {
		t.Error("the user was also erased from later requests")
	}
}

func TestErase_CoversAGatewayWhoseClockIsAhead(t *testing.T) {
	t.Parallel()
	rows := recordCallsToErase(time.Now().Add(time.Hour)).ListRows("gateway-1")
	stored := newErasureTable(t, rows)
	erasures := order.ErasedUsers{{User: recordtest.Pseudonyms.Number("user-1")}: time.Now()}
	stored.eraseAndCheck(erasures, erasures)
}

func TestErase_ForOneOrganizationKeepsNamesakes(t *testing.T) {
	t.Parallel()
	rows := recordCallsToErase(time.Now().Add(-time.Hour)).ListRows("gateway-1")
	stored := newErasureTable(t, rows)
	user := recordtest.Pseudonyms.Number("user-1")
	hasUser := func(row record.Row) bool { return slices.Contains(row.Users, user) }
	erasures := order.ErasedUsers{{Org: "acme", User: user}: time.Now()}
	stored.eraseAndCheck(erasures, erasures)

	record.EraseRows(rows, erasures)
	stored.expectRows(rows)
	if !slices.ContainsFunc(rows, hasUser) {
		t.Error("the namesakes were erased too")
	}
}
