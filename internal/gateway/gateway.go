// Package gateway is the data plane: it stands between callers and model providers, decides
// every request under the current order, and ends running requests that a new order forbids.
//
// Guarantees:
//   - Nothing on the path of a request waits for the control plane, a database or the bus.
//     The active policy is one atomic pointer.
//   - Requests and answers that no correction affects keep every byte, in both directions.
//   - A call is registered before it is decided, and a new policy is swapped in before the
//     running calls are checked (the sweep). So a new order misses no call.
//   - A stream that a correction ends gets the provider API's own error event, at an event
//     boundary. The connection to the provider is closed right after it.
//   - After a restart, the gateway enforces the last order that it stored, even if everything
//     else is down. Without a valid order it serves nothing.
//   - A probe is decided like any call, reaches no provider and leaves no trace (probe.go).
//   - When its lease runs out, each model follows its on_stale setting.
//   - In observe mode (observing.go), none of these restrictions applies. They are only recorded.
//
// The comment of type exchange (exchange.go) lists the steps of a request in their order.
//
// Package follow receives the control plane's orders; enforcer.Enforce (enforce.go) puts them in
// force here.
package gateway

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"andon/correction"
	"andon/internal/gateway/acknowledge"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/counters"
	"andon/internal/gateway/explain"
	"andon/internal/gateway/failover"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/front"
	"andon/internal/gateway/geo"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/hits"
	"andon/internal/gateway/hold"
	"andon/internal/gateway/identity"
	"andon/internal/gateway/job"
	"andon/internal/gateway/limit"
	"andon/internal/gateway/lineage"
	"andon/internal/gateway/linked"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/record"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/served"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/snapshot"
	"andon/internal/gateway/stage"
	"andon/internal/gateway/sysprompt"
	"andon/internal/gateway/trait"
	"andon/internal/gateway/warning"
	"andon/internal/lib/guard"
	"andon/internal/wire/conversation"
	"andon/order"
)

// Gateway serves callers and enforces the corrections in force. Create it with New.
type Gateway struct {
	cfg          Config
	log          *slog.Logger
	guard        *guard.Guard
	boot         string // prefix of request ids, new for each process
	requests     atomic.Uint64
	current      *atomic.Pointer[ruleset.Ruleset] // shared with the sandboxes of probes
	compiler     ruleset.Compiler
	offer        atomic.Pointer[catalog.Catalog]
	emergencies  catalog.Emergencies // only the agent's goroutine uses it
	restartCheck catalog.RestartCheck
	pinCheck     catalog.PinCheck
	proxies      identity.Proxies
	geo          *geo.DB // nil: no database

	identityHeaders   identity.Headers
	anonymous         warning.Recent // about a trusted proxy that sends no identity
	wrongGuardrailKey warning.Recent

	countryHeader    string // canonical; empty: no such header is trusted
	clock            *follow.Clock
	lease            *follow.Lease
	stages           *stage.Set // nil in the sandbox of a probe
	live             *registry
	patience         time.Duration // see the constant
	heldLooks        int           // likewise
	limits           *limit.Limiter
	counters         *counters.Keeper // nil in the sandbox of a probe
	autonomy         autonomy.Table
	deadlines        deadlines
	sessions         *sessions
	lineage          *lineage.Table
	monitors         *monitor.Pool
	jobs             *job.Store
	holds            hold.Calls
	heldCallers      hold.Callers
	releases         hold.Releases
	failovers        *failover.Set // nil in the sandbox of a probe
	decisions        *explain.Log  // nil in the sandbox of a probe
	pseudo           *record.Pseudonyms
	recorder         *record.Recorder // nil: nothing is recorded
	traits           *trait.Store     // nil if recorder is
	metrics          *metrics
	agent            *follow.Agent // follows the control plane
	acknowledgements acknowledge.Service
	linked           *linked.Reporter // nil unless a trusted proxy identifies callers and there is a control plane
	hits             hits.Counts
	observed         *observe.Collector // nil: there is no control plane
	probes           *probes            // nil in the sandbox of a probe
	started          time.Time
	silent           sync.Map            // *upstream.Host of those that refuse stream_options, by which a stream is asked for its usage
	bounds           sync.Map            // *model → whether a clamp is written as max_tokens, where the provider has shown which it takes; Reload forgets both
	outputCaps       sync.Map            // *model → the most output tokens that its provider accepts as a maximum; Reload forgets them, too
	repairs          conversation.Memory // of conversations whose signed reasoning a provider has rejected
	changedPrompts   conversation.Memory // marks the conversations that a correction has changed behind Envoy
	promptRoom       atomic.Int64        // bytes of system prompts that can still be stored
	blocked          *blocked.Store
	promptChanges    *sysprompt.Detector
	versions         *served.Sampler // nil in the sandbox of a probe
	captures         snapshot.History
	checked          guardrail.Table[*checkedRequest]
	unknownModels    record.NameSet
	unknownRoutes    record.NameSet
	uploads          identity.UploadTokens

	data, admin net.Listener
	callers     *front.Server // serves data
	envoy       envoyEndpoint
	servers     []server
	readiness   front.ReadinessChecks
	draining    atomic.Bool // Drain has begun
	drained     atomic.Bool // Drain has ended the running calls
	stop        context.CancelFunc
	stopped     <-chan struct{} // closed by stop
	running     sync.WaitGroup
	finish      sync.Once
}

// New checks the configuration and reads the stored state from disk. The gateway does not listen
// or connect to anything before Start.
func New(cfg Config) (*Gateway, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	return create(cfg)
}

// create creates a gateway from a configuration that was checked.
func create(cfg Config) (*Gateway, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	var id [4]byte
	rand.Read(id[:])
	g := &Gateway{cfg: cfg, started: time.Now().UTC(), log: cfg.Logger.With("gateway", cfg.Name), boot: "r-" + hex.EncodeToString(id[:]) + "-",
		proxies: settings.Networks(cfg.Identity.TrustedProxies), limits: limit.New(), sessions: newSessions(), patience: patience, heldLooks: heldLooks,
		current: new(atomic.Pointer[ruleset.Ruleset]), live: new(registry), decisions: new(explain.Log)}
	g.uploads = identity.NewUploadTokens()
	g.guard = guard.New(g.log)
	g.restartCheck = catalog.RestartCheck{Dir: cfg.Data, Log: g.log}
	if cfg.Bus != nil {
		g.cfg.Bus = follow.GuardBus(cfg.Bus, g.guard)
	}
	g.observed = g.newCollector()
	g.lineage, g.monitors = lineage.New(), monitor.NewPool(g.observed.Add, g.guard)
	g.promptRoom.Store(sysprompt.MaxBytes)
	g.failovers = failover.Open(cfg.Data, g.log, time.Now())
	offer, err := g.newCatalog(&cfg, nil)
	if err != nil {
		return nil, fmt.Errorf("cannot create the gateway: %w", err)
	}
	g.offer.Store(offer)
	g.countryHeader = http.CanonicalHeaderKey(cfg.CountryHeader)
	g.identityHeaders = identity.NewHeaders(cfg.Identity)
	g.startRecord()
	g.versions = served.New()
	g.blocked = g.newBlockedPrompts()
	g.compiler = ruleset.Compiler{Observes: cfg.Observes(), Pseudonyms: g.pseudo, Blocked: g.blocked, Log: g.log}
	g.acknowledgements = acknowledge.Service{Name: cfg.Name, Bus: g.cfg.Bus, Log: g.log}
	if cfg.Identity.Mode == "header" && cfg.Bus != nil {
		g.linked = &linked.Reporter{Name: cfg.Name, Bus: g.cfg.Bus, Pseudonyms: g.pseudo, Log: g.log}
	}
	g.promptChanges = sysprompt.NewDetector(cfg.SystemPrompts, g.pseudo.Key())
	a, err := follow.Open(follow.Config{Name: cfg.Name, Boot: g.boot, Mode: cfg.Mode, Data: cfg.Data, Lease: cfg.Lease, Features: append(slices.Clip(features), order.FeatureSignals, order.FeatureEvaluations, order.FeatureProbes, order.FeatureTerms, order.FeatureConfirmedHolds, order.FeatureRestrictedFailover, order.FeaturePriceOptions), Trust: cfg.Trust,
		Bus: g.cfg.Bus, Cluster: cfg.Cluster, Log: g.log, Guard: g.guard, Gateway: enforcer{g}})
	if err != nil {
		return nil, fmt.Errorf("cannot create the gateway: %w", err)
	}
	g.agent, g.clock, g.lease, g.stages = a, a.Clock, &a.Lease, a.Stages
	if err := g.openGeo(); err != nil {
		return nil, fmt.Errorf("cannot create the gateway: %w", err)
	}
	g.jobs = job.Open(cfg.Data, g.log)
	g.openCounters()
	g.jobs.Charge = g.chargeBill
	g.jobs.ResumeBills(g.limits, g.limits.Now(g.clock.Mono()))
	g.metrics = newMetrics(g)
	g.metrics.registry.MustRegister(g.guard, g.monitors)
	g.agent.Register(g.metrics.registry)
	g.observed.Register(g.metrics.registry)
	g.probes = newProbes(g)
	a.Resume(g.resume)
	return g, g.observeWithoutPolicy()
}

// openCounters restores the counts of limits and sessions. The seed for the IDs of sessions comes from the pseudonym key,
// so that all gateways identify a session alike.
func (g *Gateway) openCounters() {
	g.counters = counters.Open(counters.Config{
		Name:        g.cfg.Name,
		Boot:        g.boot,
		Data:        g.cfg.Data,
		IsEphemeral: g.cfg.Ephemeral(),
		HasKeptDisk: g.agent.Whole(),
		SessionSeed: xxhash.Sum64String(g.pseudo.User("\x00sessions")),
		Limits:      g.limits,
		Sessions:    &g.autonomy,
		Recent:      &g.sessions.recent,
		Failovers:   g.failovers,
		Bus:         g.cfg.Bus,
		Clock:       g.clock,
		Guard:       g.guard,
		Log:         g.log,
	})
	g.sessions.nameSeed = g.counters.SessionSeed()
}

// Start opens the listeners and, if there is a bus, follows the control plane.
func (g *Gateway) Start(ctx context.Context) error {
	var err error
	if g.data, err = net.Listen("tcp", g.cfg.Listen); err != nil {
		return fmt.Errorf("cannot start the gateway: %w", err)
	}
	if g.admin, err = net.Listen("tcp", g.cfg.Admin); err != nil {
		g.data.Close()
		return fmt.Errorf("cannot start the gateway's admin listener: %w", err)
	}
	if err = g.listenForEnvoy(); err != nil {
		g.data.Close()
		g.admin.Close()
		return err
	}
	g.probes.listening(g.data)
	if err := g.background(ctx); err != nil {
		g.data.Close()
		g.admin.Close()
		if g.envoy.listener != nil {
			g.envoy.listener.Close()
		}
		return fmt.Errorf("cannot start the gateway: %w", err)
	}
	if g.current.Load() != nil { // A gateway without a stored policy waits when it gets one.
		g.counters.AwaitLoad(g.stopped)
	}
	g.callers = &front.Server{Handler: g, Log: g.log, TLS: g.cfg.TLS, IdleTimeout: g.cfg.IdleTimeout,
		Proxies: settings.Networks(g.cfg.ProxyProtocol)}
	admin := &http.Server{Handler: g.adminHandler(), ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute,
		ErrorLog: slog.NewLogLogger(g.log.Handler(), slog.LevelDebug)}
	admin.TLSConfig = g.cfg.AdminTLS
	g.servers = []server{g.callers, admin}
	ctx = context.WithoutCancel(ctx) // the servers end by Shutdown in Stop, not with ctx
	g.keep(ctx, "callers' listener", func() { g.serve(g.callers, g.data) })
	g.keep(ctx, "admin listener", func() { g.serve(admin, g.admin) }) // health, metrics, emergency orders
	g.startEnvoyServer(ctx)
	return nil
}

// background starts everything but the listeners: it follows the control plane, shares limits,
// stores counts and cleans up.
func (g *Gateway) background(ctx context.Context) error {
	ctx, g.stop = context.WithCancel(context.WithoutCancel(ctx))
	g.stopped = ctx.Done()
	if g.cfg.Bus != nil {
		if err := g.subscribe(g.cfg.Bus); err != nil {
			g.stop()
			return err
		}
	}
	if err := g.agent.Start(ctx, g.keep); err != nil {
		g.stop()
		return err
	}
	if g.cfg.Bus != nil {
		g.keep(ctx, "sessions of agents", func() { g.reportSessions(ctx) })
		g.keep(ctx, "shared limits", func() { g.counters.Share(ctx) })
		g.keep(ctx, "fingerprints of filters", func() { g.blocked.Retry(ctx) })
		g.keep(ctx, "terms for traits", func() { g.followTraitTerms(ctx) })
		g.keep(ctx, "signals", func() { g.observed.Collect(ctx) })
		g.keep(ctx, "delivery of signals", func() {
			g.observed.Deliver(ctx, func(ctx context.Context, data []byte) ([]byte, error) {
				return g.cfg.Bus.Request(ctx, order.SubjectSignals, data)
			})
		})
	}
	g.keep(ctx, "usage counts", func() { g.counters.Run(ctx) })
	g.keep(ctx, "deadlines of sessions", func() { g.watchDeadlines(ctx) })
	g.keep(ctx, "records of calls", func() { g.recorder.Run(ctx) })
	g.keep(ctx, "traits of callers", func() { g.traits.Run(ctx) })
	g.keep(ctx, "changes of prompts", func() { g.promptChanges.Run(ctx, g.agent.Announce) })
	jobWatcher := g.newJobWatcher()
	g.keep(ctx, "background jobs at providers", func() { jobWatcher.Run(ctx) })
	if g.cfg.KeepAlive > 0 && !g.cfg.Observes() {
		g.keep(ctx, "keep-alives", func() { g.sendKeepAlives(ctx) })
	}
	g.keep(ctx, "failovers", func() { g.failovers.Run(ctx, g.agent.Announce) })
	g.keep(ctx, "tidying", func() { g.tidy(ctx) })
	return nil
}

// subscribe receives everything from the bus that g.agent does not.
func (g *Gateway) subscribe(b Bus) error {
	if err := g.newResponder().Listen(b); err != nil {
		return err
	}
	if err := g.listenHolds(b); err != nil {
		return err
	}
	if err := g.counters.Listen(); err != nil {
		return err
	}
	return g.probes.listen(b)
}

// keep runs a service of the gateway in a goroutine until it returns, and restarts it after a
// panic.
func (g *Gateway) keep(ctx context.Context, doing string, service func()) {
	g.running.Go(func() { g.guard.Keep(ctx.Done(), doing, service) })
}

type server interface {
	Serve(net.Listener) error
	Shutdown(context.Context) error
	Close() error
}

func (g *Gateway) serve(s server, l net.Listener) {
	serve := s.Serve
	if h, ok := s.(*http.Server); ok && h.TLSConfig != nil {
		serve = func(l net.Listener) error { return h.ServeTLS(l, "", "") }
	}
	if err := serve(l); err != nil && !errors.Is(err, http.ErrServerClosed) {
		g.log.Error("the gateway stopped accepting connections on this address", "address", l.Addr().String(), "error", err)
	}
}

// tidy closes idle connections, reloads the country database if its file has changed, and
// deletes the counts of limits that are no longer in force. It does so every 30 seconds.
func (g *Gateway) tidy(ctx context.Context) {
	t := time.NewTicker(30 * time.Second)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		for _, e := range g.catalog().Endpoints {
			e.Host.Prune()
		}
		if g.geo != nil {
			before := g.geo.Trouble()
			if changed, err := g.geo.Refresh(); err != nil {
				if g.geo.Trouble() != before {
					g.log.Error("cannot load the country database; the previous one stays in use", "error", err)
				}
			} else if changed {
				g.log.Info("country database loaded", "file", g.cfg.GeoIP)
			}
		}
		if rl := g.current.Load(); rl != nil {
			inForce := map[string]bool{}
			rl.Policy.Each(func(r *correction.Rule) bool {
				inForce[r.Counter()] = true
				for _, cl := range r.Correction.Returned {
					inForce[cl.Counter()] = true
				}
				return true
			})
			g.limits.Sweep(g.limits.Now(g.clock.Mono()), func(id string) bool { return inForce[id] })
		}
	}
}

// Addr is the address of the callers' listener, once started.
func (g *Gateway) Addr() string { return g.data.Addr().String() }

// AdminAddr is the admin listener's address, once started.
func (g *Gateway) AdminAddr() string { return g.admin.Addr().String() }

// Stop shuts the gateway down: it takes no new calls. Running calls can finish until ctx ends;
// then their connections are closed. After Drain there are none.
func (g *Gateway) Stop(ctx context.Context) error {
	var errs []error
	for _, s := range g.servers {
		if err := s.Shutdown(ctx); err != nil {
			s.Close()
			if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
				errs = append(errs, err)
			}
		}
	}
	g.monitors.Close()
	g.probes.close()
	if g.stop != nil {
		g.stop()
	}
	g.running.Wait()
	g.finish.Do(g.agent.Finish)
	for _, e := range g.catalog().Endpoints {
		e.Host.CloseIdle()
	}
	return errors.Join(errs...)
}

// all visits every call that runs.
func (r *registry) all(visit func(*call)) {
	for i := range r.shards {
		r.each(i, visit)
	}
}

// Ready reports whether load balancers should send requests to the gateway, and why not.
func (g *Gateway) Ready() (bool, string) {
	if g.draining.Load() {
		return false, "shutting down"
	}
	if g.current.Load() == nil {
		return false, "no valid policy received from the control plane yet"
	}
	if g.cfg.Ephemeral() && !g.cfg.Observes() && !g.agent.CaughtUp.Load() {
		return false, "waiting for the current policy and its caller lists"
	}
	return true, ""
}

// HasLease reports whether the control plane has recently confirmed the gateway's policy.
func (g *Gateway) HasLease() bool { return !g.agent.Lease.Over(g.agent.Clock.Mono()) }
