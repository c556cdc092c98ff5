package ledger_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/ledger"
)

// TestErasedFromDisk searches every file for the bytes of erased values, after erasures of
// random values in random order while others are added.
func TestErasedFromDisk(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	s := sample{dir: t.TempDir()}
	s.s, s.v = keys(t, "example.com/erase")
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	value := func(i int) string { return strings.Repeat(fmt.Sprintf("<person %05d>", i), 1+i%3*i%700) }
	var there, names []string
	for round := range 60 {
		var es []ledger.Entry
		for range 1 + r.IntN(12) {
			i := len(names)
			e, n := naming(i, value(i))
			es, names, there = append(es, e), append(names, n[0]), append(there, value(i)[:14])
		}
		must(l.Append(t.Context(), l.Size(), es...))(t)
		var gone []string
		for i := range there {
			if there[i] != "" && r.IntN(4) == 0 {
				gone = append(gone, names[i])
				defer func(mark string) { checkGone(t, s.dir, mark) }(there[i])
				there[i] = ""
			}
		}
		if len(gone) > 0 {
			must(l.Append(t.Context(), l.Size(), erasure(gone...)))(t)
			if err := l.Erase(t.Context(), gone...); err != nil {
				t.Fatal(err)
			}
		}
		if round%10 == 9 {
			if rep, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{}); err != nil || rep.Personal+rep.Erased != len(names) {
				t.Fatalf("%+v, %v", rep, err)
			}
		}
	}
	// The ledger is still open here.
	data := string(must(os.ReadFile(s.db()))(t)) + string(must(os.ReadFile(s.db()+"-wal"))(t))
	kept := 0
	for i := range names {
		if mark := value(i)[:14]; strings.Contains(data, mark) != (there[i] != "") {
			t.Fatalf("value %d: kept %v, on the disk %v", i, there[i] != "", strings.Contains(data, mark))
		}
		if there[i] != "" {
			kept++
		}
	}
	if kept == 0 || kept == len(names) {
		t.Errorf("%d of %d kept: nothing was tested", kept, len(names))
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

func checkGone(t *testing.T, dir, mark string) {
	t.Helper()
	for _, f := range must(filepath.Glob(filepath.Join(dir, "*")))(t) {
		if bytes.Contains(must(os.ReadFile(f))(t), []byte(mark)) {
			t.Errorf("%q is still in %s", mark, filepath.Base(f))
		}
	}
}

// TestEraseWhileRead erases while a reader of an older state keeps the values in the
// write-ahead log.
func TestEraseWhileRead(t *testing.T) {
	s := sample{dir: t.TempDir()}
	s.s, s.v = keys(t, "example.com/busy")
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	defer l.Close()
	e, names := naming(0, "Ada Lovelace")
	must(l.Append(t.Context(), 0, e, erasure(names...)))(t)
	read, release := make(chan struct{}), make(chan struct{})
	done := make(chan error)
	go func() {
		begun := false
		done <- ledger.Export(context.Background(), s.db(), writerFunc(func(b []byte) (int, error) {
			if !begun {
				begun = true
				close(read)
				<-release
			}
			return len(b), nil
		}), ledger.ExportOptions{})
	}()
	<-read
	for within := 300 * time.Millisecond; ; within *= 2 { // a slow machine needs more time
		ctx, cancel := context.WithTimeout(t.Context(), within)
		err := l.Erase(ctx, names...)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || within > 30*time.Second {
			t.Fatalf("while somebody reads: %v", err)
		}
		if strings.Contains(err.Error(), "erase the data again") {
			break
		}
	}
	if _, err := l.Personal(t.Context(), names[0]); !errors.Is(err, ledger.ErrErased) {
		t.Errorf("after half an erasure: %v", err)
	}
	must(l.Append(t.Context(), 2, entry(2)))(t) // writers did not wait
	close(release)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if err := l.Erase(t.Context(), names...); err != nil {
		t.Fatal(err)
	}
	checkGone(t, s.dir, "Ada Lovelace")
}

// personalSample returns a closed ledger with values at entries 3, 7 and 11. Entry 20 erases
// the first value of entry 7.
func personalSample(t testing.TB) (s sample, names []string) {
	s = sample{dir: t.TempDir()}
	s.s, s.v = keys(t, "example.com/personal")
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	for i := range 20 {
		e, n := entry(i), []string(nil)
		switch i {
		case 3, 11:
			e, n = naming(i, fmt.Sprint("person ", i))
		case 7:
			e, n = naming(i, "person 7a", "person 7b")
		}
		names = append(names, n...)
		must(l.Append(t.Context(), uint64(i), e))(t)
	}
	must(l.Append(t.Context(), 20, erasure(names[1])))(t)
	if err := errors.Join(l.Erase(t.Context(), names[1]), l.Close()); err != nil {
		t.Fatal(err)
	}
	return s, names
}

func TestVerifyPersonal(t *testing.T) {
	intact, names := personalSample(t)
	r, err := ledger.Verify(t.Context(), intact.db(), intact.v, ledger.VerifyOptions{})
	if err != nil || r.Personal != 3 || r.Erased != 1 || len(r.Notes) != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	at := func(i int) string { return " WHERE name = x'" + names[i] + "'" }
	for what, c := range map[string]struct {
		sql    string
		entry  int64
		detail string
	}{
		"a value altered":          {"UPDATE personal SET sealed = CAST(sealed || 'x' AS BLOB)" + at(3), 11, "does not match the hash"},
		"a value removed":          {"DELETE FROM personal" + at(0), 3, "is missing, but no personal.erased entry"},
		"a value marked as erased": {"UPDATE personal SET erased = 1, sealed = zeroblob(40)" + at(2), 7, "was removed, but no personal.erased entry"},
		"an erased value put back": {"UPDATE personal SET sealed = x'01'" + at(1), 7, "is still stored"},
		"values swapped":           {"UPDATE personal SET seq = CASE seq WHEN 3 THEN 11 ELSE 3 END WHERE seq IN (3, 11)", 3, "stored for entry 11"},
		"a value of no entry":      {"INSERT INTO personal (name, seq, erased, sealed) VALUES (zeroblob(32), 5, 0, x'00')", -1, "which no audit log entry refers to"},
		"a name that is none":      {"UPDATE personal SET name = x'00'" + at(0), -1, "is not a valid hash"},
		"all values removed":       {"DELETE FROM personal", 3, "is missing"},
	} {
		t.Run(what, func(t *testing.T) {
			s := intact.copied(t)
			s.sql(t, c.sql)
			_, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{})
			var f *ledger.Fault
			if !errors.As(err, &f) || f.Kind != ledger.FaultPersonal || f.Entry != c.entry || !strings.Contains(f.Detail, c.detail) {
				t.Errorf("found %v", err)
			}
		})
	}
	s := intact.copied(t)
	s.sql(t, "DELETE FROM personal"+at(1)) // the mark of an erased value is gone, too
	if r, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{}); err != nil || r.Erased != 1 {
		t.Errorf("%+v, %v", r, err)
	}
	// An erasure that a crash interrupted is not a fault, but is reported.
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	must(l.Append(t.Context(), 21, erasure(names[0])))(t)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if r, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{}); err != nil || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "still stored") {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestExportPersonal(t *testing.T) {
	s, names := personalSample(t)
	without := string(exported(t, s))
	if strings.Contains(without, "sealed") || strings.Contains(without, "person 3") {
		t.Error("personal values were exported without being asked for")
	}
	r, err := ledger.VerifyExport(t.Context(), strings.NewReader(without), s.v, ledger.VerifyOptions{})
	if err != nil || r.Personal != 0 || r.Erased != 1 || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "only as hashes: 3") {
		t.Errorf("%+v, %v", r, err)
	}
	var b bytes.Buffer
	if err := ledger.Export(t.Context(), s.db(), &b, ledger.ExportOptions{Personal: true}); err != nil {
		t.Fatal(err)
	}
	dump := b.String()
	r, err = ledger.VerifyExport(t.Context(), strings.NewReader(dump), s.v, ledger.VerifyOptions{})
	if err != nil || r.Personal != 3 || r.Erased != 1 || len(r.Notes) != 0 {
		t.Errorf("%+v, %v", r, err)
	}
	lines := strings.SplitAfter(dump, "\n")
	value := lines[4]
	if !strings.Contains(value, names[0]) {
		t.Fatalf("line 4 is %q", value)
	}
	for what, data := range map[string]string{
		"before all entries": value + dump,
		"after another":      strings.Join(lines[:4], "") + lines[5] + value + strings.Join(lines[6:], ""),
		"twice":              strings.Replace(dump, value, value+value, 1),
		"another form":       strings.Replace(dump, `","sealed"`, `", "sealed"`, 1),
	} {
		var f *ledger.Fault
		if _, err := ledger.VerifyExport(t.Context(), strings.NewReader(data), s.v, ledger.VerifyOptions{}); !errors.As(err, &f) || f.Kind != ledger.FaultPersonal {
			t.Errorf("%s: %v", what, err)
		}
	}
	for i := range dump {
		d := []byte(dump)
		d[i] ^= 1
		if _, err := ledger.VerifyExport(t.Context(), bytes.NewReader(d), s.v, ledger.VerifyOptions{}); err == nil {
			t.Fatalf("accepted with byte %d changed: %q", i, d[max(0, i-20):min(len(d), i+20)])
		}
	}
}

// TestOldSchema opens a ledger with the first version of the schema.
func TestOldSchema(t *testing.T) {
	s := makeSmall(t)
	s.sql(t, "DROP TABLE personal", "DROP TABLE cosigned", "CREATE TABLE x (y)", "DROP TABLE x; PRAGMA user_version = 1")
	before, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{})
	if err != nil || before.Size != 20 {
		t.Fatalf("as it was: %+v, %v", before, err)
	}
	l := must(ledger.OpenSQLite(s.db(), s.s))(t)
	e, names := naming(20, "Ada")
	must(l.Append(t.Context(), 20, e))(t)
	must(l.Personal(t.Context(), names[0]))(t)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := ledger.Verify(t.Context(), s.db(), s.v, ledger.VerifyOptions{Trusted: before.Checkpoint})
	if err != nil || r.Size != 21 || r.Personal != 1 {
		t.Errorf("%+v, %v", r, err)
	}
}
