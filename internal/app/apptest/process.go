package apptest

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync"

	"andon/internal/app"
	"andon/internal/app/config"
	_ "andon/internal/lib/bus/bustest" // Gateways reconnect in bubbles.
	"andon/internal/lib/testx/bubble"
)

// JoinSecret lets gateways join an installation.
const JoinSecret = "the-join-secret-of-an-installation-in-memory"

// process is what one andon serve runs.
type process struct {
	program
	host string
	cfg  *config.Config

	endStart func() // It interrupts a start in the background, and waits for its end.
}

// program hides the type *app.App from the packages that import this one. Go compiles the methods of a generic type
// again in every package that can reach the type, even through unexported fields. For those below app.App, that takes
// about eight seconds in each package of tests.
type program interface {
	Start(context.Context) error
	Drain(context.Context)
	Stop(context.Context) error
}

// unwrapApp is not a method, because the result of a method is reachable too.
func unwrapApp(p *process) *app.App { return p.program.(*app.App) }

// loadConfig reads the installation's file for a process with these flags and a new data folder.
func (in *Installation) loadConfig(flags map[string]string) *config.Config {
	in.t.Helper()
	flags["data"] = filepath.Join(in.t.TempDir(), "data")
	flags["control.join_secret"] = JoinSecret
	cfg, err := config.Load(config.Options{File: in.configFile, Flags: flags})
	in.failOnError(err)
	return cfg
}

// newProcess returns a process that has not started yet.
func (in *Installation) newProcess(host string, cfg *config.Config, parts app.Parts) *process {
	log := slog.New(slog.NewTextHandler(in.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	created, err := app.New(cfg, parts, log.With("host", host))
	in.failOnError(err)
	created.Network = bubble.Hosts(in.t).Host(host)
	p := &process{program: created, host: host, cfg: cfg, endStart: func() {}}
	in.t.Cleanup(func() { in.stopProcess(p) })
	return p
}

func (in *Installation) startProcess(host string, cfg *config.Config, parts app.Parts) *process {
	p := in.newProcess(host, cfg, parts)
	in.failOnError(p.Start(in.t.Context()))
	return p
}

// launchGateway starts a gateway in the background, because its start may wait for a control plane.
func (in *Installation) launchGateway(host string, cfg *config.Config) *process {
	p := in.newProcess(host, cfg, app.Gateway)
	ctx, cancel := context.WithCancel(in.t.Context())
	var start sync.WaitGroup
	start.Go(func() {
		if err := p.Start(ctx); err != nil && ctx.Err() == nil {
			in.t.Errorf("cannot start %s: %v", host, err)
		}
	})
	p.endStart = func() {
		cancel()
		start.Wait()
	}
	return p
}

// stopProcess does nothing if the process has already stopped.
func (in *Installation) stopProcess(p *process) {
	p.endStart()
	ctx, cancel := context.WithTimeout(context.Background(), app.StopTimeout)
	defer cancel()
	if err := p.Stop(ctx); err != nil {
		in.t.Errorf("cannot stop %s: %v", p.host, err)
	}
}

// serveHTTP runs a server on a host until the test ends.
func (in *Installation) serveHTTP(host, address string, handler http.Handler) {
	listener, err := bubble.Hosts(in.t).Host(host).Listen(in.t.Context(), address)
	in.failOnError(err)
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	in.t.Cleanup(func() { server.Close() })
}

// textBuffer collects the output of a command, which may print from several goroutines.
type textBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *textBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *textBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
