//go:build slow

package gateway

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/sim"
)

// spendPipes connects gateways to a provider in simulated time.
type spendPipes chan net.Conn

func (l spendPipes) Addr() net.Addr { return &net.TCPAddr{} }
func (l spendPipes) Close() error   { close(l); return nil }
func (l spendPipes) Accept() (net.Conn, error) {
	if conn, open := <-l; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l spendPipes) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

// No request uses more than it reserves, so the provider's bill must stay within the limit.
func TestSpend_EightGatewaysWithCutsAndKills(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) { spendOnFleet(t, seed) })
	}
}

func spendOnFleet(t *testing.T, seed uint64) {
	const limit = 100_000 // of spendLimit
	provider, pipes := must(sim.New(sim.Config{Journal: 10_000})), make(spendPipes)
	server := &http.Server{Handler: provider.Handler()}
	go server.Serve(pipes)
	defer server.Close()
	dirs := make([]string, 8)
	for i := range dirs {
		dirs[i] = t.TempDir()
	}
	gs, ends, stop := limitedFleet(t, dirs, spendLimit, seed)
	defer stop()
	contexts, cancels := make([]context.Context, len(gs)), make([]func(), len(gs))
	connect := func(i int) {
		contexts[i], cancels[i] = context.WithCancel(t.Context())
		gs[i].catalog().Endpoints["none"].Host.DialContext = pipes.dial
		gs[i].catalog().ByName["m"].EffectivePrice = settings.Price{InputPerM: "2", OutputPerM: "10"}.Parse()
	}
	for i := range gs {
		connect(i)
	}
	kill := func(i int) { // The next process gets the disk as it is now, and the others hear nothing more.
		synctest.Wait()
		old, cfg := ends[i], gs[i].cfg
		old.cut.Store(true)
		cfg.Data = t.TempDir()
		if err := os.CopyFS(cfg.Data, os.DirFS(gs[i].cfg.Data)); err != nil {
			t.Fatal(err)
		}
		cancels[i]()
		gs[i].stop()
		gs[i].monitors.Close()
		gs[i].running.Wait()
		ends[i] = &busEnd{s: old.s, answerSync: old.answerSync, inbox: map[string]chan bus.Msg{}, ctx: old.ctx}
		old.s.mu.Lock()
		old.s.ends[i], cfg.Bus = ends[i], ends[i]
		old.s.mu.Unlock()
		gs[i] = must(New(cfg))
		connect(i)
		if err := gs[i].background(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	post := func(ctx context.Context, h http.Handler, body string) []byte {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "POST", "/v1/chat/completions", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		defer func() {
			if v := recover(); v != nil && v != http.ErrAbortHandler {
				panic(v)
			}
		}()
		h.ServeHTTP(w, r)
		return w.Body.Bytes()
	}
	rng := rand.New(rand.NewPCG(seed, 1))
	var requests sync.WaitGroup
	for range 1200 {
		i := rng.IntN(len(gs))
		if rng.IntN(100) == 0 {
			kill(i)
		}
		text, patience := fmt.Sprintf("sim: tokens=%d interval=10ms", 10+rng.IntN(20)), time.Minute
		switch rng.IntN(5) {
		case 0:
			text += " cut=8"
		case 1:
			patience = time.Duration(rng.IntN(200)) * time.Millisecond
		}
		g, body := gs[i], chat("m", text, fmt.Sprintf(`,"max_tokens":30,"stream":%t`, rng.IntN(3) > 0 || strings.Contains(text, "cut")))
		ctx, cancel := context.WithTimeout(contexts[i], patience)
		requests.Go(func() {
			defer cancel()
			post(ctx, g, body)
		})
		time.Sleep(10 * time.Millisecond)
	}
	requests.Wait()

	var usage struct {
		Usage struct {
			Input int64 `json:"prompt_tokens"`
		} `json:"usage"`
	}
	logged, bill := provider.Requests(), int64(0)
	json.Unmarshal(post(t.Context(), provider.Handler(), chat("m", "sim: tokens=10 interval=10ms\ncut=8")), &usage) // No prompt was longer.
	for _, r := range logged {
		bill += 2*usage.Usage.Input + 10*r.Tokens
	}
	t.Logf("seed %d: %d requests cost %d of %d millionths", seed, len(logged), bill, limit)
	if usage.Usage.Input == 0 || bill > limit || bill < limit/2 { // Requests that were cut are charged by estimate, which is higher.
		t.Errorf("the bill is %d under a limit of %d, with %d tokens in a prompt", bill, limit, usage.Usage.Input)
	}
}
