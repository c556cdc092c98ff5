package ledger

import (
	"context"
	"fmt"
	"slices"
)

// Read calls fn for each entry from seq from to seq to-1. See Log.Read. If an entry is missing
// or damaged, the error names it. A Read that is running when the Log is closed may fail.
func (l *keeper) Read(ctx context.Context, from, to uint64, fn func(Entry) error) error {
	if l.closed.Load() {
		return fmt.Errorf("cannot read the audit log: %w", ErrClosed)
	}
	to = min(to, l.Size())
	r, next := l.reader(ctx), from
	err := r.leaves(ctx, from, to, func(seq uint64, leaf []byte) error {
		if seq != next {
			return fmt.Errorf("entry %d is missing from the audit log; to find the damage, run: andon ledger verify", next)
		}
		next++
		e, err := r.entry(ctx, seq, leaf)
		if err != nil {
			return fmt.Errorf("cannot read audit log entry %d: %w", seq, err)
		}
		return fn(e)
	})
	if err != nil {
		return err
	}
	if next < to {
		return fmt.Errorf("entry %d is missing from the audit log; to find the damage, run: andon ledger verify", next)
	}
	return nil
}

// Checkpoint returns the signed checkpoint that covers all durable entries.
func (l *keeper) Checkpoint(context.Context) ([]byte, error) {
	return slices.Clone(l.head.Load().signed), nil
}

// Proof returns a tlog-proof of entry n. See Log.Proof.
func (l *keeper) Proof(ctx context.Context, n uint64) ([]byte, error) {
	if l.closed.Load() {
		return nil, fmt.Errorf("cannot create a proof for audit log entry %d: %w", n, ErrClosed)
	}
	h := l.head.Load()
	return prove(h.Checkpoint, h.signed, n, l.reader(ctx))
}

// Tile returns a resource of tlog-tiles. See Log.Tile.
func (l *keeper) Tile(ctx context.Context, path string) ([]byte, error) {
	if l.closed.Load() {
		return nil, fmt.Errorf("cannot read %q from the audit log: %w", path, ErrClosed)
	}
	if path == "checkpoint" {
		return l.Checkpoint(ctx)
	}
	return tile(ctx, path, l.Size(), l.reader(ctx))
}
