package api

import (
	"time"

	"andon/internal/lib/words"
	"andon/order"
)

// Request says what corrections did to one request.
type Request struct {
	RequestID   string           `json:"request_id"`
	Decisions   []order.Decision `json:"decisions"`
	Corrections []Correction     `json:"corrections"`
	Silent      []string         `json:"silent"` // live gateways that have not answered. If no gateway knows the request and one of these may know it, the answer is the problem not_answered

	Holds []HoldStatus `json:"holds,omitempty"` // each time that a filter held the request, oldest first
}

// Model is a model that corrections can name.
type Model struct {
	Name     string   `json:"name"`
	Version  string   `json:"version,omitempty"`
	Fallback string   `json:"fallback,omitempty"`
	Surfaces []string `json:"surfaces,omitempty"`
	Upstream string   `json:"upstream,omitempty"`                                   // the provider whose credential serves it
	Wire     string   `json:"wire,omitempty"`                                       // the API by which callers reach it: openai, anthropic, gemini, all; missing: not known
	OnStale  string   `json:"on_stale,omitempty" enum:"hold,refuse,fallback,mixed"` // what a gateway does with its calls once its lease has run out. mixed: gateways differ; missing: one of them has not said it

	Base     string            `json:"base,omitempty"`     // the model that it is derived from
	Aliases  []string          `json:"aliases,omitempty"`  // other names that callers can use for it
	Versions map[string]string `json:"versions,omitempty"` // versions, by the names that callers can use

	Defaults []string `json:"default_versions,omitempty"` // each version that a gateway serves by default; missing: gateways agree

	Pinned string `json:"pinned,omitempty"` // the version that a pin gives all its callers instead of version

	Served []ServedVersion `json:"served,omitempty"` // the names that its responses gave today and yesterday (UTC), most frequent first

	SameAs      string   `json:"same_as,omitempty"`      // the model that this entry serves; a correction on that name applies to this entry too
	StoppedWith []string `json:"stopped_with,omitempty"` // models that a stop of this one includes, because they ask the same server for the same model

	Price *order.Price `json:"price,omitempty"` // US dollars per million tokens; missing: it has none, or gateways report different prices

	DeprecationDate string `json:"deprecation_date,omitempty"` // when the provider plans to withdraw it according to the price table, such as 2027-03-31

	Failover *Failover `json:"failover,omitempty"` // missing: no gateway is in a failover of this model
	Outage   *Outage   `json:"outage,omitempty"`   // missing: no outage has begun, or it has ended

	Simulated bool `json:"-"` // the built-in simulator serves it; only the control plane knows this

	Routes []ModelRoute `json:"routes,omitempty"` // those that its callers use, the most recently used first; missing: not known
}

// ServedVersion is a name that a provider's responses have given for a model.
type ServedVersion struct {
	Version  string `json:"version"`  // a version of the model, or another name if the provider has substituted a model
	Requests int64  `json:"requests"` // it is 0 until gateways have reported their totals
}

// String returns the name with its count, such as "big-2026-01-01 (12 requests)".
func (v ServedVersion) String() string {
	if v.Requests == 0 {
		return v.Version
	}
	return v.Version + " (" + words.Plural(v.Requests, "request") + ")"
}

// Point is a gateway with its current state.
type Point struct {
	Name        string    `json:"name"`
	State       string    `json:"state" enum:"synced,sent,stale,refused"` // synced: on the current revision; sent: on an older one; stale: its lease has run out; refused: it could not follow, or is ahead
	Revision    uint64    `json:"revision"`                               // the revision that it enforces
	Lease       time.Time `json:"lease,omitzero"`                         // when its lease runs out, unless it sends another heartbeat
	Live        int64     `json:"live"`                                   // number of running requests
	Stale       bool      `json:"self_stale,omitempty"`                   // the gateway reports that its lease has run out
	Version     string    `json:"version,omitempty"`
	Protocol    int       `json:"protocol,omitzero"` // version of its messages with the control plane; missing before release 0.8
	IsOlder     bool      `json:"older,omitzero"`    // it has a lower protocol than the control plane, so no correction is verified until it is upgraded or deleted
	Models      []string  `json:"models,omitempty"`
	Boot        string    `json:"boot,omitempty"`           // random for each process
	LastSeen    time.Time `json:"last_seen_at,omitzero"`    // when it last sent a heartbeat; missing: not since the control plane started
	Emergencies []string  `json:"emergencies,omitempty"`    // emergency orders that it enforces and that are not in the ledger yet
	Foreign     bool      `json:"foreign_orders,omitempty"` // it enforces orders that this control plane's ledger does not have
	RefusesKey  bool      `json:"refuses_key,omitzero"`     // it trusts only signing keys that the restored ledger does not have, so it gets no new orders

	UpstreamsDown bool `json:"upstreams_down,omitzero"` // error says only that upstreams cannot be reached

	Duplicate bool   `json:"duplicate,omitzero"` // two processes use this name
	Error     string `json:"error,omitempty"`

	Mode      string           `json:"mode" enum:"enforce,observe"` // observe: it records what corrections would do, and enforces none
	Endpoints []order.Endpoint `json:"endpoints"`                   // how requests reach it, and what it can enforce there, taking its last check into account
	Limits    string           `json:"limits,omitempty"`            // a sentence about what it cannot enforce; missing: it can enforce every correction
	Check     *GatewayCheck    `json:"check,omitempty"`             // missing: no conformance check has passed through it

	Overload *order.Overload `json:"overload,omitempty"` // missing: it has refused no request for lack of memory in the last five minutes

	LimitsHarmless bool `json:"limits_harmless,omitzero"` // only its hooks have limits, and these affect no active correction

	Transcripts bool `json:"transcripts,omitzero"` // it records transcripts

	UncheckedCalls order.UncheckedCalls `json:"unchecked_calls,omitzero"` // tool calls of the last hour that it has not fully checked
	SpreadSessions int                  `json:"spread_sessions,omitzero"` // agent sessions of the last hour that alternated between gateways, as this gateway or one that has since ended has seen

	Vouched   uint64 `json:"vouched_entries,omitempty"` // number of ledger entries up to which it has cosigned the ledger
	SplitView string `json:"split_view,omitempty"`      // how the ledger that it has seen differs from this one; it continues to enforce

	Credential        string    `json:"credential" enum:"own,local,shared,revoked,unknown"` // how it connects: own: with its own credential; local: in the control plane's process; shared: with the token that gateways share; revoked: it cannot connect; unknown: it cannot either, since it joined after the backup that was restored
	CredentialExpires time.Time `json:"credential_expires_at,omitzero"`                     // when its own certificate ends, unless it is renewed
}

// GatewayCheck is the result of the last conformance check whose requests a gateway recorded.
type GatewayCheck struct {
	Level int       `json:"level"` // from 0 to 3. Level 0 removes the capability refuse, and level 1 removes end_streams
	URL   string    `json:"url"`   // the address that was tested
	At    time.Time `json:"at"`
}

// LimitsWarning returns the gateway's limits if they need an operator's attention, and "" otherwise.
func (p Point) LimitsWarning() string {
	if p.LimitsHarmless {
		return ""
	}
	return p.Limits
}
