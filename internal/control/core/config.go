package core

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/domain/people"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/bus"
	"andon/internal/lib/netx"
	"andon/internal/lib/store"
	"andon/internal/lib/usagetable"
	"andon/ledger"
	"andon/order"
)

// Config configures a control plane.
type Config struct {
	Listen string      // address of the HTTP API, default 127.0.0.1:7070; port 0 picks one
	Bus    *bus.Bus    // to the gateways; nil: there are none. Its owner closes it, after Stop
	Log    ledger.Log  // required. Its owner closes it, after Stop
	Store  store.Store // everything else that must outlive the process; nil: lists, attachments, evidence and notices are disabled

	Usage *usagetable.Table // who has used which model; nil: it is kept in memory. Stop closes it

	Network netx.Network // for all listeners and connections; by default the operating system's

	LedgerFile  string // the database behind Log; "": the ledger cannot be verified on request
	Evidence    bool   // snapshots of evidence are taken; it needs Store
	Erasures    string // file outside of the data folder that lists what was erased; "": only gateways know it
	Revocations string // file outside of the data folder that lists what access has ended; "": none
	Policies    string // folder outside of the data folder for a copy of the latest policy; "": none
	Restored    string // why the ledger may lack entries, such as a restored backup; "": it is complete

	LastBackup func() time.Time // returns when the data folder was last backed up; nil or zero: that is not known

	Term    uint64                    // of this control plane's leadership; 0: it is the only one, on SQLite
	Version string                    // of this program
	Served  bool                      // the caller serves Handler at the address Listen, so Start opens no listener
	Beside  func(gateway string) bool // reports whether a gateway runs in the process of a standby; nil: none does
	BuiltIn []string                  // gateways that ran in a control plane before this term; only for display
	Leading func() bool               // reports, without I/O, whether the term still lasts; nil: always
	Nodes   func() []Node             // returns, without I/O, the control planes that share the store; nil: there are no others
	State   *state.State              // with the first entries of Log already folded; nil: the whole ledger is read

	Backlog *Backlog // of this process; nil: an empty one

	// FollowsLeader means that this control plane takes over from a leader that it could see, and has had its database
	// since. No pod can then have joined without a record.
	FollowsLeader bool

	// WaitReplicated waits, for a bounded time, until the database's replicas have all that was written. nil: there are none.
	WaitReplicated func(context.Context) error
	// VerifyLedger verifies a ledger that is not in LedgerFile.
	VerifyLedger func(context.Context, note.Verifier, ledger.VerifyOptions) (ledger.Report, error)

	NoDefaultCases bool // the signals of the built-in checks open no cases

	Requests controlconfig.Requests // ClickHouse, which keeps the request records if it is set

	TriggerMemory int64 // bytes that the counts of triggers may take; 0: trigger.DefaultMemory

	// Signer signs orders, states and leases until it is replaced by another key. If nil,
	// it is opened at Source. The ledger knows which key is in use, and where a key is that
	// replaced it.
	Signer     order.Signer
	Source     string                                                 // of the first key; also where a key that has moved is looked for
	OpenSigner func(source string, create bool) (order.Signer, error) // opens keys, and may create one in a file; nil: Signer cannot be replaced
	Emergency  []order.PublicKey                                      // whose emergency orders are accepted

	// Models that are served. Corrections may name these and those that gateways report.
	// While no model is known, any name is accepted: a stop must not fail because a list is
	// missing.
	Models []api.Model
	// UpstreamNames has the configured models by the names that their providers use. Alerts can name a model so.
	UpstreamNames map[string][]string

	TLS         *tls.Config // of the API; nil: plaintext
	ClientCerts bool        // operators need a client certificate that TLS verifies

	Joining *Joining // nil: gateways can connect only with the shared token
	Local   string   // name of the gateway in this process; "": none, or it connects over the bus

	OIDC     *controlconfig.OIDC // identity provider for log-in; nil: none
	Sessions people.Span         // how long sessions last; default people.DefaultSpan
	StepUp   string              // controlconfig.StepUpFactor (default) or controlconfig.StepUpAlways
	Proxies  []netip.Prefix      // whose X-Forwarded-For and X-Forwarded-Proto are trusted

	Passkeys       PasskeyVerifier // nil: passkeys cannot be used
	RequirePasskey bool            // a password only lets an operator register a first passkey

	Hashing people.Params // of passwords; default people.Standard

	Lease     time.Duration       // how long a gateway counts as current after a heartbeat; default 15s
	Rekeyed   *ledger.RekeyedBody // set if LedgerKey has changed; written to the ledger once
	LedgerKey string              // the ledger's public key, for verifiers; optional, but without it gateways cosign nothing

	Pseudonyms Pseudonyms // of the installation; optional. Gateways may have others: ask registry.Service.Pseudonyms

	PseudonymizeUsers bool // user IDs in commands are replaced by pseudonyms; see Pseudonymizer

	Witnesses []OutsideWitness // external witnesses that cosign the ledger's checkpoints; optional

	// Pages returns the handler for every path that is not the API's. It can ask the API in
	// this process. nil: there are only the API's paths.
	Pages func(api http.Handler) (http.Handler, error)

	Actuators []driver.Settings // checked, and with their defaults

	UsageSources []usagesource.Settings // checked, and with their defaults

	Alerts []controlconfig.AlertEndpoint // receive alarms and hard stops; optional

	// LocalStore gets a copy of the alert destinations, so that alerts work while Store is down. It is nil if Store
	// is on this machine.
	LocalStore store.Store
	URL        string // base of links in alerts; "": the address it listens on

	Notices controlconfig.Notices

	Webhooks   map[string][][]byte // keys that sign the webhooks of providers, by provider; none: they are refused
	Thresholds measure.Thresholds  // of the metrics; default measure.DefaultThresholds

	Probes controlconfig.Probes // the zero value: probes are sent on request only, and each gateway calls itself

	Hearing time.Duration // default HearingTime

	Now        func() time.Time      // default time.Now
	FreeSpace  func() uint64         // returns the free bytes on the ledger's disk; by default the file system is asked
	Logger     *slog.Logger          // default: silent
	Registerer prometheus.Registerer // in addition to the control plane's own GET /metrics; optional
}

// Addr returns the address of the API, host:port; "" before Start.
func (c *Core) Addr() string {
	if c.Cfg.Served {
		return c.Cfg.Listen
	}
	if c.Listener == nil {
		return ""
	}
	return c.Listener.Addr().String()
}

// WakeBackground wakes the background loop.
func (c *Core) WakeBackground() {
	select {
	case c.Wake <- struct{}{}:
	default:
	}
}

// EarliestNow returns the earliest time that it can be now. Corrections end by it, so that a wall
// clock that jumps ahead does not end one early: the monotonic clock does not jump.
func (c *Core) EarliestNow() time.Time {
	now := c.Cfg.Now()
	mono := c.Started.Round(0).Add(now.Sub(c.Started))
	if now = now.Round(0); mono.Before(now) {
		return mono.UTC()
	}
	return now.UTC()
}

func UTC(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.UTC()
}

// ModelDecidedAs returns the name that corrections match for m: its base model's, if it has
// one.
func ModelDecidedAs(m *api.Model) string {
	return cmp.Or(m.Base, m.SameAs, m.Name)
}

// Bounds of what gateways can make the control plane store.
const (
	MaxPoints    = 10_000
	MaxPointName = 128
)

// OutsideWitness is an external witness (C2SP tlog-witness).
type OutsideWitness struct {
	URL string // its submission prefix
	Key string // its public key, in the format of C2SP tlog-cosignature
}
