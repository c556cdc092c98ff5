// Package usagetable stores who has used which model and at what cost, in SQL tables on SQLite or PostgreSQL.
//
// Guarantees:
//   - Both databases run the same statements, and every value is a parameter.
//   - A change and its writer's progress are saved together or not at all. A change that is repeated, or that comes
//     from a writer with an outdated revision, fails and counts nothing.
//   - Rows are read in pages, so no reader keeps the database busy for long.
package usagetable

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"strings"
	"time"
)

// PageRows is the most rows that one statement reads.
const PageRows = 4096

// keyColumns are the columns of Key, in its order.
const keyColumns = "model, derivative, version, served_version, org, api_key"

// Schema returns the statements that create the tables. text is a type that compares bytewise, and options follow the
// definition of the large table.
func Schema(text, options string) string {
	return fmt.Sprintf(`CREATE TABLE IF NOT EXISTS andon_usage (
		hours bigint, start_ms bigint, first_ms bigint NOT NULL, last_ms bigint NOT NULL, requests bigint NOT NULL, served bigint NOT NULL,
		model %[1]s, derivative %[1]s, version %[1]s, served_version %[1]s, org %[1]s, api_key %[1]s,
		PRIMARY KEY (hours, start_ms, `+keyColumns+`)) %[2]s;
	CREATE TABLE IF NOT EXISTS andon_usage_progress (one integer PRIMARY KEY, revision bigint NOT NULL, data text NOT NULL);
	INSERT INTO andon_usage_progress VALUES (1, 0, '') ON CONFLICT DO NOTHING`, text, options)
}

// costColumns are the columns of Costs, in its order.
var costColumns = []string{"measured", "input_tokens", "output_tokens", "cost", "estimated", "unpriced", "unpriced_input", "unpriced_output", "unpriced_cached", "moved"}

// CostSchema returns the statements that add the costs and the last use of each API key to the tables of Schema.
// They rewrite no row.
func CostSchema(text string) string {
	var sql strings.Builder
	for _, column := range costColumns {
		sql.WriteString("ALTER TABLE andon_usage ADD COLUMN " + column + " bigint NOT NULL DEFAULT 0;\n")
	}
	return sql.String() + "CREATE TABLE andon_key_use (api_key " + text + " PRIMARY KEY, last_ms bigint NOT NULL)"
}

// Statement is SQL with a question mark for each argument.
type Statement struct {
	SQL  string
	Args []any
}

// Database runs the statements of a Table. It is safe for concurrent use.
type Database interface {
	// Query scans each row of the result into columns, and then calls use, which must not call the database.
	Query(ctx context.Context, s Statement, columns []any, use func()) error
	// Commit runs one transaction. After an error, it may or may not have been saved.
	Commit(ctx context.Context, all []Statement) error
	// ArrayFunction names the SQL function that returns the elements of a JSON array in the column "value".
	ArrayFunction() string
	// Close releases the connections that belong to the table alone.
	Close() error
}

// Table is the table in one database.
type Table struct {
	Database
	LacksCosts bool // The database does not have CostSchema yet, so it can only be scanned.
}

// The values of Bucket.Hours.
const (
	Hour = 1
	Day  = 24
)

// Bucket is an hour or a day in UTC.
type Bucket struct {
	Hours int64
	Start int64 // in Unix milliseconds
}

// FindBucket returns the hour or day that includes a time in Unix milliseconds.
func FindBucket(hours, at int64) Bucket {
	return Bucket{Hours: hours, Start: at - at%(hours*time.Hour.Milliseconds())}
}

// End returns the start of the next bucket.
func (b Bucket) End() int64 { return b.Start + b.Hours*time.Hour.Milliseconds() }

// Key is what the requests of a row have in common. Its fields must be valid UTF-8 without zero bytes.
type Key struct{ Model, Derivative, Version, ServedVersion, Org, APIKey string }

// listValues returns the values of keyColumns.
func (k *Key) listValues() []any {
	return []any{k.Model, k.Derivative, k.Version, k.ServedVersion, k.Org, k.APIKey}
}

// Counts describes some requests. The zero value has none.
type Counts struct {
	Requests, Served int64
	First, Last      int64 // when the first and the last one ended, in Unix milliseconds
	Costs
}

// Costs is what some requests have used. Releases before 0.8 have stored none of it.
type Costs struct {
	Measured      int64 // the served requests that these figures cover; the cost of the others is unknown
	Input, Output int64 // tokens
	Cost          int64 // millionths of a US dollar, at the prices of that time
	Estimated     int64 // requests with a cost for which the provider reported no usage

	// These requests and tokens had no price, so Cost lacks them.
	Unpriced, UnpricedInput, UnpricedOutput, UnpricedCached int64

	Moved int64 // requests that asked for this model, and that the row of their fallback counts too
}

// listFields returns the addresses of the values of costColumns.
func (c *Costs) listFields() [10]*int64 {
	return [...]*int64{&c.Measured, &c.Input, &c.Output, &c.Cost, &c.Estimated, &c.Unpriced, &c.UnpricedInput, &c.UnpricedOutput, &c.UnpricedCached, &c.Moved}
}

// Add includes further requests.
func (c *Counts) Add(more Counts) {
	if c.Requests == 0 || more.First < c.First {
		c.First = more.First
	}
	c.Last = max(c.Last, more.Last)
	c.Requests += more.Requests
	c.Served += more.Served
	added := more.listFields()
	for i, field := range c.listFields() {
		*field += *added[i]
	}
}

// Row is a row of the table.
type Row struct {
	Bucket
	Key
	Counts
}

// Progress is what the writer needs to continue after a restart.
type Progress struct {
	Revision int64  // the number of changes so far
	Data     string // empty in a new table
}

// Change is one transaction.
type Change struct {
	Progress Progress // the current revision, with the new data
	Add      []Row    // These are added to the stored counts. No two may have the same bucket and key.

	DeleteThrough *Row // If it is set, this row and those before it in its bucket are deleted.

	IndexesKeys   bool  // It finds the last use of each API key in the rows that an earlier release has stored.
	ForgetsBefore int64 // The last uses before this time are deleted.
}

// ReadProgress returns what the last change has saved.
func (t *Table) ReadProgress(ctx context.Context) (Progress, error) {
	var p Progress
	err := t.Query(ctx, Statement{SQL: "SELECT revision, data FROM andon_usage_progress"}, []any{&p.Revision, &p.Data}, func() {})
	return p, err
}

// Apply saves a change, and raises the revision by one. After an error, ReadProgress tells whether it was saved.
func (t *Table) Apply(ctx context.Context, c Change) error {
	all := []Statement{{ // Any other revision violates NOT NULL.
		SQL:  "UPDATE andon_usage_progress SET revision = CASE WHEN revision = ? THEN revision + 1 END, data = ?",
		Args: []any{c.Progress.Revision, c.Progress.Data},
	}}
	if last := c.DeleteThrough; last != nil {
		all = append(all, Statement{
			SQL:  "DELETE FROM andon_usage WHERE hours = ? AND start_ms = ? AND (" + keyColumns + ") <= (?, ?, ?, ?, ?, ?)",
			Args: append([]any{last.Hours, last.Start}, last.listValues()...),
		})
	}
	if len(c.Add) > 0 {
		upsert, err := t.buildUpsert(c.Add)
		if err != nil {
			return err
		}
		all = append(all, upsert, t.buildKeyUpsert(c.Add))
	}
	if c.IndexesKeys {
		all = append(all, Statement{SQL: "INSERT INTO andon_key_use AS u SELECT api_key, max(last_ms) FROM andon_usage WHERE true GROUP BY api_key" + keepLatestUse})
	}
	if c.ForgetsBefore > 0 {
		all = append(all, Statement{SQL: "DELETE FROM andon_key_use WHERE last_ms < ?", Args: []any{c.ForgetsBefore}})
	}
	return t.Commit(ctx, all)
}

// buildUpsert returns the statement that adds rows. They travel as one parameter.
func (t *Table) buildUpsert(rows []Row) (Statement, error) {
	values := make([][]any, len(rows))
	for i, r := range rows {
		values[i] = append([]any{r.Hours, r.Start, r.First, r.Last, r.Requests, r.Served}, r.listValues()...)
		for _, field := range r.listFields() {
			values[i] = append(values[i], *field)
		}
	}
	var costs, sums string
	for i, column := range costColumns {
		costs += fmt.Sprintf(", CAST(value->>%d AS bigint)", 12+i)
		sums += fmt.Sprintf(", %[1]s = u.%[1]s + excluded.%[1]s", column)
	}
	data, err := json.Marshal(values)
	sql := `INSERT INTO andon_usage AS u (hours, start_ms, first_ms, last_ms, requests, served, ` + keyColumns + `, ` + strings.Join(costColumns, ", ") + `)
		SELECT CAST(value->>0 AS bigint), CAST(value->>1 AS bigint), CAST(value->>2 AS bigint), CAST(value->>3 AS bigint),
			CAST(value->>4 AS bigint), CAST(value->>5 AS bigint), value->>6, value->>7, value->>8, value->>9, value->>10, value->>11` + costs + `
		FROM ` + t.ArrayFunction() + `(?) WHERE true
		ON CONFLICT (hours, start_ms, ` + keyColumns + `) DO UPDATE SET
			requests = u.requests + excluded.requests,
			served = u.served + excluded.served,
			first_ms = CASE WHEN excluded.first_ms < u.first_ms THEN excluded.first_ms ELSE u.first_ms END,
			last_ms = CASE WHEN excluded.last_ms > u.last_ms THEN excluded.last_ms ELSE u.last_ms END` + sums
	return Statement{SQL: sql, Args: []any{string(data)}}, err
}

// CopyTo replaces the content of another table. Nothing may change either table meanwhile.
func (t *Table) CopyTo(ctx context.Context, to *Table) error {
	progress, err := t.ReadProgress(ctx)
	if err != nil {
		return err
	}
	progress.Revision = 0
	err = to.Commit(ctx, []Statement{
		{SQL: "DELETE FROM andon_usage"},
		{SQL: "DELETE FROM andon_key_use"},
		{SQL: "UPDATE andon_usage_progress SET revision = 0, data = ?", Args: []any{progress.Data}},
	})
	if err != nil {
		return err
	}
	return t.Scan(ctx, Filter{}, func(page []Row) error {
		change := Change{Progress: progress, Add: page}
		progress.Revision++
		return to.Apply(ctx, change)
	})
}
