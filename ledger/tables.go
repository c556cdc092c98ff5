package ledger

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/mod/sumdb/tlog"
)

// tables reads the tables of a SQLite file, through the connections of a store or in the
// transaction of a scan.
type tables struct{ q querier }

// readCheckpoint returns sql.ErrNoRows if there is no checkpoint.
func readCheckpoint(ctx context.Context, q querier) (signed []byte, size uint64, err error) {
	err = q.QueryRowContext(ctx, "SELECT note, size FROM checkpoint WHERE one = 1").Scan(&signed, &size)
	return signed, size, err
}

// Leaves returns the existing leaves. If it fails, it also returns those before the error.
func (t tables) Leaves(ctx context.Context, from, to uint64) (got []Leaf, err error) {
	rows, err := t.q.QueryContext(ctx, "SELECT seq, leaf FROM entry WHERE seq >= ? AND seq < ? ORDER BY seq", sqlInt(from), sqlInt(to))
	if err != nil {
		return nil, err
	}
	got = make([]Leaf, 0, min(to-min(from, to), chunk))
	for rows.Next() {
		var l Leaf
		if err := rows.Scan(&l.Seq, &l.Data); err != nil {
			return got, errors.Join(err, rows.Close())
		}
		got = append(got, l)
	}
	return got, errors.Join(rows.Err(), rows.Close())
}

// Body returns a separately stored body.
func (t tables) Body(ctx context.Context, sum [sha256.Size]byte) (data []byte, err error) {
	err = t.q.QueryRowContext(ctx, "SELECT data FROM body WHERE sum = ?", sum[:]).Scan(&data)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, ErrNotFound
	}
	return data, describe(err)
}

// Hashes returns stored hashes.
func (t tables) Hashes(ctx context.Context, indexes []int64) ([]tlog.Hash, error) {
	out := make([]tlog.Hash, len(indexes))
	if len(indexes) == 0 {
		return out, nil
	}
	// Leaf tiles need neighbouring hashes, which one range query returns. Distant ones are read
	// one by one.
	lo, hi := slices.Min(indexes), slices.Max(indexes)
	if hi-lo < 4*int64(len(indexes)) {
		all := make([]tlog.Hash, hi-lo+1)
		have := make([]bool, hi-lo+1)
		if err := t.hashRange(ctx, lo, hi+1, func(i int64, h tlog.Hash) { all[i-lo], have[i-lo] = h, true }); err != nil {
			return nil, err
		}
		for i, idx := range indexes {
			if !have[idx-lo] {
				return nil, fmt.Errorf("stored hash %d of the audit log is missing or damaged; to find the damage, run: andon ledger verify", idx)
			}
			out[i] = all[idx-lo]
		}
		return out, nil
	}
	for i, idx := range indexes {
		var b []byte
		err := t.q.QueryRowContext(ctx, "SELECT hash FROM hash WHERE idx = ?", idx).Scan(&b)
		if errors.Is(err, sql.ErrNoRows) || err == nil && len(b) != tlog.HashSize {
			return nil, fmt.Errorf("stored hash %d of the audit log is missing or damaged; to find the damage, run: andon ledger verify", idx)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read stored hash %d of the audit log: %w", idx, describe(err))
		}
		out[i] = tlog.Hash(b)
	}
	return out, nil
}

// hashRange calls fn for each complete hash stored from lo to hi-1.
func (t tables) hashRange(ctx context.Context, lo, hi int64, fn func(idx int64, h tlog.Hash)) error {
	rows, err := t.q.QueryContext(ctx, "SELECT idx, hash FROM hash WHERE idx >= ? AND idx < ? ORDER BY idx", lo, hi)
	if err != nil {
		return fmt.Errorf("cannot read the audit log's stored hashes: %w", describe(err))
	}
	defer rows.Close()
	var b sql.RawBytes
	for rows.Next() {
		var idx int64
		if err := rows.Scan(&idx, &b); err != nil {
			return fmt.Errorf("cannot read the audit log's stored hashes: %w", describe(err))
		}
		if len(b) == tlog.HashSize {
			fn(idx, tlog.Hash(b))
		}
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("cannot read the audit log's stored hashes: %w", describe(err))
	}
	return nil
}

// cosigned reads the checkpoints of the sizes from to to-1, the largest size first.
func (t tables) cosigned(ctx context.Context, from, to uint64) (out [][]byte, err error) {
	rows, err := t.q.QueryContext(ctx, "SELECT note FROM cosigned WHERE size >= ? AND size < ? ORDER BY size DESC", sqlInt(from), sqlInt(to))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var b []byte
		if err := rows.Scan(&b); err != nil {
			return nil, err
		}
		out = append(out, b)
	}
	return out, rows.Err()
}
