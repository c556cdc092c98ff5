package usagetable

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
)

// Filter selects rows. The zero value selects all.
type Filter struct {
	Since, Until int64    // A row matches if the time from its First to its Last overlaps this period.
	Models       []string // These match a row's model or its derivative.
	Orgs         []string
}

// Scan calls use with each page of the rows that match. A row's Last may be up to an hour after its bucket's end.
func (t *Table) Scan(ctx context.Context, f Filter, use func(page []Row) error) error {
	f.Until = cmp.Or(f.Until, math.MaxInt64)
	condition := t.buildCondition(f)
	hourBefore := FindBucket(Hour, f.Since).Start - 1
	for _, hours := range []int64{Day, Hour} {
		from := FindBucket(hours, hourBefore).Start
		for {
			bucket, found, err := t.FindFirstBucket(ctx, hours, from)
			if err != nil {
				return err
			}
			if !found || bucket.Start > f.Until {
				break
			}
			if err := t.scanBucket(ctx, bucket, condition, use); err != nil {
				return err
			}
			from = bucket.End()
		}
	}
	return nil
}

// buildCondition returns the part of a WHERE clause that applies a filter.
func (t *Table) buildCondition(f Filter) Statement {
	s := Statement{SQL: " AND last_ms >= ? AND first_ms <= ?", Args: []any{f.Since, f.Until}}
	inList := " IN (SELECT value->>0 FROM " + t.ArrayFunction() + "(?))"
	if len(f.Models) > 0 {
		s.SQL += " AND (model" + inList + " OR derivative" + inList + ")"
		s.Args = append(s.Args, encodeNames(f.Models), encodeNames(f.Models))
	}
	if len(f.Orgs) > 0 {
		s.SQL += " AND org" + inList
		s.Args = append(s.Args, encodeNames(f.Orgs))
	}
	return s
}

// encodeNames returns a JSON array with an array for each name, which both databases unpack in the same way.
func encodeNames(names []string) string {
	rows := make([][1]string, len(names))
	for i, name := range names {
		rows[i][0] = name
	}
	data, _ := json.Marshal(rows, jsontext.AllowInvalidUTF8(true)) // With this option, strings cannot fail.
	return string(data)
}

// FindFirstBucket returns the oldest hour or day with rows that starts at a time or later.
func (t *Table) FindFirstBucket(ctx context.Context, hours, from int64) (b Bucket, found bool, err error) {
	s := Statement{SQL: "SELECT hours, start_ms FROM andon_usage WHERE hours = ? AND start_ms >= ? ORDER BY start_ms LIMIT 1", Args: []any{hours, from}}
	err = t.Query(ctx, s, []any{&b.Hours, &b.Start}, func() { found = true })
	return b, found, err
}

// scanBucket calls use with each page of a bucket's rows that meet a condition.
func (t *Table) scanBucket(ctx context.Context, b Bucket, condition Statement, use func([]Row) error) error {
	rest := condition
	for {
		page, err := t.readPage(ctx, b, rest)
		if err != nil || len(page) == 0 {
			return err
		}
		err = use(page)
		if err != nil || len(page) < PageRows {
			return err
		}
		rest.SQL = " AND (" + keyColumns + ") > (?, ?, ?, ?, ?, ?)" + condition.SQL
		rest.Args = append(page[len(page)-1].listValues(), condition.Args...)
	}
}

// ReadFirstPage returns the first rows of a bucket, sorted by key.
func (t *Table) ReadFirstPage(ctx context.Context, b Bucket) ([]Row, error) {
	return t.readPage(ctx, b, Statement{})
}

// readPage returns the first rows of a bucket that meet a condition, sorted by key.
func (t *Table) readPage(ctx context.Context, b Bucket, condition Statement) ([]Row, error) {
	r := Row{Bucket: b}
	names := "first_ms, last_ms, requests, served, " + keyColumns
	columns := []any{&r.First, &r.Last, &r.Requests, &r.Served, &r.Model, &r.Derivative, &r.Version, &r.ServedVersion, &r.Org, &r.APIKey}
	if !t.LacksCosts {
		for i, field := range r.listFields() {
			names += ", " + costColumns[i]
			columns = append(columns, field)
		}
	}
	s := Statement{
		SQL: "SELECT " + names + " FROM andon_usage WHERE hours = ? AND start_ms = ?" +
			condition.SQL + " ORDER BY " + keyColumns + " LIMIT ?",
		Args: append([]any{b.Hours, b.Start}, condition.Args...),
	}
	s.Args = append(s.Args, PageRows)
	var page []Row
	err := t.Query(ctx, s, columns, func() { page = append(page, r) })
	return page, err
}
