// Package config reads andon.yaml, the configuration of an Andon installation.
//
// Values come from the file, then from ANDON_* variables, then from flags. Later sources
// override earlier ones, and every value keeps its source. Unknown fields, references to
// missing entries and unset variables are errors, which say where the problem is and what is
// allowed. A Config does not change after Load returns it.
package config

//go:generate go test -vet=off -run TestReference_Configuration -update .

import (
	"fmt"
	"time"

	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/domain/recovery/measure"
	"andon/internal/gateway/settings"
	"andon/internal/lib/yamlfile"
)

// Config is andon.yaml. One file can describe an installation: the control plane and the
// gateways each read the sections that they need.
type Config struct {
	// The folder in which Andon stores the audit log, signing keys and each gateway's last policy. Put it on
	// persistent storage and back it up.
	Data string `yaml:"data"`
	// Settings for the control plane, which serves the console and sends corrections to gateways.
	Control Control `yaml:"control"`
	// Settings for the gateway, the proxy that enforces corrections on requests to models.
	Gateway settings.Gateway `yaml:"gateway"`
	// Settings for the simulated provider, which lets you try Andon without a provider account.
	Sim Sim `yaml:"sim"`

	sources map[string]string         // path of a value → the variable or flag that set it
	places  map[string]yamlfile.Place // path of a value → its place in the file
	strays  []error                   // warnings for variables that have no effect
	prices  *loadedPrices             // nil until Prices has read the file
	from    Options                   // that it was read with
}

// Control is the section control of andon.yaml.
type Control struct {
	// The host and port of the console and the HTTP API. Change it, and set `tls`, if operators or gateways connect
	// from other machines.
	Listen string `yaml:"listen"`
	// Where the control plane stores its data. Use `sqlite` for files in the data folder, or a URL such as
	// `postgres://andon@db.example.com/andon`. Control planes that share a PostgreSQL database elect a leader, and
	// the others are standbys. Put the password in a file, and name it in `PGPASSFILE` or the URL's option `passfile`.
	// Andon reads that file for each new connection, so you can change the password without a restart.
	Store string `yaml:"store"`
	// A secret of at least 32 characters that encrypts keys and files in PostgreSQL, and with which control planes
	// authenticate each other. Required with PostgreSQL. Keep a copy, because the database is useless without it.
	StoreKey string `yaml:"store_key"`
	// The URL at which the other control planes reach this one, as `https://host:port`. It must differ on each. The
	// default is the `listen` address, with this machine's host name in place of `0.0.0.0`.
	Advertise string `yaml:"advertise"`
	// The message bus that connects the control plane to gateways. Use `embedded` for the built-in NATS server, or
	// list your own servers, such as `nats://a:4222,nats://b:4222`.
	Bus string `yaml:"bus"`
	// The TLS settings and credentials for your own NATS servers. Gateways read this section too.
	BusClient BusClient `yaml:"bus_client"`
	// The name that identifies your audit log in its signed checkpoints, such as `example.com/andon`. Set it before
	// the first start, because it cannot change later.
	Origin string `yaml:"origin"`
	// The host and port on which the embedded message bus accepts gateways. Set it if gateways run as separate
	// processes. By default, the bus opens no port.
	BusListen string `yaml:"bus_listen"`
	// A shared secret with which gateways authenticate to the message bus if they do not use a join token. Set the
	// same value on the control plane and on those gateways.
	Token string `yaml:"token"`
	// A random secret of at least 32 characters with which any number of gateways can join, for example as
	// Kubernetes pods. Set the same value on the control plane and on gateways that have `gateway.join_url`.
	JoinSecret string `yaml:"join_secret"`
	// The token that the first administrator of a new installation gets: `op_` and at least 32 random characters.
	// Set it if you cannot read `operator.token` in the data folder, which Andon then does not write.
	InitialToken string `yaml:"initial_token"`
	// The initial key that signs policies. Use `file:NAME` for a file in the data folder, `agent:SHA256:FINGERPRINT`
	// for ssh-agent, or `pkcs11:token=NAME;object=NAME` for a hardware token. The default is `file:order.key`. To
	// replace the key later, run `andon gateways signing-keys rotate`.
	OrderKey string `yaml:"order_key"`
	// The key that signs the audit log, in the same format as `order_key`. The default is `file:ledger.key`.
	LedgerKey string `yaml:"ledger_key"`
	// The audit log's previous signing key. Set it when you change `ledger_key`. Both keys sign until you remove
	// this setting.
	FormerKey string `yaml:"former_ledger_key"`
	// The socket of the ssh-agent that holds your `agent:` signing keys. The default is `SSH_AUTH_SOCK`.
	KeyAgent string `yaml:"key_agent"`
	// The path of the PKCS#11 module. Set it if your signing keys are in a hardware token. Andon loads no other
	// module.
	PKCS11 string `yaml:"pkcs11"`
	// A file that contains the hardware token's user PIN. The file must have mode 0600.
	PKCS11PIN string `yaml:"pkcs11_pin"`
	// The TLS settings for the `listen` address. They are required if other machines can reach that address.
	TLS settings.TLS `yaml:"tls"`
	// The TLS settings for the `bus_listen` address. By default, a bus on a loopback address accepts both TLS and
	// plaintext.
	BusTLS settings.TLS `yaml:"bus_tls"`
	// Single sign-on for operators through an OpenID Connect provider. By default, Andon uses only local accounts.
	OIDC OIDC `yaml:"oidc"`
	// The timeouts of operators' login sessions.
	Sessions Sessions `yaml:"sessions"`
	// Whether unusual usage, campaigns, new model versions, secrets in prompts, failing or withdrawn models, and agents
	// that make destructive calls, loop or run away open a case when no trigger counts them. Their signals are recorded
	// either way.
	DefaultCases bool `yaml:"default_cases"`
	// Whether the user IDs that operators type are replaced by pseudonyms before they reach the audit log. Commands
	// still accept IDs: in scopes, exceptions, `--when` comparisons, API keys, signals, incidents, playbook
	// variables, restoration stages and the plan. Exceptions show them as exact pseudonyms, which begin with `~~`. An
	// API key also keeps its user's ID encrypted, so that gateways can read it. In a reason or title, Andon replaces
	// only IDs of four or more characters that the same request has in a scope or subject, or that are in the scope
	// of a correction that the request acts on. Other free text, attachments, patterns, emergency orders and earlier
	// entries are stored as typed.
	PseudonymizeUsers bool `yaml:"pseudonymize_users"`
	// Resource limits for triggers, the rules in your plan that open incidents automatically.
	Triggers Triggers `yaml:"triggers"`
	// The memory limit for the cache of recently read history, such as ended corrections. The minimum is 1MiB. Raise
	// it if reports over a long history are slow.
	HistoryMemory settings.Size `yaml:"history_memory"`
	// Whether the `listen` address serves Go's profiles to administrators under `/debug/pprof/`.
	Pprof bool `yaml:"pprof"`
	// Which operators must authenticate again before a sensitive action. `factor` asks only those who have a way to
	// do so, and `always` requires it of everyone. Irreversible actions always require it.
	StepUp string `yaml:"step_up"`
	// Whether local accounts must use a passkey to log in and to authenticate again. A password then only lets an
	// operator register their first passkey. Tokens, emergency orders and single sign-on keep working. But everyone
	// must authenticate again to create an operator or API token, add a role, change or remove a password, or delete
	// a passkey. An account with only a token can still set its first password or passkey. Passkeys are
	// bound to the host name in `url`. Without one, they work only at `localhost`.
	RequirePasskey bool `yaml:"require_passkey"`
	// A file outside the data folder that records which data was erased, but not its content, so that restoring an
	// older backup does not bring the data back. The default is the data folder's path followed by `.erasures`. A
	// file next to it, ending in `.revocations`, does the same for revoked access, and a folder ending in `.policies`
	// for corrections and API keys.
	Erasures string `yaml:"erasures"`
	// The networks of proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` headers the control plane trusts. Set
	// it if you use a reverse proxy. By default, no proxy is trusted.
	TrustedProxies []string `yaml:"trusted_proxies"`
	// The URL at which browsers and gateways reach the control plane, as `https://host:port`. Andon uses it for
	// logins and for links in alerts. Passkeys are bound to its host name, and stop working if you change that name.
	// By default, a joining gateway uses the address at which its join token was created.
	URL string `yaml:"url"`
	// External witness servers that cosign the audit log, so that others can detect a rewritten history. By
	// default, only your gateways cosign it.
	Witnesses []Witness `yaml:"witnesses"`
	// Up to 16 destinations for alerts, such as Slack or PagerDuty. `andon alerts create` adds one without this file.
	Alerts []Alert `yaml:"alerts"`
	// Up to 100 switches for things that gateways cannot stop, such as a model server or a product feature.
	Actuators []driver.Settings `yaml:"actuators"`
	// Up to 100 model servers and provider accounts whose own token counts Andon reads, to find traffic that bypasses
	// the gateways and to confirm stops.
	UsageSources []UsageSource `yaml:"usage_sources"`
	// How Andon delivers incident notices to the contacts in your plan.
	Notices Notices `yaml:"notices"`
	// The private networks that Andon may connect to for addresses in the plan and in `andon alerts create`. Set it if
	// such a webhook is on your internal network. Loopback is always allowed.
	PrivateNetworks []string `yaml:"private_networks"`
	// The secrets that verify safety webhooks from providers. Set them to receive those webhooks as signals.
	Webhooks Webhooks `yaml:"webhooks"`
	// The public forms on which anyone can report a problem and restricted callers can appeal.
	Reports Reports `yaml:"reports"`
	// The public status page and the pages for affected customers.
	StatusPage StatusPage `yaml:"status_page"`
	// Where and how often Andon sends probes, the test requests that verify active corrections.
	Probes Probes `yaml:"probes"`
	// Your targets for incident response. `andon incidents metrics` flags values that exceed them.
	Thresholds Thresholds `yaml:"thresholds"`
	// A ClickHouse database that keeps the request records of all gateways for months. By default, each gateway keeps
	// only its own recent records.
	Requests Requests `yaml:"requests"`
}

// Probes says how the control plane reaches the gateways' listeners with probes. A gateway that it cannot
// reach calls its own listener instead, which proves less.
type Probes struct {
	// The minimum interval between probes of an unchanged correction, 1s to 24h. Use `0s` to send probes only when
	// you run `andon corrections probe`.
	Every time.Duration `yaml:"every"`
	// The networks in which the control plane may probe the addresses that gateways announce. Set it if gateways run
	// on other machines. The default is loopback only.
	Networks []string `yaml:"networks"`
	// Addresses for individual gateways, which Andon tries first. Add an entry if the control plane cannot reach the
	// address that a gateway announces.
	Points []ProbePoint `yaml:"points"`
}

// ProbePoint is the address at which the control plane reaches one gateway.
type ProbePoint struct {
	// The gateway's name, as set in its `gateway.name`. Required.
	Name string `yaml:"name"`
	// The base URL at which the gateway accepts requests, as `https://host:port`. Required.
	URL string `yaml:"url"`
}

// Triggers limits the counting for the plan's triggers.
type Triggers struct {
	// The memory limit for the triggers' counters, at least 16MiB. Raise it if you have very many callers. At the
	// limit, new callers share counters, which can open an incident but never apply a correction.
	Memory settings.Size `yaml:"memory"`
}

// Alert is a destination for alerts.
type Alert struct {
	// The destination's name in `andon alerts`. The default is the host of `url`.
	Name string `yaml:"name"`
	// The service that gets the alerts: `webhook`, `slack`, `slack-app`, `pagerduty` or `teams`. The default is `webhook`.
	// A `heartbeat` gets regular calls instead, so that an outside monitor notices when Andon is down.
	Kind string `yaml:"kind"`
	// The `https://` URL to post to. You can use `http://` only for a loopback address. For `pagerduty`, the default
	// is PagerDuty's Events API, and for `slack-app` it is Slack's API.
	URL string `yaml:"url"`
	// For a webhook, the secret that signs alerts, written as `whsec_` followed by 24 to 64 bytes in base64. For
	// `pagerduty`, the routing key. For `slack`, `teams` and `heartbeat`, you can put the URL here instead of in `url`. For
	// `slack-app`, the bot token.
	Secret string `yaml:"secret"`
	// The events to send, such as `case`, or the groups `problems`, `changes`, `tasks`, `security` and `readiness`.
	// `andon alerts --help` explains each. By default, a webhook gets all except `access` and `correction`, a chat gets
	// `access` and those that a person should act on, and PagerDuty gets those that are worth a page.
	Events []string `yaml:"events"`
	// Whether alerts may name organizations, users, titles, rules and laws. Those about a marked incident never do.
	Details bool `yaml:"details"`
	// For `slack-app`, the app-level token with which Andon receives clicks.
	AppToken string `yaml:"app_token"`
	// For `slack-app`, the name or ID of the channel. Invite the app to it first.
	Channel string `yaml:"channel"`
	// For `heartbeat`, the time between calls, at least `1s`. The default is `1m`.
	Every time.Duration `yaml:"every"`
}

// Witness is an outside witness of the ledger, which speaks C2SP tlog-witness.
type Witness struct {
	// The `https://` base URL of the witness server, which must support the C2SP tlog-witness protocol.
	URL string `yaml:"url"`
	// The witness server's public key, as `NAME+HASH+KEY`. Get it from whoever runs the server.
	Key string `yaml:"key"`
}

// Sim is the section sim of andon.yaml.
type Sim struct {
	// The host and port of the simulated provider. `andon serve` starts the simulator only if you set this, and
	// `andon dev` defaults to `127.0.0.1:8082`.
	Listen string `yaml:"listen"`
	// The TLS settings for the `listen` address.
	TLS settings.TLS `yaml:"tls"`
}

// Default returns the configuration of an empty file.
func Default() *Config {
	return &Config{
		Data: "./andon-data",
		Control: Control{Listen: "127.0.0.1:7070", Store: "sqlite", Bus: "embedded", Origin: "andon.local", StepUp: "factor", DefaultCases: true, PseudonymizeUsers: true,
			OIDC: OIDC{RoleClaim: "groups"}, Sessions: Sessions{Idle: time.Hour, Absolute: 12 * time.Hour}, Thresholds: Thresholds(measure.DefaultThresholds), Triggers: Triggers{Memory: 1 << 30},
			HistoryMemory: controlconfig.DefaultCacheMemory, Probes: Probes{Every: time.Minute}, Requests: Requests{Keep: controlconfig.DefaultRequestsKeep}},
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
