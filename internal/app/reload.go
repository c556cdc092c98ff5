package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/term"

	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/control/monitoring/alerts"
	"andon/internal/gateway"
	"andon/internal/gateway/cloudauth"
	"andon/internal/lib/credential"
	"andon/internal/lib/store"
)

// reloading is a request to read the configuration again.
type reloading struct {
	variables map[string]string
	answer    chan reloaded
}

type reloaded struct {
	running.Reloaded
	err error
}

// announce lets commands on this machine find the process and reload its configuration. It replaces
// what was announced before.
func (a *App) announce() {
	if a.local != nil {
		a.local.Close()
		a.local = nil
	}
	if err := a.listenLocal(); err != nil {
		a.log.Warn("cannot register this process in the data folder, so local commands, such as andon config reload, will not find it", "error", err)
	}
}

func (a *App) listenLocal() error {
	l, p := a.cfg.Layout(), running.Process{Control: near(a.ControlURL()), Gateway: near(a.GatewayURL()), Admin: near(a.AdminURL())}
	if a.missing != nil {
		p.Control = near(url(a.missing.tls != nil, a.cfg.Control.Listen))
	}
	var parts []string
	if a.parts&Control != 0 {
		parts = append(parts, "control plane")
		p.Certificate = absolute(a.cfg.Control.TLS.Cert)
	}
	if a.parts&Gateway != 0 {
		parts = append(parts, "gateway "+a.cfg.Gateway.Name)
	}
	p.Runs = strings.Join(parts, " and ")
	file := l.Running()
	if a.parts&Control == 0 {
		file = config.LayoutOf(l.Gateway(a.cfg.Gateway.Name)).Running()
	}
	s, err := running.Listen(file, p, func(ctx context.Context, variables map[string]string) (running.Reloaded, error) {
		ask := reloading{variables, make(chan reloaded, 1)}
		select {
		case a.reloads <- ask:
		case <-ctx.Done():
			return running.Reloaded{}, ctx.Err()
		}
		done := <-ask.answer
		return done.Reloaded, done.err
	}, a.log)
	if err != nil {
		return err
	}
	a.local = s
	a.onStop("listener for commands on this machine", func(context.Context) error { return s.Close() })
	return nil
}

// near returns an address by which this machine reaches a listener: one on all addresses is reached
// on the loopback interface.
func near(address string) string {
	for _, all := range []string{"//[::]:", "//0.0.0.0:", "//:"} {
		address = strings.Replace(address, all, "//127.0.0.1:", 1)
	}
	return address
}

// absolute returns a file's path for commands in other folders; "" stays "".
func absolute(file string) string {
	if path, err := filepath.Abs(file); err == nil && file != "" {
		return path
	}
	return file
}

// hangups returns the SIGHUP signals that ask for a reload. ended is called instead if a signal
// means that the terminal of the process was closed.
func hangups(ctx context.Context, ended func()) <-chan os.Signal {
	onTerminal := term.IsTerminal(int(os.Stderr.Fd()))
	got, out := make(chan os.Signal, 1), make(chan os.Signal)
	signal.Notify(got, syscall.SIGHUP)
	go func() {
		defer signal.Stop(got)
		for {
			select {
			case <-ctx.Done():
				return
			case s := <-got:
				if onTerminal && !term.IsTerminal(int(os.Stderr.Fd())) {
					ended()
					return
				}
				select {
				case out <- s:
				case <-ctx.Done():
					return
				}
			}
		}
	}()
	return out
}

// reload reads the configuration again and puts in effect what can change while the process runs:
// providers, models, prices, detectors, token issuers, the links in refusals, alert destinations, the mail server and certificates.
// After an error nothing has changed. It runs on the goroutine that starts parts.
func (a *App) reload(ctx context.Context, variables map[string]string) (out running.Reloaded, err error) {
	next, err := a.loaded.Again(variables)
	if err != nil {
		return out, err
	}
	if err := a.check(next); err != nil {
		return out, err
	}
	if i := alerts.FindNameClash(store.Dir(a.cfg.Data), next.Control.Endpoints()); i >= 0 {
		return out, next.Fault(fmt.Sprintf("control.alerts[%d].name", i), "an administrator has added a destination with this name. Choose another name, or delete that destination first")
	}
	certificates := map[string]*credential.Files{}
	for path := range a.files {
		if t := next.TLS(path); t.Cert != "" {
			if certificates[path], err = credential.LoadFiles(t.Cert, t.Key, a.alarm(path)); err != nil {
				return out, next.Fault(path+".cert", err.Error())
			}
		}
	}
	if a.gateway != nil {
		gc := &gateway.Config{Gateway: a.withLinks(next.Gateway)}
		if gc.Upstreams, gc.Authorities, err = a.providers(next); err != nil {
			return out, err
		}
		if gc.Keys, err = next.ReadKeyFiles(); err != nil {
			return out, err
		}
		if gc.Prices, err = next.Prices(); err != nil {
			return out, err
		}
		gc.Credentials = cloudauth.Open(gc.Upstreams, a.clouds, a.log)
		err := a.gateway.Reload(ctx, gc)
		unused := cloudauth.Set(gc.Credentials)
		if err == nil {
			a.clouds, unused = unused, a.clouds
		}
		unused.Close(a.clouds)
		if faults, ok := errors.AsType[gateway.Faults](err); ok {
			errs := make([]error, len(faults))
			for i, f := range faults {
				errs[i] = next.Fault("gateway."+f.Field, f.Detail, f.Allowed...)
			}
			return out, errors.Join(errs...)
		}
		if err != nil {
			return out, err
		}
	}
	for path, files := range certificates {
		a.files[path].Become(files)
	}
	if certificates["control.tls"] != nil && a.local != nil {
		if err := a.local.Certified(absolute(next.Control.TLS.Cert)); err != nil {
			a.log.Warn("cannot record the new TLS certificate in the data folder, so local commands may not trust the control plane", "error", err)
		}
	}
	g, n := &a.cfg.Gateway, &next.Gateway
	g.Upstreams, g.Models, g.Detectors = n.Upstreams, n.Models, n.Detectors
	a.cfg.AdoptPrices(next)
	a.cfg.Control.Alerts = next.Control.Alerts
	a.cfg.Control.Notices.SMTP = next.Control.Notices.SMTP
	if a.outages != nil {
		a.outages.Configure(a.cfg.Control.Endpoints())
	}
	if a.node != nil {
		a.node.reconfigure()
	}
	if c := a.admits.Load(); c != nil {
		a.reconfigureControl(c)
	}
	out = running.Reloaded{Changed: []string{}, Restart: []string{}, Warnings: []string{}, Certificates: len(certificates)}
	for _, path := range a.loaded.Changed(next) {
		if a.concerns(path) && live(path, certificates) {
			out.Changed = append(out.Changed, path)
		}
	}
	for _, path := range a.started.Changed(next) {
		if a.concerns(path) && !live(path, certificates) {
			out.Restart = append(out.Restart, path)
		}
	}
	for _, w := range next.Warnings() {
		out.Warnings = append(out.Warnings, w.Error())
	}
	for _, path := range next.Unset() {
		out.Warnings = append(out.Warnings, next.Fault(path, "this API key is empty, so the gateway sends no credential to that server").Error())
	}
	a.loaded = next
	a.log.Info("configuration reloaded", "changed", out.Changed, "needs_restart", out.Restart)
	return out, nil
}

// concerns reports whether a part of this process uses a setting.
func (a *App) concerns(path string) bool {
	section, _, _ := strings.Cut(path, ".")
	switch section {
	case "control":
		return a.parts&Control != 0 || path == "control.token"
	case "gateway":
		return a.parts&Gateway != 0 || strings.HasPrefix(path, "gateway.models.") || slices.Contains([]string{"gateway.emergency_trust", "gateway.lease", "gateway.pseudonym_key"}, path)
	case "sim":
		return a.parts&Sim != 0
	}
	return true
}

// live reports whether a reload puts a change of a setting in effect.
func live(path string, certificates map[string]*credential.Files) bool {
	for _, list := range []string{"gateway.upstreams.", "gateway.models.", "gateway.detectors.", "gateway.identity.jwt.", "control.alerts.", "control.notices.smtp."} {
		if strings.HasPrefix(path, list) {
			return true
		}
	}
	for listener := range certificates {
		if path == listener+".cert" || path == listener+".key" {
			return true
		}
	}
	return slices.Contains([]string{"gateway.unknown_models", "gateway.notice_url", "gateway.appeal_url", config.PricesFile}, path)
}
