package postgres

import (
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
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
	return sharedDatabase.url + "&search_path=" + name
}

// connect opens a database whose leases do not run out on a busy machine.
func connect(t *testing.T, url string) *DB {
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
	db := connect(t, newSchema(t))
	ledgertest.Run(t, func(t *testing.T) ledgertest.Place {
		for _, table := range strings.Fields("checkpoint entry hash body personal cosigned") {
			must(db.pools[readPool].Exec(t.Context(), "DELETE FROM andon_"+table))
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
