package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"andon/correction"
	"andon/internal/gateway/front"
	"andon/internal/gateway/settings"
	"andon/internal/lib/netx"
	"andon/order"
)

// Start opens the listeners and, if there is a bus, follows the control plane.
func (g *Gateway) Start(ctx context.Context) error {
	var err error
	if g.data, err = g.cfg.Network.Listen(ctx, g.cfg.Listen); err != nil {
		return fmt.Errorf("cannot start the gateway: %w", err)
	}
	if g.admin, err = g.cfg.Network.Listen(ctx, g.cfg.Admin); err != nil {
		g.data.Close()
		return fmt.Errorf("cannot start the gateway's admin listener: %w", err)
	}
	if err = g.listenForEnvoy(ctx); err != nil {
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
		g.loadPauses(g.current.Load())
	}
	g.callers = &front.Server{Handler: g, Log: g.log, TLS: g.cfg.TLS, IdleTimeout: g.cfg.IdleTimeout,
		Proxies: settings.Networks(g.cfg.ProxyProtocol)}
	admin := &http.Server{Handler: g.adminHandler(), ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute,
		ErrorLog: slog.NewLogLogger(g.log.Handler(), slog.LevelDebug)}
	admin.TLSConfig = g.cfg.AdminTLS
	netx.CloseUnusedOnShutdown(admin)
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
	g.keep(ctx, "list of reviewed sessions", func() { g.pastSessions.Run(ctx, g.cfg.Bus) })
	if err := g.agent.Start(ctx, g.keep); err != nil {
		g.stop()
		return err
	}
	if g.cfg.Bus != nil {
		g.keep(ctx, "sessions of agents", func() { g.reportSessions(ctx) })
		g.keep(ctx, "sightings of sessions", func() { g.sightings.Send(ctx, g.cfg.Bus) })
		g.keep(ctx, "advances of sessions", func() { g.conduct.SendAdvanced(ctx, g.boot, g.cfg.Bus.Publish) })
		g.keep(ctx, "shared background jobs", func() { g.jobSharer.Run(ctx) })
		g.keep(ctx, "shared limits", func() { g.counters.Share(ctx) })
		g.keep(ctx, "fingerprints of filters", func() { g.blocked.Retry(ctx) })
		g.keep(ctx, "terms for traits", func() { g.followTraitTerms(ctx) })
		g.keep(ctx, "delivery of request records", func() { g.spool.Run(ctx) })
		if g.cfg.Identity.Mode == "keys" {
			g.keep(ctx, "revoked API keys", func() { g.followRevokedKeys(ctx) })
		}
		g.startSignals(ctx)
		g.keep(ctx, "delivery of signals", func() {
			g.observed.Deliver(ctx, func(ctx context.Context, data []byte) ([]byte, error) {
				return g.cfg.Bus.Request(ctx, order.SubjectSignals, data)
			})
		})
	}
	if g.pauses != nil {
		g.keep(ctx, "paused sessions", func() { g.pauses.Run(ctx) })
		g.keep(ctx, "storage of paused sessions", func() { g.pauses.Store(ctx) })
	}
	g.keep(ctx, "counts of session reviews", func() { g.hits.Reviews.Store(ctx) })
	g.keep(ctx, "usage counts", func() { g.counters.Run(ctx) })
	g.keep(ctx, "deadlines of sessions", func() { g.watchDeadlines(ctx) })
	g.startStores(ctx)
	g.keep(ctx, "changes of prompts", func() { g.promptChanges.Run(ctx, g.agent.Announce) })
	jobWatcher := g.newJobWatcher()
	g.keep(ctx, "background jobs at providers", func() { jobWatcher.Run(ctx) })
	if g.cfg.KeepAlive > 0 && !g.cfg.Observes() {
		g.keep(ctx, "keep-alives", func() { g.sendKeepAlives(ctx) })
	}
	g.keep(ctx, "failovers", func() { g.failovers.Run(ctx, g.agent.Announce) })
	g.keep(ctx, "key files of upstreams", func() { g.followKeyFiles(ctx) })
	if g.issuers != nil {
		g.keep(ctx, "keys of token issuers", func() { g.issuers.Run(ctx) })
	}
	g.keep(ctx, "tidying", func() { g.tidy(ctx) })
	return nil
}

// startSignals starts the collection of signals. It ends only after the findings that wait for a hook have been added.
func (g *Gateway) startSignals(ctx context.Context) {
	collecting, stopCollecting := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		g.conduct.Flush()
		stopCollecting()
	})
	g.keep(ctx, "conduct of agents", func() { g.conduct.Run(ctx) })
	g.keep(collecting, "signals", func() { g.observed.Collect(collecting) })
}

// subscribe receives everything from the bus that g.agent does not.
func (g *Gateway) subscribe(b Bus) error {
	if err := g.newResponder().Listen(b); err != nil {
		return err
	}
	if err := g.listenHolds(b); err != nil {
		return err
	}
	g.jobSharer = g.newJobSharer()
	if err := g.jobSharer.Listen(); err != nil {
		return err
	}
	if err := g.pauses.Listen(); err != nil {
		return err
	}
	if err := g.sightings.Listen(b, g.conduct.NoteAdvanced); err != nil {
		return err
	}
	if err := g.counters.Listen(); err != nil {
		return err
	}
	if err := g.spool.Listen(b); err != nil {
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
			g.limits.Sweep(g.limits.Now(g.clock.Mono()), func(id string) bool { return inForce[correction.TrimMonth(id)] })
		}
	}
}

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
	g.finishToolChecks()
	g.monitors.Close()
	g.probes.close()
	g.jobSharer.Leave()
	g.spool.Leave()
	if g.stop != nil {
		g.stop()
	}
	g.running.Wait()
	g.spool.Close()
	g.finish.Do(g.agent.Finish)
	for _, e := range g.catalog().Endpoints {
		e.Host.CloseIdle()
	}
	return errors.Join(errs...)
}

// toolChecksTimeout is how long a gateway that shuts down goes on checking the tool calls of finished requests.
const toolChecksTimeout = 2 * time.Second

// finishToolChecks runs while records and signals can still be delivered. The final heartbeat reports what it leaves
// unchecked.
func (g *Gateway) finishToolChecks() {
	if unchecked := g.recorder.FinishChecks(toolChecksTimeout); unchecked > 0 {
		g.log.Warn("the gateway is shutting down without having checked all tool calls, so it may have missed a dangerous command", "tool_calls", unchecked)
	}
}
