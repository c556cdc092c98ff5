package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/control/core"
	"andon/internal/lib/postgres"
	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
	"andon/ledger/ledgertest"
)

func TestReplication_OnlyTheResponseOfANonRestrictionWaits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		waits := make(chan chan error)
		w := newWorld(t, func(c *core.Config) {
			c.WaitReplicated = func(ctx context.Context) error {
				result := make(chan error)
				select {
				case waits <- result:
					return <-result
				case <-ctx.Done():
					return ctx.Err()
				}
			}
		})
		operator, err := client.NewWithDialer(w.c.Addr(), w.token, nil, bubble.Network(t).DialContext)
		must(t, err)
		defer operator.HTTP.CloseIdleConnections()
		var warnings atomic.Int32
		operator.Warn = func(string) { warnings.Add(1) }
		lift := func(outcome error) error {
			id, answered := w.create(stopLarge).ID, make(chan error, 1)
			go func() {
				answered <- operator.Do(t.Context(), "POST", "/corrections/"+id+"/lift", nil, map[string]string{"reason": "done"}, new(api.Correction))
			}()
			select {
			case result := <-waits:
				w.create(stopLarge) // The waiting lift holds no lock.
				result <- outcome
			case err := <-answered:
				t.Fatalf("the lift did not wait for the replicas: %v", err)
			}
			return <-answered
		}
		if err := lift(nil); err != nil || warnings.Load() != 0 {
			t.Errorf("a replicated lift gives %v and %d warnings", err, warnings.Load())
		}
		if p, ok := errors.AsType[*client.Problem](lift(ledger.ErrUnsure)); !ok || p.Code != "ledger_unsure" {
			t.Errorf("a lift that the database may have lost gives %v", p)
		}
		if err := lift(postgres.ErrNotReplicated); err != nil || warnings.Load() != 1 {
			t.Errorf("a timeout gives %v and %d warnings", err, warnings.Load())
		}
		if s := w.c.Storage(); !s.Writable || s.Problem == "" {
			t.Errorf("the status does not warn: %+v", s)
		}
		<-waits <- nil // The replica is back.
		testx.WaitFor(t, "the warning ends", func() bool { return w.c.Storage().Problem == "" })
	})
}

// BenchmarkStopByStore sends stops in turn to a control plane on SQLite and to one on PostgreSQL, and compares the
// median times until the response. Both sync to the disk of TMPDIR.
func BenchmarkStopByStore(b *testing.B) {
	for _, replica := range []string{"none", "down"} {
		b.Run("replica="+replica, func(b *testing.B) {
			settings := []string{"fsync = on"}
			if replica == "down" {
				settings = append(settings, "synchronous_standby_names = 'absent'")
			}
			db, err := postgres.Open(b.Context(), pgtest.Start(b, settings...).URL(b), pgtest.Key)
			must(b, err)
			b.Cleanup(db.Close)
			term, err := db.TryLead(b.Context(), "control-1", 0)
			must(b, err)
			signer, _ := ledgertest.Keys(b, "example.com/andon")
			log, err := ledger.OpenStore(term.Ledger(), signer)
			must(b, err)
			silent := slog.New(slog.DiscardHandler)
			worlds := []*world{
				newWorld(b, func(c *core.Config) { c.Logger = silent }),
				newWorld(b, func(c *core.Config) {
					c.Logger, c.Log, c.Store, c.WaitReplicated = silent, log, term.Files(), term.WaitReplicated
				}),
			}
			var took [2][]float64
			for _, w := range worlds {
				w.gate("gw-1", true)
			}
			for b.Loop() {
				for i, w := range worlds {
					time.Sleep(30 * time.Millisecond) // The background work of the other store ends first.
					began := time.Now()
					id := w.create(stopLarge).ID
					took[i] = append(took[i], time.Since(began).Seconds()*1000)
					w.ok(200, "POST", "/corrections/"+id+"/lift", `{"reason":"done"}`, nil)
				}
			}
			if warns := worlds[1].c.Storage().Problem != ""; warns != (replica == "down") {
				b.Fatalf("the status is %+v", worlds[1].c.Storage())
			}
			median := func(ms []float64) float64 { slices.Sort(ms); return ms[len(ms)/2] }
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(took[0]), "ms-sqlite")
			b.ReportMetric(median(took[1]), "ms-postgres")
			b.ReportMetric(median(took[1])/median(took[0]), "ratio")
		})
	}
}
