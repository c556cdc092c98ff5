package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"reflect"
	"strconv"
	"strings"

	"andon/internal/gateway/settings"
	"andon/internal/lib/credential"
	"andon/internal/lib/netx"
	"andon/internal/lib/witness"
	"andon/internal/lib/yamlfile"
)

// checker collects all errors, so that one run reports everything.
type checker struct {
	c     *Config
	errs  []error
	alone string // the only part that this process runs, which so has no simulated provider; "": several parts
}

func (k *checker) fail(path, detail string, allowed ...string) {
	k.errs = append(k.errs, k.c.Fault(path, detail, allowed...))
}

// Fault returns an error about the value at a path, with its place.
func (c *Config) Fault(path, detail string, allowed ...string) error {
	return &yamlfile.Fault{Position: c.where(path), Path: path, Detail: detail, Allowed: allowed}
}

// where returns the place where a value was set, or that of the section that lacks it.
func (c *Config) where(path string) yamlfile.Position {
	if s := c.sources[path]; s != "" {
		return yamlfile.Position{File: s}
	}
	at, ok := c.places[path]
	if i := strings.LastIndexByte(path, '.'); !ok && i > 0 {
		at = c.places[path[:i]]
	}
	return at.Value
}

// Check checks what is required whichever parts run.
func (c *Config) Check() error {
	k := &checker{c: c}
	k.common()
	k.checkPricesFile()
	k.distinct("control.listen", "control.bus_listen", "control.reports.listen")
	k.distinct("gateway.listen", "gateway.admin", "gateway.ext_proc.listen")
	k.protected("control.tls", "control.bus_tls", "control.reports.tls", "gateway.tls", "gateway.admin_tls", "gateway.ext_proc.tls")
	return errors.Join(k.errs...)
}

// CheckServe checks a configuration for running everything in one process.
func (c *Config) CheckServe() error {
	k := &checker{c: c}
	k.common()
	k.served()
	k.checkPricesFile()
	k.distinct("control.listen", "gateway.listen", "gateway.admin", "gateway.ext_proc.listen", "sim.listen", "control.bus_listen", "control.reports.listen")
	k.protected("control.tls", "control.bus_tls", "control.reports.tls", "gateway.tls", "gateway.admin_tls", "gateway.ext_proc.tls", "sim.tls")
	if c.Control.UsesPostgres() && !credential.NameValid(c.Gateway.Name) {
		k.fail("gateway.name", "with PostgreSQL, the gateway needs a simple name that differs on each machine, such as gw-2")
	}
	if c.Gateway.Ephemeral() {
		k.fail("gateway.join_url", "this setting is only for andon serve gateway. Remove it when the control plane runs in the same process")
	}
	if c.Gateway.Join != "" {
		k.fail("gateway.join", "a join token is only for andon serve gateway. Remove this setting when the control plane runs in the same process")
	}
	return errors.Join(k.errs...)
}

// CheckControl checks a configuration for running only the control plane.
func (c *Config) CheckControl() error {
	k := &checker{c: c, alone: "control"}
	k.common()
	if c.Control.Bus == "embedded" && c.Control.BusListen == "" {
		k.fail("control.bus_listen", "this setting is missing, so no gateway can connect to the control plane. Set it to an address such as 0.0.0.0:4222")
	}
	k.distinct("control.listen", "control.bus_listen", "control.reports.listen")
	k.protected("control.tls", "control.bus_tls", "control.reports.tls")
	return errors.Join(k.errs...)
}

// CheckGateway checks a configuration for running only a gateway.
func (c *Config) CheckGateway() error {
	k := &checker{c: c, alone: "gateway"}
	k.common()
	k.served()
	k.checkPricesFile()
	joins := c.Gateway.Join != "" || c.Gateway.Ephemeral() || c.JoinedAs() != ""
	if c.Gateway.Bus == "" && !joins {
		k.fail("gateway.bus", "the address of the control plane's message bus is missing. Set it to a URL such as nats://control:4222, or set gateway.join to a token from andon gateways join-tokens create")
	}
	if len(c.Gateway.Trust) == 0 && !joins {
		k.fail("gateway.trust", "the control plane's public key is missing. Copy the key that the control plane prints at startup, or set gateway.join to a token from andon gateways join-tokens create")
	}
	k.distinct("gateway.listen", "gateway.admin", "gateway.ext_proc.listen")
	k.protected("gateway.tls", "gateway.admin_tls", "gateway.ext_proc.tls")
	return errors.Join(k.errs...)
}

func (k *checker) common() {
	c := k.c
	k.texts(reflect.ValueOf(c).Elem(), "")
	if c.Data == "" {
		k.fail("data", "the data folder is missing. Set it to the folder in which Andon should store its audit log, keys and policies")
	}
	k.address("control.listen", c.Control.Listen, true)
	k.address("control.bus_listen", c.Control.BusListen, false)
	k.address("gateway.listen", c.Gateway.Listen, true)
	k.address("gateway.admin", c.Gateway.Admin, true)
	k.address("gateway.ext_proc.listen", c.Gateway.ExtProc.Listen, false)
	k.address("sim.listen", c.Sim.Listen, false)
	k.checkStore()
	k.checkRequests()
	if c.Control.Origin == "" || strings.ContainsAny(c.Control.Origin, "+ \t\r\n") {
		k.fail("control.origin", "the audit log needs a name without spaces or plus signs, such as example.com/andon")
	}
	for i, w := range c.Control.Witnesses {
		if _, err := witness.NewClient(netx.Network{}, w.URL, w.Key); err != nil {
			k.fail(fmt.Sprintf("control.witnesses[%d]", i), err.Error())
		}
	}
	k.joinSecret()
	k.initialToken()
	k.alerts()
	k.actuators()
	k.usageSources()
	k.probes()
	k.busClient()
	k.notices()
	k.intake()
	if m := c.Control.Triggers.Memory; m < 16<<20 {
		k.fail("control.triggers.memory", "the memory limit "+m.String()+" is too small", "16MiB or more")
	}
	if m := c.Control.HistoryMemory; m < 1<<20 {
		k.fail("control.history_memory", "the memory limit "+m.String()+" is too small", "1MiB or more")
	}
	if c.Control.Bus != "embedded" {
		k.nats("control.bus", c.Control.Bus, "embedded, or nats://host:port")
		if c.Control.BusListen != "" {
			k.fail("control.bus_listen", "this setting applies only to the embedded message bus. Remove it, or set control.bus to embedded")
		}
	}
	if c.Gateway.Bus != "" {
		k.nats("gateway.bus", c.Gateway.Bus, "nats://host:port")
	}
	if c.Control.BusListen != "" && c.Control.Token == "" && c.Control.BusTLS.Mode == "off" {
		k.fail("control.token", "the shared secret is missing. Set one, because a message bus without TLS has no other way to authenticate gateways")
	}
	if u, err := url.Parse(c.Control.URL); c.Control.URL != "" && (err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "") {
		k.fail("control.url", "the URL must have the form https://host:port, without a path, query or credentials")
	}
	for _, f := range c.Gateway.Check() {
		k.fail("gateway."+f.Field, f.Detail, f.Allowed...)
	}
	k.people()
	k.simulated()
}

// served checks that at least one provider and one model are configured. A gateway with only hooks needs neither.
func (k *checker) served() {
	if len(k.c.Gateway.Upstreams) == 0 && !k.c.Gateway.AdvisesOthers() {
		next := "andon config init"
		if k.alone == "gateway" {
			name := k.c.Gateway.Name
			if t, err := credential.ParseToken(k.c.Gateway.Join); err == nil {
				name = t.Gateway
			}
			next += " --gateway " + name
		}
		k.fail("gateway.upstreams", "no provider is configured. Add one with name, wire and base_url, or generate a file from variables such as OPENAI_API_KEY: "+next)
	}
	if len(k.c.Gateway.Models) == 0 && (len(k.c.Gateway.Upstreams) > 0 || !k.c.Gateway.Hooks.On()) {
		k.fail("gateway.models", "no model is configured. Add at least one, with a name and an upstream")
	}
}

// simulated checks that a simulated provider runs if an upstream refers to it.
func (k *checker) simulated() {
	for i, u := range k.c.Gateway.Upstreams {
		at := fmt.Sprintf("gateway.upstreams[%d].base_url", i)
		switch {
		case u.BaseURL != settings.Simulated:
		case k.alone == "control": // calls no provider
		case k.alone == "gateway":
			address := "127.0.0.1:8082"
			if host, port, err := net.SplitHostPort(k.c.Sim.Listen); err == nil && host != "" && host != "0.0.0.0" && host != "::" {
				address = net.JoinHostPort(host, port)
			}
			k.fail(at, fmt.Sprintf("%s refers to the built-in simulated provider, which a standalone gateway does not run. Use http://%[2]s instead, and start the simulator separately: andon serve sim --listen %[2]s", settings.Simulated, address))
		case k.c.Sim.Listen == "":
			k.fail(at, settings.Simulated+" refers to the built-in simulated provider, which is turned off. Set sim.listen to turn it on")
		}
	}
}

func (k *checker) address(path, addr string, required bool) {
	if addr == "" {
		if required {
			k.fail(path, "the address is missing. Set it to a host and port such as 127.0.0.1:8080")
		}
		return
	}
	_, port, err := net.SplitHostPort(addr)
	if n, perr := strconv.ParseUint(port, 10, 16); err != nil || perr != nil || n > 65535 {
		k.fail(path, fmt.Sprintf("%q is not a valid address. Use host:port, with a port from 0 to 65535", addr))
	}
}

// distinct checks that no two listeners use the same address. Port 0 means any free port, so it
// never conflicts.
func (k *checker) distinct(paths ...string) {
	all := map[string]string{
		"control.listen": k.c.Control.Listen, "control.bus_listen": k.c.Control.BusListen, "control.reports.listen": k.c.Control.Reports.Listen,
		"gateway.listen": k.c.Gateway.Listen, "gateway.admin": k.c.Gateway.Admin, "sim.listen": k.c.Sim.Listen,
		"gateway.ext_proc.listen": k.c.Gateway.ExtProc.Listen,
	}
	used := map[string]string{}
	for _, p := range paths {
		a := all[p]
		if a == "" || strings.HasSuffix(a, ":0") {
			continue
		}
		if other, dup := used[a]; dup {
			k.fail(p, fmt.Sprintf("the address %s is already used by %s. Choose another port", a, other))
		}
		used[a] = p
	}
}

func (k *checker) nats(path, list, allowed string) {
	for _, one := range strings.Split(list, ",") {
		u, err := url.Parse(strings.TrimSpace(one))
		if err != nil || (u.Scheme != "nats" && u.Scheme != "tls") || u.Host == "" {
			k.fail(path, "the value is not a valid NATS server URL", allowed)
			return
		}
	}
}
