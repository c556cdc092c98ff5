package registry

import (
	"slices"
	"time"

	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/change"
	"andon/order"
)

// States of a gateway.
const (
	PointSynced  = "synced"  // enforces the current revision and has a valid lease
	PointSent    = "sent"    // has a valid lease and an older revision
	PointStale   = "stale"   // its lease has run out: its models follow their on_stale setting
	PointRefused = "refused" // it could not apply an order, or is ahead of this control plane

	// PointLimited replaces PointSynced in the effect of a correction that the gateway cannot fully enforce.
	PointLimited = "limited"
)

// DuplicatesRemembered is how long a gateway counts as refused after two processes were
// seen under its name: what one of them enforces says nothing about the other.
const DuplicatesRemembered = time.Minute

// LeaseSlack is added to a lease in the control plane. A gateway counts its lease from when
// it sent the heartbeat, the control plane from after its answer.
const LeaseSlack = time.Second

// Point is what the control plane knows about a gateway. The state's lock guards it.
type Point struct {
	Gateway string
	entry.PointBody
	Known bool // The ledger has its current description.

	// Group is a name that ephemeral gateways share if they have the same settings. It is empty for other gateways.
	Group string

	Seen  time.Time // its last heartbeat; zero if there was none since the control plane started
	Lease time.Time // when its lease has certainly run out
	Twins time.Time // when two processes were last seen under this name

	Unrecorded bool      // It was refused, because the ledger does not have its credential.
	Returned   time.Time // when ListReturned or ListUnreported listed it

	// These fields compare its policy with the ledger.
	Revision uint64 // the revision that it enforces
	Refused  uint64 // the revision that it refused last
	Err      string // why it does not follow orders
	Diverged bool   // It is ahead of this ledger, or has another hash for the current revision.
	Foreign  bool   // It enforces an order that is not from this ledger.
	Heard    bool   // Everything that it holds is in this ledger, or has been recovered.

	// These fields come from its last heartbeat. Their values are replaced, and never changed in place.
	Live           int64         // running requests
	LacksLease     bool          // It says itself that it has no lease.
	Notice         string        // any problem other than Err
	UpstreamsDown  bool          // The notice says only that upstreams cannot be reached.
	HasFailingTask bool          // An internal error keeps stopping one of its tasks.
	ClockAhead     time.Duration // of the control plane's; 0 if the two agree
	HasBadKeyFile  bool          // It uses an earlier provider key than that in a key_file.
	DeletesHeld    bool          // It lacks the disk space for the records under a legal hold.

	LacksIssuerKeys bool // It cannot get the keys of a token issuer.

	Emergencies    []string // the emergency orders that it enforces
	Forgotten      []string // corrections that it enforces, and that this ledger does not have
	Escaped        []string // corrections that no longer apply to one of its models
	Trusts         []string // the IDs of the keys whose orders it accepts
	Detectors      []string
	Reviewers      []string // the detectors that can review sessions
	Unpriced       []string // models without a price
	SpreadSessions int      // agent sessions that have alternated between gateways

	Knows          *order.Knows   // what it knows about its callers; nil if nothing
	Probing        *order.Probing // how probes reach it; nil if it must get none
	Output         *order.OutputTotals
	Versions       map[string][]string       // by model
	Lists          map[string]order.ListHeld // by name
	Stages         map[string]order.Stage    // by name
	Hits           map[string]order.Hits     // by correction, counted since Started
	PinMismatches  []order.PinMismatch       // pins for which another model has answered
	Overload       *order.Overload
	Monitors       []order.Monitor
	Failovers      []order.Failover
	Waiting        []order.Waiting
	Served         []order.ServedVersion
	PromptChanges  []change.Record
	UncheckedCalls order.UncheckedCalls

	boot        string    // the ID of its process
	formerBoot  string    // the ID of the previous process
	bootSeen    time.Time // when this process first reported
	started     time.Time
	crashes     int
	names       []order.ModelNames
	modeChanges []order.ModeChange
}

// Boot returns the id of the gateway's process; "" before its first heartbeat.
func (p *Point) Boot() string { return p.boot }

// Started returns when the gateway's process started, by its own clock.
func (p *Point) Started() time.Time { return p.started }

// RecordsRequests reports whether the gateway's last heartbeat said that it keeps request records.
func (p *Point) RecordsRequests() bool { return p.Knows != nil && p.Knows.RecordKeepSeconds > 0 }

// Names returns the names of the models that the gateway has reported. They must not be changed.
func (p *Point) Names() []order.ModelNames { return p.names }

// State returns a gateway's state at now, compared with the current revision.
func (p *Point) State(now time.Time, current uint64) string {
	switch {
	case !now.Before(p.Lease):
		return PointStale
	case p.Diverged, p.IsDuplicate(now), p.Refused > p.Revision, p.Err != "" && p.Revision != current:
		return PointRefused
	case p.Revision == current:
		return PointSynced
	}
	return PointSent
}

// IsDuplicate reports whether two processes have recently used the gateway's name.
func (p *Point) IsDuplicate(now time.Time) bool {
	return !p.Twins.IsZero() && now.Before(p.Twins.Add(DuplicatesRemembered))
}

// Trouble returns what keeps a gateway from following orders; "" if nothing does.
func (p *Point) Trouble(now time.Time) string {
	if p.IsDuplicate(now) {
		return "two processes use this gateway name; give each a unique gateway.name"
	}
	return p.Err
}

// Troubles returns a gateway's current problems with details, by GatewayBody.About.
func (p *Point) Troubles(now time.Time, current uint64) map[string]string {
	var out map[string]string
	add := func(about, detail string) {
		if out == nil {
			out = map[string]string{}
		}
		out[about] = detail
	}
	switch {
	case p.MayRejoin(): // It has rejected nothing. If it does not report soon, it counts as silent.
	case p.Diverged:
		add(entry.TroubleAhead, p.Err)
	case p.Refused > p.Revision, p.Err != "" && (p.Revision != current || p.Refused > 0 && p.Refused == p.Revision):
		add(entry.TroubleRefused, p.Err)
	}
	if p.IsDuplicate(now) {
		add(entry.TroubleDuplicate, "")
	}
	if p.HasFailingTask {
		add(entry.TroubleTask, p.Notice)
	}
	if p.HasBadKeyFile {
		add(entry.TroubleKeyFile, p.Notice)
	}
	if p.DeletesHeld {
		add(entry.TroubleHold, p.Notice)
	}
	if p.LacksIssuerKeys {
		add(entry.TroubleIssuer, p.Notice)
	}
	return out
}

func (p *Point) same(d entry.PointBody) bool {
	return p.Name == d.Name && p.Version == d.Version && p.Protocol == d.Protocol && slices.Equal(p.Models, d.Models) && p.Setup.Equal(d.Setup) &&
		p.Abilities.Same(d.Abilities) && p.RecordStore == d.RecordStore && slices.EqualFunc(p.Issuers, d.Issuers, order.Issuer.Equal)
}

// MayRejoin reports whether the gateway is listed only because of ListReturned or ListUnreported.
func (p *Point) MayRejoin() bool { return !p.Returned.IsZero() && p.Seen.IsZero() }
