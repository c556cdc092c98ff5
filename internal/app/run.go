package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"andon/internal/app/config"
	"andon/internal/sim"
	"andon/order"
)

// startBound is how long a part may take to start, and StopTimeout how long all may take to
// stop after the gateway has drained.
const (
	startBound  = 30 * time.Second
	StopTimeout = 10 * time.Second
)

// run starts an App, calls started, and stops the App when ctx ends. Writing to out must not block.
func run(ctx context.Context, a *App, out io.Writer, started func() error) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	alive, exit := context.WithCancel(context.WithoutCancel(ctx)) // SIGHUP must not kill a process that drains.
	defer exit()
	a.hangups = hangups(alive, end)
	err := a.Start(ctx)
	if errors.Is(err, errStoppedWaiting) {
		return nil
	}
	if err != nil {
		return err
	}
	err = started()
	if err == nil {
		a.announce()
		a.until(ctx, tryControlEvery)
		a.node.handOver(alive)
		a.drain(alive, out)
	}
	// ctx has ended, so stopping needs a context of its own.
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
	defer cancel()
	return errors.Join(err, a.Stop(stopping))
}

// drain lets the gateway's requests finish while all other parts still run. Another signal cuts that short, and one
// after that kills the process.
func (a *App) drain(ctx context.Context, out io.Writer) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	fmt.Fprintln(out, "Andon is stopping after running requests finish. To end them now, press Ctrl-C or send SIGTERM again.")
	a.Drain(ctx)
}

// Drain takes the gateway out of service, if there is one, and lets its requests finish. Call it before Stop.
func (a *App) Drain(ctx context.Context) {
	if a.gateway != nil {
		a.gateway.Drain(ctx)
	}
}

// Serve runs everything in one process until ctx ends.
func Serve(ctx context.Context, cfg *config.Config, out io.Writer) error {
	parts := Control | Gateway
	if cfg.Sim.Listen != "" {
		parts |= Sim
	}
	a, err := New(cfg, parts, logger(slog.LevelInfo))
	if err != nil {
		return err
	}
	return run(ctx, a, out, func() error {
		if a.missing != nil {
			fmt.Fprintln(out, "The gateway is running without its control plane.")
		} else {
			fmt.Fprintln(out, "Andon is running.")
		}
		a.printGateway(out)
		a.printControl(out)
		a.printEmergency(out)
		return nil
	})
}

// RunControl runs the control plane alone until ctx ends.
func RunControl(ctx context.Context, cfg *config.Config, out io.Writer) error {
	a, err := New(cfg, Control, logger(slog.LevelInfo))
	if err != nil {
		return err
	}
	return run(ctx, a, out, func() error {
		fmt.Fprintln(out, "The control plane is running.")
		if a.server != nil && a.server.Addr() != "" {
			printRow(out, "Message bus", a.server.URL())
		}
		a.printControl(out)
		fmt.Fprintf(out, "To connect a gateway without a join token, add this to its configuration:\n  gateway:\n    trust: [%q]\n", a.readOrderKey().String())
		a.printEmergency(out)
		return nil
	})
}

func (a *App) readOrderKey() order.PublicKey {
	if a.node != nil {
		return a.node.orderKey
	}
	return a.control.OrderKey()
}

// RunGateway runs a gateway alone until ctx ends.
func RunGateway(ctx context.Context, cfg *config.Config, out io.Writer) error {
	a, err := New(cfg, Gateway, logger(slog.LevelInfo))
	if err != nil {
		return err
	}
	return run(ctx, a, out, func() error {
		fmt.Fprintln(out, "The gateway is running.")
		a.printGateway(out)
		a.printEmergency(out)
		return nil
	})
}

// printEmergency warns if no emergency key is trusted, while there is time to set one.
func (a *App) printEmergency(out io.Writer) {
	if len(a.cfg.Gateway.EmergencyTrust) == 0 {
		fmt.Fprintln(out, "warning: No emergency key is trusted, so you cannot stop a model while the control plane is down. Set gateway.emergency_trust in every configuration file to the public key that this command prints: andon emergency keygen -f emergency.key")
	}
}

func (a *App) printControl(out io.Writer) {
	if a.missing != nil {
		fmt.Fprintf(out, "warning: The control plane failed to start, and Andon keeps retrying: %v\n", a.missing.why)
		return
	}
	printRow(out, "Console", a.ControlURL())
	if a.node != nil {
		printRow(out, "Role", a.node.describeRole())
	}
	if a.reports != "" {
		printRow(out, "Report form", a.reports)
	}
	if a.OperatorToken != "" {
		printRow(out, "Operator token", "in "+a.cfg.Layout().OperatorToken())
	}
	if a.cfg.Control.TLS.Mode == "auto" {
		printRow(out, "CA certificate", "in "+a.cfg.Layout().CA()+".crt (for --ca)")
	}
	if a.hasRevokedTrial {
		fmt.Fprint(out, "The API key and the operator token of the trial no longer work. To create an API key, run: andon keys create --org acme\n")
	}
}

func (a *App) printGateway(out io.Writer) {
	printRow(out, "Gateway", a.GatewayURL())
	printRow(out, "Gateway admin", a.AdminURL())
	if addr := a.gateway.ExtProcAddr(); addr != "" {
		printRow(out, "Envoy ext_proc", addr)
	}
	if a.cfg.Gateway.Mode == order.ModeObserve {
		printRow(out, "Mode", "observe (enforces no corrections and uses no fallbacks)")
	}
}

// printRow prints one labeled line of the start-up banner.
func printRow(out io.Writer, label, value string) {
	fmt.Fprintf(out, "  %-14s  %s\n", label, value)
}

// RunSim runs the simulated provider alone until ctx ends.
func RunSim(ctx context.Context, listen string, out io.Writer) error {
	s, err := sim.New(sim.Config{Listen: listen, Logger: logger(slog.LevelWarn)})
	if err != nil {
		return err
	}
	if err := s.Start(ctx); err != nil {
		return fmt.Errorf("%w (to use another address, pass --listen or set ANDON_SIM_LISTEN)", err)
	}
	fmt.Fprintf(out, "The simulated provider is running at %s\n", s.URL())
	<-ctx.Done()
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
	defer cancel()
	return s.Stop(stopping)
}

func url(tls bool, addr string) string {
	if tls {
		return "https://" + addr
	}
	return "http://" + addr
}

// ControlURL is the address of the control API; "" if it is not in this process.
func (a *App) ControlURL() string {
	if a.node != nil {
		return url(a.cfg.Control.TLS.On(), a.node.base.Listen)
	}
	if a.control == nil {
		return ""
	}
	return url(a.cfg.Control.TLS.On(), a.control.Addr())
}

// GatewayURL is where callers connect; "" if it is not in this process.
func (a *App) GatewayURL() string {
	if a.gateway == nil {
		return ""
	}
	return url(a.cfg.Gateway.TLS.On(), a.gateway.Addr())
}

// AdminURL is the gateway's admin listener; "" if it is not in this process.
func (a *App) AdminURL() string {
	if a.gateway == nil {
		return ""
	}
	return url(a.cfg.Gateway.AdminTLS.On(), a.gateway.AdminAddr())
}

// SimURL is the simulated provider; "" if it is not in this process.
func (a *App) SimURL() string {
	if a.sim == nil {
		return ""
	}
	return a.sim.URL()
}

// serveUntil serves until ctx ends, and then finishes open requests.
func serveUntil(ctx context.Context, name string, srv *http.Server, l net.Listener) error {
	stop := context.AfterFunc(ctx, func() { // ends Serve
		bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
		defer cancel()
		if srv.Shutdown(bounded) != nil {
			srv.Close()
		}
	})
	defer stop()
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
