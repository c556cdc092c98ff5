package app

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"time"

	"andon/internal/control/core"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/credential"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/order"
)

// authority returns the installation's certificate authorities. They are made at the first
// start and kept in the control plane's store.
func (a *App) authority() (*credential.Authorities, error) {
	if a.ca != nil {
		return a.ca, nil
	}
	var err error
	a.ca, err = credential.OpenAuthorities(a.store, store.Dir(a.cfg.Data), a.cfg.Control.Origin, time.Now)
	return a.ca, err
}

// alarm returns a function that logs errors in a changed certificate file. The listener keeps
// using the file's previous content.
func (a *App) alarm(path string) func(error) {
	return func(err error) { a.log.Error("ALARM: the TLS certificate for "+path+" needs attention", "error", err) }
}

// source returns where the listener at a configuration path gets its certificate; nil means
// plaintext.
func (a *App) source(path string, t *settings.TLS, addr string, id credential.Identity) (credential.Source, error) {
	switch {
	case t.Cert != "":
		s, err := credential.LoadFiles(t.Cert, t.Key, a.alarm(path))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if a.files == nil {
			a.files = map[string]*credential.Files{}
		}
		a.files[path] = s
		return s, nil
	case t.Mode != "auto":
		return nil, nil
	case a.parts&Control == 0 && a.joined != nil:
		return a.joined, nil
	case a.parts&Control == 0 && a.parts != Sim:
		return nil, fmt.Errorf("%s.mode is auto, which works only after the gateway has joined a control plane. Set gateway.join to a join token, or provide your own cert and key", path)
	}
	ca, err := a.authority()
	if err != nil {
		return nil, err
	}
	issued := ca.Issued
	if path == "sim.tls" { // the gateway in this process trusts the authorities known at the start
		issued = func(id credential.Identity, hosts []string) (*credential.Issued, error) {
			return credential.NewIssued(ca.Current(), id, hosts)
		}
	}
	names := hosts(addr, t.Hosts)
	if a.node != nil && id.Role == credential.RoleControl {
		names = slicesx.AppendUnique(names, a.node.findHost())
	}
	s, err := issued(id, names)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// hosts returns the names and addresses under which a listener can be reached, as far as they
// are known.
func hosts(addr string, more []string) []string {
	out := []string{"localhost", "127.0.0.1", "::1"}
	host, _, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err == nil && host != "" && (ip == nil || !ip.IsUnspecified()) {
		out = append(out, host)
	} else if name, err := os.Hostname(); err == nil && credential.NameValid(name) {
		out = append(out, name)
	}
	out = slicesx.AppendUnique(out, more...)
	return slicesx.SortUnique(out)
}

// serverTLS returns the TLS configuration of a listener, nil for plaintext. If t has a
// client_ca, clients need a certificate from it.
func (a *App) serverTLS(path string, t *settings.TLS, addr string, id credential.Identity) (*tls.Config, error) {
	from, err := a.source(path, t, addr, id)
	if err != nil || from == nil {
		return nil, err
	}
	if t.ClientCA == "" {
		return credential.Server(from, tls.NoClientCert, nil), nil
	}
	pool, err := credential.WatchPool(t.ClientCA, a.alarm(path+".client_ca"))
	if err != nil {
		return nil, fmt.Errorf("%s.client_ca: %w", path, err)
	}
	return credential.Server(from, tls.RequireAndVerifyClientCert, pool), nil
}

// own is the identity of the gateway in this process, for the certificates of its listeners.
func (a *App) own() credential.Identity {
	id := credential.Identity{Role: credential.RoleGateway, Name: a.cfg.Gateway.Name}
	if !credential.NameValid(id.Name) {
		id.Name = "local"
	}
	return id
}

// controlTLS sets up TLS for the control API, and what gateways need to join and to recognize
// it.
func (a *App) controlTLS(cc *core.Config) error {
	c := &a.cfg.Control
	ca, err := a.authority()
	if err != nil {
		return err
	}
	from, err := a.source("control.tls", &c.TLS, c.Listen, credential.Identity{Role: credential.RoleControl})
	if err != nil {
		return err
	}
	shared, err := ca.Derive("pseudonyms")
	if err != nil {
		return err
	}
	j := &core.Joining{CA: ca, Control: c.URL, EmergencyTrust: a.cfg.Gateway.EmergencyTrust, PseudonymKey: cmp.Or(a.cfg.Gateway.PseudonymKey, shared),
		Pin: func() string { return "" }}
	files := maps.Clone(a.files)
	j.Files = func() map[string]time.Time {
		ends := map[string]time.Time{}
		for path, f := range files {
			ends[path] = f.Ends()
		}
		return ends
	}
	j.Secret = c.JoinSecret
	cc.Joining = j
	switch files, own := from.(*credential.Files); {
	case own:
		j.Pin = files.Pin
	case from != nil:
		j.Pin = func() string { return credential.Fingerprint(ca.Certificate()) }
	}
	switch {
	case from == nil:
		j.Refused = "The control plane's API does not use TLS, so a join token would be sent in plaintext. Set control.tls.mode to auto, or set cert and key in control.tls."
	case c.Bus != "embedded":
		j.HasExternalBus = true
	case c.BusListen == "":
		j.Refused = "The control plane's message bus does not accept connections from gateways. Set control.bus_listen."
	case c.BusTLS.Mode == "off":
		j.Refused = "The message bus that gateways connect to does not use TLS. Set control.bus_tls.mode to auto."
	default:
		j.Bus = a.server.Addr()
		if host, _, err := net.SplitHostPort(c.BusListen); err == nil && host != "" && net.ParseIP(host) == nil { // keep a configured host name
			if _, port, err := net.SplitHostPort(j.Bus); err == nil {
				j.Bus = net.JoinHostPort(host, port)
			}
		}
	}
	if a.server != nil {
		j.Disconnect = a.server.Disconnect
	}
	if from == nil {
		return nil
	}
	// Gateways present certificates of the installation's authority to renew them.
	believed := ca.Pool
	if c.TLS.ClientCA != "" {
		operators, err := credential.WatchPool(c.TLS.ClientCA, a.alarm("control.tls.client_ca"))
		if err != nil {
			return fmt.Errorf("control.tls.client_ca: %w", err)
		}
		believed, cc.ClientCerts = ca.With(operators), true
	}
	cc.TLS = credential.Server(from, tls.VerifyClientCertIfGiven, believed)
	credential.Older(cc.TLS) // Many load balancers connect to their targets with TLS 1.2.
	return nil
}

// busOptions returns the embedded bus's options: its TLS, and which clients it accepts.
func (a *App) busOptions() (embedded.Options, error) {
	c := &a.cfg.Control
	o := embedded.Options{Network: a.Network, Listen: c.BusListen, Token: c.Token, Logger: a.log}
	if c.BusListen == "" || c.BusTLS.Mode == "off" {
		if c.Token != "" {
			o.Shared = sharedPermissions()
		}
		return o, nil
	}
	ca, err := a.authority()
	if err != nil {
		return o, err
	}
	t := c.BusTLS
	if !t.On() { // a loopback address: accept both TLS and plaintext
		t.Mode, o.Optional = "auto", true
	}
	from, err := a.source("control.bus_tls", &t, c.BusListen, credential.Identity{Role: credential.RoleControl})
	if err != nil {
		return o, err
	}
	o.TLS = credential.Server(from, tls.VerifyClientCertIfGiven, ca.Pool)
	o.Shared = sharedPermissions()
	o.Own = func(cert *x509.Certificate) (string, embedded.Permissions, error) {
		a.opening.RLock() // a gateway would take a refusal during the start for one of its credential
		c := a.admits.Load()
		a.opening.RUnlock()
		if c == nil {
			return "", embedded.Permissions{}, errors.New("the gateway cannot be authenticated, because the control plane failed to start")
		}
		name, err := c.Admits(cert)
		if err != nil {
			return "", embedded.Permissions{}, err
		}
		var p embedded.Permissions
		p.Publish, p.Subscribe = order.OwnSubjects(name)
		return name, p, nil
	}
	return o, nil
}

func sharedPermissions() *embedded.Permissions {
	var p embedded.Permissions
	p.Publish, p.Subscribe, p.Deaf = order.SharedSubjects()
	return &p
}
