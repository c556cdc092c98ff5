// Package config reads andon.yaml, the configuration of an Andon installation.
//
// Values come from the file, then from ANDON_* variables, then from flags. Later sources
// override earlier ones, and every value keeps its source. Unknown fields, references to
// missing entries and unset variables are errors, which say where the problem is and what is
// allowed. A Config does not change after Load returns it.
package config

//go:generate go test -vet=off -run TestPageHasEveryKey -update .

import (
	"fmt"
	"time"

	"andon/internal/domain/recovery/measure"
	"andon/internal/gateway/settings"
	"andon/internal/lib/yamlfile"
)

// Config is andon.yaml. One file can describe an installation: the control plane and the
// gateways each read the sections that they need.
type Config struct {
	// The folder for everything that has to last: the ledger, keys, and each gateway's last orders.
	Data string `yaml:"data"`
	// The control plane.
	Control Control `yaml:"control"`
	// The gateway.
	Gateway settings.Gateway `yaml:"gateway"`
	// The simulated provider.
	Sim Sim `yaml:"sim"`

	sources map[string]string         // path of a value → the variable or flag that set it
	places  map[string]yamlfile.Place // path of a value → its place in the file
	strays  []error                   // warnings for variables that have no effect
	from    Options                   // that it was read with
}

// Control is the section control of andon.yaml.
type Control struct {
	// The address of the HTTP API, for operators and for gateways that join.
	Listen string `yaml:"listen"`
	// How the ledger is stored. The only value is `sqlite`, the file `ledger.db` in the data folder.
	Store string `yaml:"store"`
	// How the control plane reaches gateways: `embedded` for its own NATS server, or the
	// addresses of an outside one, such as `nats://a:4222,nats://b:4222`.
	Bus string `yaml:"bus"`
	// The ledger's name in its checkpoints, such as `example.com/andon`. It cannot change once
	// the ledger exists.
	Origin string `yaml:"origin"`
	// The address on which the embedded bus accepts gateways from other machines. Left out,
	// there is none.
	BusListen string `yaml:"bus_listen"`
	// The shared secret of the bus, for gateways that have not joined. It is the same at the
	// control plane and at those gateways.
	Token string `yaml:"token"`
	// The first key that signs orders: `file:NAME` in the data folder,
	// `agent:SHA256:FINGERPRINT` or `pkcs11:token=NAME;object=NAME`. `andon gateways signing-keys
	// rotate` replaces it later. Left out, it is `file:order.key`.
	OrderKey string `yaml:"order_key"`
	// The key that signs the ledger's checkpoints, written like `order_key`. Left out, it is
	// `file:ledger.key`.
	LedgerKey string `yaml:"ledger_key"`
	// The previous key of the ledger, after `ledger_key` has changed. Both keys sign until you
	// remove this.
	FormerKey string `yaml:"former_ledger_key"`
	// The socket of the ssh-agent that holds signing keys. Left out, it is `SSH_AUTH_SOCK`.
	KeyAgent string `yaml:"key_agent"`
	// The PKCS#11 module for signing keys in a hardware token. No other module is loaded.
	PKCS11 string `yaml:"pkcs11"`
	// A file with the PIN of the token's user, mode 0600.
	PKCS11PIN string `yaml:"pkcs11_pin"`
	// TLS of `listen`.
	TLS settings.TLS `yaml:"tls"`
	// TLS of the embedded bus. Left out on a loopback address, the bus accepts both TLS and plaintext.
	BusTLS settings.TLS `yaml:"bus_tls"`
	// Log-in of operators with an OpenID Connect provider.
	OIDC OIDC `yaml:"oidc"`
	// How long log-ins last.
	Sessions Sessions `yaml:"sessions"`
	// How the plan's triggers count.
	Triggers Triggers `yaml:"triggers"`
	// Who has to confirm their identity before sensitive acts: with `factor` those who can,
	// with `always` everyone. Irreversible acts always need it.
	StepUp string `yaml:"step_up"`
	// A file outside the data folder that remembers which data was erased, without its
	// content, so that an older backup does not bring it back. Left out, it is the data
	// folder's name followed by `.erasures`. A file beside it that ends in `.revocations` does the
	// same for ended access.
	Erasures string `yaml:"erasures"`
	// The networks of proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` are believed.
	TrustedProxies []string `yaml:"trusted_proxies"`
	// The address of the API as gateways and browsers reach it, `https://host:port`. Links in
	// alerts and the log-in use it. Left out, a gateway that joins uses the address at which its
	// token was created.
	URL string `yaml:"url"`
	// Outside witnesses that cosign the ledger's checkpoints, besides the gateways.
	Witnesses []Witness `yaml:"witnesses"`
	// Webhooks that get alerts, at most 16.
	Alerts []Alert `yaml:"alerts"`
	// Notices to the contacts of the plan.
	Notices Notices `yaml:"notices"`
	// The private networks to which addresses in the plan may lead. Loopback is always allowed.
	PrivateNetworks []string `yaml:"private_networks"`
	// The secrets with which providers sign their safety webhooks.
	Webhooks Webhooks `yaml:"webhooks"`
	// The public forms: reports of users and researchers, and appeals of restricted callers.
	Reports Reports `yaml:"reports"`
	// The public status page, and the pages of affected customers.
	StatusPage StatusPage `yaml:"status_page"`
	// Where and how often probes check the corrections in force.
	Probes Probes `yaml:"probes"`
	// The thresholds of `andon incidents metrics`.
	Thresholds Thresholds `yaml:"thresholds"`
}

// Probes says how the control plane reaches the gateways' listeners with probes. A gateway that it cannot
// reach calls its own listener instead, which proves less.
type Probes struct {
	// The least time between two rounds of probes for a correction that has not changed, 1s to 24h. With
	// `0s`, only `andon corrections probe` sends probes.
	Every time.Duration `yaml:"every"`
	// The networks in which the control plane may call the addresses that gateways announce. Without any: loopback.
	Networks []string `yaml:"networks"`
	// The addresses of single gateways. They are tried first.
	Points []ProbePoint `yaml:"points"`
}

// ProbePoint is the address at which the control plane reaches one gateway.
type ProbePoint struct {
	// The gateway's name.
	Name string `yaml:"name"`
	// The root of its callers' listener, `https://host:port`.
	URL string `yaml:"url"`
}

// Triggers limits the counting for the plan's triggers.
type Triggers struct {
	// How much memory their counts may take, 16MiB or more. Beyond it, new callers share counts, which open
	// an incident and apply nothing.
	Memory settings.Size `yaml:"memory"`
}

// Alert is a webhook that gets alerts.
type Alert struct {
	// Its name in `andon config alerts`. Left out, it is the host of `url`.
	Name string `yaml:"name"`
	// Its `https://` address. `http://` is accepted on a loopback address.
	URL string `yaml:"url"`
	// The secret that signs alerts: `whsec_` and 24 to 64 bytes in base64. The receiver has
	// the same one.
	Secret string `yaml:"secret"`
	// The events that it gets, such as `pull` and `page`; [alerts.md](alerts.md#events) lists them.
	// Left out, it gets all.
	Events []string `yaml:"events"`
}

// Witness is an outside witness of the ledger, which speaks C2SP tlog-witness.
type Witness struct {
	// The `https://` address to which its API's paths are added.
	URL string `yaml:"url"`
	// Its public key, as `NAME+HASH+KEY`.
	Key string `yaml:"key"`
}

// Sim is the section sim of andon.yaml.
type Sim struct {
	// The address of the simulated provider. `andon serve` starts one only if this is set.
	Listen string `yaml:"listen"`
	// TLS of `listen`.
	TLS settings.TLS `yaml:"tls"`
}

// Default returns the configuration of an empty file.
func Default() *Config {
	return &Config{
		Data: "./andon-data",
		Control: Control{Listen: "127.0.0.1:7070", Store: "sqlite", Bus: "embedded", Origin: "andon.local", StepUp: "factor",
			OIDC: OIDC{RoleClaim: "groups"}, Sessions: Sessions{Idle: time.Hour, Absolute: 12 * time.Hour}, Thresholds: Thresholds(measure.DefaultThresholds), Triggers: Triggers{Memory: 1 << 30},
			Probes: Probes{Every: time.Minute}},
		Gateway: settings.Default(),
		sources: map[string]string{},
		places:  map[string]yamlfile.Place{},
	}
}

// Given reports whether the value at a path was set by the file, a variable or a flag.
func (c *Config) Given(path string) bool {
	_, inFile := c.places[path]
	return inFile || c.sources[path] != ""
}

// Source returns where the value at a path came from: "default", "andon.yaml:12", "environment
// ANDON_DATA" or "flag --data".
func (c *Config) Source(path string) string {
	if s := c.sources[path]; s != "" {
		return s
	}
	if p, ok := c.places[path]; ok {
		return fmt.Sprintf("%s:%d", p.Value.File, p.Value.Line)
	}
	return "default"
}
