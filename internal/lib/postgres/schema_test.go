package postgres

import (
	"crypto/rand"
	"database/sql"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/store"
	"andon/ledger"
)

func TestOpen_NodesCreateAndMigrateTheSchemaAtOnce(t *testing.T) {
	t.Parallel()
	url := newSchema(t)
	var nodes [3]*DB
	var errs [3]error
	runAll := func(step func(i int)) {
		var running sync.WaitGroup
		for i := range nodes {
			running.Go(func() { step(i) })
		}
		running.Wait()
		expect(t, errors.Join(errs[:]...), nil)
	}
	runAll(func(i int) { nodes[i], errs[i] = Open(t.Context(), url, pgtest.Key) })
	for _, db := range nodes {
		defer db.Close()
		if db.ID() == "" || db.ID() != nodes[0].ID() {
			t.Errorf("the nodes have the installations %q and %q", db.ID(), nodes[0].ID())
		}
	}
	next := append(slices.Clone(migrations), "UPDATE andon_lease SET term = term + 1; SELECT pg_sleep(0.1)")
	runAll(func(i int) { errs[i] = nodes[i].prepareSchema(t.Context(), true, next) })
	if n := pgtest.Exec(t, url, "SELECT term FROM andon_lease"); n != "1" {
		t.Errorf("the migration ran %s times", n)
	}
	_, err := nodes[0].TryLead(t.Context(), "older", 0)
	expect(t, err, ledger.ErrNewerFormat)
}

func TestTryLead_RecordsTheFormatAndRefusesOtherData(t *testing.T) {
	t.Parallel()
	url := newSchema(t)
	db := connect(t, url)
	pgtest.Exec(t, url, "UPDATE andon_installation SET format = 1")
	lead(t, db).Release()
	pgtest.Exec(t, url, "UPDATE andon_installation SET format = format + 1")
	_, err := db.TryLead(t.Context(), "standby", 0)
	expect(t, err, ledger.ErrNewerFormat)
	_, err = Open(t.Context(), url, pgtest.Key)
	expect(t, err, ledger.ErrNewerFormat)
	pgtest.Exec(t, url, "UPDATE andon_installation SET format = 1, id = 'other'")
	_, err = db.TryLead(t.Context(), "standby", 0)
	expect(t, err, ErrOtherInstallation)
}

// A backup that this release takes before an upgrade must still open in the previous release.
func TestSnapshot_ACopyKeepsTheFormat(t *testing.T) {
	t.Parallel()
	url := newSchema(t)
	db := connect(t, url)
	pgtest.Exec(t, url, "UPDATE andon_installation SET format = 17")
	file := filepath.Join(t.TempDir(), "ledger.db")
	expect(t, db.Snapshot(t.Context(), func(entries ledger.Store, _ store.Store) error {
		return ledger.CopyStore(t.Context(), entries, file)
	}), nil)

	copied := must(sql.Open("sqlite", file))
	defer copied.Close()
	var format int
	expect(t, copied.QueryRow("SELECT max(number) FROM format").Scan(&format), nil)
	if format != 17 {
		t.Errorf("The copy has format %d, want 17.", format)
	}
}

func TestOpen_RefusesBadInputAndChangesNothing(t *testing.T) {
	t.Parallel()
	empty, ours, foreign := newSchema(t), newSchema(t), newSchema(t)
	connect(t, ours)
	owner := must(url.Parse(empty)).User
	password, _ := owner.Password()
	guest := "guest_" + strings.ToLower(rand.Text())
	pgtest.Exec(t, foreign, "CREATE TABLE invoices (); CREATE ROLE "+guest+" LOGIN PASSWORD '"+password+"'")
	asGuest := func(url string) string {
		_, schema, _ := strings.Cut(url, "search_path=")
		pgtest.Exec(t, url, "GRANT USAGE ON SCHEMA "+schema+" TO "+guest+"; GRANT SELECT ON ALL TABLES IN SCHEMA "+schema+" TO "+guest)
		return strings.Replace(url, "andon:", guest+":", 1)
	}
	down := pgtest.NewProxy(t, empty)
	down.Cut()
	for _, c := range []struct{ url, key, want string }{
		{ours, pgtest.Key + "x", ErrWrongKey.Error()},
		{empty, "short", "32 characters"},
		{down.URL, pgtest.Key, ErrUnavailable.Error()},
		{empty + "&default_transaction_read_only=on", pgtest.Key, errReadOnly.Error()},
		{asGuest(empty), pgtest.Key, errPrivileges.Error()},
		{asGuest(ours), pgtest.Key, errPrivileges.Error()},
		{foreign, pgtest.Key, "invoices"},
		{strings.Replace(empty, "/test_", "/missing_", 1), pgtest.Key, "does not exist"},
		{strings.Replace(empty, password, password+"x", 1), pgtest.Key, "refused the login"},
		{strings.Replace(empty, password, "1/"+password, 1), pgtest.Key, "URL is not valid"},
		{empty + "&connect_timeout=soon", pgtest.Key, "URL is not valid"},
		{empty + "&gssencmode=require", pgtest.Key, "set gssencmode=disable"},
		{empty + "&sslcrl=revoked.pem", pgtest.Key, "sslcrl is not supported"},
		{empty + "&keepalives_idle=soon", pgtest.Key, "keepalives_idle must be a whole number"},
		{empty + "&ssl_min_protocol_version=new", pgtest.Key, "must be TLSv1.2"},
		{empty + "&pgbouncer=true", pgtest.Key, "check the options in control.store"},
	} {
		_, err := Open(t.Context(), c.url, c.key)
		if t.Log(err); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), password) {
			t.Errorf("got %v, want %q and no password", err, c.want)
		}
	}
	_, err := OpenReader(t.Context(), empty, pgtest.Key)
	expect(t, err, ErrEmpty)
	if table := pgtest.Exec(t, foreign, "SELECT to_regclass('andon_migration')"); table != "" {
		t.Error("another program's schema was changed")
	}
	must(OpenReader(t.Context(), asGuest(ours), pgtest.Key)).Close()
}
