package postgres

import (
	"bytes"
	"crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
	"andon/internal/lib/testx"
	"andon/ledger"
	"andon/ledger/ledgertest"
)

var sharedDatabase struct {
	sync.Mutex
	url string
}

// newSchema returns the URL of an empty schema, which is much cheaper to create than a database.
func newSchema(t *testing.T) string {
	sharedDatabase.Lock()
	defer sharedDatabase.Unlock()
	if sharedDatabase.url == "" {
		sharedDatabase.url = pgtest.URL(t)
	}
	name := "s" + strings.ToLower(rand.Text())
	pgtest.Exec(t, sharedDatabase.url, "CREATE SCHEMA "+name)
	return sharedDatabase.url + longConnectTimeout + "&search_path=" + name
}

// longConnectTimeout is the option of a URL that lets a connection open on a busy machine.
const longConnectTimeout = "&connect_timeout=120"

// connect opens a database whose leases and timeouts do not run out on a busy machine.
func connect(t *testing.T, url string) *DB {
	t.Helper()
	db := connectWithTimeouts(t, url)
	db.timeout = testx.Patience
	return db
}

// connectWithTimeouts is connect for the tests of a database that does not respond.
func connectWithTimeouts(t *testing.T, url string) *DB {
	t.Helper()
	db, err := Open(t.Context(), url, pgtest.Key)
	expect(t, err, nil)
	t.Cleanup(db.Close)
	db.lease = time.Hour
	return db
}

func lead(t *testing.T, db *DB) *Term {
	t.Helper()
	term, err := db.TryLead(t.Context(), "control-1", 0)
	if term == nil {
		t.Fatalf("the node did not become the leader: %v", err)
	}
	return term
}

func expect(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

// releasingStore ends its term when it is closed.
type releasingStore struct {
	ledger.Store
	term *Term
}

func (s releasingStore) Close() error { s.term.Release(); return nil }

func TestLedger_Conforms(t *testing.T) {
	t.Parallel()
	runLedgerSuite(t, connect(t, newSchema(t)))
}

func runLedgerSuite(t *testing.T, db *DB) {
	ledgertest.Run(t, func(t *testing.T) ledgertest.Place {
		for table := range strings.FieldsSeq("checkpoint entry hash body personal cosigned") {
			must(db.commit(t.Context(), readPool, writePatience, newScript().add("DELETE FROM andon_"+table)))
		}
		return ledgertest.Place{Open: func() (ledger.Store, error) {
			term, err := db.TryLead(t.Context(), "control-1", 0)
			if term == nil {
				expect(t, err, nil)
				return nil, ledger.ErrInUse
			}
			t.Cleanup(term.Release)
			return releasingStore{term.Ledger(), term}, nil
		}}
	})
}

func TestFiles_Conform(t *testing.T) {
	t.Parallel()
	storetest.Run(t, func(t *testing.T) store.Store { return lead(t, connect(t, newSchema(t))).Files() })
}

func TestFiles_DetectChangesInTheDatabase(t *testing.T) {
	t.Parallel()
	url := newSchema(t)
	db := connect(t, url)
	files := lead(t, db).Files()
	expect(t, db.Files().Write("a", nil), store.ErrReadOnly)
	for _, change := range []string{
		"DELETE FROM andon_file WHERE name = 'a'; UPDATE andon_file SET name = 'a'",
		"UPDATE andon_piece p SET sealed = (SELECT sealed FROM andon_piece WHERE file = p.file AND start <> p.start)",
		"DELETE FROM andon_piece WHERE start = 0",
		"DELETE FROM andon_piece WHERE start > 0",
		"UPDATE andon_file SET size = 6",
	} {
		for _, name := range []string{"a", "it's $1?"} {
			expect(t, files.Write(name, []byte("secret")), nil)
			must(files.Append(name, []byte("secret")))
		}
		if pgtest.Exec(t, url, change+"; SELECT count(*) FROM andon_piece WHERE position('secret' IN sealed) > 0") != "0" {
			t.Error("the database has a file in plaintext")
		}
		if data, err := files.Read("a"); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("after %q, Read = %q, %v", change, data, err)
		}
	}
}

func TestLedger_IsCopiedImportedAndVerified(t *testing.T) {
	t.Parallel()
	ctx, url, file := t.Context(), newSchema(t), filepath.Join(t.TempDir(), "ledger.db")
	from, to := connect(t, newSchema(t)), connect(t, url)
	signer, key := ledgertest.Keys(t, "example.com/andon")
	log := must(ledger.OpenStore(lead(t, from).Ledger(), signer))
	named, names := ledgertest.Naming(0, "acme", "globex")
	big := ledgertest.Entry(1)
	big.Body = ledgertest.BigBody(ledger.MaxLeaf + 1)
	must(log.Append(ctx, 0, named, big, ledgertest.Erasure(names[0])))
	expect(t, log.Erase(ctx, names[0]), nil)
	must(log.Append(ctx, 3, ledgertest.Entries(3, 517)...))
	expect(t, from.Snapshot(ctx, func(s ledger.Store, _ store.Store) error {
		ledgertest.Fill(t, log, 1) // The snapshot does not have this entry.
		return ledger.CopyStore(ctx, s, file)
	}), nil)

	target := lead(t, to).Ledger()
	pgtest.Exec(t, url, "ALTER TABLE andon_entry ADD CONSTRAINT interrupt CHECK (seq < 515)")
	interrupted := ledger.Import(ctx, file, target)
	if _, err := ledger.OpenStore(target, signer); err == nil || interrupted == nil {
		t.Fatalf("an interrupted import gives %v, and opening it gives %v", interrupted, err)
	}
	pgtest.Exec(t, url, "ALTER TABLE andon_entry DROP CONSTRAINT interrupt")
	expect(t, ledger.Import(ctx, file, target), nil)
	if r, err := to.VerifyLedger(ctx, key, ledger.VerifyOptions{}); err != nil || r.Root != must(log.Root(ctx, 520)) || r.Personal != 1 || r.Erased != 1 {
		t.Fatalf("the imported ledger verifies as %+v, %v", r, err)
	}
	var export bytes.Buffer
	copied := filepath.Join(t.TempDir(), "ledger.db")
	expect(t, ledger.CopyStore(ctx, to.Ledger(), copied), nil)
	expect(t, ledger.Export(ctx, copied, &export, ledger.ExportOptions{Personal: true}), nil)
	must(ledger.VerifyExport(ctx, &export, key, ledger.VerifyOptions{}))
	for _, c := range []struct {
		change string
		want   ledger.FaultKind
	}{
		{"UPDATE andon_personal SET sealed = sealed || 'x'::bytea", ledger.FaultPersonal},
		{"INSERT INTO andon_entry VALUES (1e15, 'x')", ledger.FaultUnsigned},
		{"DELETE FROM andon_hash WHERE idx = 9", ledger.FaultHash},
	} {
		pgtest.Exec(t, url, c.change)
		if r, err := to.VerifyLedger(ctx, key, ledger.VerifyOptions{}); r.Fault == nil || r.Fault.Kind != c.want {
			t.Errorf("after %q, the verification gives %v", c.change, err)
		}
	}
}
