package ledger

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/mod/sumdb/tlog"
)

var errDriver = errors.New("the database has failed")

// flakyDriver connects to a SQLite database in memory, and fails one step of its work.
type flakyDriver struct {
	sqlite    driver.Driver
	countdown int // The step that brings it to 0 fails.
}

func (d *flakyDriver) fail() error {
	d.countdown--
	if d.countdown == 0 {
		return errDriver
	}
	return nil
}

func (d *flakyDriver) Driver() driver.Driver { return d.sqlite }

func (d *flakyDriver) Connect(context.Context) (driver.Conn, error) {
	conn, err := d.sqlite.Open(":memory:")
	return flakyConn{conn, d}, err
}

type flakyConn struct {
	driver.Conn
	d *flakyDriver
}

func (c flakyConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	if err := c.d.fail(); err != nil {
		return nil, err
	}
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, options)
	return flakyTx{tx, c.d}, err
}

func (c flakyConn) Prepare(query string) (driver.Stmt, error) {
	stmt, err := c.Conn.Prepare(query)
	return flakyStmt{stmt, c.d}, err
}

type flakyTx struct {
	driver.Tx
	d *flakyDriver
}

func (tx flakyTx) Commit() error {
	if err := tx.d.fail(); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Tx.Commit()
}

type flakyStmt struct {
	driver.Stmt
	d *flakyDriver
}

func (s flakyStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	if err := s.d.fail(); err != nil {
		return nil, err
	}
	return s.Stmt.(driver.StmtExecContext).ExecContext(ctx, args)
}

func (s flakyStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	if err := s.d.fail(); err != nil {
		return nil, err
	}
	rows, err := s.Stmt.(driver.StmtQueryContext).QueryContext(ctx, args)
	return flakyRows{rows, s.d}, err
}

type flakyRows struct {
	driver.Rows
	d *flakyDriver
}

func (r flakyRows) Next(values []driver.Value) error {
	if err := r.d.fail(); err != nil {
		return err
	}
	return r.Rows.Next(values)
}

// failEachStep repeats an operation with a failure in its first step, then in its second, and so on.
// The operation must report each failure, and succeed in the end.
func (d *flakyDriver) failEachStep(t *testing.T, operation func() error) {
	t.Helper()
	defer func() { d.countdown = 0 }()
	for step := 1; ; step++ {
		d.countdown = step
		err := operation()
		if d.countdown > 0 {
			mustSucceed(t, err)
			return
		}
		if !errors.Is(err, errDriver) {
			t.Fatalf("step %d failed, but the result is: %v", step, err)
		}
	}
}

func openFlakyDB(t *testing.T) (*sql.DB, *flakyDriver) {
	t.Helper()
	plain, err := sql.Open("sqlite", "")
	mustSucceed(t, err)
	defer plain.Close()
	d := &flakyDriver{sqlite: plain.Driver()}
	db := sql.OpenDB(d)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db, d
}

// flakyLedger is a ledger of five entries in a flaky database. Entry 1 has a personal value.
type flakyLedger struct {
	*flakyDriver
	store    *sqliteStore
	log      Log
	keys     keyPair
	personal Entry
}

func openFlakyStore(t *testing.T) (*sqliteStore, *flakyDriver) {
	t.Helper()
	db, d := openFlakyDB(t)
	mustSucceed(t, migrate(t.Context(), db))
	s := &sqliteStore{tables: tables{db}, path: filepath.Join(t.TempDir(), "ledger.db"), writer: db, readers: db}
	mustSucceed(t, s.prepare(t.Context()))
	t.Cleanup(s.beside.running.Wait)
	return s, d
}

func openFlakyLedger(t *testing.T) flakyLedger {
	t.Helper()
	l := flakyLedger{keys: newKeyPair(t, "example.com/flaky"), personal: made(1)}
	l.store, l.flakyDriver = openFlakyStore(t)
	var err error
	l.log, err = OpenStore(l.store, l.keys.signer)
	mustSucceed(t, err)

	name, sealed := Commit([]byte("value"))
	l.personal.Body = strconv.AppendQuote(nil, name)
	l.personal.Personal = map[string][]byte{name: sealed}
	_, err = l.log.Append(t.Context(), 0, made(0), l.personal, made(2), made(3), made(4))
	mustSucceed(t, err)
	signed, err := l.log.Checkpoint(t.Context())
	mustSucceed(t, err)
	mustSucceed(t, l.log.Cosigned(t.Context(), signed))
	return l
}

func (l flakyLedger) execute(t *testing.T, statement string) {
	t.Helper()
	_, err := l.store.writer.Exec(statement)
	mustSucceed(t, err)
}

// withScan calls use with a snapshot of the ledger.
func (l flakyLedger) withScan(use func(*scan) error) error {
	tx, err := l.store.writer.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	return use(&scan{
		reader: reader{tables{tx}, context.Background()},
		tables: tables{tx},
		tx:     tx,
		bodies: map[digest]bool{},
		tally:  newTally(),
	})
}

func (l flakyLedger) verify() error {
	return l.withScan(func(s *scan) error { return s.run(l.keys.verifier, nil, nil) })
}

func errorOf[T any](_ T, err error) error { return err }

func TestMigrate_ReportsEveryFailure(t *testing.T) {
	t.Parallel()
	db, d := openFlakyDB(t)
	for _, state := range []string{"a new database", "a current database"} {
		t.Run(state, func(t *testing.T) {
			d.failEachStep(t, func() error { return migrate(context.Background(), db) })
		})
	}
}

func TestSchemaVersion_Refuses(t *testing.T) {
	t.Parallel()
	for statement, want := range map[string]string{
		"PRAGMA user_version = 1":                             "not an Andon audit log",
		"CREATE TABLE other (n INTEGER)":                      "not an Andon audit log",
		"PRAGMA application_id = 7":                           "not an Andon audit log",
		fmt.Sprint("PRAGMA application_id = ", applicationID): "schema version 0",
	} {
		db, _ := openFlakyDB(t)
		mustSucceed(t, errorOf(db.Exec(statement)))
		ExpectError(t, errorOf(schemaVersion(t.Context(), db)), want)
	}
}

func TestSQLiteStore_ReportsEveryFailure(t *testing.T) {
	t.Parallel()
	s, d := openFlakyStore(t)
	ctx := context.Background()
	var name [sha256.Size]byte
	batch := &Batch{
		Size:       1,
		Checkpoint: []byte("second"),
		Leaves:     [][]byte{[]byte("leaf")},
		Hashes:     make([]tlog.Hash, 10),
		Bodies:     []Body{{name, []byte("body")}},
		Personal:   []Personal{{name, 0, []byte("sealed")}},
	}
	for _, step := range []struct {
		name      string
		operation func() error
	}{
		{"the first batch", func() error { return s.Append(ctx, &Batch{Checkpoint: []byte("first")}) }},
		{"a batch with entries", func() error { return s.Append(ctx, batch) }},
		{"Leaves", func() error { return errorOf(s.Leaves(ctx, 0, 1)) }},
		{"neighboring hashes", func() error { return errorOf(s.Hashes(ctx, []int64{0, 1})) }},
		{"distant hashes", func() error { return errorOf(s.Hashes(ctx, []int64{0, 9})) }},
		{"no hashes", func() error { return errorOf(s.Hashes(ctx, nil)) }},
		{"Body", func() error { return errorOf(s.Body(ctx, name)) }},
		{"Personal", func() error { return errorOf(s.Personal(ctx, name)) }},
		{"Erase", func() error { return errorOf(s.Erase(ctx, [][sha256.Size]byte{name})) }},
		{"KeepCosigned", func() error { return s.KeepCosigned(ctx, 1, []byte("cosigned"), 1) }},
		{"Cosigned", func() error { return errorOf(s.Cosigned(ctx, 0, 2)) }},
	} {
		t.Run(step.name, func(t *testing.T) { d.failEachStep(t, step.operation) })
	}
}

func TestSQLiteStore_ReturnsNoDamagedHash(t *testing.T) {
	t.Parallel()
	l := openFlakyLedger(t)
	l.execute(t, "INSERT INTO hash VALUES (20, x'00')")
	for _, indexes := range [][]int64{{20}, {0, 20}, {21}, {0, 21}} {
		ExpectError(t, errorOf(l.store.Hashes(t.Context(), indexes)), "missing or damaged")
	}
}

// A failed read says nothing about the ledger, so it must neither pass nor count as tampering.
func TestVerify_ReportsEveryFailedRead(t *testing.T) {
	t.Parallel()
	l := openFlakyLedger(t)
	l.failEachStep(t, l.verify)

	l.execute(t, "DELETE FROM entry WHERE seq = 4")
	l.failEachStep(t, func() error {
		err := l.verify()
		if f, isFault := errors.AsType[*Fault](err); isFault && f.Kind == FaultTruncated && l.countdown > 0 {
			return nil
		}
		return err
	})
}

func TestExport_ReportsEveryFailureWithPersonalValues(t *testing.T) {
	t.Parallel()
	l := openFlakyLedger(t)
	write := func([]byte) error { return l.fail() }
	l.failEachStep(t, func() error {
		return l.withScan(func(s *scan) error { return s.values(&l.personal, write) })
	})
}

func TestImport_ReportsEveryFailedRead(t *testing.T) {
	t.Parallel()
	l := openFlakyLedger(t)
	target, _ := openFlakyStore(t)
	l.failEachStep(t, func() error {
		return l.withScan(func(s *scan) error { return s.fillStore(target) })
	})
}

func TestVerify_ChecksPersonalValuesOfTheSecondSchema(t *testing.T) {
	t.Parallel()
	l := openFlakyLedger(t)
	l.execute(t, "DROP TABLE cosigned; PRAGMA user_version = 2")
	mustSucceed(t, l.verify())
}

func TestVerify_WithoutATrustworthyHashAboveTheDamage(t *testing.T) {
	t.Parallel()
	const dropInnerHashes = "DELETE FROM hash WHERE idx IN (2, 5, 6);"
	const alter = "UPDATE entry SET leaf = CAST(replace(CAST(leaf AS TEXT), 'made', 'fake') AS BLOB) WHERE seq = 2;"
	for name, c := range map[string]struct {
		statements string
		kind       FaultKind
		entry      int64
	}{
		"the entry differs from its own hash": {dropInnerHashes + alter, FaultAltered, 2},
		"the entry is missing":                {dropInnerHashes + "DELETE FROM entry WHERE seq = 2", FaultMissing, 2},
		"no hash is left":                     {"DELETE FROM hash;" + alter, FaultAltered, -1},
		"the entry is unreadable":             {"DELETE FROM hash; UPDATE entry SET leaf = x'00' WHERE seq = 2", FaultAltered, 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := openFlakyLedger(t)
			l.execute(t, c.statements)
			ExpectFault(t, l.verify(), c.kind, c.entry)
		})
	}
}
