package ledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/mod/sumdb/note"
)

// VerifyStore is Verify for a Store that does not change meanwhile, such as a snapshot of a database.
// It works on a private copy in the folder for temporary files.
func VerifyStore(ctx context.Context, s Store, v note.Verifier, o VerifyOptions) (Report, error) {
	dir, err := os.MkdirTemp("", "andon-ledger-")
	if err != nil {
		return Report{}, fmt.Errorf("cannot make a temporary copy of the audit log; set TMPDIR to a writable folder: %w", err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "ledger.db")
	if err := CopyStore(ctx, s, path); err != nil {
		return Report{}, err
	}
	return Verify(ctx, path, v, o)
}

// CopyStore writes the ledger in s, which must not change meanwhile, into a new SQLite file. Damage is copied
// too, so that Verify can name it. Bodies and personal values that no entry refers to are left out.
// If s is a FormatReader, the copy has its format, so that the release that wrote s can open the copy.
func CopyStore(ctx context.Context, s Store, to string) error {
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("cannot copy the audit log: %w", err)
	}
	if err := errors.Join(f.Close(), fillFile(ctx, s, to)); err != nil {
		os.Remove(to)
		return fmt.Errorf("cannot copy the audit log: %w", err)
	}
	return nil
}

func fillFile(ctx context.Context, s Store, path string) error {
	db, err := sql.Open("sqlite", dsn(path))
	if err != nil {
		return err
	}
	defer db.Close()
	if err := migrate(ctx, db); err != nil {
		return err
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := copyFormat(ctx, s, tx); err != nil {
		return err
	}
	c := copier{ctx: ctx, from: s, to: tx}
	signed, size, err := s.Head(ctx)
	if c.check(err) && signed != nil {
		c.insert("checkpoint VALUES (1, ?, ?)", size, signed)
	}
	leaves, hashes, err := s.Count(ctx)
	c.check(err)
	// Of the rows far beyond the checkpoint, the last one is enough to show the damage.
	r, end := reader{s, ctx}, min(leaves, size+chunk)
	if c.check(r.leaves(ctx, 0, end, c.copyEntry)) && leaves > end {
		c.check(r.leaves(ctx, leaves-1, leaves, c.copyEntry))
	}
	last := min(hashes, storedCount(end))
	for from := int64(0); from < last && c.err == nil; from += chunk {
		c.copyHashes(from, min(from+chunk, last))
	}
	if hashes > last {
		c.copyHashes(hashes-1, hashes)
	}
	cosigned, err := s.Cosigned(ctx, 0, math.MaxUint64)
	c.check(err)
	for _, signed := range cosigned {
		cp, _, _ := unverified(signed) // Verify reports a checkpoint that cannot be parsed.
		c.insert("cosigned VALUES (?, ?)", cp.Size, signed)
	}
	if c.err != nil {
		return c.err
	}
	return tx.Commit()
}

// copier copies rows from a Store into a SQLite file, and keeps the first error.
type copier struct {
	ctx  context.Context
	from Store
	to   *sql.Tx
	err  error
}

// check reports whether a read has returned something to copy. A missing row is not an error.
func (c *copier) check(err error) bool {
	if c.err == nil && !errors.Is(err, ErrNotFound) {
		c.err = err
	}
	return c.err == nil && err == nil
}

func (c *copier) insert(row string, values ...any) {
	_, err := c.to.ExecContext(c.ctx, "INSERT OR REPLACE INTO "+row, values...)
	c.check(err)
}

func (c *copier) copyEntry(seq uint64, leaf []byte) error {
	c.insert("entry VALUES (?, ?)", seq, leaf)
	e, apart, err := parse(leaf)
	if err != nil {
		return c.err // Verify reports the entry.
	}
	if apart != nil {
		if data, err := c.from.Body(c.ctx, apart.sum); c.check(err) {
			c.insert("body VALUES (?, ?)", apart.sum[:], data)
		}
	}
	for text := range e.Personal {
		name, _ := parseCommitment(text) // parse has checked it.
		sealed, err := c.from.Personal(c.ctx, name)
		if erased := errors.Is(err, ErrErased); erased || c.check(err) {
			c.insert("personal (name, seq, erased, sealed) VALUES (?, ?, ?, coalesce(?, x''))", name[:], seq, erased, sealed)
		}
	}
	return c.err
}

func (c *copier) copyHashes(from, to int64) {
	hashes, err := c.from.Hashes(c.ctx, listIndexes(from, to))
	if c.check(err) {
		for i := range hashes {
			c.insert("hash VALUES (?, ?)", from+int64(i), hashes[i][:])
		}
	} else if c.err == nil && to-from > 1 { // Find the hashes that are not missing.
		c.copyHashes(from, (from+to)/2)
		c.copyHashes((from+to)/2, to)
	}
}

func listIndexes(from, to int64) (indexes []int64) {
	for i := from; i < to; i++ {
		indexes = append(indexes, i)
	}
	return indexes
}

// Import copies the SQLite ledger at path, which you should verify first, into a new Store. It returns
// ErrConflict if the store has another ledger. A store that lacks entries because Import was interrupted cannot
// be opened, and a second Import of the same file completes it.
func Import(ctx context.Context, path string, to Store) error {
	s, err := openScan(ctx, path)
	if err == nil {
		defer s.close()
		err = s.fillStore(to)
	}
	if err != nil {
		return fmt.Errorf("cannot import the audit log %s: %w", path, describe(err))
	}
	return nil
}

func (s *scan) fillStore(to Store) error {
	signed, size, err := readCheckpoint(s.ctx, s.tx)
	if err != nil {
		return err
	}
	found, done, err := to.Head(s.ctx)
	if err == nil && !bytes.Equal(found, signed) {
		err = to.Append(s.ctx, &Batch{Checkpoint: signed})
	}
	for at := uint64(0); at < size && err == nil; {
		b := &Batch{At: at, Size: at, Checkpoint: signed, FirstHash: storedCount(at)}
		var erased [][sha256.Size]byte
		if erased, err = s.fillBatch(b, min(at+chunk, size)); err == nil && b.Size > done {
			err = to.Append(s.ctx, b)
		}
		if err == nil && len(erased) > 0 {
			_, err = to.Erase(s.ctx, erased)
		}
		at = b.Size
	}
	if err != nil {
		return err
	}
	cosigned, err := s.cosigned()
	for _, signed := range cosigned {
		cp, _, err := unverified(signed)
		if err == nil {
			err = to.KeepCosigned(s.ctx, cp.Size, signed, MaxCosigned)
		}
		if err != nil {
			return err
		}
	}
	return err
}

// fillBatch adds about 4 MB of the entries before end to b. It returns the names of their erased values.
func (s *scan) fillBatch(b *Batch, end uint64) (erased [][sha256.Size]byte, err error) {
	leaves, err := s.Leaves(s.ctx, b.At, end)
	if err != nil {
		return nil, err
	}
	if uint64(len(leaves)) != end-b.At {
		return nil, errDamaged
	}
	for room := 4 << 20; b.Size < end && room > 0; b.Size++ {
		leaf := leaves[b.Size-b.At].Data
		e, apart, err := parse(leaf)
		if err == nil && apart != nil {
			e.Body, err = s.body(s.ctx, apart.sum)
			b.Bodies = append(b.Bodies, Body{apart.sum, e.Body})
		}
		if err != nil {
			return nil, err
		}
		b.Leaves, room = append(b.Leaves, leaf), room-len(e.Body)
		for text := range e.Personal {
			name, _ := parseCommitment(text) // parse has checked it.
			sealed := []byte{0}
			err := s.tx.QueryRowContext(s.ctx, "SELECT sealed FROM personal WHERE name = ? AND erased = 0", name[:]).Scan(&sealed)
			if errors.Is(err, sql.ErrNoRows) {
				erased = append(erased, name)
			} else if err != nil {
				return nil, err
			}
			b.Personal, room = append(b.Personal, Personal{name, b.Size, sealed}), room-len(sealed)
		}
	}
	b.Hashes, err = s.ReadHashes(listIndexes(b.FirstHash, storedCount(b.Size)))
	return erased, err
}

// Lock keeps other processes from opening the SQLite ledger at path for writing, until release is called.
// It returns ErrInUse if one has it open.
func Lock(path string) (release func() error, err error) {
	if path, err = realPath(path); err != nil {
		return nil, err
	}
	return lock(path + ".lock")
}
