package ledger

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/mod/sumdb/note"
)

// keeper implements Log with a Store.
type keeper struct {
	store  Store
	signer note.Signer
	along  []note.Signer // former keys that sign, too, for verifiers that do not know the new one

	turn chan struct{} // holds one token; only the goroutine that took it may write
	// Protected by turn.
	edge   edge
	broken error // not nil if it is unknown what is durable

	head   atomic.Pointer[head]
	closed atomic.Bool
	close  sync.Once
	err    error // of close
}

// head is the latest durable checkpoint.
type head struct {
	Checkpoint
	signed []byte
}

func newKeeper(signer note.Signer, along []note.Signer) (*keeper, error) {
	for _, a := range along {
		if a.Name() != signer.Name() || a.KeyHash() == signer.KeyHash() {
			return nil, fmt.Errorf("the former signing key %s must belong to audit log %q and differ from its current key", keyID(a.Name(), a.KeyHash()), signer.Name())
		}
	}
	return &keeper{signer: signer, along: along, turn: make(chan struct{}, 1)}, nil
}

// load opens the ledger in s: it reads the checkpoint and the right edge, or signs the empty
// tree.
func (l *keeper) load(ctx context.Context, s Store) error {
	l.store = s
	signed, size, err := s.Head(ctx)
	if err != nil {
		return err
	}
	if signed == nil {
		err = l.loadEmpty(ctx)
	} else {
		err = l.loadHead(ctx, signed, size)
	}
	if err == nil {
		l.turn <- struct{}{}
	}
	return err
}

func (l *keeper) loadEmpty(ctx context.Context) error {
	leaves, hashes, err := l.store.Count(ctx)
	if err != nil {
		return err
	}
	if leaves != 0 || hashes != 0 {
		return errors.New("the audit log has entries but no signed checkpoint; to find the damage, run: andon ledger verify")
	}
	h, err := l.sign(&edge{})
	if err != nil {
		return err
	}
	if err := l.store.Append(ctx, &Batch{Checkpoint: h.signed}); err != nil {
		return err
	}
	l.head.Store(h)
	return nil
}

func (l *keeper) loadHead(ctx context.Context, signed []byte, size uint64) error {
	cp, err := l.ours(signed)
	if err != nil {
		return err
	}
	if cp.Size != size {
		return errors.New("the audit log's signed checkpoint is damaged in the database; to find the damage, run: andon ledger verify")
	}
	leaves, hashes, err := l.store.Count(ctx)
	if err != nil {
		return err
	}
	if leaves != size || hashes != storedCount(size) {
		return fmt.Errorf("the audit log has %d entries, but its signature covers %d; to find the damage, run: andon ledger verify", leaves, size)
	}
	if l.edge, err = loadEdge(size, l.reader(ctx)); err != nil {
		return err
	}
	if l.edge.root() != cp.Root {
		return errors.New("the audit log's stored hashes do not match its signed root hash; to find the damage, run: andon ledger verify")
	}
	l.head.Store(&head{cp, signed})
	return nil
}

// ours parses a stored checkpoint and checks that one of our keys signed it. Ed25519 is
// deterministic, so signing the same text again gives the same note.
func (l *keeper) ours(signed []byte) (Checkpoint, error) {
	cp, sigs, err := unverified(signed)
	if err != nil {
		return Checkpoint{}, fmt.Errorf("%w; to find the damage, run: andon ledger verify", err)
	}
	for _, own := range append([]note.Signer{l.signer}, l.along...) {
		for _, s := range sigs {
			if s.Name == own.Name() && s.Hash == own.KeyHash() && cp.Origin == s.Name {
				return cp, cp.signedBy(own, signed)
			}
		}
	}
	if len(sigs) > 0 {
		return Checkpoint{}, fmt.Errorf("the log was signed by %s, but the configured key is %s: %w",
			keyID(sigs[0].Name, sigs[0].Hash), keyID(l.signer.Name(), l.signer.KeyHash()), ErrOtherKey)
	}
	return Checkpoint{}, errors.New("the audit log's checkpoint has no signature; to find the damage, run: andon ledger verify")
}

func (l *keeper) sign(e *edge) (*head, error) {
	cp := Checkpoint{Origin: l.signer.Name(), Size: e.size, Root: e.root()}
	signed, err := cp.sign(l.signer, l.along...)
	if err != nil {
		return nil, err
	}
	return &head{cp, signed}, nil
}

func (l *keeper) reader(ctx context.Context) reader { return reader{l.store, ctx} }

// Size returns the number of durable entries.
func (l *keeper) Size() uint64 { return l.head.Load().Size }

// exclusive runs fn as the only writer. Once fn has begun, ctx no longer cancels it.
func (l *keeper) exclusive(ctx context.Context, fn func(context.Context) error) error {
	if l.closed.Load() {
		return ErrClosed
	}
	select {
	case <-l.turn:
		defer func() { l.turn <- struct{}{} }()
	case <-ctx.Done():
		return fmt.Errorf("stopped waiting for other writers of the audit log: %w", ctx.Err())
	}
	switch {
	case l.closed.Load():
		return ErrClosed
	case l.broken != nil:
		return l.broken
	}
	return fn(context.WithoutCancel(ctx))
}

// Close waits for a running Append, then releases the ledger. It can be called more than once;
// later calls return the result of the first.
func (l *keeper) Close() error {
	l.close.Do(func() {
		l.closed.Store(true)
		<-l.turn
		if err := l.store.Close(); err != nil {
			l.err = fmt.Errorf("cannot close the audit log: %w", err)
		}
		l.turn <- struct{}{} // wakes waiting callers, which then see that it is closed
	})
	return l.err
}
