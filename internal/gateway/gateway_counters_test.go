package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// sharedBus connects gateways in a simulation: a message reaches all of them, in order, after
// a delay.
type sharedBus struct {
	mu    sync.Mutex
	ends  []*busEnd
	rng   *rand.Rand
	delay time.Duration
	going sync.WaitGroup // pending deliveries
}

type busEnd struct {
	s          *sharedBus
	answerSync func(request []byte) []byte
	mu         sync.Mutex
	inbox      map[string]chan bus.Msg
	cut        atomic.Bool
	ctx        context.Context
}

func (e *busEnd) Publish(subject string, data []byte) error {
	if e.cut.Load() {
		return errors.New("not connected")
	}
	e.s.mu.Lock()
	defer e.s.mu.Unlock()
	for _, to := range e.s.ends {
		to.mu.Lock()
		if ch := to.inbox[subject]; ch != nil && !to.cut.Load() {
			select {
			case ch <- bus.Msg{Subject: subject, Data: data}:
			default:
			}
		}
		to.mu.Unlock()
	}
	return nil
}

func (e *busEnd) Request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	if subject == order.SubjectSync {
		return e.answerSync(data), nil
	}
	return nil, bus.ErrNoResponders
}

func (e *busEnd) Subscribe(subject string, f func(bus.Msg)) (func(), error) {
	ch := make(chan bus.Msg, 1<<12)
	e.mu.Lock()
	e.inbox[subject] = ch
	e.mu.Unlock()
	e.s.going.Go(func() {
		for {
			select {
			case <-e.ctx.Done():
				return
			case m := <-ch:
				e.s.mu.Lock()
				d := time.Duration(e.s.rng.Int64N(int64(e.s.delay)))
				e.s.mu.Unlock()
				time.Sleep(d)
				f(m)
			}
		}
	})
	return func() {}, nil
}

func (e *busEnd) OnGap(func(error))  {}
func (e *busEnd) OnReconnect(func()) {}

// limitedFleet starts n gateways with one correction, in simulated time.
func limitedFleet(t *testing.T, dirs []string, text string, seed uint64) (gs []*Gateway, ends []*busEnd, stop func()) {
	t.Helper()
	signer := must(order.GenerateSigner())
	c := must(correction.Parse([]byte(text)))
	c.ID = "c-1"
	o := order.Order{Revision: 1, IssuedAt: time.Now().UTC(), Put: []correction.Correction{c}}
	var s order.State
	if err := s.Apply(&o, must(o.Head())); err != nil {
		t.Fatal(err)
	}
	answer := func(request []byte) []byte { return answerSync(request, s, signer) }
	b := &sharedBus{rng: rand.New(rand.NewPCG(seed, 3)), delay: 3 * time.Millisecond}
	ctx, cancel := context.WithCancel(context.Background())
	for i, dir := range dirs {
		e := &busEnd{s: b, answerSync: answer, inbox: map[string]chan bus.Msg{}, ctx: ctx}
		b.mu.Lock()
		b.ends = append(b.ends, e)
		b.mu.Unlock()
		cfg := Config{Gateway: settings.Default(), Data: dir, Bus: e, Trust: order.Trust{Control: []order.PublicKey{signer.Public()}}}
		cfg.Name, cfg.Identity.Mode = fmt.Sprintf("gw-%d", i), "open"
		cfg.Upstreams = []settings.Upstream{{Name: "none", Wire: "all", BaseURL: "http://127.0.0.1:1"}}
		cfg.Models = []settings.Model{{Name: "m", Upstream: "none"}}
		g := must(New(cfg))
		g.catalog().Endpoints["none"].Host.DialContext = func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("there is no provider in this world") // there are no providers; status 502 means that the call was allowed
		}
		if err := g.background(context.Background()); err != nil {
			t.Fatal(err)
		}
		gs, ends = append(gs, g), append(ends, e)
	}
	time.Sleep(2 * time.Second)
	return gs, ends, func() {
		for _, g := range gs {
			g.stop()
			g.monitors.Close()
			g.running.Wait()
		}
		cancel()
		b.going.Wait()
	}
}

func decide(g *Gateway, user string) *httptest.ResponseRecorder {
	body := fmt.Sprintf(`{"model":"m","messages":[{"role":"user","content":"x"}],"user":%q}`, user)
	r := httptest.NewRequest("POST", "/v1/chat/completions", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	g.ServeHTTP(w, r)
	return w
}

// Bursts of calls on all gateways at once are admitted up to the limit and no further while
// the gateways receive each other's messages, and the whole limit is used.
func TestFleetSharesALimit(t *testing.T) {
	t.Parallel()
	seeds := uint64(4)
	if testing.Short() {
		seeds = 2
	}
	for _, n := range []int{3, 8} {
		for seed := range seeds {
			dirs := make([]string, n)
			for i := range dirs {
				dirs[i] = t.TempDir()
			}
			synctest.Test(t, func(t *testing.T) {
				limit := 5 + int(seed)*40
				gs, _, stop := limitedFleet(t, dirs, fmt.Sprintf(`{"kind":"rate","params":{"metric":"requests","limit":%d,"window":"1h"},"scope":{"all":true},"reason":"t"}`, limit), seed)
				defer stop()
				var admitted, refused atomic.Int64
				for range 3 {
					var wg sync.WaitGroup
					for i := range 4 * limit {
						wg.Go(func() {
							if seed%2 == 0 {
								time.Sleep(time.Duration(i) * time.Millisecond)
							}
							switch w := decide(gs[i%n], "u"); w.Code {
							case http.StatusBadGateway:
								admitted.Add(1)
							case http.StatusTooManyRequests:
								refused.Add(1)
							default:
								t.Errorf("%d %s", w.Code, w.Body)
							}
						})
					}
					wg.Wait()
				}
				excess := admitted.Load() - int64(limit)
				if excess > 0 {
					t.Errorf("%d gateways admitted %d, limit %d", n, admitted.Load(), limit)
				}
				if excess < 0 {
					t.Errorf("%d gateways admitted only %d, limit %d", n, admitted.Load(), limit)
				}
				t.Logf("%d gateways, limit %d: %d admitted, %d refused, excess %d", n, limit, admitted.Load(), refused.Load(), max(0, excess))
			})
		}
	}
}

// In a network partition, each gateway continues with its own exact count and the last
// messages of the others.
func TestFleetInAPartitionStaysWithinItsBound(t *testing.T) {
	t.Parallel()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		const limit = 30
		gs, ends, stop := limitedFleet(t, dirs, `{"kind":"rate","params":{"metric":"requests","limit":30,"window":"1h"},"scope":{"all":true},"reason":"t"}`, 1)
		defer stop()
		count := func(n int) (admitted int) {
			for i := range n {
				if decide(gs[i%3], "u").Code == http.StatusBadGateway {
					admitted++
				}
				time.Sleep(10 * time.Millisecond)
			}
			return
		}
		if n := count(15); n != 15 {
			t.Fatalf("%d of 15 admitted", n)
		}
		time.Sleep(time.Second)
		for _, e := range ends {
			e.cut.Store(true)
		}
		time.Sleep(5 * time.Second)
		if n := count(300); n > 3*(limit-15) || n < limit-15 {
			t.Errorf("after 15, alone they admitted %d: want %d to %d", n, limit-15, 3*(limit-15))
		}
		for _, e := range ends {
			e.cut.Store(false)
		}
		time.Sleep(5 * time.Second)
		if n := count(30); n != 0 {
			t.Errorf("together again they admitted %d more", n)
		}
	})
}

// Counts in windows of a minute and longer survive a restart, a damaged file and, if there are
// other gateways, the loss of both files. Counts that have left the window meanwhile expire
// only when the control plane has confirmed the time.
func TestCountsSurviveARestart(t *testing.T) {
	t.Parallel()
	const text = `{"kind":"rate","params":{"metric":"requests","limit":10,"window":"1h","per":"user"},"scope":{"all":true},"reason":"t"}`
	for _, c := range []struct {
		name   string
		damage func(dir string)
		left   int
	}{
		{"whole", func(string) {}, 3},
		{"cut short", func(dir string) { os.Truncate(filepath.Join(dir, "usage.bin"), 50) }, 6},
		{"both lost", func(dir string) {
			for _, f := range []string{"usage.bin", "usage.prev.bin"} {
				os.WriteFile(filepath.Join(dir, f), []byte("garbage"), 0o600)
			}
		}, 10},
	} {
		dirs := []string{t.TempDir()}
		synctest.Test(t, func(t *testing.T) {
			count := func(g *Gateway, n int) (admitted int) {
				for range n {
					if decide(g, "alice").Code == http.StatusBadGateway {
						admitted++
					}
				}
				return
			}
			gs, _, stop := limitedFleet(t, dirs, text, 1)
			count(gs[0], 4)
			time.Sleep(3 * time.Second)
			count(gs[0], 3)
			stop()
			c.damage(dirs[0])
			time.Sleep(2 * time.Hour) // without confirmation by the control plane
			gs, _, stop = limitedFleet(t, dirs, text, 1)
			if n := count(gs[0], 20); n != c.left {
				t.Errorf("%s: %d admitted after the restart, want %d", c.name, n, c.left)
			}
			stop()
		})
	}
	crashed := t.TempDir()
	dirs := []string{t.TempDir()}
	synctest.Test(t, func(t *testing.T) { // a crash: with the files as they were a second after the last call
		gs, _, stop := limitedFleet(t, dirs, text, 1)
		for range 7 {
			decide(gs[0], "alice")
		}
		time.Sleep(1200 * time.Millisecond)
		if err := os.CopyFS(filepath.Join(crashed, "d"), os.DirFS(dirs[0])); err != nil {
			t.Fatal(err)
		}
		stop()
		gs, _, stop = limitedFleet(t, []string{filepath.Join(crashed, "d")}, text, 1)
		defer stop()
		n := 0
		for range 10 {
			if decide(gs[0], "alice").Code == http.StatusBadGateway {
				n++
			}
		}
		if n != 3 {
			t.Errorf("%d admitted after a crash, want 3", n)
		}
	})
	dirs = []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) { // the control plane confirms the time between
		gs, _, stop := limitedFleet(t, dirs, text, 1)
		for range 10 {
			decide(gs[0], "alice")
		}
		stop()
		time.Sleep(2 * time.Hour)
		gs, _, stop = limitedFleet(t, dirs, text, 1)
		defer stop()
		if w := decide(gs[0], "alice"); w.Code != http.StatusTooManyRequests {
			t.Fatalf("%d before anybody vouches for the time", w.Code)
		}
		mono := gs[0].clock.Mono()
		gs[0].clock.Heard(time.Now(), mono, mono+int64(time.Minute))
		time.Sleep(time.Second)
		if w := decide(gs[0], "alice"); w.Code != http.StatusBadGateway {
			t.Errorf("%d %s once the control plane has vouched for the time", w.Code, w.Body)
		}
	})
}

func TestRateHeadersTellTheTruth(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/v1/messages") {
				w.Header().Set("anthropic-ratelimit-requests-limit", "1000")
				w.Header().Set("anthropic-ratelimit-requests-remaining", "2")
				w.Header().Set("anthropic-ratelimit-requests-reset", "2030-01-01T00:00:00Z")
				w.Header().Set("anthropic-ratelimit-output-tokens-remaining", "90000")
				io.WriteString(w, `{"id":"msg_1","type":"message","content":[],"usage":{"input_tokens":5,"output_tokens":40}}`)
				return
			}
			w.Header().Set("x-ratelimit-limit-requests", "1000")
			w.Header().Set("x-ratelimit-remaining-requests", "999")
			w.Header().Set("x-ratelimit-reset-requests", "6m0s")
			io.WriteString(w, `{"id":"c","choices":[],"usage":{"prompt_tokens":5,"completion_tokens":40,"total_tokens":45}}`)
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x")); a.header.Get("x-ratelimit-remaining-requests") != "999" || a.header.Get("x-ratelimit-limit-tokens") != "" {
			t.Errorf("no correction, and the headers are %v", a.header)
		}
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":6,"window":"1m","per":"key"},"scope":{"all":true},"reason":"t"}`)
		p.apply(1, `{"kind":"rate","params":{"metric":"output_tokens","limit":5000,"window":"1h","per":"key"},"scope":{"all":true},"reason":"t"}`)
		a := send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		h := a.header
		if h.Get("x-ratelimit-limit-requests") != "6" || h.Get("x-ratelimit-remaining-requests") != "5" || h.Get("x-ratelimit-limit-tokens") != "5000" {
			t.Errorf("%v", h)
		}
		if d, err := time.ParseDuration(h.Get("x-ratelimit-reset-requests")); err != nil || d < 59*time.Second || d > 62*time.Second {
			t.Errorf("reset %q", h.Get("x-ratelimit-reset-requests"))
		}
		const message = `{"model":"sim-large","max_tokens":100,"messages":[{"role":"user","content":"x"}]}`
		h = send(t, g, "/v1/messages", message).header
		if h.Get("anthropic-ratelimit-requests-limit") != "1000" || h.Get("anthropic-ratelimit-requests-remaining") != "2" {
			t.Errorf("the provider's tighter limit is hidden: %v", h)
		}
		if n, _ := strconv.Atoi(h.Get("anthropic-ratelimit-output-tokens-remaining")); n > 5000 || n < 4000 {
			t.Errorf("%v", h)
		}
		if at, err := time.Parse(time.RFC3339, h.Get("anthropic-ratelimit-output-tokens-reset")); err != nil || time.Until(at) < 59*time.Minute || time.Until(at) > 63*time.Minute {
			t.Errorf("reset %q", h.Get("anthropic-ratelimit-output-tokens-reset"))
		}
		for range 4 {
			send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		}
		a = send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		if a.status != 429 || a.header.Get("x-ratelimit-remaining-requests") != "0" {
			t.Errorf("%d %v", a.status, a.header)
		}
		if n, err := strconv.Atoi(a.header.Get("Retry-After")); err != nil || n < 20 || n > 60 {
			t.Errorf("Retry-After %q", a.header.Get("Retry-After"))
		}
		b := send(t, g, "/v1beta/models/sim-large:generateContent", `{"contents":[{"parts":[{"text":"x"}]}]}`)
		if b.status != 429 || !strings.Contains(b.body, "RetryInfo") || b.header.Get("x-ratelimit-limit-requests") != "" {
			t.Errorf("%d %v %s", b.status, b.header, b.body)
		}
	})
}

// Three gateways on a real bus get 600 calls at once.
// A gateway that restarts does not know what the others have admitted. It waits for those that it
// knew, until it has to assume that they are gone.
func TestARestartedGatewayWaitsForThoseThatItKnew(t *testing.T) {
	t.Parallel()
	const text = `{"kind":"rate","params":{"metric":"requests","limit":10,"window":"1h","per":"user"},"scope":{"all":true},"reason":"t"}`
	dirs := []string{t.TempDir(), t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		_, _, stop := limitedFleet(t, dirs, text, 1)
		stop()
		for restart, want := range []int{http.StatusTooManyRequests, http.StatusBadGateway} { // the second time it knows of none
			gs, _, stop := limitedFleet(t, dirs[:1], text, 1) // takes two seconds
			if w := decide(gs[0], "alice"); w.Code != want {
				t.Errorf("restart %d: %d %s", restart, w.Code, w.Body)
			}
			time.Sleep(3 * time.Second)
			if w := decide(gs[0], "alice"); w.Code != http.StatusBadGateway {
				t.Errorf("restart %d, later: %d %s", restart, w.Code, w.Body)
			}
			stop()
		}
	})
}

func TestGatewaysOnOneBusShareALimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"id":"c","choices":[]}`) })
		p, s := newPlane(t), startSim(t)
		var gs []*Gateway
		for i := range 3 {
			gs = append(gs, p.start(s, func(c *Config) {
				toProvider(pr, "")(c)
				c.Name = fmt.Sprintf("gw-%d", i)
			}))
		}
		const limit = 100
		// A round waits 300 ms for a gateway's message (package limit). A gateway without
		// processor time may take longer, and then more calls may be admitted.
		// TestFleetSharesALimit is exact on any machine.
		for try := 1; ; try++ {
			id := p.apply(3, `{"kind":"rate","params":{"metric":"requests","limit":100,"window":"1h","per":"org"},"scope":{"all":true},"reason":"t"}`)
			p.await("the gateways to hear each other", func() bool {
				for _, g := range gs {
					if g.counters.Peers() != 2 {
						return false
					}
				}
				return true
			})
			time.Sleep(2 * time.Second) // most likely a round in which all take part
			var ok, limited atomic.Int64
			var wg sync.WaitGroup
			for i := range 6 {
				wg.Go(func() {
					for range 100 {
						switch a := send(t, gs[i%3], "/v1/chat/completions", chat("sim-large", "x")); a.status {
						case 200:
							ok.Add(1)
						case 429:
							limited.Add(1)
						default:
							t.Errorf("%d %s", a.status, a.body)
						}
					}
				})
			}
			wg.Wait()
			t.Logf("%d admitted of 600 on 3 gateways, limit %d: excess %d", ok.Load(), limit, max(0, ok.Load()-limit))
			if ok.Load() == limit {
				break
			}
			if ok.Load() > 3*limit || try == 10 {
				t.Fatalf("%d admitted, %d refused, limit %d", ok.Load(), limited.Load(), limit)
			}
			p.lift(3, id)
		}
	})
}
