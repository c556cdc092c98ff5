package usagetable

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"sync"

	_ "modernc.org/sqlite" // the driver
)

// sqliteFile is a database of its own, so that it shares no lock with the ledger. Its statements are short and are
// never interrupted, because the driver would then discard the connection, and with it a database in memory.
type sqliteFile struct {
	path string

	mu sync.Mutex // It is held during each call.
	db *sql.DB    // nil until the first use
}

// OpenFile returns the table in an SQLite file, or in memory if path is empty. The first use opens or creates it.
func OpenFile(path string) *Table { return &Table{Database: &sqliteFile{path: path}} }

// CopyFile copies one moment of a table's file to a new file, while a control plane may be writing.
func CopyFile(ctx context.Context, path, to string) error {
	if err := createPrivate(to); err != nil {
		return err
	}
	db, err := sql.Open("sqlite", formatSource(path, "mode=ro"))
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "VACUUM INTO ?", to)
	return errors.Join(err, db.Close())
}

// formatSource returns the driver's name for a file.
func formatSource(path, options string) string {
	return "file:" + url.PathEscape(path) + "?_pragma=busy_timeout(5000)&" + options
}

// createPrivate creates a file unless it exists, because SQLite would make it readable for other users.
func createPrivate(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return file.Close()
}

// connectLocked opens the database, unless it is open or ctx has ended.
func (f *sqliteFile) connectLocked(ctx context.Context) error {
	if f.db != nil || ctx.Err() != nil {
		return ctx.Err()
	}
	source := ":memory:"
	if f.path != "" {
		if err := createPrivate(f.path); err != nil {
			return err
		}
		// A power failure can lose the last changes together with their progress, so the writer repeats them.
		source = formatSource(f.path, "mode=rw&_journal_mode=WAL&_synchronous=NORMAL&_pragma=secure_delete(1)")
	}
	db, err := sql.Open("sqlite", source)
	if err != nil {
		return err
	}
	db.SetMaxOpenConns(1)
	if err := migrate(db); err != nil {
		return errors.Join(fmt.Errorf("cannot open %s: %w", f.path, err), db.Close())
	}
	f.db = db
	return nil
}

// migrate creates the tables, or adds what an earlier release's tables lack.
func migrate(db *sql.DB) error {
	if _, err := db.Exec(Schema("text", "WITHOUT ROWID")); err != nil {
		return err
	}
	var version int
	if err := db.QueryRow("PRAGMA user_version").Scan(&version); err != nil || version > 0 {
		return err
	}
	_, err := db.Exec("BEGIN; " + CostSchema("text") + "; PRAGMA user_version = 1; COMMIT")
	return err
}

// Query implements Database.
func (f *sqliteFile) Query(ctx context.Context, s Statement, columns []any, use func()) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.connectLocked(ctx); err != nil {
		return err
	}
	rows, err := f.db.Query(s.SQL, s.Args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		use()
	}
	return rows.Err()
}

// Commit implements Database.
func (f *sqliteFile) Commit(ctx context.Context, all []Statement) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.connectLocked(ctx); err != nil {
		return err
	}
	tx, err := f.db.Begin()
	if err != nil {
		return err
	}
	for _, s := range all {
		if _, err := tx.Exec(s.SQL, s.Args...); err != nil {
			return errors.Join(err, tx.Rollback())
		}
	}
	return tx.Commit()
}

// ArrayFunction implements Database.
func (*sqliteFile) ArrayFunction() string { return "json_each" }

// Close implements Database.
func (f *sqliteFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.db == nil {
		return nil
	}
	err := f.db.Close()
	f.db = nil
	return err
}
