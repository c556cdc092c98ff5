package ledger

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"os"

	_ "modernc.org/sqlite"
)

// sqliteStore is a Store in a SQLite file. It reads through the connections of readers, except
// in Head and Count, which are called by the writer.
type sqliteStore struct {
	tables  // through readers
	path    string
	writer  *sql.DB // one connection
	readers *sql.DB
	insert  statements
	release func() error // of the lock
	beside  checkpointWriter
}

type statements struct{ entry, hash, body, personal, checkpoint *sql.Stmt }

// maxReaders limits the readers' connections. Each uses up to 2 MB.
const maxReaders = 8

// openSQLiteStore opens the file at path, or creates it, and owns it until Close or the end of
// the process.
func openSQLiteStore(path string) (_ *sqliteStore, err error) {
	if path, err = realPath(path); err != nil {
		return nil, err
	}
	s := &sqliteStore{path: path}
	if s.release, err = lock(path + ".lock"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = s.Close()
		}
	}()
	// SQLite would create the file with the umask's mode, but the ledger names users.
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		f.Close()
	} else if !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	if s.writer, err = sql.Open("sqlite", writerDSN(path)); err != nil {
		return nil, err
	}
	s.writer.SetMaxOpenConns(1)
	ctx := context.Background()
	if err = migrate(ctx, s.writer); err != nil {
		return nil, describeWrite(err)
	}
	if s.readers, err = sql.Open("sqlite", readerDSN(path)); err != nil {
		return nil, err
	}
	s.readers.SetMaxOpenConns(maxReaders)
	s.readers.SetMaxIdleConns(maxReaders)
	s.tables = tables{s.readers}
	if err = s.prepare(ctx); err != nil {
		return nil, describeWrite(err)
	}
	return s, nil
}

// prepare compiles the statements of Append.
func (s *sqliteStore) prepare(ctx context.Context) error {
	for _, p := range []struct {
		to    **sql.Stmt
		query string
	}{
		{&s.insert.entry, "INSERT INTO entry (seq, leaf) VALUES (?, ?)"},
		{&s.insert.hash, "INSERT INTO hash (idx, hash) VALUES (?, ?)"},
		{&s.insert.body, "INSERT INTO body (sum, data) VALUES (?, ?) ON CONFLICT DO NOTHING"},
		{&s.insert.personal, "INSERT INTO personal (name, seq, erased, sealed) VALUES (?, ?, 0, ?) ON CONFLICT DO NOTHING"},
		{&s.insert.checkpoint, "UPDATE checkpoint SET size = ?, note = ? WHERE one = 1 AND size = ?"},
	} {
		var err error
		if *p.to, err = s.writer.PrepareContext(ctx, p.query); err != nil {
			return err
		}
	}
	return nil
}

// Close waits for the last checkpoint file, closes the connections and releases the lock.
func (s *sqliteStore) Close() error {
	s.beside.running.Wait()
	var errs []error
	if s.readers != nil {
		errs = append(errs, s.readers.Close())
	}
	if s.writer != nil {
		errs = append(errs, s.writer.Close()) // last, so that SQLite merges its write-ahead log into the file
	}
	return errors.Join(append(errs, s.release())...)
}

// Head reads the checkpoint's row.
func (s *sqliteStore) Head(ctx context.Context) ([]byte, uint64, error) {
	signed, size, err := readCheckpoint(ctx, s.writer)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, 0, nil
	}
	return signed, size, describe(err)
}

// Count returns the positions after the last rows.
func (s *sqliteStore) Count(ctx context.Context) (leaves uint64, hashes int64, err error) {
	err = s.writer.QueryRowContext(ctx, "SELECT (SELECT coalesce(max(seq)+1, 0) FROM entry), (SELECT coalesce(max(idx)+1, 0) FROM hash)").Scan(&leaves, &hashes)
	return leaves, hashes, describe(err)
}

// Append writes b in one transaction. The checkpoint file follows in the background.
func (s *sqliteStore) Append(ctx context.Context, b *Batch) error {
	if b.Size == 0 { // keep an existing checkpoint file beside a new database: see checkFile
		return describeWrite(s.begin(ctx, b.Checkpoint))
	}
	if err := s.commit(ctx, b); err != nil {
		return describeWrite(err)
	}
	s.beside.write(s.path, b.Checkpoint)
	return nil
}

func (s *sqliteStore) begin(ctx context.Context, checkpoint []byte) error {
	res, err := s.writer.ExecContext(ctx, "INSERT INTO checkpoint (one, size, note) VALUES (1, 0, ?) ON CONFLICT DO NOTHING", checkpoint)
	if err != nil {
		return err
	}
	return one(res, ErrConflict)
}

// one returns otherwise if res did not change exactly one row.
func one(res sql.Result, otherwise error) error {
	n, err := res.RowsAffected()
	if err == nil && n != 1 {
		err = otherwise
	}
	return err
}

var errBehind = fmt.Errorf("another program changed the database (%w); to find the damage, run: andon ledger verify", ErrConflict)

func (s *sqliteStore) commit(ctx context.Context, b *Batch) error {
	tx, err := s.writer.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	// Write the checkpoint first: its condition refuses a second writer.
	res, err := tx.StmtContext(ctx, s.insert.checkpoint).ExecContext(ctx, b.Size, b.Checkpoint, b.At)
	if err != nil {
		return err
	}
	if err := one(res, errBehind); err != nil {
		return err
	}
	entry := tx.StmtContext(ctx, s.insert.entry)
	for i, leaf := range b.Leaves {
		if _, err := entry.ExecContext(ctx, b.At+uint64(i), leaf); err != nil {
			return err
		}
	}
	for i := range b.Bodies {
		if _, err := tx.StmtContext(ctx, s.insert.body).ExecContext(ctx, b.Bodies[i].Sum[:], b.Bodies[i].Data); err != nil {
			return err
		}
	}
	for i := range b.Personal {
		p := &b.Personal[i]
		res, err := tx.StmtContext(ctx, s.insert.personal).ExecContext(ctx, p.Name[:], p.Seq, p.Sealed)
		if err != nil {
			return err
		}
		if n, err := res.RowsAffected(); err != nil {
			return err
		} else if n != 1 {
			return fmt.Errorf("the personal data with hash %x already belongs to another entry: %w", p.Name, ErrInvalid)
		}
	}
	hash := tx.StmtContext(ctx, s.insert.hash)
	for i := range b.Hashes {
		if _, err := hash.ExecContext(ctx, b.FirstHash+int64(i), b.Hashes[i][:]); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// Leaves reads rows of the table entry.
func (s *sqliteStore) Leaves(ctx context.Context, from, to uint64) ([]Leaf, error) {
	got, err := s.tables.Leaves(ctx, from, to)
	return got, describe(err)
}

// Personal reads a row of the table personal.
func (s *sqliteStore) Personal(ctx context.Context, name [sha256.Size]byte) (sealed []byte, err error) {
	var erased bool
	err = s.readers.QueryRowContext(ctx, "SELECT sealed, erased FROM personal WHERE name = ?", name[:]).Scan(&sealed, &erased)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil, ErrNotFound
	case err != nil:
		return nil, describe(err)
	case erased:
		return nil, ErrErased
	}
	return sealed, nil
}

// Erase overwrites values with zeros, in the database and its write-ahead log.
func (s *sqliteStore) Erase(ctx context.Context, names [][sha256.Size]byte) (done bool, err error) {
	if err := s.overwrite(ctx, names); err != nil {
		return false, describeWrite(err)
	}
	busy, err := s.emptyLog(ctx)
	return !busy, describeWrite(err)
}

// overwrite replaces values with zeros. A row keeps its size, so SQLite overwrites the same
// bytes and leaves no copy on another page.
func (s *sqliteStore) overwrite(ctx context.Context, names [][sha256.Size]byte) error {
	tx, err := s.writer.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, n := range names {
		if _, err := tx.ExecContext(ctx, "UPDATE personal SET erased = 1, sealed = zeroblob(length(sealed)) WHERE name = ? AND erased = 0", n[:]); err != nil {
			return err
		}
	}
	return tx.Commit()
}

// emptyLog merges the write-ahead log into the database and truncates it. It does not wait for
// readers, since writers would have to wait, too.
func (s *sqliteStore) emptyLog(ctx context.Context) (busy bool, err error) {
	conn, err := s.writer.Conn(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if _, err := conn.ExecContext(ctx, "PRAGMA busy_timeout = 0"); err != nil {
		return false, err
	}
	defer func() {
		_, e := conn.ExecContext(ctx, fmt.Sprintf("PRAGMA busy_timeout = %d", busyTimeout))
		err = errors.Join(err, e)
	}()
	var frames, moved int
	err = conn.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &frames, &moved)
	var c coded
	if errors.As(err, &c) && c.Code()&0xff == codeBusy {
		return true, nil
	}
	return busy, err
}

// Cosigned reads rows of the table cosigned.
func (s *sqliteStore) Cosigned(ctx context.Context, from, to uint64) ([][]byte, error) {
	got, err := s.tables.cosigned(ctx, from, to)
	return got, describe(err)
}

// KeepCosigned writes a row of the table cosigned and removes those with the smallest sizes.
func (s *sqliteStore) KeepCosigned(ctx context.Context, size uint64, checkpoint []byte, most int) error {
	tx, err := s.writer.BeginTx(ctx, nil)
	if err != nil {
		return describeWrite(err)
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO cosigned (size, note) VALUES (?, ?)", int64(size), checkpoint); err != nil {
		return describeWrite(err)
	}
	if _, err := tx.ExecContext(ctx, "DELETE FROM cosigned WHERE size NOT IN (SELECT size FROM cosigned ORDER BY size DESC LIMIT ?)", most); err != nil {
		return describeWrite(err)
	}
	return describeWrite(tx.Commit())
}

// sqlInt returns n as SQLite can compare it.
func sqlInt(n uint64) int64 { return int64(min(n, math.MaxInt64)) }
