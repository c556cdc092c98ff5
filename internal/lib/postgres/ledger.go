package postgres

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"sync/atomic"

	"golang.org/x/mod/sumdb/tlog"

	"andon/ledger"
)

// ledgerStore implements ledger.Store. Its writes end with the term, and not with the caller's context.
type ledgerStore struct {
	source
	lane *lane                   // It is nil if the store is read-only.
	head atomic.Pointer[headRow] // Only a term remembers the head, because it is the only writer.
}

type headRow struct {
	Note []byte
	Size uint64
}

type bytesRow struct{ Data []byte }

// Head answers from memory during a term. After a failed append, the log can so confirm that nothing was written
// even while the database is down.
func (l *ledgerStore) Head(ctx context.Context) ([]byte, uint64, error) {
	if head := l.head.Load(); head != nil {
		return bytes.Clone(head.Note), head.Size, nil
	}
	head, err := queryRow[headRow](ctx, l.source, ErrOtherInstallation,
		"SELECT note, coalesce(size, 0) FROM andon_installation LEFT JOIN andon_checkpoint ON true WHERE id = $1", l.db.ID())
	if err == nil && l.lane != nil {
		l.head.CompareAndSwap(nil, &head)
	}
	return bytes.Clone(head.Note), head.Size, err
}

// ReadFormat implements ledger.FormatReader.
func (l *ledgerStore) ReadFormat(ctx context.Context) (int, error) {
	found, err := readInstallation(ctx, l.source, len(migrations))
	return found.Format, err
}

func (l *ledgerStore) Count(ctx context.Context) (uint64, int64, error) {
	count, err := queryRow[struct{ Leaves, Hashes int64 }](ctx, l.source, nil,
		"SELECT (SELECT greatest(max(seq) + 1, 0) FROM andon_entry), (SELECT greatest(max(idx) + 1, 0) FROM andon_hash)")
	return uint64(count.Leaves), count.Hashes, err
}

func (l *ledgerStore) Append(_ context.Context, b *ledger.Batch) error {
	err := l.lane.write(func(s *script) {
		s.add("SELECT andon_append(?, ?, ?, ?, ?, ?)", b.At, b.Size, b.Checkpoint, b.Leaves, b.FirstHash, sliceHashes(b.Hashes))
		for _, body := range b.Bodies {
			s.add("INSERT INTO andon_body VALUES (?, ?) ON CONFLICT DO NOTHING", body.Sum[:], body.Data)
		}
		var names, values [][]byte
		for _, p := range b.Personal {
			names = append(names, p.Name[:])
			values = append(values, l.db.sealer.deriveCipher("personal", string(p.Name[:])).Seal(nil, nil, p.Sealed, nil))
		}
		if len(names) > 0 {
			s.add("INSERT INTO andon_personal SELECT * FROM unnest(?::bytea[], ?::bytea[])", names, values)
		}
	})
	if err == nil {
		l.head.Store(&headRow{bytes.Clone(b.Checkpoint), b.Size})
	}
	return err
}

func (l *ledgerStore) Leaves(ctx context.Context, from, to uint64) ([]ledger.Leaf, error) {
	return queryRows[ledger.Leaf](ctx, l.source, "SELECT seq, leaf FROM andon_entry WHERE seq >= $1 AND seq < $2 ORDER BY seq", min(from, math.MaxInt64), min(to, math.MaxInt64))
}

func (l *ledgerStore) Hashes(ctx context.Context, indexes []int64) ([]tlog.Hash, error) {
	rows, err := queryRows[bytesRow](ctx, l.source,
		"SELECT (SELECT hash FROM andon_hash WHERE idx = wanted) FROM unnest($1::bigint[]) WITH ORDINALITY AS w (wanted, n) ORDER BY n", indexes)
	hashes := make([]tlog.Hash, len(rows))
	for i, row := range rows {
		if len(row.Data) != tlog.HashSize {
			return nil, fmt.Errorf("cannot read stored hash %d: %w; to find the damage, run: andon ledger verify", indexes[i], ledger.ErrNotFound)
		}
		hashes[i] = tlog.Hash(row.Data)
	}
	return hashes, err
}

func (l *ledgerStore) Body(ctx context.Context, sum [sha256.Size]byte) ([]byte, error) {
	row, err := queryRow[bytesRow](ctx, l.source, ledger.ErrNotFound, "SELECT data FROM andon_body WHERE sum = $1", sum[:])
	return row.Data, err
}

func (l *ledgerStore) Personal(ctx context.Context, name [sha256.Size]byte) ([]byte, error) {
	row, err := queryRow[bytesRow](ctx, l.source, ledger.ErrNotFound, "SELECT sealed FROM andon_personal WHERE name = $1", name[:])
	if err != nil {
		return nil, err
	}
	if row.Data == nil {
		return nil, ledger.ErrErased
	}
	if value, err := l.db.sealer.deriveCipher("personal", string(name[:])).Open(nil, nil, row.Data, nil); err == nil {
		return value, nil
	}
	return row.Data, nil // The log compares every value with its name, and reports this one as altered.
}

// Erase leaves encrypted copies in old row versions, the write-ahead log and backups, until PostgreSQL discards those.
func (l *ledgerStore) Erase(_ context.Context, names [][sha256.Size]byte) (bool, error) {
	err := l.lane.write(func(s *script) {
		s.add("UPDATE andon_personal SET sealed = NULL WHERE name = ANY (?::bytea[]) AND sealed IS NOT NULL", sliceHashes(names))
	})
	return err == nil, err
}

func (l *ledgerStore) Cosigned(ctx context.Context, from, to uint64) (notes [][]byte, err error) {
	rows, err := queryRows[bytesRow](ctx, l.source, "SELECT note FROM andon_cosigned WHERE size >= $1 AND size < $2 ORDER BY size DESC", min(from, math.MaxInt64), min(to, math.MaxInt64))
	for _, row := range rows {
		notes = append(notes, row.Data)
	}
	return notes, err
}

func (l *ledgerStore) KeepCosigned(_ context.Context, size uint64, checkpoint []byte, most int) error {
	return l.lane.write(func(s *script) {
		s.add("INSERT INTO andon_cosigned VALUES (?, ?) ON CONFLICT (size) DO UPDATE SET note = excluded.note", size, checkpoint)
		s.add("DELETE FROM andon_cosigned WHERE size <= (SELECT size FROM andon_cosigned ORDER BY size DESC OFFSET ? LIMIT 1)", most)
	})
}

func (l *ledgerStore) Close() error { return nil }

func sliceHashes[H ~[sha256.Size]byte](hashes []H) (slices [][]byte) {
	for _, h := range hashes {
		slices = append(slices, h[:])
	}
	return slices
}
