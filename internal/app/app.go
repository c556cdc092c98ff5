// Package app assembles Andon in one process: control plane, ledger, bus, gateway and simulated
// provider, or some of them.
//
// Start returns when every part listens. If a part cannot start, Start stops the others and
// returns an error that says which address or folder to change. Stop ends the parts in reverse
// order and takes no longer than its context allows. Start and Stop an App once, from one
// goroutine.
package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/control"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/domain/record"
	"andon/internal/gateway"
	"andon/internal/gateway/cloudauth"
	"andon/internal/gateway/follow"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/credential"
	"andon/internal/lib/durable"
	"andon/internal/lib/netx"
	"andon/internal/lib/store"
	"andon/internal/sim"
	"andon/ledger"
)

// Parts is the set of parts that an App runs.
type Parts uint8

// The parts.
const (
	Control Parts = 1 << iota // control plane, ledger, and the bus unless it is outside
	Gateway
	Sim
)

// App is one process of Andon.
type App struct {
	cfg   *config.Config // with what parts of this process have added
	parts Parts
	log   *slog.Logger
	store store.Store // the control plane's files and keys; by default the data folder

	// Network has the listeners and connections of all parts. The default is the operating system's, which
	// PostgreSQL, tracing and the clouds' credentials always use. Set it before Start.
	Network netx.Network

	// Now is the clock by which the control plane dates its ledger and its policy. The default is time.Now. Set it
	// before Start.
	Now func() time.Time

	// OperatorToken is the token of the first operator. It is set by Start, and is "" if this
	// process has no control plane, or that operator was removed.
	OperatorToken string

	started *config.Config             // as it was read at the start
	loaded  *config.Config             // as it was read last
	check   func(*config.Config) error // of what these parts need
	reloads chan reloading
	local   *running.Server  // nil: commands on this machine cannot find the process
	hangups <-chan os.Signal // ask for a reload

	dev           bool         // it is that of `make run`
	beforeGateway func() error // runs after the control plane has started and before the gateway starts

	holdRebuild <-chan struct{}     // for tests: the state counts as being rebuilt until this is closed
	patience    time.Duration       // for tests: replaces outagePatience
	outages     *alerts.OutageWatch // nil without a control plane

	controlFailed atomic.Bool // whether missing is set, for other goroutines

	clouds cloudauth.Set // the gateway's credentials for upstreams with the setting auth

	stops    []stop                          // in the order of starting
	ca       *credential.Authorities         // the installation's certificate authorities; nil: not needed yet
	files    map[string]*credential.Files    // certificates that listeners read from files, by configuration path
	joined   *credential.Joined              // the credentials that the gateway got by joining; nil: it has not joined
	isNewPod bool                            // This process has joined with the join secret.
	admits   atomic.Pointer[control.Control] // decides which certificates the bus accepts; nil until the control plane runs
	opening  sync.RWMutex                    // locked from the opening of the bus port until admits is set, or the start has failed
	server   *embedded.Server
	bus      *bus.Bus // the control plane's connection

	controlPlanes *follow.Cluster // what the gateway knows about them

	control *control.Control
	node    *node  // runs the control plane on PostgreSQL; admits has that of the current term
	reports string // address of the report form; "": it is not served

	preferredReports string   // the address that the report form tries before the configured one; "": none
	mails            string   // address of what the simulated mail server has received; "": there is none
	missing          *missing // set while the control plane could not be started; nil: it runs, or is not wanted
	gateway          *gateway.Gateway
	sim              *sim.Sim

	pseudonyms *record.Pseudonyms // of the installation: made by the control plane, or received by joining; nil: neither

	hasRevokedTrial bool // see revokeTrial
}

type stop struct {
	name string
	fn   func(context.Context) error
	bus  bool // keeps running if only the control plane fails to start
}

// New returns an App that runs parts. cfg must have been checked for these parts.
func New(cfg *config.Config, parts Parts, log *slog.Logger) (*App, error) {
	if parts == 0 {
		return nil, errors.New("cannot start Andon, because no component was selected")
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	read := *cfg
	a := &App{cfg: cfg, parts: parts, log: log, store: store.Dir(cfg.Data), started: &read, loaded: &read, reloads: make(chan reloading)}
	switch {
	case parts&(Control|Gateway) == Control|Gateway:
		a.check = (*config.Config).CheckServe
	case parts&Control != 0:
		a.check = (*config.Config).CheckControl
	default:
		a.check = (*config.Config).CheckGateway
	}
	return a, nil
}

// Start starts the parts: the simulated provider first, because the gateway needs its address,
// and the gateway last, because it connects to the control plane.
func (a *App) Start(ctx context.Context) error {
	err := a.start(ctx)
	if err == nil {
		return nil
	}
	stopping, cancelStop := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
	defer cancelStop()
	return errors.Join(a.explain(err), a.Stop(stopping))
}

func (a *App) start(ctx context.Context) error {
	if err := createDataFolder(a.cfg.Data); err != nil {
		return fmt.Errorf("cannot create the data folder: %w", err)
	}
	if a.parts&Sim != 0 {
		if err := inTime(ctx, a.startSim); err != nil {
			return err
		}
	}
	if a.parts&Control != 0 {
		if err := a.startOrGoOn(ctx); err != nil {
			return err
		}
		if a.node != nil {
			a.watchOutages(ctx, a.node.findOutage)
		} else {
			a.watchOutages(ctx, a.findStartFailure)
		}
	}
	if a.beforeGateway != nil {
		if err := a.beforeGateway(); err != nil {
			return err
		}
	}
	if a.parts&(Control|Gateway) == Gateway && a.cfg.Gateway.Ephemeral() { // A pod waits without a limit.
		if err := a.joinWithSecret(ctx); err != nil {
			return err
		}
	}
	if a.parts&Gateway != 0 && a.gateway == nil { // It may have started while the state was being rebuilt.
		return inTime(ctx, a.startGateway)
	}
	return nil
}

// createDataFolder creates the data folder unless it exists, and keeps its private keys out of Git. A folder with other
// programs' files gets no .gitignore, because that would hide them too.
func createDataFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Name() == ".gitignore" || config.PlacementOf(entry.Name()) == 0 {
			return nil
		}
	}
	_ = os.WriteFile(filepath.Join(dir, ".gitignore"), []byte("*\n"), 0o600) // A full disk must not keep a gateway from starting.
	return nil
}

// inTime runs one step of a start. Each has its own bound, since reading the ledger between them takes
// as long as the ledger's size demands.
func inTime(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startBound)
	defer cancel()
	return step(ctx)
}

func (a *App) onStop(name string, fn func(context.Context) error) {
	a.stops = append(a.stops, stop{name: name, fn: fn})
}

// Stop ends the parts, the last started first. Each part gets half of the time that is left, so
// that one that hangs leaves time for the others.
func (a *App) Stop(ctx context.Context) error {
	a.missing.close()
	a.node.handOver(ctx)
	// The gateway reports its last counts to the control plane, even if that started late.
	if i := slices.IndexFunc(a.stops, func(s stop) bool { return s.name == "gateway" }); i >= 0 {
		gateway := a.stops[i]
		a.stops = append(slices.Delete(a.stops, i, i+1), gateway)
	}
	var errs []error
	for i := len(a.stops) - 1; i >= 0; i-- {
		one, cancel := ctx, context.CancelFunc(func() {})
		if deadline, ok := ctx.Deadline(); ok {
			one, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		}
		if err := a.stops[i].fn(one); err != nil {
			errs = append(errs, fmt.Errorf("cannot shut down the %s: %w", a.stops[i].name, err))
		}
		cancel()
	}
	a.stops = nil
	return errors.Join(errs...)
}

func (a *App) startSim(ctx context.Context) error {
	protected, err := a.serverTLS("sim.tls", &a.cfg.Sim.TLS, a.cfg.Sim.Listen, a.own())
	if err != nil {
		return err
	}
	s, err := sim.New(sim.Config{Network: a.Network, Listen: a.cfg.Sim.Listen, TLS: protected, Logger: a.log})
	if err != nil {
		return err
	}
	if err := s.Start(ctx); err != nil {
		return err
	}
	a.sim = s
	a.onStop("simulated provider", s.Stop)
	return nil
}

// explain adds advice to errors that an operator can fix.
func (a *App) explain(err error) error {
	if errors.Is(err, ledger.ErrInUse) {
		return fmt.Errorf("%w. Another Andon process is using %s. Stop that process, or set ANDON_DATA to another folder", err, a.cfg.Data)
	}
	if errors.Is(err, ledger.ErrFull) || durable.Full(err) {
		return fmt.Errorf("%w. Free some space on the disk that contains %s", err, a.cfg.Data)
	}
	var op *net.OpError
	if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EACCES) && !errors.Is(err, syscall.EADDRNOTAVAIL) || !errors.As(err, &op) || op.Addr == nil {
		return err
	}
	for _, p := range []struct{ path, addr string }{
		{"control.listen", a.cfg.Control.Listen}, {"control.bus_listen", a.cfg.Control.BusListen}, {"control.reports.listen", a.cfg.Control.Reports.Listen},
		{"gateway.listen", a.cfg.Gateway.Listen}, {"gateway.ext_proc.listen", a.cfg.Gateway.ExtProc.Listen},
		{"gateway.admin", a.cfg.Gateway.Admin}, {"sim.listen", a.cfg.Sim.Listen},
	} {
		if p.addr != "" && sameAddress(p.addr, op.Addr.String()) {
			advice := "To fix this,"
			if errors.Is(err, syscall.EADDRINUSE) {
				advice = "If Andon is already running in another terminal, stop it first. Otherwise,"
			}
			return fmt.Errorf("%w. %s set %s to another address (%s is %s)", err, advice, config.Variable(p.path), p.path, p.addr)
		}
	}
	return err
}

// sameAddress reports whether a configured address is the same as a resolved one.
func sameAddress(configured, resolved string) bool {
	if configured == resolved {
		return true
	}
	t, err := net.ResolveTCPAddr("tcp", configured)
	return err == nil && (t.String() == resolved || t.IP == nil && fmt.Sprintf("[::]:%d", t.Port) == resolved)
}
