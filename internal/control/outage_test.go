package control

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/tlog"

	"andon/internal/control/core"
	"andon/internal/lib/postgres"
	"andon/internal/lib/witness"
	"andon/ledger"
	"andon/order"
)

// remoteLog is a ledger whose database can be down.
type remoteLog struct {
	ledger.Log
	down atomic.Bool
}

func (l *remoteLog) Root(ctx context.Context, size uint64) (tlog.Hash, error) {
	if l.down.Load() {
		return tlog.Hash{}, postgres.ErrUnavailable
	}
	return l.Log.Root(ctx, size)
}

func (l *remoteLog) Append(ctx context.Context, at uint64, entries ...ledger.Entry) (uint64, error) {
	if l.down.Load() {
		return 0, postgres.ErrUnavailable
	}
	return l.Log.Append(ctx, at, entries...)
}

func TestOutage_ACosignatureIsComparedAfterward(t *testing.T) {
	t.Parallel()
	log := &remoteLog{}
	w := newWorld(t, func(c *core.Config) { log.Log, c.Log = c.Log, log })
	cosignOtherHistory := func(gateway string) order.Witness {
		cosigner, err := witness.NewCosigner(witness.GatewayName(gateway))
		must(t, err)
		text := witness.Checkpoint{Origin: "example.com/andon", Size: 1}.Text()
		return order.Witness{Key: cosigner.Verifier(), Note: text + "\n" + cosigner.Cosign(text, time.Now())}
	}
	report := func(gateway string, said order.Witness, down bool, wantAlarms int) {
		t.Helper()
		log.down.Store(down)
		w.c.audit.NoteWitness(gateway, said)
		log.down.Store(false)
		if got := jsonText(w.witnesses()); strings.Count(got, "another history") != wantAlarms {
			t.Fatalf("want %d alarms: %s", wantAlarms, got)
		}
	}
	said := cosignOtherHistory("gw-1")
	report("gw-1", said, true, 0)
	report("gw-1", said, false, 1)
	report("gw-2", cosignOtherHistory("gw-2"), true, 2) // The same size needs no second query.
}

func TestOutage_AFormerLeaderLetsTheClientRepeatACommand(t *testing.T) {
	t.Parallel()
	log := &remoteLog{}
	var deposed atomic.Bool
	w := newWorld(t, func(c *core.Config) {
		log.Log, c.Log = c.Log, log
		c.Leading = func() bool { return !deposed.Load() }
		c.WaitReplicated = func(context.Context) error { return nil }
	})
	lift := "/corrections/" + w.create(stopLarge).ID + "/lift"
	log.down.Store(true)
	w.bad(503, "ledger_unavailable", "POST", lift, `{"reason":"done"}`)
	deposed.Store(true)
	w.bad(503, "no_leader", "POST", lift, `{"reason":"done"}`)
	log.down.Store(false)
	deposed.Store(false)
	w.c.EndLifetime()
	w.bad(503, "no_leader", "POST", lift, `{"reason":"done"}`)
}
