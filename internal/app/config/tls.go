package config

import (
	"fmt"
	"net"
	"slices"

	"andon/internal/gateway/settings"
	"andon/internal/lib/netproxy"
)

// listener returns the TLS section at a path, with the path and value of the address that it
// protects.
func (c *Config) listener(path string) (*settings.TLS, string, string) {
	switch path {
	case "control.tls":
		return &c.Control.TLS, "control.listen", c.Control.Listen
	case "control.bus_tls":
		return &c.Control.BusTLS, "control.bus_listen", c.Control.BusListen
	case "control.reports.tls":
		return &c.Control.Reports.TLS, "control.reports.listen", c.Control.Reports.Listen
	case "gateway.tls":
		return &c.Gateway.TLS, "gateway.listen", c.Gateway.Listen
	case "gateway.admin_tls":
		return &c.Gateway.AdminTLS, "gateway.admin", c.Gateway.Admin
	case "gateway.ext_proc.tls":
		return &c.Gateway.ExtProc.TLS, "gateway.ext_proc.listen", c.Gateway.ExtProc.Listen
	}
	return &c.Sim.TLS, "sim.listen", c.Sim.Listen
}

// TLS returns the TLS section at a path.
func (c *Config) TLS(path string) *settings.TLS {
	t, _, _ := c.listener(path)
	return t
}

// protected checks the TLS sections at these paths. A listener that other machines can reach
// needs TLS, unless the configuration turns it off explicitly.
func (k *checker) protected(paths ...string) {
	for _, path := range paths {
		t, at, addr := k.c.listener(path)
		switch {
		case t.Mode != "" && t.Mode != "auto" && t.Mode != "off":
			k.fail(path+".mode", fmt.Sprintf("unknown mode %q", t.Mode), "auto", "off", "no mode, with cert and key")
		case (t.Cert == "") != (t.Key == ""):
			k.fail(path+".cert", "TLS needs both a certificate and its private key. Set both cert and key, or neither")
		case t.Mode != "" && t.Cert != "":
			k.fail(path+".mode", "a TLS mode cannot be combined with your own certificate. Remove either mode, or cert and key")
		case t.ClientCA != "" && !t.On():
			k.fail(path+".client_ca", "client certificates require TLS. Set mode to auto, or set cert and key")
		case t.ClientCA != "" && path == "control.bus_tls":
			k.fail(path+".client_ca", "the message bus accepts only gateway certificates from Andon's own certificate authority. Remove this setting")
		case len(t.Hosts) > 0 && t.Mode != "auto":
			k.fail(path+".hosts", "host names apply only to certificates that Andon issues. Set mode to auto, or remove hosts")
		case t.Mode == "" && t.Cert == "" && open(addr):
			k.fail(path, fmt.Sprintf("%s is %s, which other machines can reach, so you must choose a TLS setting", at, addr),
				"mode: auto (Andon issues the certificate)", "cert and key (your own certificate)", "mode: off (plaintext, for example behind a proxy that handles TLS)")
		}
	}
}

// open reports whether other machines can reach a listening address.
func open(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && !netproxy.IsLoopback(host)
}

// JoinedAs returns the name under which this configuration's gateway has joined a control
// plane, or "" if it has not. If the configuration has no name, it is that of the only gateway
// that has joined, if there is exactly one.
func (c *Config) JoinedAs() string {
	all := c.Layout().Joined()
	switch {
	case slices.Contains(all, c.Gateway.Name):
		return c.Gateway.Name
	case !c.Given("gateway.name") && len(all) == 1:
		return all[0]
	}
	return ""
}
