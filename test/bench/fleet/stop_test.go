//go:build slow

package fleet

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/api/client"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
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

// startFleet starts a control plane on SQLite, and complete gateways with a data folder and a TCP connection
// to the bus each.
func startFleet(b *testing.B, size int) *client.Client {
	const token = "the token of all gateways"
	var shared bus.Permissions
	shared.Publish, shared.Subscribe, shared.Deaf = order.SharedSubjects()
	server := must(bus.Embedded(bus.Options{Listen: "127.0.0.1:0", Token: token, Shared: &shared}))
	b.Cleanup(server.Close)
	provider := httptest.NewServer(http.NotFoundHandler())
	b.Cleanup(provider.Close)
	secret, public, err := ledger.NewSigner("example.com/andon")
	log := must(ledger.OpenSQLite(filepath.Join(b.TempDir(), "ledger.db"), must(note.NewSigner(must(secret, err)))))
	b.Cleanup(func() { log.Close() })
	signer, own := must(order.GenerateSigner()), must(server.Connect("control"))
	b.Cleanup(own.Close)
	c := must(control.New(core.Config{Listen: "127.0.0.1:0", Bus: own, Log: log, Signer: signer, LedgerKey: public, Lease: settings.Default().Lease}))
	must(0, c.Start(context.Background()))
	b.Cleanup(func() { c.Stop(context.Background()) })
	for i := range size {
		name := fmt.Sprint("gw-", i)
		conn := must(bus.Dial(server.URL(), name, token))
		b.Cleanup(conn.Close)
		cfg := gateway.Config{Gateway: settings.Default(), Data: b.TempDir(), Bus: withoutGossip{conn}, SharedSecret: token, Trust: order.Trust{Control: []order.PublicKey{signer.Public()}}}
		cfg.Name, cfg.Listen, cfg.Admin, cfg.Record.Requests = name, "127.0.0.1:0", "127.0.0.1:0", 1024
		cfg.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: provider.URL}}
		cfg.Models = []settings.Model{{Name: "sim-large", Upstream: "sim"}, {Name: "sim-small", Upstream: "sim"}}
		g := must(gateway.New(cfg))
		must(0, g.Start(context.Background()))
		b.Cleanup(func() { g.Stop(context.Background()) })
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
				time.Sleep(time.Second)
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
