package ledger

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// OpenSQLiteStore opens a SQLite store for the tests that all stores share.
func OpenSQLiteStore(path string) (Store, error) {
	s, err := openSQLiteStore(path)
	if err != nil {
		return nil, err // not a nil *sqliteStore in an interface
	}
	return s, nil
}

func openForTest(t testing.TB) (*SQLite, note.Signer, note.Verifier) {
	t.Helper()
	skey, vkey, err := NewSigner("example.com/internal")
	if err != nil {
		t.Fatal(err)
	}
	s, err := note.NewSigner(skey)
	if err != nil {
		t.Fatal(err)
	}
	v, err := note.NewVerifier(vkey)
	if err != nil {
		t.Fatal(err)
	}
	l, err := OpenSQLite(filepath.Join(t.TempDir(), "ledger.db"), s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l, s, v
}

func made(n int) Entry {
	return Entry{At: time.Unix(int64(n), 0), Type: "test.made", Body: fmt.Appendf(nil, `{"n":%d}`, n)}
}

// TestDurableSettings checks the two settings on which surviving a power loss depends.
func TestDurableSettings(t *testing.T) {
	l, _, _ := openForTest(t)
	var mode string
	var synchronous, autocommit int
	if err := l.file.writer.QueryRow("PRAGMA journal_mode").Scan(&mode); err != nil || mode != "wal" {
		t.Errorf("journal_mode %s, %v", mode, err)
	}
	if err := l.file.writer.QueryRow("PRAGMA synchronous").Scan(&synchronous); err != nil || synchronous != 2 {
		t.Errorf("synchronous %d, want 2 (FULL), %v", synchronous, err)
	}
	if err := l.file.readers.QueryRow("PRAGMA query_only").Scan(&autocommit); err != nil || autocommit != 1 {
		t.Errorf("readers could write: query_only %d, %v", autocommit, err)
	}
}

// TestFullByPages lets SQLite run out of space at every page of a write.
func TestFullByPages(t *testing.T) {
	l, s, v := openForTest(t)
	var pages int
	if err := l.file.writer.QueryRow("PRAGMA page_count").Scan(&pages); err != nil {
		t.Fatal(err)
	}
	full := 0
	for limit := pages; limit < pages+25; limit++ {
		if _, err := l.file.writer.Exec(fmt.Sprintf("PRAGMA max_page_count = %d", limit)); err != nil {
			t.Fatal(err)
		}
		for {
			before := *l.head.Load()
			e := made(int(l.Size()))
			e.Body = []byte(`"` + strings.Repeat("x", 1500) + `"`)
			_, err := l.Append(t.Context(), l.Size(), e, made(1), e)
			if err == nil {
				continue
			}
			if !errors.Is(err, ErrFull) || errors.Is(err, ErrUnsure) || l.head.Load().Size != before.Size {
				t.Fatalf("at %d pages: %v, size %d", limit, err, l.Size())
			}
			full++
			break
		}
	}
	if r, err := Verify(t.Context(), l.Path(), v, VerifyOptions{}); err != nil || r.Size != l.Size() || r.Size == 0 || r.Size%3 != 0 {
		t.Errorf("full %d times: %d entries, %v", full, r.Size, err)
	}
	if _, err := l.file.writer.Exec("PRAGMA max_page_count = 1000000"); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Append(t.Context(), l.Size(), made(0)); err != nil {
		t.Errorf("with space again: %v", err)
	}
	size := l.Size()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, err := OpenSQLite(l.Path(), s)
	if err != nil || l.Size() != size {
		t.Fatalf("reopened: %v", err)
	}
	l.Close()
}

// code simulates an error of the driver.
type code int

func (c code) Error() string { return fmt.Sprint("code ", int(c)) }
func (c code) Code() int     { return int(c) }

func TestDescribeWrite(t *testing.T) {
	for c, want := range map[code]error{
		13: ErrFull, 10: ErrFull, 10 | 3<<8 /* write */ : ErrFull, 10 | 19<<8 /* shm size */ : ErrFull,
		10 | 4<<8 /* fsync */ : ErrUnsure, 10 | 5<<8 /* dir fsync */ : ErrUnsure,
		5 /* busy */ : nil, 8 /* read-only */ : nil, 11 /* corrupt */ : nil,
	} {
		err := describeWrite(fmt.Errorf("commit: %w", c))
		for _, kind := range []error{ErrFull, ErrUnsure} {
			if errors.Is(err, kind) != (kind == want) {
				t.Errorf("%d: %v", c, err)
			}
		}
	}
	if err := describe(code(11)); !strings.Contains(err.Error(), "andon ledger verify") {
		t.Errorf("corrupt: %v", err)
	}
}

// TestEdge compares the right edge with tlog's own storage.
func TestEdge(t *testing.T) {
	var e edge
	var all []tlog.Hash
	read := tlog.HashReaderFunc(func(idx []int64) (out []tlog.Hash, err error) {
		for _, i := range idx {
			out = append(out, all[i])
		}
		return out, nil
	})
	for n := range int64(300) {
		data := fmt.Append(nil, "entry ", n)
		want, err := tlog.StoredHashes(n, data, read)
		if err != nil {
			t.Fatal(err)
		}
		if got := e.add(LeafHash(data), nil); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("entry %d is stored as %v, want %v", n, got, want)
		}
		all = append(all, want...)
		root, err := tlog.TreeHash(n+1, read)
		if err != nil || e.root() != root || storedCount(e.size) != int64(len(all)) {
			t.Fatalf("root of %d: %v", n+1, err)
		}
		loaded, err := loadEdge(e.size, read)
		if err != nil || loaded.root() != root {
			t.Fatalf("loaded edge of %d: %v", n+1, err)
		}
	}
	long := make([]byte, 5000)
	for n := range long {
		if LeafHash(long[:n]) != tlog.RecordHash(long[:n]) {
			t.Fatalf("hash of a leaf of %d bytes", n)
		}
	}
}

// ExpectError checks that err contains a phrase, or that it is nil if the phrase is empty.
func ExpectError(t testing.TB, err error, phrase string) {
	t.Helper()
	switch {
	case phrase == "" && err != nil:
		t.Errorf("unexpected error: %v", err)
	case phrase != "" && (err == nil || !strings.Contains(err.Error(), phrase)):
		t.Errorf("the error is %v, want one with %q", err, phrase)
	}
}

// ExpectErrorIs checks that err wraps want, or that both are nil.
func ExpectErrorIs(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("the error is %v, want %v", err, want)
	}
}

// ExpectFault checks the kind and the entry of a fault.
func ExpectFault(t testing.TB, err error, kind FaultKind, entry int64) {
	t.Helper()
	f, isFault := errors.AsType[*Fault](err)
	if !isFault || f.Kind != kind || f.Entry != entry {
		t.Errorf("the error is %v, want the fault %q in entry %d", err, kind, entry)
	}
}

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type keyPair struct {
	signer   note.Signer
	verifier note.Verifier
	public   string
}

func newKeyPair(t testing.TB, name string) keyPair {
	t.Helper()
	private, public, err := NewSigner(name)
	mustSucceed(t, err)
	signer, err := note.NewSigner(private)
	mustSucceed(t, err)
	verifier, err := note.NewVerifier(public)
	mustSucceed(t, err)
	return keyPair{signer, verifier, public}
}

func TestDescribe_ExplainsAnErrorOnce(t *testing.T) {
	t.Parallel()
	for name, err := range map[string]error{
		"damage":        describe(code(codeCorrupt)),
		"a full disk":   describeWrite(code(codeFull)),
		"a failed sync": describeWrite(code(codeFsync)),
	} {
		if again := describeWrite(err); again != err {
			t.Errorf("%s is explained twice: %v", name, again)
		}
	}
}

func TestUnreadable(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		code(codeCorrupt): true, code(codeNotADB): true, code(codeError): true, code(codeBusy): false, io.EOF: false,
	} {
		if got := unreadable(err); got != want {
			t.Errorf("%v: got %t", err, got)
		}
	}
}
