//go:build slow

package postgres

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"strings"
	"testing"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
	"andon/ledger"
	"andon/ledger/ledgertest"
)

func TestServer_RestartKeepsTheTerm(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "default_transaction_isolation = serializable")
	term := lead(t, connectWithTimeouts(t, server.URL(t)))
	log := openLog(t, term)
	large := make([]byte, pageSize+pieceSize+1)
	rand.Read(large)
	expect(t, term.Files().Write("list", large), nil)
	server.Crash(t)
	appended := make(chan error)
	go func() { appended <- appendEntry(log) }()
	server.Start(t)
	expect(t, <-appended, nil)
	server.Restart(t)
	if !bytes.Equal(must(term.Files().Read("list")), large) || !term.Valid() {
		t.Errorf("the file has changed, or the term has ended: %v", context.Cause(term.Context()))
	}
}

func TestServer_ReplicaFailsAndIsPromotedWithoutTheLastWrites(t *testing.T) {
	t.Parallel()
	ctx, primary := t.Context(), pgtest.Start(t, "synchronous_standby_names = '*'")
	url := primary.URL(t)
	replica := primary.StartReplica(t)
	db := connectWithTimeouts(t, strings.Replace(url, primary.Addr(), replica.Addr()+","+primary.Addr(), 1))
	term := lead(t, db)
	signer, _ := ledgertest.Keys(t, "example.com/andon")
	log, reader := must(ledger.OpenStore(term.Ledger(), signer)), must(ledger.OpenReader(ctx, db.Ledger()))
	expect(t, appendEntry(log), nil)
	waitUntil(t, func() bool { return term.WaitReplicated(ctx) == nil })

	replica.Stop(t)
	expect(t, appendEntry(log), nil)
	expect(t, reader.Refresh(ctx), nil)
	expect(t, term.WaitReplicated(ctx), ErrNotReplicated)
	const waiting = " FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
	waitUntil(t, func() bool { return pgtest.Exec(t, url, "SELECT count(*)"+waiting) == "0" })
	canceled := make(chan error, 1)
	go func() { canceled <- term.WaitReplicated(ctx) }()
	waitUntil(t, func() bool {
		return pgtest.Exec(t, url, "SELECT pg_cancel_backend(pid)"+waiting) == "t" || len(canceled) > 0
	})
	expect(t, <-canceled, ErrNotReplicated)

	primary.Crash(t)
	replica.Start(t)
	replica.Promote(t)
	expectEnd(t, term, ErrBehind)
	expect(t, term.WaitReplicated(ctx), ledger.ErrUnsure)
	expect(t, reader.Refresh(ctx), ledger.ErrRolledBack)
	term.Release()
	next := must(ledger.OpenStore(takeOver(t, db, 0).Ledger(), signer))
	must(next.Append(ctx, 1, ledgertest.Entries(7, 2)...))
	expect(t, reader.Refresh(ctx), ledger.ErrRolledBack) // The ledger is now longer, but has another history.
	expect(t, must(ledger.OpenReader(ctx, db.Ledger())).Extends(ctx, must(log.Checkpoint(ctx))), ledger.ErrRolledBack)
}

func TestServer_ASilentHostIsSkipped(t *testing.T) {
	t.Parallel()
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	url := strings.Replace(newSchema(t), longConnectTimeout, "", 1)
	db := connectWithTimeouts(t, strings.Replace(url, "@", "@"+silent.Addr().String()+",", 1))
	expect(t, appendEntry(openLog(t, lead(t, db))), nil)
}

func TestServer_WorksBehindPgBouncer(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "synchronous_standby_names = 'absent'")
	db := connectWithTimeouts(t, strings.Replace(server.URL(t), server.Addr(), server.StartPgBouncer(t), 1))
	term := lead(t, db)
	storetest.Run(t, func(*testing.T) store.Store { return term.Files() })
	expect(t, term.WaitReplicated(t.Context()), ErrNotReplicated)
	go term.Release()
	takeOver(t, db, 0).Release()
	runLedgerSuite(t, db)
}
