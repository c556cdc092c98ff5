package ledger

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
)

// Append adds es after the first at entries. See Log.Append.
func (l *keeper) Append(ctx context.Context, at uint64, es ...Entry) (uint64, error) {
	// Encoding does not need the lock, since seq follows from at.
	b := Batch{At: at, Leaves: make([][]byte, 0, len(es))}
	for i, e := range es {
		e.Seq = at + uint64(i)
		leaf, apart, err := e.Leaf()
		var personal []Personal
		if err == nil {
			personal, err = e.sealed()
		}
		if err != nil {
			return 0, fmt.Errorf("cannot append entry %d of %d to the audit log: %w", i+1, len(es), err)
		}
		b.Leaves = append(b.Leaves, leaf)
		b.Personal = append(b.Personal, personal...)
		if apart != nil {
			b.Bodies = append(b.Bodies, Body{sha256.Sum256(apart), apart})
		}
	}
	if l.closed.Load() {
		return 0, fmt.Errorf("cannot append to the audit log: %w", ErrClosed)
	}
	select {
	case <-l.turn:
		defer func() { l.turn <- struct{}{} }()
	case <-ctx.Done():
		return 0, fmt.Errorf("cannot append to the audit log while waiting for other writers: %w", ctx.Err())
	}
	switch {
	case l.closed.Load():
		return 0, fmt.Errorf("cannot append to the audit log: %w", ErrClosed)
	case l.broken != nil:
		return l.edge.size, fmt.Errorf("cannot append to the audit log: %w", l.broken)
	case at != l.edge.size:
		return l.edge.size, fmt.Errorf("cannot append at position %d, because the audit log has %d entries: %w", at, l.edge.size, ErrConflict)
	case len(es) == 0:
		return at, nil
	}
	next := l.edge.clone()
	for _, leaf := range b.Leaves {
		b.Hashes = next.add(LeafHash(leaf), b.Hashes)
	}
	h, err := l.sign(&next)
	if err != nil {
		return at, fmt.Errorf("cannot append to the audit log: %w", err)
	}
	b.Size, b.Checkpoint, b.FirstHash = next.size, h.signed, storedCount(at)
	// From here on ctx is ignored: if a commit is interrupted, its outcome is unknown.
	ctx = context.WithoutCancel(ctx)
	if err := l.store.Append(ctx, &b); err != nil {
		return at, fmt.Errorf("cannot append to the audit log: %w", l.settle(ctx, at, err))
	}
	l.edge = next
	l.head.Store(h)
	return next.size, nil
}

// settle finds out what a failed commit left behind. The store has written nothing, unless the
// sync itself failed: then the data may or may not be on the disk when the store is opened
// again.
func (l *keeper) settle(ctx context.Context, at uint64, err error) error {
	if !errors.Is(err, ErrUnsure) && !errors.Is(err, ErrConflict) {
		if _, size, e := l.store.Head(ctx); e != nil || size != at {
			err = fmt.Errorf("%w: %v", ErrUnsure, errors.Join(err, e)) // not %w: "nothing was appended" no longer holds
		}
	}
	if errors.Is(err, ErrUnsure) {
		l.broken = err
	}
	return err
}
