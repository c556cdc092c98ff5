package app

import (
	"context"
	"crypto/tls"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/credential"
	"andon/internal/lib/durable"
	"andon/internal/lib/keyfile"
	"andon/internal/lib/netx"
	"andon/ledger"
	"andon/order"
)

// A process that runs both the control plane and a gateway serves callers even if its control
// plane cannot start. The gateway enforces the last order that it kept, as a separate gateway
// would. Meanwhile the process keeps trying to start the control plane, and the control plane's
// address answers with the reason.

// tryControlEvery is how long to wait before trying again to start the control plane.
const tryControlEvery = 10 * time.Second

// missing describes a control plane that did not start.
type missing struct {
	why    error
	tls    *tls.Config  // nil: it answers in plaintext
	server *http.Server // answers in place of the control plane; nil: its address is not available
}

// startOrGoOn starts the control plane. A failure is not an error if the gateway in this
// process has kept an order that it can enforce.
func (a *App) startOrGoOn(ctx context.Context) error {
	if a.cfg.Control.UsesPostgres() {
		return a.startNode(ctx)
	}
	begun := len(a.stops)
	err := a.startControl(ctx)
	if err == nil {
		a.keepAnchor(a.control.Anchor())
		return nil
	}
	if errors.Is(err, ledger.ErrInUse) || a.parts&Gateway == 0 || a.beforeGateway != nil || a.bus == nil || ctx.Err() != nil || !a.hasOrder() {
		return err
	}
	a.undo(ctx, begun)
	err = a.explain(err)
	a.log.Error("ALARM: the control plane failed to start and accepts no commands; the gateway keeps enforcing its last policy while Andon retries", "error", err)
	a.standIn(err)
	return nil
}

// undo stops what a failed start of the control plane has started, except its bus, which the
// gateway uses.
func (a *App) undo(ctx context.Context, begun int) {
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), StopTimeout)
	defer cancel()
	kept := a.stops[:begun:begun]
	for i := len(a.stops) - 1; i >= begun; i-- {
		if a.stops[i].name == "gateway" {
			a.gateway = nil
		}
		if s := a.stops[i]; s.bus {
			kept = append(kept, s)
		} else if err := s.fn(stopping); err != nil {
			a.log.Warn("cannot shut down a component after the control plane failed to start", "part", s.name, "error", err)
		}
	}
	a.stops, a.control = kept, nil
	a.admits.Store(nil)
}

// awaitsControl reports whether this process has a control plane on SQLite that has not started.
func (a *App) awaitsControl() bool { return a.parts&Control != 0 && a.control == nil && a.node == nil }

// hasOrder reports whether the gateway has an order from an earlier run.
func (a *App) hasOrder() bool {
	for _, name := range []string{"state.json", "state.copy.json", "tail.log"} {
		if s, err := os.Stat(filepath.Join(a.cfg.Layout().Gateway(a.cfg.Gateway.Name), name)); err == nil && s.Size() > 0 {
			return true
		}
	}
	return false
}

// until waits until ctx ends. Meanwhile it reloads the configuration when asked, and tries again
// to start the control plane if it did not start.
func (a *App) until(ctx context.Context, every time.Duration) {
	for {
		var again <-chan time.Time
		if a.missing != nil {
			again = time.After(every)
		}
		select {
		case <-ctx.Done():
			return
		case r := <-a.reloads:
			done, err := a.reload(ctx, r.variables)
			r.answer <- reloaded{done, err}
		case <-a.hangups:
			if _, err := a.reload(ctx, nil); err != nil {
				a.log.Error("cannot reload the configuration, so the previous settings remain active", "error", err)
			}
		case <-again:
			a.tryControl(ctx)
		}
	}
}

// tryControl tries again to start the control plane.
func (a *App) tryControl(ctx context.Context) {
	a.missing.close()
	before := a.missing.why.Error()
	a.missing = nil
	begun := len(a.stops)
	err := a.startControl(ctx)
	if err == nil {
		a.controlFailed.Store(false)
		a.keepAnchor(a.control.Anchor())
		a.log.Warn("the control plane has started after earlier failures", "listen", a.ControlURL())
		a.announce() // a full disk has kept it from that
		return
	}
	a.undo(ctx, begun)
	if err = a.explain(err); err.Error() != before && ctx.Err() == nil {
		a.log.Error("the control plane failed to start again; retrying", "error", err)
	}
	a.standIn(err)
}

// standIn answers at the control plane's address with the reason why it does not run. It uses the
// control plane's certificate, and plaintext if the failure is in the certificates.
func (a *App) standIn(why error) {
	c := &a.cfg.Control
	a.missing = &missing{why: why}
	a.controlFailed.Store(true)
	if secure, err := a.serverTLS("control.tls", &c.TLS, c.Listen, credential.Identity{Role: credential.RoleControl}); err == nil && secure != nil {
		a.missing.tls = credential.Older(secure)
	}
	a.missing.answer(a.Network, c.Listen)
}

func (m *missing) answer(network netx.Network, address string) {
	l, err := network.Listen(context.Background(), address)
	if err != nil {
		return
	}
	if m.tls != nil {
		l = tls.NewListener(l, m.tls)
	}
	body, err := json.Marshal(struct {
		Type   string `json:"type"`
		Title  string `json:"title"`
		Status int    `json:"status"`
		Detail string `json:"detail"`
		Code   string `json:"code"`
		Retry  bool   `json:"retry"`
	}{"urn:andon:problem:unavailable", "The service is unavailable", http.StatusServiceUnavailable,
		"The control plane failed to start: " + strings.ToValidUTF8(m.why.Error(), "?") + ". The gateway keeps enforcing its last policy, and you can still stop a model with andon emergency.", "unavailable", true})
	if err != nil {
		l.Close()
		return
	}
	m.server = &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		api.SetProblemHeaders(w.Header())
		w.Header().Set("Retry-After", "10")
		w.WriteHeader(http.StatusServiceUnavailable)
		w.Write(append(body, '\n'))
	})}
	go m.server.Serve(l) // returns when close is called
}

func (m *missing) close() {
	if m != nil && m.server != nil {
		m.server.Close()
	}
}

// keepAnchor stores the key from which the gateway can verify the chain of keys to the one that
// signs now. The gateway needs it to start without the control plane.
func (a *App) keepAnchor(anchor order.PublicKey) {
	if a.parts&Gateway == 0 {
		return
	}
	name, text := a.cfg.Layout().Anchor(), anchor.String()+"\n"
	if old, err := os.ReadFile(name); err == nil && string(old) == text {
		return
	}
	if err := durable.WriteFile(name, []byte(text), 0o600); err != nil {
		a.log.Warn("cannot save the control plane's public key, which the gateway needs to start while the control plane is down", "error", err)
	}
}

// keptAnchor returns the key that keepAnchor stored, or the configured order key if there is
// none.
func (a *App) keptAnchor() (order.PublicKey, error) {
	text, err := keyfile.Read(a.cfg.Layout().Anchor())
	if err == nil {
		return order.ParsePublicKey(strings.TrimSpace(string(text)))
	}
	s, err := a.openSigner(a.cfg.Control.OrderKey, false)
	if err != nil {
		return order.PublicKey{}, fmt.Errorf("cannot read the saved public key with which the gateway verifies the control plane's policies: %w", err)
	}
	return s.Public(), nil
}
