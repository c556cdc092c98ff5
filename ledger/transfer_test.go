package ledger_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/mod/sumdb/tlog"

	"andon/ledger"
)

func exportLog(t *testing.T, l ledger.Log) []byte {
	t.Helper()
	var out bytes.Buffer
	ok(t, ledger.ExportLog(t.Context(), l, &out))
	return out.Bytes()
}

func TestVerifyStore_Intact(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	report := must(ledger.VerifyStore(t.Context(), l.store, l.v, ledger.VerifyOptions{}))(t)
	if report.Size != variedSize || report.Personal != 1 || report.Erased != 1 {
		t.Errorf("the report is %+v", report)
	}
	if !bytes.Equal(exported(t, l.writeFile(t)), exportLog(t, l.log)) {
		t.Error("the copy has other content than the store")
	}

	l.store.countdown.Store(1)
	expectErrorIs(t, errorOf(ledger.VerifyStore(t.Context(), l.store, l.v, ledger.VerifyOptions{})), errInjected)
}

func TestVerifyStore_NamesTheDamage(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	const far = 10_000
	lastHash := tlog.StoredHashCount(variedSize) - 1
	for name, c := range map[string]struct {
		damage damagedStore
		kind   ledger.FaultKind
		entry  int64
	}{
		"no checkpoint":         {damagedStore{head: dropHead}, ledger.FaultCheckpoint, -1},
		"a missing entry":       {damagedStore{leaves: map[uint64][]byte{4: nil}}, ledger.FaultMissing, 4},
		"an unreadable entry":   {damagedStore{leaves: map[uint64][]byte{4: {'x'}}}, ledger.FaultAltered, 4},
		"a missing body":        {damagedStore{body: returnNothing}, ledger.FaultBody, 1},
		"missing personal data": {damagedStore{personal: returnNothing}, ledger.FaultPersonal, 2},
		"a missing hash":        {damagedStore{hashes: map[int64]error{lastHash: ledger.ErrNotFound}}, ledger.FaultHash, 6},
		"an entry far beyond the end": {
			damagedStore{extraLeaves: far + 1 - variedSize, leaves: map[uint64][]byte{far: {'x'}}}, ledger.FaultUnsigned, far,
		},
		"a hash far beyond the end": {damagedStore{extraHashes: far - lastHash, hashes: map[int64]error{far: nil}}, ledger.FaultHash, -1},
		"an altered entry before an unreadable one": {
			damagedStore{leaves: map[uint64][]byte{4: leafOf(t, forged(4)), 6: {'x'}}}, ledger.FaultAltered, 4,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.damage.Store = l.store
			expectFault(t, errorOf(ledger.VerifyStore(t.Context(), &c.damage, l.v, ledger.VerifyOptions{})), c.kind, c.entry)
		})
	}
}

func TestCopyStore_LeavesNoPartialFile(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	path := filepath.Join(t.TempDir(), "ledger.db")
	copyStore := func() error { return ledger.CopyStore(t.Context(), l.store, path) }
	l.store.failEachCall(t, copyStore)

	expectErrorIs(t, copyStore(), fs.ErrExist)
	must(ledger.Verify(t.Context(), path, l.v, ledger.VerifyOptions{}))(t)
}

func TestCopy(t *testing.T) {
	t.Parallel()
	s := makeVaried(t).writeFile(t)
	duplicate := sample{dir: t.TempDir()}
	path := duplicate.db()
	expectErrorIs(t, ledger.Copy(t.Context(), filepath.Join(s.dir, "missing", "ledger.db"), path), fs.ErrNotExist)
	expectError(t, ledger.Copy(t.Context(), filepath.Join(s.dir, "missing.db"), path), "cannot copy")

	ok(t, ledger.Copy(t.Context(), s.db(), path))
	expectErrorIs(t, ledger.Copy(t.Context(), s.db(), path), fs.ErrExist)
	if !bytes.Equal(exported(t, duplicate), exported(t, s)) {
		t.Error("the copy has other content than the original")
	}
}

func TestImport_CompletesAnInterruptedImport(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	must(l.log.Append(t.Context(), variedSize, entries(variedSize, 512)...))(t) // This needs a second batch.
	path := l.writeFile(t).db()
	want := exportLog(t, l.log)
	for call, interrupted := 1, true; interrupted; call++ {
		store := newFlakyStore(t)
		store.countdown.Store(int64(call))
		err := ledger.Import(t.Context(), path, store)
		interrupted = store.countdown.Load() <= 0
		store.countdown.Store(0)
		if interrupted {
			expectErrorIs(t, err, errInjected)
			err = ledger.Import(t.Context(), path, store)
		}
		ok(t, err)

		imported := must(ledger.OpenStore(store, l.s))(t)
		if !bytes.Equal(exportLog(t, imported), want) {
			t.Errorf("after a failure of call %d, the store has other content than the file", call)
		}
		ok(t, errorOf(imported.Personal(t.Context(), l.kept)))
		expectErrorIs(t, errorOf(imported.Personal(t.Context(), l.erased)), ledger.ErrErased)
	}
}

func TestImport_Refuses(t *testing.T) {
	t.Parallel()
	s := makeVaried(t).writeFile(t)
	expectErrorIs(t, ledger.Import(t.Context(), s.db(), makeVaried(t).store), ledger.ErrConflict)
	expectErrorIs(t, ledger.Import(t.Context(), filepath.Join(s.dir, "missing", "ledger.db"), newFlakyStore(t)), fs.ErrNotExist)

	for statement, want := range map[string]string{
		"DELETE FROM checkpoint":                      "no rows",
		"DELETE FROM entry WHERE seq = 6":             "damaged",
		"UPDATE entry SET leaf = x'00' WHERE seq = 6": "cannot parse",
		"DELETE FROM body":                            "cannot read the body",
		"DELETE FROM hash WHERE idx = 3":              "stored hash 3",
		"UPDATE cosigned SET note = x'00'":            "signed checkpoint",
	} {
		t.Run(statement, func(t *testing.T) {
			damaged := s.copied(t)
			damaged.sql(t, statement)
			expectError(t, ledger.Import(t.Context(), damaged.db(), newFlakyStore(t)), want)
		})
	}
}

func TestLock(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ledger.db")
	ok(t, ledger.Free(path))
	release := must(ledger.Lock(path))(t)
	expectErrorIs(t, ledger.Free(path), ledger.ErrInUse)
	expectErrorIs(t, errorOf(ledger.Lock(path)), ledger.ErrInUse)
	ok(t, release())
	ok(t, ledger.Free(path))

	nowhere := filepath.Join(path, "ledger.db")
	ok(t, ledger.Free(nowhere))
	expectErrorIs(t, errorOf(ledger.Lock(nowhere)), fs.ErrNotExist)

	blocked := filepath.Join(t.TempDir(), "ledger.db")
	ok(t, os.Mkdir(blocked+".lock", 0o700))
	expectError(t, errorOf(ledger.Lock(blocked)), "is a directory")
}
