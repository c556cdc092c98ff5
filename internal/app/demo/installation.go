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

	"andon/api/client"
	"andon/internal/app"
	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/internal/sim/mailbox"
	"andon/internal/sim/sink"
)

const (
	anyPort     = "127.0.0.1:0"
	stopTimeout = 10 * time.Second // This applies to each server.

	model                       = "sim-large"
	flawedVersion, fixedVersion = "sim-large-0", "sim-large-1" // These are the model's versions.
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

// installation holds the servers of a demo. The zero value has none.
type installation struct {
	dir   string
	log   *slog.Logger
	agent *agentSetup                   // nil unless the demo plays the story of the agent
	stops []func(context.Context) error // They are in the order in which the servers started.

	mail                       mailbox.Server
	testMails                  int // This many mails, from the first one, are tests of contacts.
	webhooks                   *sink.Sink
	sinkURL, simURL            string
	busURL, busToken, orderKey string
	consoleURL                 string   // consoleURL is a link that logs the user in.
	gateways                   []string // gateways holds the gateways' URLs, in the order of gatewayNames.
	admin, commander, approver *client.Client
}

// dataDir returns the data folder of the control plane or of a gateway.
func (in *installation) dataDir(name string) string { return filepath.Join(in.dir, name) }

func (in *installation) logFile() string { return filepath.Join(in.dir, "andon.log") }

func (in *installation) onStop(fn func(context.Context) error) { in.stops = append(in.stops, fn) }

// createFolder creates the temporary folder with the servers' log.
func (in *installation) createFolder() (err error) {
	in.dir, err = os.MkdirTemp("", "andon-demo-")
	if err != nil {
		return fmt.Errorf("cannot create a temporary folder (set TMPDIR to use another location): %w", err)
	}
	in.onStop(func(context.Context) error { return os.RemoveAll(in.dir) })
	log, err := os.Create(in.logFile())
	if err != nil {
		return err
	}
	in.onStop(func(context.Context) error { return log.Close() })
	in.log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return nil
}

// connectAdmin creates the administrator's client and login link.
func (in *installation) connectAdmin(control *app.App) (err error) {
	in.admin, err = client.New(control.ControlURL(), control.OperatorToken, nil)
	if err != nil {
		return err
	}
	in.onStop(func(context.Context) error {
		in.admin.HTTP.CloseIdleConnections()
		return nil
	})
	in.consoleURL = control.ConsoleURL()
	return nil
}

// startAll starts all servers. Call stopAll even if it fails.
func (in *installation) startAll(ctx context.Context) error {
	if err := in.createFolder(); err != nil {
		return err
	}
	secret := sink.NewSecret()
	smtp, err := in.startSimulators(ctx, secret)
	if err != nil {
		return err
	}
	in.busToken = rand.Text()
	control, err := in.startApp(ctx, "control",
		app.Control, fmt.Sprintf(controlConfig, in.dataDir("control"), in.busToken, smtp, secret))
	if err != nil {
		return err
	}
	if err := in.connectAdmin(control); err != nil {
		return err
	}
	record, err := ops.Do(ctx, in.admin, ops.Call(ops.GetLedger))
	if err != nil {
		return err
	}
	in.busURL = control.BusURL()
	in.orderKey = record.Orders
	for _, name := range gatewayNames {
		gateway, err := in.startApp(ctx, name, app.Gateway, in.gatewayConfig(name, flawedVersion, fixedVersion))
		if err != nil {
			return err
		}
		in.gateways = append(in.gateways, gateway.GatewayURL())
	}
	return nil
}

// startSimulators starts the provider and the receivers of notices, and returns the address of the mail server.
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

	in.webhooks, err = sink.New(webhookSecret, time.Now)
	if err != nil {
		return "", err
	}
	hooks, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", err
	}
	server := &http.Server{Handler: in.webhooks, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(hooks) }() // A failure shows up as undelivered notices.
	in.onStop(func(context.Context) error { return server.Close() })
	in.sinkURL = "http://" + hooks.Addr().String()

	mails, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", err
	}
	serving, end := context.WithCancel(context.WithoutCancel(ctx))
	served := make(chan error, 1)
	go func() { served <- in.mail.Serve(serving, mails) }()
	in.onStop(func(context.Context) error {
		end()
		return <-served
	})
	return mails.Addr().String(), nil
}

func (in *installation) gatewayConfig(name, served, other string) string {
	provider := in.simURL
	var more string
	if in.agent != nil {
		provider = in.agent.url
		more = fmt.Sprintf(agentConfig, in.agent.url+detectorPath, in.agent.transcriptKey)
	}
	return fmt.Sprintf(gatewayConfig, in.dataDir(name), in.busToken, name, in.busURL, in.orderKey, provider, served, other) + more
}

// writeConfig writes the configuration of a server, and returns the file's name.
func (in *installation) writeConfig(name, text string) (string, error) {
	file := in.dataDir(name) + ".yaml"
	return file, os.WriteFile(file, []byte(text), 0o600)
}

// startApp starts a control plane, a gateway or both from its configuration alone, without reading the environment.
func (in *installation) startApp(ctx context.Context, name string, part app.Parts, text string) (a *app.App, err error) {
	file, err := in.writeConfig(name, text)
	if err != nil {
		return a, err
	}
	cfg, err := config.Load(config.Options{File: file})
	if err != nil {
		return a, err
	}
	check := cfg.CheckServe
	switch part {
	case app.Control:
		check = cfg.CheckControl
	case app.Gateway:
		check = cfg.CheckGateway
	}
	if err := check(); err != nil {
		return a, err
	}
	a, err = app.New(cfg, part, in.log.With("part", name))
	if err != nil {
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

// deployFix makes a gateway serve the fixed version, by editing its configuration and reloading it.
func (in *installation) deployFix(ctx context.Context, gateway string) error {
	if _, err := in.writeConfig(gateway, in.gatewayConfig(gateway, fixedVersion, flawedVersion)); err != nil {
		return err
	}
	process, err := running.Read(config.LayoutOf(config.LayoutOf(in.dataDir(gateway)).Gateway(gateway)).Running())
	if err == nil {
		_, err = process.Reload(ctx, nil)
	}
	return err
}

// stopAll stops the servers in reverse order, and removes their files.
func (in *installation) stopAll() (err error) {
	for _, stop := range slices.Backward(in.stops) {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		err = errors.Join(err, stop(ctx))
		cancel()
	}
	in.stops = nil
	return err
}

// addLogToError adds the servers' last warnings to an error, because their log is about to be removed.
func (in *installation) addLogToError(err error) error {
	const maxLines = 5
	if in.log == nil {
		return err
	}
	text, _ := os.ReadFile(in.logFile()) // If the log cannot be read, the error is returned unchanged.
	lines := slices.Collect(strings.Lines(strings.TrimSpace(string(text))))
	if len(lines) == 0 {
		return err
	}
	return fmt.Errorf("%w\nThe demo's servers last logged these warnings:\n%s",
		err, strings.Join(lines[max(0, len(lines)-maxLines):], ""))
}
