package gateway

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/guard/guardtest"
	"andon/internal/lib/syncx"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/order"
)

const secret = "ak_test-key"

// plane simulates the control plane: it signs orders, answers heartbeats and stores the
// acknowledgements of gateways.
type plane struct {
	t         testing.TB
	signer    order.Signer
	emergency order.Signer
	server    *embedded.Server
	bus       *bus.Bus

	mu     syncx.LongMutex // await holds it while a condition sends requests
	state  order.State
	acks   []order.Ack
	beats  int
	known  []string // models in the last heartbeat
	onBeat func(order.Beat, *order.Lease)
	silent bool // does not answer, like a control plane that is down

	gateways []*Gateway
	rates    bool // whether rate corrections were applied
}

func newPlane(t testing.TB) *plane {
	t.Helper()
	p := &plane{t: t}
	var err error
	if p.signer, err = order.GenerateSigner(); err != nil {
		t.Fatal(err)
	}
	if p.emergency, err = order.GenerateSigner(); err != nil {
		t.Fatal(err)
	}
	if p.server, err = embedded.Start(embedded.Options{}); err != nil {
		t.Fatal(err)
	}
	testx.Cleanup(t, p.server.Close)
	if p.bus, err = p.server.Connect("control"); err != nil {
		t.Fatal(err)
	}
	testx.Cleanup(t, p.bus.Close)
	sum := sha256.Sum256([]byte(secret))
	p.issue(order.Order{PutKeys: []order.Key{{ID: "k-1", Hash: hex.EncodeToString(sum[:]), Org: "acme", Tier: "free"}}})
	p.serve(order.SubjectSync, func(m bus.Msg) []byte { return answerSync(m.Data, p.state, p.signer) })
	p.serve(order.SubjectBeat, func(m bus.Msg) []byte {
		var b order.Beat
		if err := json.Unmarshal(m.Data, &b); err != nil {
			t.Error(err)
		}
		b.Reveal()
		p.beats++
		p.known = b.Models
		l := order.Lease{Protocol: order.Protocol, Gateway: b.Gateway, Nonce: b.Nonce, SharesJobs: true, Revision: p.state.Revision, Head: p.state.Head,
			At: time.Now(), TTL: correction.Duration(time.Minute), Mode: b.Mode}
		if p.onBeat != nil {
			p.onBeat(b, &l)
		}
		return must(order.Sign(l, p.signer))
	})
	p.bus.Subscribe(order.SubjectAck, func(m bus.Msg) {
		var a order.Ack
		if err := json.Unmarshal(m.Data, &a); err != nil {
			t.Error(err)
		}
		p.mu.Lock()
		p.acks = append(p.acks, a)
		p.mu.Unlock()
	})
	return p
}

// answerSync returns a state that continues the one which a gateway holds.
func answerSync(request []byte, state order.State, signer order.Signer) []byte {
	var q order.SyncRequest
	must(0, json.Unmarshal(request, &q))
	descent := order.Descent{Protocol: order.Protocol, Held: q.Holds, State: state.Position(), Descends: true}
	return order.WithDescent(must(order.Sign(state, signer)), must(order.Sign(descent, signer)), nil)
}

func (p *plane) serve(subject string, answer func(bus.Msg) []byte) {
	_, err := p.bus.Subscribe(subject, func(m bus.Msg) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.silent {
			m.Respond(answer(m))
		}
	})
	if err == nil {
		err = p.bus.Flush(context.Background()) // gateways use their own connections, and may be faster
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// issue creates the next order, signs it and publishes it.
func (p *plane) issue(o order.Order) []byte {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	o.Revision, o.Prev, o.IssuedAt = p.state.Revision+1, p.state.Head, time.Now().UTC()
	for i := range o.Put {
		if o.Put[i].ID == "" {
			o.Put[i].ID = fmt.Sprintf("c-%d", o.Revision)
		}
		o.Put[i].AppliedAt = o.IssuedAt
	}
	next := p.state
	if err := next.Apply(&o, must(o.Head())); err != nil {
		p.t.Fatal(err)
	}
	p.state = next
	signed := must(order.Sign(o, p.signer))
	p.bus.Publish(order.SubjectOrder, signed)
	return signed
}

// apply puts one correction, given as JSON, in force, and waits until n gateways enforce it.
// It returns the correction's id.
func (p *plane) apply(n int, text string) string {
	p.t.Helper()
	c, err := correction.Parse([]byte(text))
	if err != nil {
		p.t.Fatal(err)
	}
	if c.Kind == correction.Rate {
		p.rates = true
		p.settled()
	}
	p.issue(order.Order{Put: []correction.Correction{c}})
	p.enforced(n)
	return fmt.Sprintf("c-%d", p.revision())
}

// settled waits until each gateway knows whether there are others. Before that, it leaves a
// part of each limit to others, and refuses calls that wait too long for it.
func (p *plane) settled() {
	p.t.Helper()
	for i, g := range p.gateways {
		tries := 0
		p.await("a gateway that knows who shares limits", func() bool {
			tries++
			probe := limit.Key{Rule: fmt.Sprintf("probe %d of %d", tries, i)}
			_, _, all := g.limits.Reserve(probe, limit.Spec{Limit: 2, Window: time.Hour}, g.limits.Now(g.clock.Mono()), 2, false)
			if all || g.counters.Peers() == 0 {
				return all
			}
			_, _, part := g.limits.Reserve(probe, limit.Spec{Limit: 1000, Window: time.Second}, g.limits.Now(g.clock.Mono()), 1, false)
			return part // it has their counts
		})
	}
}

func (p *plane) lift(n int, id string) {
	p.t.Helper()
	p.issue(order.Order{Drop: []string{id}})
	p.enforced(n)
}

func (p *plane) revision() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state.Revision
}

// enforced waits until n gateways enforce the current revision.
func (p *plane) enforced(n int) {
	p.t.Helper()
	p.await("enforcing", func() bool {
		seen := map[string]bool{}
		for _, a := range p.acks {
			if (a.Phase == order.PhaseEnforcing || a.Phase == order.PhaseLimited) && a.Revision == p.state.Revision {
				seen[a.Gateway] = true
			}
		}
		return len(seen) >= n
	})
}

// generous is how long a test waits for an expected event, since machines can be slow.
const generous = 30 * time.Second

// await waits until cond is true.
func (p *plane) await(what string, cond func() bool) {
	p.t.Helper()
	testx.WaitFor(p.t, what, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return cond()
	})
}

func (p *plane) setSilent(s bool) {
	p.mu.Lock()
	p.silent = s
	p.mu.Unlock()
}

func startSim(t testing.TB) *sim.Sim {
	t.Helper()
	s, err := sim.New(sim.Config{Network: bubble.Network(t), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	testx.Cleanup(t, func() { s.Stop(context.Background()) })
	return s
}

// start runs a gateway with the simulated control plane and provider. change may change its
// configuration.
func (p *plane) start(s *sim.Sim, change func(*Config)) *Gateway {
	p.t.Helper()
	g, stop := p.launch(s, change)
	testx.Cleanup(p.t, stop)
	return g
}

// openLog returns a gateway's log. A recovered panic fails the test, unless the test's name says that it causes one.
func (p *plane) openLog() io.Writer {
	if strings.Contains(p.t.Name(), "Panic") {
		return p.t.Output()
	}
	return guardtest.FailOnPanic(p.t, p.t.Output())
}

func (p *plane) config(s *sim.Sim) Config {
	cfg := Config{Network: bubble.Network(p.t), Gateway: settings.Default(), Data: p.t.TempDir(), Logger: slog.New(slog.NewTextHandler(p.openLog(), nil)),
		Trust: order.Trust{Control: []order.PublicKey{p.signer.Public()}, Emergency: []order.PublicKey{p.emergency.Public()}}}
	cfg.Listen, cfg.Admin, cfg.Lease = "127.0.0.1:0", "127.0.0.1:0", time.Minute
	cfg.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: s.URL()}}
	cfg.Models = []settings.Model{{Name: "sim-large", Upstream: "sim", Fallback: "sim-small", Version: "sim-large-1", Aliases: []string{"large"}},
		{Name: "sim-small", Upstream: "sim"}}
	return cfg
}

func (p *plane) launch(s *sim.Sim, change func(*Config)) (*Gateway, func()) {
	p.t.Helper()
	cfg := p.config(s)
	own := must(p.server.Connect("gateway"))
	cfg.Bus = own
	if change != nil {
		change(&cfg)
	}
	g, err := create(cfg) // without Check: tests use shorter times than it allows
	if err != nil {
		p.t.Fatal(err)
	}
	if err := g.Start(context.Background()); err != nil {
		p.t.Fatal(err)
	}
	if cfg.Bus != nil {
		p.await("the first lease", func() bool { return p.silent || !g.lease.Over(g.clock.Mono()) })
		p.gateways = append(p.gateways, g)
		if p.rates {
			p.settled()
		}
	}
	once := sync.Once{}
	return g, func() {
		once.Do(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			defer cancel()
			g.Stop(ctx)
			own.Close()
			p.gateways = slices.DeleteFunc(p.gateways, func(o *Gateway) bool { return o == g })
		})
	}
}

type answer struct {
	status int
	header http.Header
	body   string
}

// send sends a POST request with the test's key.
func send(t testing.TB, g *Gateway, path, body string, headers ...string) answer {
	t.Helper()
	req := must(http.NewRequest("POST", "http://"+g.Addr()+path, strings.NewReader(body)))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+secret)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Del(headers[i])
		if headers[i+1] != "" {
			req.Header[headers[i]] = []string{headers[i+1]}
		}
	}
	resp, err := bubble.Client(t).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("read body after %q: %v", b, err)
	}
	return answer{resp.StatusCode, resp.Header, string(b)}
}

func chat(model, text string, more ...string) string {
	return fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":%q}]%s}`, model, text, strings.Join(more, ""))
}

// stream is an open stream with its events. The channel is closed at the end; err then tells
// how the stream ended.
type stream struct {
	resp   *http.Response
	events chan string
	err    error
}

func openStream(t testing.TB, g *Gateway, path, body string) *stream {
	t.Helper()
	req := must(http.NewRequest("POST", "http://"+g.Addr()+path, strings.NewReader(body)))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+secret)
	req.Close = true
	resp, err := bubble.Client(t).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return readStream(t, resp)
}

// readStream reads the events of an answer as they arrive. If the stream can outlast the test, its request needs the
// test's context or a connection that is not reused. Otherwise, closing the body makes Go drain it, which waits for a
// mutex that the reader holds, and so stops virtual time.
func readStream(t testing.TB, resp *http.Response) *stream {
	testx.Cleanup(t, func() { resp.Body.Close() })
	s := &stream{resp: resp, events: make(chan string, 10000)}
	go func() {
		defer close(s.events)
		r := bufio.NewReader(resp.Body)
		var event []byte
		for {
			line, err := r.ReadBytes('\n')
			event = append(event, line...)
			if err != nil {
				if len(event) > 0 {
					s.events <- string(event)
				}
				if err != io.EOF {
					s.err = err
				}
				return
			}
			if len(bytes.TrimSpace(line)) == 0 {
				s.events <- string(event)
				event = nil
			}
		}
	}()
	return s
}

// rest reads to the end and returns the remaining events.
func (s *stream) rest(t testing.TB) []string {
	t.Helper()
	var all []string
	deadline := time.After(generous)
	for {
		select {
		case e, ok := <-s.events:
			if !ok {
				return all
			}
			all = append(all, e)
		case <-deadline:
			t.Fatal("the stream did not end")
		}
	}
}

func (s *stream) next(t testing.TB) string {
	t.Helper()
	select {
	case e, ok := <-s.events:
		if !ok {
			t.Fatalf("the stream ended: %v", s.err)
		}
		return e
	case <-time.After(generous):
		t.Fatal("no event came")
	}
	return ""
}

// active waits until n streams and other calls are open at the simulated provider.
func active(t testing.TB, s *sim.Sim, n int) {
	t.Helper()
	deadline := time.Now().Add(generous)
	var last string
	for time.Now().Before(deadline) {
		resp, err := bubble.Client(t).Get(s.URL() + "/_sim/active")
		if err != nil {
			t.Fatal(err)
		}
		var got struct {
			Active int `json:"active"`
			Plain  int `json:"plain"`
		}
		b, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		last = string(b)
		if err := json.Unmarshal(b, &got); err != nil {
			t.Fatal(err)
		}
		if got.Active+got.Plain == n {
			return
		}
	}
	t.Fatalf("sim still has %s open, want %d", last, n)
}

func received(t testing.TB, s *sim.Sim) []struct{ Method, Path, Body string } {
	t.Helper()
	resp, err := bubble.Client(t).Get(s.URL() + "/_sim/requests")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var list []struct {
		Method string `json:"method"`
		Path   string `json:"path"`
		Body   string `json:"body"`
	}
	if err := json.UnmarshalRead(resp.Body, &list); err != nil {
		t.Fatal(err)
	}
	out := make([]struct{ Method, Path, Body string }, len(list))
	for i, l := range list {
		out[i] = struct{ Method, Path, Body string }{l.Method, l.Path, l.Body}
	}
	return slices.Clip(out)
}

// bus2 starts a bus without subscribers.
func bus2(t testing.TB) (*embedded.Server, error) {
	srv, err := embedded.Start(embedded.Options{})
	if err == nil {
		testx.Cleanup(t, srv.Close)
	}
	return srv, err
}

func orderOf(text string) order.Order {
	return order.Order{Put: []correction.Correction{must(correction.Parse([]byte(text)))}}
}
