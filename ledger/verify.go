package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// Verify checks a ledger file against its public key. It recomputes every leaf, every stored
// hash and the root from the entries, and compares them with the stored hashes, the signed
// checkpoint, the checkpoint file beside the database, and a checkpoint that the caller trusts.
//
// Verify only reads, and sees one consistent snapshot even while the owner appends. If the
// owner was killed, it verifies the state that the next owner would find.
//
// If the ledger has changed its key, Verify follows the change, which both keys have signed.
// The newest key must have signed the current checkpoint; any of the keys may have signed the
// trusted checkpoint. So any key that the ledger ever had suffices to verify it, but an
// attacker with the private half of such a key can forge a change, too.
//
// If the ledger is not sound, the error is a *Fault, which is also in the report. Any other
// error means that the ledger could not be verified.
func Verify(ctx context.Context, path string, v note.Verifier, o VerifyOptions) (Report, error) {
	if err := o.check(); err != nil {
		return Report{}, fmt.Errorf("cannot verify the audit log: %w", err)
	}
	if _, err := os.Stat(path); err != nil {
		return Report{}, fmt.Errorf("cannot verify the audit log: %w", err)
	}
	// Read the file before the database, so that the database already has what the file
	// attests.
	filed, fileErr := os.ReadFile(siblingCheckpoint(path))

	s, err := openScan(ctx, path)
	if err == nil {
		defer s.close()
		s.o = o
		err = s.run(v, filed, fileErr)
	}
	r := Report{}
	if s != nil {
		r = s.report
	}
	var f *Fault
	if err != nil && !errors.As(err, &f) {
		if !unreadable(err) {
			return r, fmt.Errorf("cannot verify the audit log: %w", err)
		}
		f = fault(FaultDatabase, -1, "%v", err)
	}
	if f != nil {
		r.Fault = f
		return r, f
	}
	return r, nil
}

func siblingCheckpoint(path string) string {
	if real, err := realPath(path); err == nil {
		path = real
	}
	return checkpointPath(path)
}

// scan is one verification or export, on a snapshot of the database.
type scan struct {
	reader
	tables  tables // the tables that reader reads
	db      *sql.DB
	tx      *sql.Tx
	keys    lineage
	o       VerifyOptions
	watches []watch
	report  Report
	bodies  map[digest]bool // stored separately, and named by an entry
	tally   tally
}

// openScan opens a snapshot. On a read-only medium, the shared memory of WAL mode cannot be
// created; without a write-ahead log, the database can be read without it.
func openScan(ctx context.Context, path string) (*scan, error) {
	path, err := realPath(path)
	if err != nil {
		return nil, err
	}
	s, err := beginScan(ctx, readerDSN(path))
	if err != nil && !damaged(err) && ctx.Err() == nil {
		if fi, e := os.Stat(path + "-wal"); errors.Is(e, os.ErrNotExist) || e == nil && fi.Size() == 0 {
			if s, e := beginScan(ctx, dsn(path, "mode=ro", "immutable=1")); e == nil {
				return s, nil
			}
		}
	}
	return s, err
}

func beginScan(ctx context.Context, name string) (_ *scan, err error) {
	s := &scan{bodies: map[digest]bool{}, tally: newTally()}
	if s.db, err = sql.Open("sqlite", name); err != nil {
		return nil, err
	}
	s.db.SetMaxOpenConns(1)
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	if s.tx, err = s.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}); err != nil {
		return nil, err
	}
	s.tables = tables{s.tx}
	s.reader = reader{s.tables, ctx}
	version, err := schemaVersion(ctx, s.tx) // the first read determines the snapshot
	if err == nil && version == 0 {
		err = fault(FaultDatabase, -1, "the audit log database is empty")
	}
	return s, err
}

func (s *scan) close() {
	if s.tx != nil {
		_ = s.tx.Rollback()
	}
	_ = s.db.Close()
}

func (s *scan) run(v note.Verifier, filed []byte, fileErr error) error {
	if err := s.checkpoint(v); err != nil {
		return err
	}
	if s.o.Trusted != nil {
		cp, err := s.keys.open(s.o.Trusted)
		if err != nil {
			return fmt.Errorf("cannot use the checkpoint that you supplied: %w", err)
		}
		s.watches = append(s.watches, watch{cp, "the checkpoint that you supplied"})
	}
	var late *Fault // fault of the checkpoint file; a bad entry is reported first
	switch cp, err := s.keys.open(filed); {
	case fileErr != nil || len(filed) == 0:
		s.report.Notes = append(s.report.Notes,
			"there is no checkpoint file next to the database, so an older copy of the audit log would also pass; to detect that, supply a checkpoint saved on another machine")
	case err != nil:
		late = fault(FaultCheckpoint, -1, "the checkpoint file next to the audit log database is invalid: %w", err)
	default:
		s.watches = append(s.watches, watch{cp, "the checkpoint file next to the database"})
	}
	cosigned, err := s.history()
	if err != nil {
		return err
	}
	odd, err := s.walk()
	if err != nil {
		return err
	}
	if odd {
		f, err := s.diagnose()
		if err != nil {
			return err
		}
		return f
	}
	for _, w := range s.watches {
		if f := w.beyond(s.report.Size); f != nil {
			return f
		}
	}
	if late != nil {
		return late
	}
	if err := s.leftovers(); err != nil {
		return err
	}
	return s.o.cosignedSize(&s.report, cosigned, s.keys.named)
}

// checkpoint reads and verifies the signed checkpoint of the database.
func (s *scan) checkpoint(v note.Verifier) error {
	signed, size, err := readCheckpoint(s.ctx, s.tx)
	if errors.Is(err, sql.ErrNoRows) {
		return fault(FaultCheckpoint, -1, "the audit log database has no signed checkpoint")
	}
	if err != nil {
		return err
	}
	if err := s.follow(v, size); err != nil {
		return err
	}
	cp, err := s.keys.head(signed)
	if err != nil {
		return err
	}
	if cp.Size != size {
		return fault(FaultCheckpoint, -1, "the database records the audit log's size as %d, but the signed size is %d", size, cp.Size)
	}
	s.report = Report{Origin: cp.Origin, Size: cp.Size, Root: cp.Root, Checkpoint: signed, Key: s.keys.id(), Notes: s.keys.notes}
	return nil
}

// follow finds the keys that have signed the ledger. It reads the entries that name new keys
// before they are verified; walk verifies them later.
func (s *scan) follow(v note.Verifier, size uint64) error {
	var h keyHistory
	if err := s.rekeyings(size, &h); err != nil && !damaged(err) { // walk reports what cannot be read
		return err
	}
	s.keys = h.from(v)
	return nil
}

func (s *scan) rekeyings(size uint64, h *keyHistory) error {
	rows, err := s.tx.QueryContext(s.ctx, "SELECT seq, leaf FROM entry WHERE seq >= 0 AND seq < ? AND (instr(leaf, ?) OR instr(leaf, ?)) ORDER BY seq", int64(size), []byte(TypeRekeyed), []byte(TypeWitnessKnown))
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var seq int64
		var leaf []byte
		if err := rows.Scan(&seq, &leaf); err != nil {
			return err
		}
		if e, apart, err := parse(leaf); err == nil && apart == nil && e.Seq == uint64(seq) {
			if err := h.take(&e); err != nil {
				return err
			}
		}
	}
	return rows.Err()
}

// walk is the fast pass: it reads everything once, in order, and keeps only the right edge of
// the tree in memory. It reports whether something differs; diagnose then finds out what. Only
// a watch that does not match is reported by walk itself, since then the ledger agrees with its
// own checkpoint.
func (s *scan) walk() (odd bool, err error) {
	var e edge
	var broken *Fault
	look := func() {
		for i := range s.watches {
			if f := s.watches[i].check(&e); f != nil && broken == nil {
				broken = f
			}
		}
	}
	size := s.report.Size
	var want []tlog.Hash
	look()
	lo := uint64(0) // stored hashes are compared up to here
	err = s.leaves(s.ctx, 0, size, func(seq uint64, leaf []byte) error {
		if seq != e.size || s.inspect(seq, leaf) != nil {
			return errOdd
		}
		want = e.add(LeafHash(leaf), want)
		look()
		if e.size-lo < chunk && e.size < size {
			return nil
		}
		if err := s.compare(storedCount(lo), want); err != nil {
			return err
		}
		lo, want = e.size, want[:0]
		s.o.progress(e.size, size)
		return nil
	})
	if err == nil && e.size != size {
		err = errOdd
	}
	if errors.Is(err, errOdd) || damaged(err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if size == 0 {
		s.o.progress(0, 0)
	}
	if e.root() != s.report.Root {
		return true, nil
	}
	if broken != nil {
		return false, broken
	}
	return false, nil
}

var errOdd = errors.New("the audit log is inconsistent")

// compare checks the stored hashes from index lo on against the recomputed ones.
func (s *scan) compare(lo int64, want []tlog.Hash) error {
	n := 0
	err := s.tables.hashRange(s.ctx, lo, lo+int64(len(want)), func(idx int64, h tlog.Hash) {
		if n < len(want) && idx == lo+int64(n) && h == want[n] {
			n++
		}
	})
	if err == nil && n != len(want) {
		err = errOdd
	}
	return err
}

// inspect reports faults that an entry's own content shows. Other changes, such as an altered
// word, only show in its hash.
func (s *scan) inspect(seq uint64, leaf []byte) error {
	e, apart, err := parse(leaf)
	n := int64(seq)
	switch {
	case err != nil:
		return fault(FaultAltered, n, "%v", err)
	case e.Seq != seq:
		return fault(FaultMoved, n, "the audit log has entry %d at this position, so entries were moved", e.Seq)
	case apart == nil && len(leaf) > MaxLeaf:
		return fault(FaultAltered, n, "the stored audit log entry has %d bytes, but the limit is %d", len(leaf), MaxLeaf)
	case apart == nil:
		return s.tally.take(&e)
	}
	s.bodies[*apart] = true
	body, err := s.body(s.ctx, apart.sum)
	if errors.Is(err, ErrNotFound) {
		return fault(FaultBody, n, "the entry's body %s is missing from the database", apart)
	}
	if err == nil {
		err = apart.check(body)
	}
	if err != nil {
		return fault(FaultBody, n, "%v", err)
	}
	e.Body = body
	return s.tally.take(&e)
}

// leftovers looks for data that no signature covers, then checks the pages that nothing has
// read so far.
func (s *scan) leftovers() error {
	size := s.report.Size
	for _, q := range []struct {
		query string
		arg   int64
		kind  FaultKind
		what  string
	}{
		{"SELECT min(seq) FROM entry WHERE seq < 0 OR seq >= ?", int64(size), FaultUnsigned, "the database contains entry %d, which the audit log's signature does not cover"},
		{"SELECT min(idx) FROM hash WHERE idx < 0 OR idx >= ?", storedCount(size), FaultHash, "the database contains hash %d, which belongs to no audit log entry"},
	} {
		var first sql.NullInt64
		if err := s.tx.QueryRowContext(s.ctx, q.query, q.arg).Scan(&first); err != nil {
			return err
		}
		if first.Valid {
			entry := first.Int64
			if q.kind == FaultHash {
				entry = -1
			}
			return fault(q.kind, entry, q.what, first.Int64)
		}
	}
	var bodies int
	if err := s.tx.QueryRowContext(s.ctx, "SELECT count(*) FROM body").Scan(&bodies); err != nil {
		return err
	}
	if bodies != len(s.bodies) {
		return fault(FaultBody, -1, "the database stores %d entry bodies, but the audit log's entries refer to %d", bodies, len(s.bodies))
	}
	if err := s.personal(); err != nil {
		return err
	}
	var verdict string
	if err := s.tx.QueryRowContext(s.ctx, "PRAGMA quick_check(1)").Scan(&verdict); err != nil {
		return err
	}
	if verdict != "ok" {
		return fault(FaultDatabase, -1, "every audit log entry is intact, but SQLite reports damage to the database: %s", verdict)
	}
	return nil
}
