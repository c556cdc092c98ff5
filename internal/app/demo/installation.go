package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/app"
	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/sim"
	"andon/internal/sim/mailbox"
	"andon/internal/sim/sink"
)

const (
	anyPort   = "127.0.0.1:0"
	stopBound = 10 * time.Second // for each part

	model        = "sim-large"
	flawed, sane = "sim-large-0", "sim-large-1" // its versions
)

var gatewayNames = []string{"gw-1", "gw-2", "gw-3"}

const controlConfig = `data: %q
control:
  listen: 127.0.0.1:0
  bus_listen: 127.0.0.1:0
  token: %q
  notices:
    smtp: {server: %q, from: "Andon <andon@demo.example>"}
    secrets: [{name: webhooks, value: %q}]
`

const gatewayConfig = `data: %q
control: {token: %q}
gateway:
  name: %s
  listen: 127.0.0.1:0
  admin: 127.0.0.1:0
  surface: api
  bus: %q
  trust: [%q]
  upstreams: [{name: sim, wire: all, base_url: %q, key: unused}]
  models:
    - {name: sim-large, upstream: sim, version: %s, upstream_model: %[7]s, versions: [{version: %s}]}
`

// installation is the servers of a demo. The zero value has none.
type installation struct {
	dir   string
	log   *slog.Logger
	stops []func(context.Context) error // in the order of starting

	mail                       mailbox.Server
	testMails                  int // how many of the mails are tests of contacts; they come first
	webhooks                   *sink.Sink
	sinkURL, simURL            string
	busURL, busToken, orderKey string
	console                    string   // an address that signs in
	gateways                   []string // their addresses, as in gatewayNames
	admin, commander, approver *client.Client
}

// data returns the data folder of the control plane or of a gateway.
func (in *installation) data(name string) string { return filepath.Join(in.dir, name) }

func (in *installation) logFile() string { return filepath.Join(in.dir, "andon.log") }

func (in *installation) onStop(fn func(context.Context) error) { in.stops = append(in.stops, fn) }

// start starts all servers. Call stop also if it fails.
func (in *installation) start(ctx context.Context) (err error) {
	if in.dir, err = os.MkdirTemp("", "andon-demo-"); err != nil {
		return fmt.Errorf("cannot create a temporary folder (set TMPDIR to use another location): %w", err)
	}
	in.onStop(func(context.Context) error { return os.RemoveAll(in.dir) })
	log, err := os.Create(in.logFile())
	if err != nil {
		return err
	}
	in.onStop(func(context.Context) error { return log.Close() })
	in.log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))

	secret := sink.NewSecret()
	smtp, err := in.startSimulators(ctx, secret)
	if err != nil {
		return err
	}
	in.busToken = rand.Text()
	control, err := in.startApp(ctx, "control", app.Control, fmt.Sprintf(controlConfig, in.data("control"), in.busToken, smtp, secret))
	if err != nil {
		return err
	}
	if in.admin, err = client.New(control.ControlURL(), control.OperatorToken, nil); err != nil {
		return err
	}
	in.onStop(func(context.Context) error { in.admin.HTTP.CloseIdleConnections(); return nil })
	record, err := client.Call[api.Ledger](ctx, in.admin, http.MethodGet, "/ledger", nil)
	if err != nil {
		return err
	}
	in.console, in.busURL, in.orderKey = control.ConsoleURL(), control.BusURL(), record.Orders
	for _, name := range gatewayNames {
		gateway, err := in.startApp(ctx, name, app.Gateway, in.gatewayConfig(name, flawed, sane))
		if err != nil {
			return err
		}
		in.gateways = append(in.gateways, gateway.GatewayURL())
	}
	return nil
}

// startSimulators starts the provider and the receivers, and returns the address of the mail server.
func (in *installation) startSimulators(ctx context.Context, webhookSecret string) (smtp string, err error) {
	provider, err := sim.New(sim.Config{Listen: anyPort, Logger: in.log})
	if err != nil {
		return "", err
	}
	if err := provider.Start(ctx); err != nil {
		return "", err
	}
	in.onStop(provider.Stop)
	in.simURL = provider.URL()

	if in.webhooks, err = sink.New(webhookSecret, time.Now); err != nil {
		return "", err
	}
	hooks, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", err
	}
	server := &http.Server{Handler: in.webhooks, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(hooks) }() // a failure shows as notices that are not sent
	in.onStop(func(context.Context) error { return server.Close() })
	in.sinkURL = "http://" + hooks.Addr().String()

	mails, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", err
	}
	serving, end := context.WithCancel(context.WithoutCancel(ctx))
	served := make(chan error, 1)
	go func() { served <- in.mail.Serve(serving, mails) }()
	in.onStop(func(context.Context) error { end(); return <-served })
	return mails.Addr().String(), nil
}

func (in *installation) gatewayConfig(name, served, other string) string {
	return fmt.Sprintf(gatewayConfig, in.data(name), in.busToken, name, in.busURL, in.orderKey, in.simURL, served, other)
}

// configure writes the configuration of a part, and returns the file's name.
func (in *installation) configure(name, text string) (string, error) {
	file := in.data(name) + ".yaml"
	return file, os.WriteFile(file, []byte(text), 0o600)
}

// startApp starts a part from its configuration alone: the environment is not read.
func (in *installation) startApp(ctx context.Context, name string, part app.Parts, text string) (a *app.App, err error) {
	file, err := in.configure(name, text)
	if err != nil {
		return a, err
	}
	cfg, err := config.Load(config.Options{File: file})
	if err != nil {
		return a, err
	}
	check := cfg.CheckGateway
	if part == app.Control {
		check = cfg.CheckControl
	}
	if err := check(); err != nil {
		return a, err
	}
	if a, err = app.New(cfg, part, in.log.With("part", name)); err != nil {
		return a, err
	}
	if err := a.Start(ctx); err != nil {
		return a, err
	}
	attending, end := context.WithCancel(ctx)
	ended := a.Attend(attending)
	in.onStop(func(ctx context.Context) error {
		end()
		<-ended
		return a.Stop(ctx)
	})
	return a, nil
}

// deploy makes a gateway serve the fixed version, as an edit of its configuration and andon reload do.
func (in *installation) deploy(ctx context.Context, gateway string) error {
	if _, err := in.configure(gateway, in.gatewayConfig(gateway, sane, flawed)); err != nil {
		return err
	}
	process, err := running.Read(config.LayoutOf(config.LayoutOf(in.data(gateway)).Gateway(gateway)).Running())
	if err == nil {
		_, err = process.Reload(ctx, nil)
	}
	return err
}

// stop ends the servers, the last started first, and removes their files.
func (in *installation) stop() (err error) {
	for _, stop := range slices.Backward(in.stops) {
		ctx, cancel := context.WithTimeout(context.Background(), stopBound)
		err = errors.Join(err, stop(ctx))
		cancel()
	}
	in.stops = nil
	return err
}

// withLog adds the servers' last warnings to an error, since their log is about to be removed.
func (in *installation) withLog(err error) error {
	const most = 5
	if in.log == nil {
		return err
	}
	text, _ := os.ReadFile(in.logFile()) // without the log, the error stands alone
	lines := slices.Collect(strings.Lines(strings.TrimSpace(string(text))))
	if len(lines) == 0 {
		return err
	}
	return fmt.Errorf("%w\nThe demo's servers last logged these warnings:\n%s", err, strings.Join(lines[max(0, len(lines)-most):], ""))
}
