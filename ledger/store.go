package ledger

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// Store stores a ledger's data durably and in order. It does not interpret entries, trees and
// signatures; the Log that OpenStore returns does. Package ledger/ledgertest has the tests that
// every Store must pass.
//
// Only one goroutine at a time calls Append, Erase, KeepCosigned, Head and Count. The other
// methods can be called concurrently with these and each other. Reads that are running when
// Close is called may fail. Callers may change the slices that they passed in or got back, so a
// Store must copy the slices that it keeps.
//
// If a full disk refuses a write, the error wraps ErrFull. If it is unknown what a failed write
// left behind, it wraps ErrUnsure.
type Store interface {
	// Head returns the checkpoint and the size of the newest batch. A new store returns nil and
	// 0.
	Head(ctx context.Context) (checkpoint []byte, size uint64, err error)

	// Count returns the position after the last leaf and the index after the last stored hash.
	Count(ctx context.Context) (leaves uint64, hashes int64, err error)

	// Append writes b completely or not at all, and returns when it is durable. It returns
	// ErrConflict unless the newest batch ended at b.At, also if another process has written
	// meanwhile, and ErrInvalid if the name of a personal value exists already.
	Append(ctx context.Context, b *Batch) error

	// Leaves returns the existing leaves at the positions from to to-1, in order.
	Leaves(ctx context.Context, from, to uint64) ([]Leaf, error)

	// Hashes returns the stored hashes with these indexes. It fails if one is missing.
	Hashes(ctx context.Context, indexes []int64) ([]tlog.Hash, error)

	// Body returns a body by its SHA-256, or ErrNotFound.
	Body(ctx context.Context, sum [sha256.Size]byte) ([]byte, error)

	// Personal returns a personal value by its name, ErrErased if it was erased, or ErrNotFound
	// if it never existed.
	Personal(ctx context.Context, name [sha256.Size]byte) (sealed []byte, err error)

	// Erase destroys personal values for good. Their names stay taken. Unknown names are
	// ignored. If a reader still uses copies of the values, Erase does not wait but returns
	// false, and is called again later.
	Erase(ctx context.Context, names [][sha256.Size]byte) (done bool, err error)

	// Cosigned returns the checkpoints that KeepCosigned stored for the sizes from to to-1, the
	// largest size first.
	Cosigned(ctx context.Context, from, to uint64) ([][]byte, error)

	// KeepCosigned stores a checkpoint of that size, replacing the previous one for it. It
	// keeps only the most largest sizes.
	KeepCosigned(ctx context.Context, size uint64, checkpoint []byte, most int) error

	// Close releases the store, so that it can be opened again.
	Close() error
}

// Batch is what a Store writes at once. The first batch of a new store has no entries, only the
// checkpoint of the empty tree. All others have entries.
type Batch struct {
	At, Size   uint64      // number of entries before and after it
	Checkpoint []byte      // replaces the previous one
	Leaves     [][]byte    // at the positions At to Size-1
	FirstHash  int64       // index of the first of Hashes
	Hashes     []tlog.Hash // stored hashes of the tree, as package tlog numbers them
	Bodies     []Body      // the same body may exist already and is stored once
	Personal   []Personal
}

// Leaf is an entry as it is in the tree, with its position.
type Leaf struct {
	Seq  uint64
	Data []byte
}

// Body is the body of an entry that is too large for a leaf.
type Body struct {
	Sum  [sha256.Size]byte
	Data []byte
}

// Personal is a personal value.
type Personal struct {
	Name   [sha256.Size]byte // its commitment
	Seq    uint64            // the entry that it belongs to
	Sealed []byte            // see Commit
}

// OpenStore returns a Log that keeps its data in s. The Log owns s and closes it, also if
// OpenStore fails. The signer's name is the log's origin; along is as with OpenSQLite.
//
// It checks that this key signed the checkpoint, and that the right edge of the tree leads to
// the signed root. The store must ensure that it has no other writer.
func OpenStore(s Store, signer note.Signer, along ...note.Signer) (Log, error) {
	l, err := newKeeper(signer, along)
	if err == nil {
		err = l.load(context.Background(), s)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open the audit log: %w", errors.Join(err, s.Close()))
	}
	return l, nil
}

// entryStore is the part of a Store that has the entries. Snapshots of a file implement it, too.
type entryStore interface {
	Leaves(ctx context.Context, from, to uint64) ([]Leaf, error)
	Hashes(ctx context.Context, indexes []int64) ([]tlog.Hash, error)
	Body(ctx context.Context, sum [sha256.Size]byte) ([]byte, error)
}

// reader reads entries and hashes.
type reader struct {
	entryStore
	ctx context.Context // for ReadHashes, whose interface has no context
}

// chunk is the number of leaves read at once. No snapshot stays open while a caller handles a
// chunk, since that would make the write-ahead log grow. At most 32 MB of leaves are held at
// once.
const chunk = 512

// storedCount returns the number of stored hashes of a tree of that size.
func storedCount(size uint64) int64 { return tlog.StoredHashCount(int64(size)) }

// leaves calls fn for the existing leaves at the positions from to to-1. While fn handles one
// chunk, the next one is read.
func (r reader) leaves(ctx context.Context, from, to uint64, fn func(seq uint64, leaf []byte) error) error {
	type read struct {
		leaves []Leaf
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	chunks := make(chan read, 1)
	if to-min(from, to) <= chunk { // one chunk: nothing to read ahead
		if from < to {
			leaves, err := r.Leaves(ctx, from, to)
			chunks <- read{leaves, err}
		}
		close(chunks)
	} else {
		go func() {
			defer close(chunks)
			for lo := from; lo < to; lo += chunk {
				leaves, err := r.Leaves(ctx, lo, min(to, lo+chunk))
				select {
				case chunks <- read{leaves, err}:
				case <-ctx.Done():
					return
				}
				if err != nil {
					return
				}
			}
		}()
	}
	defer func() { // the reading goroutine must have ended when this returns
		cancel()
		for range chunks {
		}
	}()
	for c := range chunks {
		for _, l := range c.leaves {
			if err := fn(l.Seq, l.Data); err != nil {
				return err
			}
		}
		if c.err != nil {
			return c.err
		}
	}
	return ctx.Err()
}

// entry parses a leaf and reads its body if that is stored separately.
func (r reader) entry(ctx context.Context, seq uint64, leaf []byte) (Entry, error) {
	e, apart, err := parse(leaf)
	if err != nil {
		return Entry{}, err
	}
	if e.Seq != seq {
		return Entry{}, fmt.Errorf("the audit log entry at this position is numbered %d", e.Seq)
	}
	if apart != nil {
		if e.Body, err = r.body(ctx, apart.sum); err != nil {
			return Entry{}, err
		}
		if err := apart.check(e.Body); err != nil {
			return Entry{}, err
		}
	}
	return e, nil
}

// body returns a separately stored body without checking it.
func (r reader) body(ctx context.Context, sum [sha256.Size]byte) ([]byte, error) {
	data, err := r.Body(ctx, sum)
	if err != nil {
		return nil, fmt.Errorf("cannot read the body %x of an audit log entry: %w", sum, err)
	}
	return data, nil
}

// ReadHashes implements tlog.HashReader.
func (r reader) ReadHashes(indexes []int64) ([]tlog.Hash, error) {
	if len(indexes) == 0 {
		return nil, nil
	}
	return r.Hashes(r.ctx, indexes)
}
