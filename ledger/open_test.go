package ledger_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/ledger"
	"andon/ledger/ledgertest"
)

// refuses checks that OpenSQLite fails with an error that contains want.
func (s sample) refuses(t *testing.T, kind error, want string) {
	t.Helper()
	l, err := ledger.OpenSQLite(s.db(), s.s)
	if err == nil {
		l.Close()
		t.Fatal("it opened")
	}
	if kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), want) {
		t.Errorf("refused with %v", err)
	}
}

func TestOpenRefuses(t *testing.T) {
	small := makeSmall(t)
	for name, c := range map[string]struct {
		tamper func(t *testing.T, s *sample)
		kind   error
		want   string
	}{
		"another key":            {func(t *testing.T, s *sample) { s.s, _ = keys(t, "example.com/small") }, nil, "the log was signed by example.com/small+"},
		"another name":           {func(t *testing.T, s *sample) { s.s, _ = keys(t, "example.com/large") }, nil, "but the configured key is example.com/large+"},
		"another program's file": {func(t *testing.T, s *sample) { s.sql(t, "DROP TABLE hash"); s.pragma(t, "application_id = 7") }, nil, "is not an Andon audit log"},
		"a newer schema":         {func(t *testing.T, s *sample) { s.pragma(t, "user_version = 9") }, nil, "schema version 9, but this release supports up to"},
		"no checkpoint":          {func(t *testing.T, s *sample) { s.sql(t, "DELETE FROM checkpoint") }, nil, "entries but no signed checkpoint"},
		"an altered checkpoint": {func(t *testing.T, s *sample) {
			s.sql(t, "UPDATE checkpoint SET note = CAST(replace(CAST(note AS TEXT), '20', '21') AS BLOB), size = 21")
		}, nil, "signature does not verify"},
		"a checkpoint row altered":    {func(t *testing.T, s *sample) { s.sql(t, "UPDATE checkpoint SET size = 19") }, nil, "damaged"},
		"a truncated tail":            {func(t *testing.T, s *sample) { s.sql(t, "DELETE FROM entry WHERE seq = 19") }, nil, "has 19 entries, but its signature covers 20"},
		"an entry too many":           {func(t *testing.T, s *sample) { s.sql(t, "INSERT INTO entry VALUES (20, x'00')") }, nil, "has 21 entries"},
		"an altered hash at the edge": {func(t *testing.T, s *sample) { s.sql(t, "UPDATE hash SET hash = zeroblob(32) WHERE idx = 30") }, nil, "do not match its signed root"},
		"a damaged file":              {func(t *testing.T, s *sample) { s.smash(t, 0, 200) }, nil, "damaged"},
		"a checkpoint file of another log": {func(t *testing.T, s *sample) {
			s.file(t, must(os.ReadFile(filepath.Join(makeSmall(t).dir, "checkpoint")))(t))
		}, nil, "belongs to another audit log"},
	} {
		t.Run(name, func(t *testing.T) {
			s := small.copied(t)
			c.tamper(t, &s)
			s.refuses(t, c.kind, c.want)
			s.refuses(t, c.kind, c.want) // and has released the lock
		})
	}
}

func (s sample) pragma(t *testing.T, p string) {
	t.Helper()
	s.sql(t, "CREATE TABLE IF NOT EXISTS entry (x); PRAGMA "+p)
}

// TestOpenRolledBack checks that an older copy is refused, since appending to it would fork the
// history.
func TestOpenRolledBack(t *testing.T) {
	now := makeSmall(t)
	old := now.copied(t)
	l := must(ledger.OpenSQLite(now.db(), now.s))(t)
	fill(t, l, 5)
	newer := must(l.Checkpoint(t.Context()))(t)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	older := must(os.ReadFile(filepath.Join(old.dir, "checkpoint")))(t)

	old.file(t, newer)
	old.refuses(t, ledger.ErrRolledBack, "had 25 entries, but the database has 20")
	// An operator can restore it on purpose.
	if err := os.Remove(filepath.Join(old.dir, "checkpoint")); err != nil {
		t.Fatal(err)
	}
	l = must(ledger.OpenSQLite(old.db(), old.s))(t)
	must(l.Append(t.Context(), 20, forged(20), forged(21), forged(22), forged(23), forged(24)))(t)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	old.file(t, newer)
	old.refuses(t, ledger.ErrRolledBack, "a different version of the first 25 entries")

	// A checkpoint file that is older, empty, torn or missing does not prevent opening.
	for _, data := range [][]byte{older, nil, newer[:30], []byte("junk\n"), bytes.Replace(newer, []byte("\n25\n"), []byte("\n99\n"), 1)} {
		now.file(t, data)
		l := must(ledger.OpenSQLite(now.db(), now.s))(t)
		if got := must(os.ReadFile(filepath.Join(now.dir, "checkpoint")))(t); !bytes.Equal(got, newer) {
			t.Errorf("after %q, the file is %q", data, got)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCheckpointFile(t *testing.T) {
	s := makeSmall(t)
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	file := func() []byte { return must(os.ReadFile(filepath.Join(s.dir, "checkpoint")))(t) }
	for range 5 {
		fill(t, l, 1)
		want := must(l.Checkpoint(t.Context()))(t)
		for limit := time.Now().Add(30 * time.Second); !bytes.Equal(file(), want); time.Sleep(time.Millisecond) {
			if time.Now().After(limit) {
				t.Fatalf("the file holds\n%swant\n%s", file(), want)
			}
		}
	}
	// Close waits for the last one.
	for range 20 {
		fill(t, l, 1)
	}
	want := must(l.Checkpoint(t.Context()))(t)
	if err := l.Close(); err != nil || !bytes.Equal(file(), want) {
		t.Fatalf("%v; the file holds\n%swant\n%s", err, file(), want)
	}
	l = must(ledger.OpenSQLite(s.db(), s.s))(t)
	defer l.Close()
	// An append does not fail if the file cannot be written.
	if err := os.Remove(filepath.Join(s.dir, "checkpoint")); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(s.dir, "checkpoint"), 0o700); err != nil {
		t.Fatal(err)
	}
	fill(t, l, 1)
	r, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{})
	if err != nil || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "no checkpoint file") {
		t.Errorf("%v, notes %q", err, r.Notes)
	}
}

// TestOneLockPerFile checks that another path of the same file has the same lock.
func TestOneLockPerFile(t *testing.T) {
	s := makeSmall(t)
	link := filepath.Join(t.TempDir(), "link.db")
	if err := os.Symlink(s.db(), link); err != nil {
		t.Fatal(err)
	}
	t.Chdir(s.dir)
	l := must(ledger.OpenSQLite("ledger.db", s.s))(t)
	defer l.Close()
	for _, path := range []string{link, s.db(), "./ledger.db"} {
		if _, err := ledger.OpenSQLite(path, s.s); !errors.Is(err, ledger.ErrInUse) || !strings.Contains(err.Error(), fmt.Sprint(os.Getpid())) {
			t.Errorf("%s: %v", path, err)
		}
	}
	for _, name := range []string{"ledger.db", "ledger.db-wal", "ledger.db.lock"} {
		if fi := must(os.Stat(name))(t); fi.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %#o", name, fi.Mode().Perm())
		}
	}
	if r, err := ledger.Verify(t.Context(), link, s.v, ledger.VerifyOptions{}); err != nil || len(r.Notes) != 0 {
		t.Errorf("through a link: %v, %q", err, r.Notes)
	}
}

func TestOpenNowhere(t *testing.T) {
	s := sample{dir: filepath.Join(t.TempDir(), "absent")}
	s.s, s.v = keys(t, "example.com/none")
	s.refuses(t, os.ErrNotExist, "absent")
}

// TestAppendBehindItsBack checks an append after another program wrote to the file without the
// lock.
func TestAppendBehindItsBack(t *testing.T) {
	s := makeSmall(t)
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	defer l.Close()
	s.sql(t, "UPDATE checkpoint SET size = 21")
	if _, err := l.Append(t.Context(), 20, entry(20)); !errors.Is(err, ledger.ErrConflict) || !strings.Contains(err.Error(), "another writer") {
		t.Errorf("%v", err)
	}
	s.sql(t, "UPDATE checkpoint SET size = 20", "DELETE FROM entry WHERE seq = 7")
	err := l.Read(t.Context(), 0, 20, func(ledger.Entry) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "entry 7 is missing") {
		t.Errorf("read over a gap: %v", err)
	}
}

// TestOpenEarlierRelease checks that a file of release 4d5ee7b can be opened and continued.
func TestOpenEarlierRelease(t *testing.T) {
	const signed = `example.com/golden
11
qGCAq9u8c5GRaiE7Y8h667UwGD9yI2mYPaMtAAZMB7o=

— example.com/golden 7EWbBEbdRGsBeVFCNkllDAd1ogdZU+IRa6b+HhBQbsMSL12tZCkucFID1QuRWtyVIkh/uYeTVCpsUI41utxjleEXUg0=
`
	const ada, bea = "49200490320d34953bfa2e4fd37abcde55da1b634c81d8b693c068fbe18db370", "532736608846efd68c69797761d71c9ddc937c2aae4eb0a639bbdf83a933be87"
	s := sample{dir: t.TempDir(), s: must(note.NewSigner(ledgertest.GoldenKey))(t), v: must(note.NewVerifier(goldenVerifier))(t)}
	packed := must(gzip.NewReader(bytes.NewReader(must(os.ReadFile("testdata/4d5ee7b.db.gz"))(t))))(t)
	if err := os.WriteFile(s.db(), must(io.ReadAll(packed))(t), 0o600); err != nil {
		t.Fatal(err)
	}
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	if got := must(l.Checkpoint(t.Context()))(t); string(got) != signed {
		t.Errorf("its checkpoint is now\n%s", got)
	}
	for i, e := range readAll(t, l) {
		want := fmt.Sprintf(`{"n":%d}`, i)
		switch i {
		case 3:
			want = fmt.Sprintf(`{"n":3,"who":%q}`, ada)
		case 5:
			want = fmt.Sprintf(`{"n":5,"who":%q}`, bea)
		case 7:
			want = string(bigBody(70_002))
		case 9:
			want = fmt.Sprintf(`{"commitments":[%q],"reason":"asked for"}`, bea)
		}
		if string(e.Body) != want || !e.At.Equal(entry(i).At) {
			t.Errorf("entry %d is %.100s of %s", i, e.Body, e.At)
		}
	}
	if got := must(l.Personal(t.Context(), ada))(t); string(got) != "Ada" {
		t.Errorf("the personal value is %q", got)
	}
	if _, err := l.Personal(t.Context(), bea); !errors.Is(err, ledger.ErrErased) {
		t.Errorf("the erased value: %v", err)
	}
	if got := must(l.Cosignatures(t.Context()))(t); len(got) != 1 || string(got[0]) != signed+"— example.com/w1 AAAAAAAA\n" {
		t.Errorf("cosigned: %q", got)
	}
	must(l.Append(t.Context(), 11, entry(11)))(t)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if r, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{Trusted: []byte(signed)}); err != nil || r.Size != 12 || r.Personal != 1 || r.Erased != 1 {
		t.Errorf("%+v, %v", r, err)
	}
}
