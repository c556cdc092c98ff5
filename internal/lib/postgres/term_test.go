package postgres

import (
	"context"
	"net"
	"testing"
	"time"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/testx"
	"andon/ledger"
	"andon/ledger/ledgertest"
)

func openLog(t *testing.T, term *Term) ledger.Log {
	signer, _ := ledgertest.Keys(t, "example.com/andon")
	return must(ledger.OpenStore(term.Ledger(), signer))
}

func appendEntry(log ledger.Log) error {
	_, err := log.Append(context.Background(), log.Size(), ledgertest.Entry(int(log.Size())))
	return err
}

func waitUntil(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Error("the condition was not met within a minute")
			return
		}
	}
}

func expectEnd(t *testing.T, term *Term, cause error) {
	t.Helper()
	waitUntil(t, func() bool { return term.Context().Err() != nil })
	expect(t, context.Cause(term.Context()), cause)
}

// takeOver waits for the lease as a standby does.
func takeOver(t *testing.T, db *DB, minimum uint64) *Term {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for changes := db.Changes(ctx); ; {
		select {
		case <-ctx.Done():
			t.Fatal("the standby did not take over")
		case <-changes:
			if term, _ := db.TryLead(ctx, "control-2", minimum); term != nil {
				return term
			}
		}
	}
}

func TestTerm_EndsBeforeAStandbyTakesOver(t *testing.T) {
	t.Parallel()
	testx.SkipUnderStress(t, "its lease of one second runs out by PostgreSQL's clock")
	url := newSchema(t)
	proxy := pgtest.NewProxy(t, url)
	leader, standby := connectWithTimeouts(t, proxy.URL), connect(t, url)
	leader.lease = time.Second
	old := lead(t, leader)
	proxy.Cut()
	if term := takeOver(t, standby, 7); old.Valid() || !term.Valid() || term.Number != 7 {
		t.Errorf("the old term is valid: %v; term %d is valid: %v", old.Valid(), term.Number, term.Valid())
	}
	expectEnd(t, old, ErrTermEnded)
	proxy.Restore()
	old.Release() // This must not release the successor's lease.
	node := Node{"control-2", "https://control-2.example.com", "control-2.example.com:4222", "1", 3, "owner", "gw-2"}
	expect(t, standby.Register(t.Context(), node), nil)
	expect(t, leader.Register(t.Context(), Node{Name: "control-1"}), nil)
	expect(t, leader.Unregister(t.Context(), Node{Name: "control-1"}), nil)
	pgtest.Exec(t, url, "UPDATE andon_node SET seen = now() - interval '1 hour' WHERE name = 'control-2'")
	expect(t, leader.Register(t.Context(), Node{Name: node.Name, Owner: "copy"}), ErrNameTaken) // The lease alone keeps the name.
	if c := must(leader.Cluster(t.Context())); c.Term != 7 || c.Leader != node.Name || len(c.Nodes) != 1 || c.Nodes[0] != node {
		t.Errorf("the cluster is %+v", c)
	}
}

func TestTerm_AFrozenLeaderHoldsNoLockAndIsFenced(t *testing.T) {
	t.Parallel()
	url := newSchema(t)
	proxy := pgtest.NewProxy(t, url)
	standby, old := connect(t, url), lead(t, connect(t, proxy.URL))
	log := openLog(t, old)
	frozen, thaw, failed := make(chan bool), make(chan bool), make(chan error)
	proxy.Intercept("andon_append", func(request []byte, server net.Conn) {
		server.Write(request[:len(request)-1])
		close(frozen)
		<-thaw
	})
	go func() { failed <- appendEntry(log) }()
	<-frozen
	// The successor gets the same term number, as after a restore.
	pgtest.Exec(t, url, "UPDATE andon_lease SET until = 'epoch', holder = '', term = 0")
	term := lead(t, standby)
	size := must(standby.Cluster(t.Context())).Size
	close(thaw)
	if err := <-failed; size == 0 && err == nil || must(standby.Cluster(t.Context())).Size != size || term.Number != old.Number {
		t.Errorf("term %d has written after term %d began: %v", old.Number, term.Number, err)
	}
	expectEnd(t, old, errDeposed)
	pgtest.Exec(t, url, "UPDATE andon_lease SET until = 'epoch', holder = ''")
	lead(t, standby)
	if term.Files().Write("a", nil) == nil || len(must(standby.Files().List(""))) > 0 {
		t.Error("a deposed leader has written a file")
	}
}

func TestTerm_LooksUpAWriteOfUnknownOutcome(t *testing.T) {
	t.Parallel()
	url := newSchema(t)
	proxy := pgtest.NewProxy(t, url)
	observer, leader := connect(t, url), connect(t, proxy.URL)
	term := lead(t, leader)
	log := openLog(t, term)
	for _, delivered := range []bool{true, false} {
		loseAnswer := func(request []byte, server net.Conn) {
			const sum = "SELECT sum(writes) FROM andon_lane"
			if before := pgtest.Exec(t, url, sum); delivered {
				server.Write(request)
				waitUntil(t, func() bool { return pgtest.Exec(t, url, sum) != before })
			}
		}
		proxy.Intercept("andon_fence", loseAnswer)
		expect(t, appendEntry(log), nil)
		proxy.Intercept("andon_fence", loseAnswer)
		must(term.Files().Append("log", []byte("x")))
	}
	if size, data := must(observer.Cluster(t.Context())).Size, must(observer.Files().Read("log")); size != 2 || string(data) != "xx" || !term.Valid() {
		t.Fatalf("the database has %d entries and the file %q; the term is valid: %v", size, data, term.Valid())
	}
	// The second attempt is refused, which does not show what became of the first one.
	pgtest.Exec(t, url, "ALTER TABLE andon_entry ADD CHECK (seq < 2)")
	proxy.Intercept("andon_fence", func([]byte, net.Conn) {})
	expect(t, appendEntry(log), ledger.ErrUnsure)
	expectEnd(t, term, ErrTermEnded)
}

func TestTerm_ASlowFileWriteDelaysNoAppendAndNoRenewal(t *testing.T) {
	t.Parallel()
	db := connect(t, newSchema(t))
	term := lead(t, db)
	log := openLog(t, term)
	blocker := must(db.pools[readPool].Begin(t.Context()))
	must(blocker.Exec(t.Context(), "LOCK andon_piece"))
	written := make(chan error)
	go func() { written <- term.Files().Write("list", []byte("x")) }()
	waitUntil(t, func() bool {
		return must(blocker.Exec(t.Context(), "SELECT FROM pg_locks WHERE relation = 'andon_piece'::regclass AND NOT granted")).RowsAffected() > 0
	})
	deadline := term.deadline.Load()
	expect(t, appendEntry(log), nil)
	waitUntil(t, func() bool { return term.deadline.Load() != deadline })
	expect(t, blocker.Rollback(t.Context()), nil)
	expect(t, <-written, nil)
}
