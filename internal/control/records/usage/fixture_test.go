package usage

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/platform/audit"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/postgres"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/store"
	"andon/internal/lib/testx"
	"andon/internal/lib/usagetable"
	"andon/ledger"
	"andon/order"
	"andon/signaltype"
)

const day = 24 * time.Hour

// midnight is when each test begins.
var midnight = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// fixture is the service with a real signal log and table, and a clock that the test moves.
type fixture struct {
	*Service
	t       *testing.T
	config  core.Config
	now     time.Time
	batches map[string]uint64 // by gateway
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openSQLite returns the table in a file.
func openSQLite(t testing.TB, file string) *usagetable.Table {
	table := usagetable.OpenFile(file)
	t.Cleanup(func() { check(t, table.Close()) })
	return table
}

// openPostgres returns the table in a database. Its writes outlast the lease, because no other node takes over.
func openPostgres(t testing.TB, url string) *usagetable.Table {
	db, err := postgres.Open(t.Context(), url+"&connect_timeout=120", pgtest.Key)
	check(t, err)
	t.Cleanup(db.Close)
	var term *postgres.Term
	testx.WaitFor(t, "a term", func() bool {
		term, _ = db.TryLead(t.Context(), "node", 0)
		return term != nil
	})
	return term.Usage()
}

// runOnBothDatabases runs a test on SQLite and on PostgreSQL.
func runOnBothDatabases(t *testing.T, test func(*fixture)) {
	t.Run("SQLite", func(t *testing.T) { test(newFixture(t)) })
	t.Run("PostgreSQL", func(t *testing.T) {
		f := newFixture(t)
		f.config.Usage = openPostgres(t, pgtest.URL(t))
		f.restart()
		test(f)
	})
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, now: midnight, batches: map[string]uint64{}}
	f.config = core.Config{
		Log:   struct{ ledger.Log }{},
		State: state.New(),
		Store: new(store.Memory),
		Usage: openSQLite(t, filepath.Join(t.TempDir(), "usage.db")),
		Now:   func() time.Time { return f.now },
	}
	f.pass(0)
	f.restart()
	return f
}

// restart keeps only what is stored.
func (f *fixture) restart() {
	k, err := core.New(f.config)
	check(f.t, err)
	gateways := registry.New(k)
	f.Service = New(k, fleet.New(k, audit.New(k), gateways), gateways, signallog.New(k, gateways))
	f.NoteStart()
}

// pass moves the clock, and lets the ledger confirm the new time.
func (f *fixture) pass(d time.Duration) {
	f.now = f.now.Add(d)
	f.config.State.Last = f.now
}

// newTotal returns a signal about served requests, as a gateway of 0.5 sends it.
func newTotal(model, org string, requests int64) order.GatewaySignal {
	return order.GatewaySignal{Type: signaltype.TrafficCalls, Model: model, Org: org, Count: requests, Data: map[string]string{"outcome": "served"}}
}

// deliver sends a gateway's next batch twice, as after a lost confirmation.
func (f *fixture) deliver(gateway string, b order.SignalBatch) {
	if len(b.Signals)+len(b.Gaps) > 0 {
		f.batches[gateway]++
	}
	b.Gateway = gateway
	b.Boot = "boot"
	b.Number = f.batches[gateway]
	b.Complete = new(int64)
	check(f.t, f.signals.Receive(&b))
	check(f.t, f.signals.Receive(&b))
}

// report delivers signals of gw-1.
func (f *fixture) report(signals ...order.GatewaySignal) {
	f.deliver("gw-1", order.SignalBatch{Signals: signals})
}

// expect compares the answer to a query, written as "org served/requests" for each total and "gateway kind" for each gap.
func (f *fixture) expect(q Query, want string) Result {
	f.t.Helper()
	result, err := f.Sum(f.t.Context(), q)
	check(f.t, err)
	var parts []string
	for _, total := range result.Totals {
		parts = append(parts, fmt.Sprintf("%s %d/%d", total.Org, total.Served, total.Requests))
	}
	for _, g := range result.Gaps {
		parts = append(parts, fmt.Sprint(g.Gateway, " ", g.Kind))
	}
	if got := strings.Join(parts, ", "); got != want {
		f.t.Errorf("The answer is %.300q, want %.300q. Its gaps are %+v.", got, want, result.Gaps)
	}
	return result
}
