package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"andon/internal/lib/store"
	"andon/internal/lib/usagetable"
)

// usageSchema is the first schema version that has the usage table.
const usageSchema = 2

// usageDatabase implements usagetable.Database. It needs no lane, because the table's revision counts each write
// once. It retries nothing, so a slow statement neither ends the term nor resets the ledger's connections.
type usageDatabase struct {
	db    *DB
	query func(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	term  *Term // nil if the table is read-only
}

// Usage returns the usage table, which can be written until the term ends.
func (t *Term) Usage() *usagetable.Table {
	return &usagetable.Table{Database: usageDatabase{db: t.db, query: t.db.pools[usagePool].Query, term: t}}
}

// CopyUsage copies one moment of the usage table. It does nothing in the database of a release without that table.
func (db *DB) CopyUsage(ctx context.Context, to *usagetable.Table) error {
	return db.useSnapshot(ctx, func(s source) error {
		found, err := readInstallation(ctx, s, len(migrations))
		if err != nil || found.Schema < usageSchema {
			return err
		}
		from := usagetable.Table{Database: usageDatabase{db: db, query: s.snapshot.Query}, LacksCosts: found.Schema == usageSchema}
		return from.CopyTo(ctx, to)
	})
}

// Query implements usagetable.Database.
func (u usageDatabase) Query(ctx context.Context, s usagetable.Statement, columns []any, use func()) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	numbered := new(script).add(s.SQL, s.Args...)
	rows, err := u.query(ctx, numbered.sql, numbered.args...)
	if err != nil {
		return u.db.explainError(err)
	}
	_, err = pgx.ForEachRow(rows, columns, func() error {
		use()
		return nil
	})
	return u.db.explainError(err)
}

// Commit implements usagetable.Database.
func (u usageDatabase) Commit(ctx context.Context, all []usagetable.Statement) error {
	if u.term == nil {
		return store.ErrReadOnly
	}
	s := u.term.addChecks(newScript())
	for _, statement := range all {
		s.add(statement.SQL, statement.Args...)
	}
	ctx, cancel := context.WithTimeout(ctx, writePatience)
	defer cancel()
	conn, err := u.db.pools[usagePool].Acquire(ctx)
	if err != nil {
		return u.db.explainError(err)
	}
	defer conn.Release()
	return u.db.explainError(s.send(ctx, conn.Conn()))
}

// ArrayFunction implements usagetable.Database.
func (usageDatabase) ArrayFunction() string { return "jsonb_array_elements" }

// Close implements usagetable.Database. The connections belong to the DB.
func (usageDatabase) Close() error { return nil }
