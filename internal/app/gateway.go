package app

import (
	"context"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"

	"andon/internal/app/config"
	"andon/internal/gateway"
	"andon/internal/gateway/cloudauth"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/settings"
	"andon/internal/lib/credential"
	"andon/internal/lib/headroom"
	"andon/order"
)

func (a *App) startGateway(ctx context.Context) error {
	if a.parts&Control == 0 && !a.cfg.Gateway.Ephemeral() {
		if err := a.joinNow(ctx); err != nil {
			return err
		}
	}
	gc, err := a.gatewayConfig()
	if err != nil {
		return err
	}
	a.controlPlanes = follow.OpenCluster(gc.Data, a.log)
	if a.joined != nil {
		a.controlPlanes.Seed(a.joined.Grant().Nodes)
	}
	b, err := a.connectGateway()
	if err != nil {
		return err
	}
	gc.Bus, gc.Cluster = b, a.controlPlanes
	a.onStop("gateway's bus", func(context.Context) error { b.Close(); return nil })
	if gc.Pseudonyms == nil {
		if gc.Pseudonyms, err = a.findGatewayPseudonyms(ctx, gc, b); err != nil {
			return err
		}
	}
	if a.joined != nil {
		gc.ControlPlanes = a.newControlPlanes(b)
		gc.IsNewPod = a.isNewPod
	}
	if gc.Telemetry, err = a.startTelemetry(ctx); err != nil {
		return err
	}
	a.clouds = cloudauth.Open(gc.Upstreams, nil, a.log)
	a.onStop("cloud credentials", func(context.Context) error { a.clouds.Close(nil); return nil })
	gc.Credentials = a.clouds
	g, err := gateway.New(*gc)
	if err != nil {
		return err
	}
	if err := g.Start(ctx); err != nil {
		return err
	}
	headroom.Limit()
	a.gateway = g
	a.onStop("gateway", g.Stop)
	if a.joined != nil {
		background, stop := context.WithCancel(context.WithoutCancel(ctx))
		var tasks sync.WaitGroup
		tasks.Go(func() { a.keepJoined(background) })
		a.onStop("gateway's certificate", func(context.Context) error {
			stop()
			tasks.Wait()
			return nil
		})
	}
	return nil
}

// gatewayConfig returns the gateway's configuration: its settings, and what depends on the
// other parts of this process.
func (a *App) gatewayConfig() (*gateway.Config, error) {
	for _, path := range a.cfg.Unset() {
		a.log.Warn("an API key in the configuration is empty, so the gateway sends no credential to that server; set its environment variable, or remove the setting if no key is needed", "key", path, "at", a.cfg.Source(path))
	}
	c := &a.cfg.Gateway
	trust, err := a.trust()
	if err != nil {
		return nil, err
	}
	gc := &gateway.Config{Gateway: a.withLinks(*c), Data: a.cfg.Layout().Gateway(c.Name),
		SharedSecret: a.cfg.Control.Token, Pseudonyms: a.pseudonyms, Trust: trust, Network: a.Network, Logger: a.log}
	gc.Balanced = a.cfg.Given("gateway.shutdown_delay")
	if a.awaitsControl() && a.ca == nil {
		// Otherwise it would use other pseudonyms than with the control plane, and drop its records.
		if _, err := os.Stat(a.cfg.Layout().CA()); err == nil {
			if _, err := a.authority(); err != nil {
				a.log.Warn("cannot read the certificate authority, from which user pseudonyms are derived, so the request history uses different pseudonyms until the next restart", "error", err)
			}
		}
	}
	if gc.SharedSecret == "" && a.ca != nil { // the same secret that joining gateways get
		if gc.SharedSecret, err = a.ca.Derive("pseudonyms"); err != nil {
			return nil, err
		}
	}
	if gc.TLS, err = a.serverTLS("gateway.tls", &c.TLS, c.Listen, a.own()); err != nil {
		return nil, err
	}
	if gc.TLS != nil {
		credential.Older(gc.TLS)
	}
	if gc.AdminTLS, err = a.serverTLS("gateway.admin_tls", &c.AdminTLS, c.Admin, a.own()); err != nil {
		return nil, err
	}
	if c.ExtProc.Listen != "" {
		if gc.ExtProcTLS, err = a.serverTLS("gateway.ext_proc.tls", &c.ExtProc.TLS, c.ExtProc.Listen, a.own()); err != nil {
			return nil, err
		}
	}
	if gc.ExtProcTLS != nil {
		credential.Older(gc.ExtProcTLS) // By default, Envoy connects with TLS 1.2.
	}
	if a.sim != nil {
		gc.Simulator = a.sim.URL()
	}
	if gc.Keys, err = a.cfg.ReadKeyFiles(); err != nil {
		return nil, err
	}
	if gc.Prices, err = a.cfg.Prices(); err != nil {
		return nil, err
	}
	gc.Upstreams, gc.Authorities, err = a.providers(a.cfg)
	return gc, err
}

// providers returns the upstreams of a configuration, with the address of the simulated provider,
// and the authorities that are accepted at each.
func (a *App) providers(c *config.Config) ([]settings.Upstream, map[string]*x509.CertPool, error) {
	all, authorities := slices.Clone(c.Gateway.Upstreams), map[string]*x509.CertPool{}
	for i := range all {
		u, at := &all[i], fmt.Sprintf("gateway.upstreams[%d]", i)
		simulated := u.BaseURL == settings.Simulated
		if simulated {
			if a.sim == nil {
				return nil, nil, c.Fault(at+".base_url", settings.Simulated+" refers to the built-in simulated provider, which is not running. Set sim.listen and restart Andon")
			}
			u.BaseURL = a.sim.URL()
		}
		if file := u.Auth.CredentialsFile; file != "" {
			if _, err := os.Stat(file); err != nil {
				return nil, nil, c.Fault(at+".auth.credentials_file", "cannot read the file: "+err.Error())
			}
		}
		switch {
		case u.CA != "":
			pool, err := credential.ReadPool(u.CA)
			if err != nil {
				return nil, nil, c.Fault(at+".ca", err.Error())
			}
			authorities[u.Name] = pool
		case simulated && a.cfg.Sim.TLS.Mode == "auto":
			ca, err := a.authority()
			if err != nil {
				return nil, nil, err
			}
			authorities[u.Name] = ca.Pool()
		}
	}
	return all, authorities, nil
}

// trust returns the keys whose orders this process accepts: that of its own control plane, and
// those in the configuration.
func (a *App) trust() (order.Trust, error) {
	var t order.Trust
	switch {
	case a.node != nil:
		t.Control = append(t.Control, a.node.anchor)
	case a.control != nil:
		t.Control = append(t.Control, a.control.Anchor())
	case a.awaitsControl():
		k, err := a.keptAnchor()
		if err != nil {
			return t, err
		}
		t.Control = append(t.Control, k)
	}
	if a.parts&Gateway != 0 {
		control, err := publicKeys("gateway.trust", a.cfg.Gateway.Trust)
		if err != nil {
			return t, err
		}
		t.Control = append(t.Control, control...)
	}
	var err error
	t.Emergency, err = publicKeys("gateway.emergency_trust", a.cfg.Gateway.EmergencyTrust)
	return t, err
}

func publicKeys(path string, texts []string) ([]order.PublicKey, error) {
	var out []order.PublicKey
	for i, text := range texts {
		k, err := order.ParsePublicKey(text)
		if err != nil {
			return nil, fmt.Errorf("%s[%d]: %w", path, i, err)
		}
		out = append(out, k)
	}
	return out, nil
}
