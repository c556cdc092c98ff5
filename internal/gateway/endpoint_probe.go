package gateway

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	signed "andon/internal/domain/execution/probe/call"
	"andon/internal/domain/limit"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/job"
	"andon/internal/gateway/lineage"
	"andon/internal/gateway/probing"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/bus"
	"andon/internal/wire/hook"
	"andon/order"
)

// probes serves the probes of a gateway.
//
// A probe leaves no trace because the gateway does not serve it: a sandbox does, which is another
// Gateway that runs the same code. newSandbox lists what a sandbox shares with the gateway, which is
// only what decisions read. Every other field is its own, or zero. So a counter, a table or a file that
// is added to Gateway cannot see probes unless it is added to that list.
type probes struct {
	*probing.Handler
	g         *Gateway
	listener  probing.Listener
	announced *order.Probing // nil until the gateway listens

	sinks atomic.Pointer[Gateway] // has what all sandboxes share and nothing reads; nil until the first probe

	mu       sync.Mutex
	provider *probing.Server
	of       *catalog.Catalog // the gateway's catalog, from which that of sinks was made
	runs     probing.Recent[*Gateway]
	made     uint64 // sandboxes so far
}

func newProbes(g *Gateway) *probes {
	p := &probes{g: g}
	p.Handler = probing.New(probing.Config{Name: g.cfg.Name, Boot: g.boot, Trust: g.agent.Trust, Now: p.now, Serve: p.serve})
	p.Register(g.metrics.registry)
	return p
}

// now returns the control plane's time while the lease is valid, else the latest time that it can be.
func (p *probes) now() time.Time {
	span, mono := p.g.clock.Span()
	if at, ok := p.g.clock.Control(mono); ok {
		return time.Unix(0, at)
	}
	return time.Unix(0, span.Late)
}

// newSandbox returns a gateway that decides like the real one, and has no bus, no disk and no log.
func (p *probes) newSandbox() *Gateway {
	g := p.g
	p.made++
	s := &Gateway{current: g.current, clock: g.clock, lease: g.lease, pseudo: g.pseudo, sealer: g.sealer, guard: g.guard,
		cfg:  Config{Gateway: settings.Gateway{Name: g.cfg.Name, Surface: g.cfg.Surface, MaxBody: g.cfg.MaxBody, SystemPrompts: sysprompt.Off}},
		boot: g.boot + "probe" + strconv.FormatUint(p.made, 36) + "-", log: slog.New(slog.DiscardHandler), limits: limit.New(), jobs: job.InMemory()}
	s.cfg.Identity.Mode = "open"
	s.cfg.Hooks = g.cfg.Hooks
	s.reviewer = g.reviewer // Probes use only its checks of detectors.
	if sinks := p.sinks.Load(); sinks != nil {
		s.live, s.sessions, s.lineage, s.metrics = sinks.live, sinks.sessions, sinks.lineage, sinks.metrics
		s.offer.Store(sinks.catalog())
	} else {
		s.live, s.sessions, s.lineage = new(registry), newSessions(), lineage.New()
		s.metrics = newMetrics(s)
	}
	return s
}

// simulate gives a sandbox the models of a catalog, all served by the simulated provider. Classifiers are
// part of the ruleset, so filters ask them as for any call.
func (p *probes) simulate(s *Gateway, k *catalog.Catalog) error {
	before := s.catalog()
	next, err := s.buildCatalog(k.Simulate(probing.ProviderURL), before)
	if err != nil {
		return err
	}
	if p.provider == nil {
		p.provider = probing.NewProvider()
	}
	for _, e := range next.ListEndpointsNotIn(before) {
		e.Host.DialContext = p.provider.Dial
	}
	s.offer.Store(next)
	return nil
}

// sandbox returns the sandbox of a run; a new one if run is "".
func (p *probes) sandbox(run string) (*Gateway, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if k := p.g.catalog(); k != p.of {
		sinks := p.sinks.Load()
		if sinks == nil {
			sinks = p.newSandbox()
		}
		if err := p.simulate(sinks, k); err != nil {
			return nil, err
		}
		p.of = k
		p.sinks.Store(sinks)
	}
	if run == "" {
		return p.newSandbox(), nil
	}
	s, _ := p.runs.Get(run, time.Now(), p.newSandbox)
	return s, nil
}

func (p *probes) serve(w http.ResponseWriter, r *http.Request, statement *order.Probe) {
	if statement.Evaluation != nil {
		p.evaluate(w, r, statement.Evaluation)
		return
	}
	name := hook.Find(r.URL.Path)
	run := statement.Run
	if name != "" {
		run = "" // A check counts toward no limit, so it shares its sandbox with no other probe.
	}
	s, err := p.sandbox(run)
	if err != nil {
		http.Error(w, "The gateway cannot serve test requests (probes): "+err.Error(), http.StatusInternalServerError)
		return
	}
	if name == "" {
		s.handle(w, r, probeTransport{channel: p.g.mostCapableChannel()}, statement)
		return
	}
	if s.cfg.Hooks.Anthropic.On() { // Probes state the configured organization, and drills state their own.
		s.cfg.Hooks.Anthropic.Org = statement.Caller.Org
	}
	s.serveHook(w, r, name, statement)
}

// probeTransport reaches the simulated provider. It changes and reroutes a probe only if one of the gateway's endpoints
// could do that to a real request.
type probeTransport struct {
	upstream.HTTP
	channel effect.Channel
}

// Capabilities implements upstream.Transport.
func (t probeTransport) Capabilities() upstream.Capabilities {
	can := t.HTTP.Capabilities()
	can.Rewrite = !t.channel.NoRewrite
	can.Reroute = !t.channel.NoReroute
	return can
}

// sweep ends the running probes that a ruleset forbids. p is nil in a sandbox.
func (p *probes) sweep(rl *ruleset.Ruleset) {
	if p == nil {
		return
	}
	if s := p.sinks.Load(); s != nil && s.live.len() > 0 {
		s.sweep(rl)
	}
}

// listening notes the address of the callers' listener. It is called before the first heartbeat.
func (p *probes) listening(l net.Listener) {
	p.listener = probing.Listener{Network: p.g.cfg.Network, Addr: l.Addr().(*net.TCPAddr).AddrPort(), TLS: p.g.cfg.TLS, Handler: p.g}
	p.announced = p.Announce(&p.listener)
}

// listen makes the gateway send probes to its own listener when the control plane asks.
func (p *probes) listen(b Bus) error {
	_, err := b.Subscribe(order.Named(order.SubjectProbe, p.g.cfg.Name), func(m bus.Msg) {
		go p.g.guard.Do("probes of the own listener", func() {
			if answers, err := p.listener.Relay(m.Data); err == nil {
				m.Respond(answers)
			}
		})
	})
	return err
}

func (p *probes) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.provider != nil {
		p.provider.Close()
	}
}

// probeCaller returns the caller that the statement of a probe names. It and the three methods after it
// are only called for signed calls.
func (x *exchange) probeCaller() *identity.Caller {
	x.limits.patience = 1 // it has run out: a probe does not wait in the queue of a limit
	c := &x.probe.Caller
	return &identity.Caller{Key: c.Key, Org: c.Org, User: c.User, Tier: c.Tier, Surface: c.Surface, Attributes: c.Attributes, UseCases: c.UseCases, IsSigned: true}
}

func (x *exchange) describeProbe(q *correction.Request) {
	c := &x.probe.Caller
	ip, _ := netip.ParseAddr(c.IP) // else it is unknown
	q.IP, q.Country, q.Listed = ip.Unmap(), c.Country, c.Lists
	if e := x.probe.Evaluation; e != nil {
		q.Excepted = e.Except
	}
}

// tellProbe tells the probe's sender that these corrections have acted.
func (x *exchange) tellProbe(ids ...string) {
	if !x.outcome.hasResponded() {
		probing.Found(x.w, ids...)
	}
}

// setProbeUsage sets what the call's sessions have used.
func (x *exchange) setProbeUsage(sessions []work, mono int64) {
	if used := x.probe.Session; used != nil {
		for _, w := range sessions {
			w.of.Set(used, mono)
		}
	}
}

// evaluate serves a signed call of an evaluation. Unlike a probe it is a real call of order.EvalOrg: the
// gateway itself decides, forwards and records it.
func (p *probes) evaluate(w http.ResponseWriter, r *http.Request, e *order.Evaluation) {
	k, price := p.g.catalog(), signed.Price{}
	if m := k.FindEvaluated(e); m != nil && m.EffectivePrice != nil && !m.EffectivePrice.OnlyPerRequest {
		price = signed.Price{Known: true, Input: m.EffectivePrice.InputPerM, Output: m.EffectivePrice.OutputPerM}
	}
	if !probing.Assist(w, r, price, k.CompileFilter) {
		p.g.handle(w, r, upstream.HTTP{}, &order.Probe{Caller: order.ProbeCaller{Org: order.EvalOrg}, Evaluation: e})
	}
}

func (x *exchange) evaluatedModel() *catalog.Model {
	return x.catalog.FindEvaluated(x.probe.Evaluation)
}

// allowedHeldLooks returns how often a request may wait for capacity that others have reserved. A probe never waits.
func (x *exchange) allowedHeldLooks() int {
	if x.probe != nil {
		return 0
	}
	return heldLooks
}
