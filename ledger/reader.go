package ledger

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// Reader is a read-only Log on a Store that another process writes to. It grows only when you call Refresh.
// It has no key and checks no signatures; OpenStore and VerifyStore do.
type Reader struct {
	*keeper
	refreshing sync.Mutex
}

// OpenReader returns a Reader of the entries that s has now. Closing the Reader closes s.
func OpenReader(ctx context.Context, s Store) (*Reader, error) {
	r := &Reader{keeper: &keeper{store: s, turn: make(chan struct{}, 1), broken: errors.New("the audit log was opened read-only")}}
	r.turn <- struct{}{}
	r.head.Store(&head{})
	if err := r.Refresh(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return r, nil
}

// Refresh moves to the store's newest checkpoint. If the store has lost or replaced entries that the Reader has
// seen, the Reader stays where it is and the error wraps ErrRolledBack.
func (r *Reader) Refresh(ctx context.Context) error {
	r.refreshing.Lock()
	defer r.refreshing.Unlock()
	signed, size, err := r.store.Head(ctx)
	next := &head{signed: signed}
	if err == nil && signed != nil {
		next.Checkpoint, _, err = unverified(signed)
	}
	if err != nil {
		return fmt.Errorf("cannot read the audit log's checkpoint: %w", err)
	}
	if next.Size != size {
		return fmt.Errorf("the audit log has %d entries, but its signature covers %d; if it is not being imported, run: andon ledger verify", size, next.Size)
	}
	if err := r.checkExtension(ctx, r.head.Load().Checkpoint, next.Checkpoint); err != nil {
		return err
	}
	r.head.Store(next)
	return nil
}

// Extends returns an error that wraps ErrRolledBack unless the log has all entries of an earlier checkpoint.
func (r *Reader) Extends(ctx context.Context, signed []byte) error {
	earlier, _, err := unverified(signed)
	if err != nil {
		return err
	}
	return r.checkExtension(ctx, earlier, r.head.Load().Checkpoint)
}

func (r *Reader) checkExtension(ctx context.Context, earlier, now Checkpoint) error {
	switch {
	case earlier.Size == 0 || earlier.Size == now.Size && earlier.Root == now.Root:
		return nil
	case earlier.Size > now.Size:
		return fmt.Errorf("%w: it had %d entries, but the database has %d", ErrRolledBack, earlier.Size, now.Size)
	}
	then, err := loadEdge(earlier.Size, r.reader(ctx))
	if err == nil && then.root() != earlier.Root {
		err = fmt.Errorf("%w: the database has a different version of the first %d entries", ErrRolledBack, earlier.Size)
	}
	return err
}
