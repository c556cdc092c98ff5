package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/platform/operators"
	"andon/internal/control/platform/registry"
	"andon/internal/control/records/reconcile"
	"andon/internal/control/state"
	"andon/internal/lib/guard"
	"andon/internal/lib/logstream"
	"andon/ledger"
	"andon/order"
)

// New reads the entries that cfg.State lacks. The control plane is then ready for commands, but accepts
// none before Start. It returns an error if the ledger has something that this version
// cannot read.
func New(cfg core.Config) (*Control, error) {
	c, err := assemble(cfg)
	if err == nil {
		err = c.Unread
	}
	if err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	c.connect()
	if err := c.LoadState(context.Background()); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	collectors := append(c.requestStore.ListCollectors(), c.Guard, observer{c}, core.NewLeaderGauge(true), c.measures.Collector())
	collectors = append(collectors, logstream.Find(cfg.Logger).ListMetrics()...)
	if c.Metrics, err = core.NewMetrics(cfg.Registerer, collectors...); err != nil { // first, since the following calls may raise alarms
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	if err := c.trust.OpenSigner(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	c.Update(func(s *state.State) {
		c.trust.TrustCAs(s)
		c.recall(s)
		s.Triage().Restore(c.casework.Inbox.Counts)
	})
	c.usage.NoteStart()
	if c.signals.ReserveIDs(cfg.Restored); c.Unread != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", c.Unread)
	}
	if err := c.reconcile.ReserveIDs(cfg.Restored); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	if err := c.trust.RecordRekeying(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	c.reconcile.OpenRevocations(context.Background())
	if err := c.casework.OpenFiles(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	c.casework.DropFiles()
	c.peers.Open()
	if err := c.evidence.OpenEvidence(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	c.retention.DropDocuments()
	if err := c.namedlist.OpenStore(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	if err := c.operators.OpenLogins(operators.KnownActions(core.Table(c.modules))); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	if err := c.audit.OpenWitnesses(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	if err := c.alerts.OpenAlerts(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	if err := c.notices.Open(); err != nil {
		return nil, fmt.Errorf("cannot set up the control plane: %w", err)
	}
	c.reconcile.RecoverPolicy(context.Background()) // Erasures follow, because the copy can be older than one of them.
	c.reconcile.OpenErasures(context.Background())
	if c.Cfg.Pages != nil {
		if c.pages, err = c.Cfg.Pages(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.handler.ServeHTTP(w, r) })); err != nil {
			return nil, fmt.Errorf("cannot set up the control plane: %w", err)
		}
	}
	c.handler = c.routes()
	c.alerts.API = c.handler
	return c, nil
}

// connect joins the services to the core, which runs their commands.
func (c *Control) connect() {
	c.modules = c.allModules()
	for _, m := range c.modules {
		if m.Clock != nil {
			c.Clocks = append(c.Clocks, m.Clock)
		}
	}
	c.Actions, c.Current = joinedActions(c.modules)
	c.described = sync.OnceValue(func() []byte { return describe(c.modules) })
	c.Hooks = core.Hooks{
		Keep:     c.correct.KeepFailedVersions,
		StillMay: c.operators.StillMay, Heard: c.reconcile.HeardGateways, Hear: c.reconcile.HearGateways, Evidence: c.evidence.WithEvidence, CanSign: c.trust.CanSign, Settle: c.fleet.Settle, Signer: c.trust.ActiveSigner,
		Issue: func(s *state.State, o *order.Order, durable time.Time) {
			c.fleet.TrackOrder(s, o, durable)
			c.fleet.Publish(s, o)
		},
		Follow: func(s *state.State, e ledger.Entry) {
			c.trust.SwitchKeyLocked(s, e)
			c.trust.ApplyCAChange(s, e)
			c.triggers.Follow(e)
			c.actuators.Follow(e)
			c.fleet.FollowDeparture(s, e)
			c.fleet.FollowRestore(e)
		},
		Written: func(s *state.State, entries []ledger.Entry) func() {
			c.evidence.EvidenceDue()
			return c.reconcile.PrepareOutsideWrites(s, entries)
		},
	}
	c.Guard = guard.New(c.Log)
}

// recall restores, after a restart, what was only in memory: gateways in the ledger are
// listed until they reconnect or are removed, and missing measurements of effects continue.
func (c *Control) recall(s *state.State) {
	c.trust.SignLastLocked(s)
	c.registry.Recall(s)
	c.fleet.AwaitReports(s)
	for _, id := range slices.Sorted(maps.Keys(s.Summary.Unmeasured)) {
		c.fleet.Track(s.Correction(id), true)
	}
	for _, r := range s.Unended {
		if r.Measured == nil && r.Revision > 0 {
			c.fleet.Track(r, true)
		}
	}
}

// Start listens, answers gateways, and sends them the last order. It returns once the API
// is reachable.
func (c *Control) Start(ctx context.Context) error {
	var err error
	if !c.Cfg.Served {
		if c.Listener, err = c.Cfg.Network.Listen(ctx, c.Cfg.Listen); err != nil {
			return fmt.Errorf("cannot start the control plane: %w", err)
		}
	}
	if err := c.join(ctx); err != nil {
		if c.Listener != nil {
			c.Listener.Close()
		}
		c.leave()
		return fmt.Errorf("cannot start the control plane: %w", err)
	}
	c.reconcile.Listening.Store(time.Now().UnixNano())
	if c.Listener != nil {
		c.server = NewServer(c.handler, c.Cfg.TLS, c.Log)
		c.Service("API", func(context.Context) { Serve(c.server, c.Listener, c.Log) })
	}
	c.Service("background work", c.recordInBackground) // records effects, and takes expired corrections out of the order
	for _, m := range c.modules {
		for _, j := range m.Jobs {
			c.Service(j.Name, j.Run)
		}
	}
	if c.Cfg.Restored != "" {
		c.Service("restore", func(ctx context.Context) { c.reconcile.WarnOfMissing(ctx, reconcile.NewerTime, time.Second) })
	}
	for _, w := range c.audit.Outside {
		c.Service("outside witness", func(ctx context.Context) { c.audit.Submit(ctx, w) })
	}
	var revision uint64
	var entries uint64
	c.View(func(s *state.State) {
		revision = s.Revision
		entries = s.Size
	})
	c.Log.Info("control plane started", "listen", c.Addr(), "revision", revision, "ledger_entries", entries, "key", c.trust.OrderKey().String())
	return nil
}

// Synced reports whether a gateway enforces the newest order. If not, why describes its
// state, and hope reports whether it may still get there.
func (c *Control) Synced(point string) (synced, hope bool, why string) {
	c.View(func(s *state.State) {
		p := c.registry.Points[point]
		if p == nil || p.Seen.IsZero() {
			hope = true
			why = "the gateway has not connected to the control plane"
			return
		}
		now := c.Cfg.Now()
		pointState := p.State(now, s.Revision)
		synced = pointState == registry.PointSynced
		hope = pointState != registry.PointRefused
		why = fmt.Sprintf("%s, revision %d of %d", pointState, p.Revision, s.Revision)
		if text := p.Trouble(now); text != "" {
			why += ": " + text
		}
	})
	return synced, hope, why
}

// Handler returns the HTTP API, for callers with their own listener.
func (c *Control) Handler() http.Handler { return c.handler }

// Stop ends what Start began. Running commands are completed, and event streams end; ctx
// bounds the wait for other running requests. It does not close the bus or the ledger.
func (c *Control) Stop(ctx context.Context) error {
	first := false
	c.stopOnce.Do(func() { first = true; c.EndLifetime() })
	if !first {
		return nil
	}
	var err error
	if c.server != nil {
		if err = c.server.Shutdown(ctx); err != nil {
			err = errors.Join(fmt.Errorf("cannot stop the control plane cleanly: %w", err), c.server.Close())
		}
	}
	c.leave()
	c.Running.Wait()
	c.BetweenCommands(func(*state.State) {
		c.closeLogins()
		err = errors.Join(err, c.signals.Close(), c.usage.Close())
		c.requestStore.Close()
	})
	return err
}

func (c *Control) closeLogins() {
	if err := c.operators.Logins.Close(c.Cfg.Now()); err != nil {
		c.Log.Warn("cannot save when login sessions were last used, so they may expire early", "error", err)
	}
}

func (c *Control) leave() {
	for _, stop := range c.stops {
		stop()
	}
	c.stops = nil
}
