//go:build gosdk || slow

package sdktest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/sim"
	"andon/order"
)

const callerKey = "ak_sdktest"

// front is a gateway before a simulated provider. It has no control plane: it
// starts with an order on disk, and emergency orders add to what is in force.
type front struct {
	Target
	provider  *sim.Sim
	admin     string
	emergency order.Signer
}

func newFront(t *testing.T, corrections ...string) *front {
	t.Helper()
	return newFrontWith(t, nil, corrections...)
}

// newFrontWith is newFront with another configuration.
func newFrontWith(t *testing.T, change func(*gateway.Config), corrections ...string) *front {
	t.Helper()
	control, err := order.GenerateSigner()
	ok(t, err)
	emergency, err := order.GenerateSigner()
	ok(t, err)
	trust := order.Trust{Control: []order.PublicKey{control.Public()}, Emergency: []order.PublicKey{emergency.Public()}}
	dir := t.TempDir()
	keep(t, dir, trust, control, corrections)

	p := provider(t)
	cfg := gateway.Config{Gateway: settings.Default(), Data: dir, Trust: trust, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
	cfg.Listen, cfg.Admin = "127.0.0.1:0", "127.0.0.1:0"
	cfg.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: p.URL()}}
	cfg.Models = []settings.Model{{Name: "sim-large", Upstream: "sim"}, {Name: "sim-small", Upstream: "sim"}}
	if change != nil {
		change(&cfg)
	}
	g, err := gateway.New(cfg)
	ok(t, err)
	ok(t, g.Start(t.Context()))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := g.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	scheme := "http://"
	if cfg.TLS != nil {
		scheme = "https://"
	}
	return &front{Target{URL: scheme + g.Addr(), Key: callerKey, Model: "sim-large"}, p, "http://" + g.AdminAddr(), emergency}
}

// keep writes a first order, which holds the caller's key and corrections as
// JSON, where the gateway looks for its last one.
func keep(t *testing.T, dir string, trust order.Trust, control order.Signer, corrections []string) {
	t.Helper()
	sum := sha256.Sum256([]byte(callerKey))
	o := order.Order{Revision: 1, IssuedAt: time.Now().UTC(), PutKeys: []order.Key{{ID: "k-1", Hash: hex.EncodeToString(sum[:]), Org: "acme"}}}
	for i, text := range corrections {
		c, err := correction.Parse([]byte(text))
		ok(t, err)
		c.ID, c.AppliedAt = fmt.Sprintf("c-%d", i+1), o.IssuedAt
		o.Put = append(o.Put, c)
	}
	head, err := o.Head()
	ok(t, err)
	var state order.State
	ok(t, state.Apply(&o, head))
	signed, err := order.Sign(state, control)
	ok(t, err)
	f, err := order.OpenFollower(dir, trust)
	ok(t, err)
	download := f.BeginDownload()
	defer download.Close()
	download.Prepare(signed)
	ok(t, f.FinishDownload(download, nil))
	ok(t, f.Persist())
}

// stop takes the model away with a signed emergency order, once the provider
// has everything open that the test wants to see cut.
func (f *front) stop(t *testing.T, streams, plain int) Refusal {
	t.Helper()
	return f.stopModels(t, `["sim-large"]`, streams, plain)
}

// stopModels is stop for the models in a JSON array.
func (f *front) stopModels(t *testing.T, models string, streams, plain int) Refusal {
	t.Helper()
	f.await(t, streams, plain)
	c, err := correction.Parse([]byte(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":` + models + `},"fallback":"none","reason":"drill","public_reason":"it is a drill"}`))
	ok(t, err)
	e, err := order.NewEmergency("sdktest", time.Now(), time.Hour, c)
	ok(t, err)
	signed, err := order.Sign(e, f.emergency)
	ok(t, err)
	res, err := client(t).Post(f.admin+"/emergency", "application/json", bytes.NewReader(signed))
	ok(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	ok(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("emergency order: %s: %s", res.Status, body)
	}
	return Refusal{Status: http.StatusServiceUnavailable, Correction: e.ID}
}

// await waits until the provider has exactly this much open.
func (f *front) await(t *testing.T, streams, plain int) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
		s, p := f.provider.Active()
		if s == int64(streams) && p == int64(plain) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the provider has %d streams and %d plain calls open, want %d and %d", s, p, streams, plain)
		}
	}
}

// requests is how many requests the gateway has taken.
func (f *front) requests(t *testing.T) (n int) {
	t.Helper()
	res, err := client(t).Get(f.admin + "/metrics")
	ok(t, err)
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	ok(t, err)
	for line := range strings.Lines(string(data)) {
		if strings.HasPrefix(line, "andon_requests_total{") {
			one, err := strconv.Atoi(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]))
			ok(t, err)
			n += one
		}
	}
	return n
}
