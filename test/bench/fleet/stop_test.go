//go:build slow

package fleet

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/guard"
	"andon/internal/lib/netx"
	"andon/internal/lib/slicesx"
	"andon/ledger"
	"andon/order"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// withoutGossip is a bus on which gateways do not compare their checkpoints of the ledger. Each would verify
// at least ten a second, which is little for its own machine but too much for one that runs them all.
type withoutGossip struct{ *bus.Bus }

func (b withoutGossip) Publish(subject string, data []byte) error {
	if subject == order.SubjectVouched {
		return nil
	}
	return b.Bus.Publish(subject, data)
}

func await(b *testing.B, what string, holds func() bool) {
	for end := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(end) {
			b.Fatalf("timed out waiting for %s", what)
		}
	}
}

// simulated is a gateway without listeners and requests. The real agent verifies, stores and acknowledges its
// orders, sends its heartbeats and cosigns the ledger.
type simulated struct {
	inForce atomic.Pointer[follow.InForce]
}

func (g *simulated) Enforce(o *follow.Ordered) (int, error) {
	policy, err := correction.Compile(slicesx.Map(o.State.Corrections, func(c *correction.Correction) correction.Correction { return *c }))
	if err == nil {
		g.inForce.Store(&follow.InForce{Revision: o.State.Revision, Head: o.State.Head, Corrections: policy.Len(), Lists: o.Lists})
	}
	return 0, err
}

func (g *simulated) InForce() *follow.InForce       { return g.inForce.Load() }
func (g *simulated) Recheck()                       {}
func (g *simulated) NextChange(time.Time) time.Time { return time.Time{} }

func (*simulated) Endpoints() (string, []order.Endpoint) { return "", nil }

func (*simulated) Retry(map[string]uint64) {}

func (g *simulated) Describe(b *order.Beat) {
	b.Version, b.Models, b.Knows = "dev", []string{"sim-large", "sim-small"}, &order.Knows{Identity: "keys", Pseudonyms: "0123456789abcdef"}
}

func openGateway(b *testing.B, name string, conn follow.Bus, trust order.Trust) *follow.Agent {
	log := slog.New(slog.DiscardHandler)
	return must(follow.Open(follow.Config{Name: name, Boot: "boot-1", Data: b.TempDir(), Lease: settings.Default().Lease, Trust: trust, Bus: conn,
		Log: log, Guard: guard.New(log), Gateway: &simulated{}}))
}

// startFleet starts a control plane on SQLite, and simulated gateways with a data folder and a TCP connection
// to the bus each.
func startFleet(b *testing.B, size int) *client.Client {
	const token = "the token of all gateways"
	var shared embedded.Permissions
	shared.Publish, shared.Subscribe, shared.Deaf = order.SharedSubjects()
	server := must(embedded.Start(embedded.Options{Listen: "127.0.0.1:0", Token: token, Shared: &shared}))
	b.Cleanup(server.Close)
	secret, public, err := ledger.NewSigner("example.com/andon")
	log := must(ledger.OpenSQLite(filepath.Join(b.TempDir(), "ledger.db"), must(note.NewSigner(must(secret, err)))))
	b.Cleanup(func() { log.Close() })
	signer, own := must(order.GenerateSigner()), must(server.Connect("control"))
	b.Cleanup(own.Close)
	c := must(control.New(core.Config{Listen: "127.0.0.1:0", Bus: own, Log: log, Signer: signer, LedgerKey: public, Lease: settings.Default().Lease}))
	must(0, c.Start(context.Background()))
	b.Cleanup(func() { c.Stop(context.Background()) })
	agents := make([]*follow.Agent, size)
	for i := range agents {
		name := fmt.Sprint("gw-", i)
		conn := must(bus.Dial(netx.Network{}, server.URL(), name, token))
		b.Cleanup(conn.Close)
		agents[i] = openGateway(b, name, withoutGossip{conn}, order.Trust{Control: []order.PublicKey{signer.Public()}})
	}
	var running sync.WaitGroup
	b.Cleanup(running.Wait)
	began := time.Now()
	for i, agent := range agents { // spread over one lease, so that their heartbeats do not coincide
		time.Sleep(time.Until(began.Add(settings.Default().Lease * time.Duration(i) / time.Duration(size))))
		must(0, agent.Start(b.Context(), func(_ context.Context, _ string, service func()) { running.Go(service) }))
	}
	operator, _, err := c.EnsureOperator("oncall-1")
	return must(client.New("http://"+c.Addr(), must(operator, err), nil))
}

// BenchmarkStop measures from sending the command until the control plane has the last acknowledgement.
func BenchmarkStop(b *testing.B) {
	for _, size := range []int{100, 1000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c := startFleet(b, size)
			var took []time.Duration
			for b.Loop() {
				await(b, "all gateways to be up to date", func() bool {
					points := must(client.Call[api.PointList](b.Context(), c, "GET", "/points", nil)).Points
					return len(points) == size && !slices.ContainsFunc(points, func(p api.Point) bool { return p.State != "synced" })
				})
				time.Sleep(settings.Default().Lease / 2) // the gateways cosign the entries of the last stop
				took = append(took, measureStop(b, c, size))
			}
			slices.Sort(took)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(took[len(took)/2].Seconds()*1000, "median-ms")
			b.ReportMetric(took[len(took)-1].Seconds()*1000, "max-ms")
		})
	}
}

func measureStop(b *testing.B, c *client.Client, size int) (took time.Duration) {
	began := time.Now()
	stop := must(client.Call[api.Correction](b.Context(), c, "POST", "/corrections",
		jsontext.Value(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"benchmark"}`)))
	await(b, "all acknowledgements", func() bool {
		stop = must(client.Call[api.Correction](b.Context(), c, "GET", "/corrections/"+stop.ID, nil))
		return stop.Effect.Enforcing == size
	})
	for _, p := range stop.Effect.Points {
		if p.EnforcingAt.Before(began) {
			b.Fatalf("%s has not acknowledged this stop", p.Name)
		}
		took = max(took, p.EnforcingAt.Sub(began))
	}
	return took
}
