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
			k.fail(path+".mode", fmt.Sprintf("unknown mode %q", t.Mode), "auto", "off", "none, with cert and key")
		case (t.Cert == "") != (t.Key == ""):
			k.fail(path+".cert", "cert and key go together")
		case t.Mode != "" && t.Cert != "":
			k.fail(path+".mode", "has no meaning with cert and key")
		case t.ClientCA != "" && !t.On():
			k.fail(path+".client_ca", "has no meaning without TLS: set mode auto, or cert and key")
		case t.ClientCA != "" && path == "control.bus_tls":
			k.fail(path+".client_ca", "has no meaning here: gateways have certificates of the installation's own authority")
		case len(t.Hosts) > 0 && t.Mode != "auto":
			k.fail(path+".hosts", "has no meaning without mode auto")
		case t.Mode == "" && t.Cert == "" && open(addr):
			k.fail(path, fmt.Sprintf("%s %s is reached from other machines, and nothing protects it", at, addr),
				"mode: auto (certificates of the installation's own authority)", "cert and key (your own)", "mode: off (plaintext, on purpose, such as behind a proxy that speaks TLS)")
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
