package ledger_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"andon/ledger"
	"andon/ledger/ledgertest"
)

var errInjected = errors.New("the store has failed")

// flakyStore fails one call of another store.
type flakyStore struct {
	ledger.Store
	countdown atomic.Int64 // The call that brings it to 0 fails.
}

func (s *flakyStore) fail() error {
	if s.countdown.Add(-1) == 0 {
		return errInjected
	}
	return nil
}

func callUnlessFailing[T any](s *flakyStore, call func() (T, error)) (result T, err error) {
	if err := s.fail(); err != nil {
		return result, err
	}
	return call()
}

func (s *flakyStore) Head(ctx context.Context) ([]byte, uint64, error) {
	if err := s.fail(); err != nil {
		return nil, 0, err
	}
	return s.Store.Head(ctx)
}

func (s *flakyStore) Count(ctx context.Context) (uint64, int64, error) {
	if err := s.fail(); err != nil {
		return 0, 0, err
	}
	return s.Store.Count(ctx)
}

func (s *flakyStore) Append(ctx context.Context, b *ledger.Batch) error {
	if err := s.fail(); err != nil {
		return err
	}
	return s.Store.Append(ctx, b)
}

func (s *flakyStore) KeepCosigned(ctx context.Context, size uint64, checkpoint []byte, most int) error {
	if err := s.fail(); err != nil {
		return err
	}
	return s.Store.KeepCosigned(ctx, size, checkpoint, most)
}

func (s *flakyStore) Leaves(ctx context.Context, from, to uint64) ([]ledger.Leaf, error) {
	return callUnlessFailing(s, func() ([]ledger.Leaf, error) { return s.Store.Leaves(ctx, from, to) })
}

func (s *flakyStore) Hashes(ctx context.Context, indexes []int64) ([]tlog.Hash, error) {
	return callUnlessFailing(s, func() ([]tlog.Hash, error) { return s.Store.Hashes(ctx, indexes) })
}

func (s *flakyStore) Body(ctx context.Context, sum [sha256.Size]byte) ([]byte, error) {
	return callUnlessFailing(s, func() ([]byte, error) { return s.Store.Body(ctx, sum) })
}

func (s *flakyStore) Personal(ctx context.Context, name [sha256.Size]byte) ([]byte, error) {
	return callUnlessFailing(s, func() ([]byte, error) { return s.Store.Personal(ctx, name) })
}

func (s *flakyStore) Erase(ctx context.Context, names [][sha256.Size]byte) (bool, error) {
	return callUnlessFailing(s, func() (bool, error) { return s.Store.Erase(ctx, names) })
}

func (s *flakyStore) Cosigned(ctx context.Context, from, to uint64) ([][]byte, error) {
	return callUnlessFailing(s, func() ([][]byte, error) { return s.Store.Cosigned(ctx, from, to) })
}

func (s *flakyStore) Close() error { return s.fail() }

// failEachCall repeats an operation with a failure in its first call of the store, then in its second, and so on.
// The operation must report each failure, and succeed in the end.
func (s *flakyStore) failEachCall(t *testing.T, operation func() error) {
	t.Helper()
	defer func() { s.countdown.Store(0) }()
	for call := 1; ; call++ {
		s.countdown.Store(int64(call))
		err := operation()
		if s.countdown.Load() > 0 {
			ok(t, err)
			return
		}
		if !errors.Is(err, errInjected) {
			t.Fatalf("call %d of the store failed, but the result is: %v", call, err)
		}
	}
}

func newFlakyStore(t *testing.T) *flakyStore {
	return &flakyStore{Store: must(ledgertest.Memory(t).Open())(t)}
}

// varied is a ledger in memory that has every kind of data.
type varied struct {
	store        *flakyStore
	log          ledger.Log
	s            note.Signer
	v            note.Verifier
	cosigned     []byte // the checkpoint after three entries
	kept, erased string // commitments of entry 2
}

const variedSize = 7

// makeVaried returns a ledger of variedSize entries. The body of entry 1 is stored separately.
func makeVaried(t *testing.T) varied {
	t.Helper()
	l := varied{store: newFlakyStore(t)}
	l.s, l.v = keys(t, "example.com/varied")
	l.log = must(ledger.OpenStore(l.store, l.s))(t)

	large := entry(1)
	large.Body = bigBody(ledger.MaxLeaf)
	personal, names := naming(2, "kept", "erased")
	l.kept = names[0]
	l.erased = names[1]
	must(l.log.Append(t.Context(), 0, entry(0), large, personal))(t)

	witness, _ := keys(t, "example.com/witness")
	l.cosigned = with(t, must(l.log.Checkpoint(t.Context()))(t), witness)
	ok(t, l.log.Cosigned(t.Context(), l.cosigned))

	must(l.log.Append(t.Context(), 3, erasure(l.erased), entry(4), entry(5), entry(6)))(t)
	ok(t, l.log.Erase(t.Context(), l.erased))
	return l
}

// writeFile copies the ledger into a SQLite file.
func (l varied) writeFile(t *testing.T) sample {
	t.Helper()
	s := sample{dir: t.TempDir(), s: l.s, v: l.v}
	ok(t, ledger.CopyStore(t.Context(), l.store, s.db()))
	return s
}

func errorOf[T any](_ T, err error) error { return err }

// expectError checks that err contains a phrase, or that it is nil if the phrase is empty.
var expectError = ledger.ExpectError

// expectErrorIs checks that err wraps want, or that both are nil.
var expectErrorIs = ledger.ExpectErrorIs

// expectFault checks the kind and the entry of a fault.
var expectFault = ledger.ExpectFault

// listOperations returns the operations of a log that use its store.
func (l varied) listOperations(ctx context.Context) map[string]func() error {
	return map[string]func() error{
		"Append":       func() error { return errorOf(l.log.Append(ctx, l.log.Size(), entry(9))) },
		"Read":         func() error { return l.log.Read(ctx, 0, variedSize, func(ledger.Entry) error { return nil }) },
		"Root":         func() error { return errorOf(l.log.Root(ctx, 3)) },
		"Consistency":  func() error { return errorOf(l.log.Consistency(ctx, 3, variedSize)) },
		"Proof":        func() error { return errorOf(l.log.Proof(ctx, 2)) },
		"Cosigned":     func() error { return l.log.Cosigned(ctx, l.cosigned) },
		"Cosignatures": func() error { return errorOf(l.log.Cosignatures(ctx)) },
		"Personal":     func() error { return errorOf(l.log.Personal(ctx, l.kept)) },
		"Erase":        func() error { return l.log.Erase(ctx, l.erased) },
		"a hash tile":  func() error { return errorOf(l.log.Tile(ctx, "tile/0/000.p/3")) },
		"a bundle":     func() error { return errorOf(l.log.Tile(ctx, "tile/entries/000.p/3")) },
		"ExportLog":    func() error { return ledger.ExportLog(ctx, l.log, io.Discard) },
		"Extract":      func() error { return ledger.Extract(ctx, l.log, "i-1", []uint64{0, 2}, io.Discard) },
	}
}

func TestLog_ReportsEveryFailureOfItsStore(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	for name, operation := range l.listOperations(t.Context()) {
		t.Run(name, func(t *testing.T) { l.store.failEachCall(t, operation) })
	}
	l.store.countdown.Store(1)
	expectErrorIs(t, l.log.Close(), errInjected)
}

func TestLog_RefusesEveryOperationAfterClose(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	ok(t, l.log.Close())
	for name, operation := range l.listOperations(t.Context()) {
		t.Run(name, func(t *testing.T) { expectErrorIs(t, operation(), ledger.ErrClosed) })
	}
}

func TestOpenStore_ReportsEveryFailure(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	for name, store := range map[string]*flakyStore{"an empty store": newFlakyStore(t), "a filled store": l.store} {
		t.Run(name, func(t *testing.T) {
			store.failEachCall(t, func() error { return errorOf(ledger.OpenStore(store, l.s)) })
		})
	}
}

// damagedStore changes what another store returns. Zero fields change nothing.
type damagedStore struct {
	ledger.Store
	head        func(signed []byte, size uint64) ([]byte, uint64)
	leaves      map[uint64][]byte // replaced or added; nil data: missing
	hashes      map[int64]error   // added if the error is nil
	extraLeaves uint64            // added to the count
	extraHashes int64             // added to the count
	body        func() ([]byte, error)
	personal    func() ([]byte, error)
}

func (s *damagedStore) Head(ctx context.Context) ([]byte, uint64, error) {
	signed, size, err := s.Store.Head(ctx)
	if s.head != nil {
		signed, size = s.head(signed, size)
	}
	return signed, size, err
}

func (s *damagedStore) Count(ctx context.Context) (uint64, int64, error) {
	leaves, hashes, err := s.Store.Count(ctx)
	return leaves + s.extraLeaves, hashes + s.extraHashes, err
}

func (s *damagedStore) Leaves(ctx context.Context, from, to uint64) ([]ledger.Leaf, error) {
	leaves, err := s.Store.Leaves(ctx, from, to)
	for seq, data := range s.leaves {
		leaves = slices.DeleteFunc(leaves, func(l ledger.Leaf) bool { return l.Seq == seq })
		if data != nil && from <= seq && seq < to {
			leaves = append(leaves, ledger.Leaf{Seq: seq, Data: data})
		}
	}
	slices.SortFunc(leaves, func(a, b ledger.Leaf) int { return int(a.Seq) - int(b.Seq) })
	return leaves, err
}

func (s *damagedStore) Hashes(ctx context.Context, indexes []int64) ([]tlog.Hash, error) {
	for _, index := range indexes {
		if err, changed := s.hashes[index]; changed {
			return make([]tlog.Hash, len(indexes)), err
		}
	}
	return s.Store.Hashes(ctx, indexes)
}

func (s *damagedStore) Body(ctx context.Context, sum [sha256.Size]byte) ([]byte, error) {
	if s.body != nil {
		return s.body()
	}
	return s.Store.Body(ctx, sum)
}

func (s *damagedStore) Personal(ctx context.Context, name [sha256.Size]byte) ([]byte, error) {
	if s.personal != nil {
		return s.personal()
	}
	return s.Store.Personal(ctx, name)
}

func returnNothing() ([]byte, error) { return nil, ledger.ErrNotFound }
func returnJunk() ([]byte, error)    { return bytes.Repeat([]byte("j"), ledger.MaxLeaf), nil }

func dropHead([]byte, uint64) ([]byte, uint64) { return nil, 0 }

func TestLog_ReturnsNoDamagedData(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	for name, c := range map[string]struct {
		damage    damagedStore
		operation string
		want      string
	}{
		"a missing entry":            {damagedStore{leaves: map[uint64][]byte{3: nil}}, "Read", "entry 3 is missing"},
		"a missing last entry":       {damagedStore{leaves: map[uint64][]byte{6: nil}}, "Read", "entry 6 is missing"},
		"an unreadable entry":        {damagedStore{leaves: map[uint64][]byte{3: {'x'}}}, "Read", "cannot read audit log entry 3"},
		"a moved entry":              {damagedStore{leaves: map[uint64][]byte{3: leafOf(t, forged(4))}}, "Read", "numbered 4"},
		"another body":               {damagedStore{body: returnJunk}, "Read", "does not match the hash"},
		"other personal data":        {damagedStore{personal: returnJunk}, "Personal", "does not match the hash"},
		"a gap in a bundle":          {damagedStore{leaves: map[uint64][]byte{1: nil}}, "a bundle", "entry 1 is missing"},
		"a short bundle":             {damagedStore{leaves: map[uint64][]byte{2: nil}}, "a bundle", "entry 2 is missing"},
		"another hash in the middle": {damagedStore{hashes: map[int64]error{3: nil}}, "Proof", "do not match its signed root"},
	} {
		t.Run(name, func(t *testing.T) {
			damaged := l
			c.damage.Store = l.store
			damaged.log = must(ledger.OpenStore(&c.damage, l.s))(t)
			expectError(t, damaged.listOperations(t.Context())[c.operation](), c.want)
		})
	}
}

func TestOpenStore_Refuses(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	otherLog, _ := keys(t, "example.com/other")
	key, unavailable, _, _ := remote(t, l.s.Name())
	key.fail = errInjected
	foreignText := "example.com/other\n0\n" + tlog.Hash{}.String() + "\n"
	foreign := must(note.Sign(&note.Note{Text: foreignText}, l.s))(t)
	for name, c := range map[string]struct {
		store  ledger.Store
		signer note.Signer
		along  []note.Signer
		want   string
	}{
		"the current key as a former one": {l.store, l.s, []note.Signer{l.s}, "former signing key"},
		"a former key of another log":     {l.store, l.s, []note.Signer{otherLog}, "former signing key"},
		"a key that cannot sign":          {newFlakyStore(t), unavailable, nil, errInjected.Error()},
		"only entries":                    {&damagedStore{Store: newFlakyStore(t), extraLeaves: 1}, l.s, nil, "no signed checkpoint"},
		"only hashes":                     {&damagedStore{Store: newFlakyStore(t), extraHashes: 1}, l.s, nil, "no signed checkpoint"},
		"a hash too many":                 {&damagedStore{Store: l.store, extraHashes: 1}, l.s, nil, "its signature covers"},
		"a checkpoint of another log": {
			&damagedStore{Store: newFlakyStore(t), head: func([]byte, uint64) ([]byte, uint64) { return foreign, 0 }},
			l.s, nil, "not signed by the trusted key",
		},
	} {
		t.Run(name, func(t *testing.T) { expectError(t, errorOf(ledger.OpenStore(c.store, c.signer, c.along...)), c.want) })
	}
}

func TestAppend_IsUnsureIfTheStoreCannotTellWhatItHas(t *testing.T) {
	t.Parallel()
	signer, _ := keys(t, "example.com/unsure")
	inner := newFlakyStore(t)
	outer := &flakyStore{Store: inner}
	l := must(ledger.OpenStore(outer, signer))(t)
	outer.countdown.Store(1) // The write fails,
	inner.countdown.Store(1) // and so does the next read.
	expectErrorIs(t, errorOf(l.Append(t.Context(), 0, entry(0))), ledger.ErrUnsure)

	name, _ := ledger.Commit(nil)
	expectErrorIs(t, l.Erase(t.Context(), name), ledger.ErrUnsure)
}
