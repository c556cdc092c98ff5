package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/control/state/signing"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/slicesx"
	"andon/order"
)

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
	case p.Diverged:
		add(entry.TroubleAhead, p.Err)
	case p.Refused > p.Revision, p.Err != "" && (p.Revision != current || p.Refused > 0 && p.Refused == p.Revision):
		add(entry.TroubleRefused, p.Err)
	}
	if p.isDuplicate(now) {
		add(entry.TroubleDuplicate, "")
	}
	return out
}

// States of a gateway.
const (
	PointSynced  = "synced"  // enforces the current revision and has a valid lease
	PointSent    = "sent"    // has a valid lease and an older revision
	PointStale   = "stale"   // its lease has run out: its models follow their on_stale setting
	PointRefused = "refused" // it could not apply an order, or is ahead of this control plane

	// PointLimited replaces PointSynced in the effect of a correction that the gateway cannot fully enforce.
	PointLimited = "limited"
)

// Bounds of what gateways can make the control plane store.
const (
	maxPointLists = 4096
	maxNotice     = 400 // bytes
)

// DuplicatesRemembered is how long a gateway counts as refused after two processes were
// seen under its name: what one of them enforces says nothing about the other.
const DuplicatesRemembered = time.Minute

// LeaseSlack is added to a lease in the control plane. A gateway counts its lease from when
// it sent the heartbeat, the control plane from after its answer.
const LeaseSlack = time.Second

// Point is what the control plane knows about a gateway. "Reported" means by its heartbeat.
type Point struct {
	Gateway string
	entry.PointBody
	Known bool // the ledger has its current description

	boot          string
	group         string    // see nameGroup
	spread        int       // reported: sessions that alternated between gateways
	bootSeen      time.Time // when that process first reported
	crashes       int       // reported
	former        string    // boot id of the previous process
	Twins         time.Time // when two processes were last seen under this name
	Revision      uint64    // enforced revision, as reported
	Live          int64
	selfStale     bool // it reports that it has no lease
	emergencies   []string
	Heard         bool                      // everything it holds is in this ledger; anything else was recovered
	Unrecorded    bool                      // it was refused, since the ledger does not have its credential
	Returned      time.Time                 // see ListReturned
	Forgotten     []string                  // corrections that it enforces and this ledger does not have
	escaped       []string                  // reported: corrections that no longer apply to one of its models
	Lists         map[string]order.ListHeld // reported
	Detectors     []string                  // reported
	Reviewers     []string                  // reported: the detectors that can review sessions
	Versions      map[string][]string       // reported, by model
	names         []order.ModelNames        // reported, of its models
	shadows       map[string]int64          // reported: requests that corrections in shadow mode would have affected
	hits          map[string]order.Hits     // the same for all corrections, counted since started
	started       time.Time                 // zero: an older gateway, which does not count them
	Monitors      []order.Monitor           // reported
	Unpriced      []string                  // reported: models without a price
	Knows         *order.Knows              // reported: what it knows about its callers; nil: nothing
	Probing       *order.Probing            // reported: how probes reach it; nil: it must get none
	Trusts        []string                  // reported: ids of the keys whose orders it accepts
	Stages        map[string]order.Stage    // of its last heartbeat, by name; never changed in place
	Err           string
	notice        string // reported: any other problem
	upstreamsDown bool   // reported: the notice says only that upstreams cannot be reached

	overload      *order.Overload       // reported, and never changed in place
	failovers     []order.Failover      // reported
	pinMismatches []order.PinMismatch   // reported: pins for which another model has answered
	unchecked     order.UncheckedCalls  // reported
	modeChanges   []order.ModeChange    // reported
	Refused       uint64                // revision that it refused last
	Diverged      bool                  // it has another hash for its revision than this ledger
	foreign       bool                  // it enforces an order that is not from this ledger
	Served        []order.ServedVersion // reported
	takenReports  []order.ServedVersion // Service.Sightings includes these reports.
	PromptChanges []change.Record       // reported
	Output        *order.OutputTotals   // reported, and never changed in place; nil: the gateway is too old

	Seen    time.Time // last heartbeat; zero: none since this process started
	Lease   time.Time // when its lease has certainly run out
	shown   string    // state last sent to watchers
	shownAt uint64

	waiting []order.Waiting // from its last heartbeat
}

// Boot returns the id of the gateway's process; "" before its first heartbeat.
func (p *Point) Boot() string { return p.boot }

// Started returns when the gateway's process started, by its own clock. It is zero for an older gateway.
func (p *Point) Started() time.Time { return p.started }

// LacksCopilotHook reports whether the gateway is too old to have the route of Copilot CLI among its agent hooks.
func (p *Point) LacksCopilotHook() bool {
	return !slices.Contains(p.Features, order.FeatureCopilotHooks)
}

// ReadsScripts reports whether the gateway ends a response whose script names a disabled tool.
func (p *Point) ReadsScripts() bool { return slices.Contains(p.Features, order.FeatureScripts) }

// Names returns the names of the models that the gateway has reported. They must not be changed.
func (p *Point) Names() []order.ModelNames { return p.names }

// State returns a gateway's state at now, compared with the current revision.
func (p *Point) State(now time.Time, current uint64) string {
	switch {
	case !now.Before(p.Lease):
		return PointStale
	case p.Diverged, p.isDuplicate(now), p.Refused > p.Revision, p.Err != "" && p.Revision != current:
		return PointRefused
	case p.Revision == current:
		return PointSynced
	}
	return PointSent
}

func (p *Point) isDuplicate(now time.Time) bool {
	return !p.Twins.IsZero() && now.Before(p.Twins.Add(DuplicatesRemembered))
}

// Trouble returns what keeps a gateway from following orders; "" if nothing does.
func (p *Point) Trouble(now time.Time) string {
	if p.isDuplicate(now) {
		return "two processes use this gateway name; give each a unique gateway.name"
	}
	return p.Err
}

// Revoked reports whether a gateway's credential is revoked, so that it cannot report.
func Revoked(c *core.Core, s *state.State, gateway string) bool {
	how, _ := c.CredentialOf(s, gateway)
	return how == core.CredentialRevoked
}

// NoLeaseAfter shortens the lease that a gateway is assumed to have at the start: it got none
// after this time. It must be called before the control plane listens.
func (c *Service) NoLeaseAfter(gateway string, at time.Time) {
	if p, end := c.Points[gateway], at.Add(c.Cfg.Lease+LeaseSlack); p != nil && end.Before(p.Lease) {
		p.Lease = end
	}
}

// Heartbeat applies a heartbeat and returns a new lease for the current revision. The gateway
// checks whether it has that revision.
func (c *Service) Heartbeat(b order.Beat) order.Lease {
	return core.UpdateValue(c.Core, func(s *state.State) order.Lease { return c.recordHeartbeat(s, b) })
}

// recordHeartbeat does the work of Heartbeat. Call it inside Update.
func (c *Service) recordHeartbeat(s *state.State, b order.Beat) order.Lease {
	now := c.Cfg.Now()
	lease := order.Lease{
		Gateway: b.Gateway, Nonce: b.Nonce, Revision: s.Revision, Head: s.Head,
		At: now.UTC().Round(0), TTL: correction.Duration(c.Cfg.Lease),
	}
	if b.Mode == order.ModeObserve {
		lease.Mode = b.Mode
	}
	p := c.Points[b.Gateway]
	if p == nil {
		if len(c.Points) >= core.MaxPoints {
			c.Log.Error("cannot track another gateway, because the limit on gateways is reached", "gateway", b.Gateway)
			return lease
		}
		p = &Point{Gateway: b.Gateway}
		c.addPoint(p)
	}
	p.crashes = b.Crashes
	p.overload = b.Overload
	if p.boot != b.Boot {
		p.bootSeen = now
	}
	if p.boot != b.Boot && p.boot != "" {
		if b.Boot == p.former { // alternating, so not a restart
			p.Twins = now
			c.Sound("two processes use the same gateway name, so the control plane can track only one of them", "gateway", b.Gateway)
		} else {
			c.Log.Info("a gateway has restarted", "gateway", b.Gateway)
		}
		p.former, p.Revision = p.boot, 0
	}
	d := entry.PointBody{Name: b.Gateway, Version: b.Version, Features: b.Features, Models: b.Models, Setup: change.ReadSetup(&b), Abilities: readAbilities(&b)}
	d.RecordStore = p.readRecordStore(&b, now)
	if !p.same(d) {
		p.PointBody, p.Known = d, false
		c.names.Store(nil)
	}
	if !p.Known || p.boot != b.Boot {
		p.group = p.nameGroup(s)
	}
	if !sameNames(p.names, b.Names) || !maps.EqualFunc(p.Versions, b.Versions, slices.Equal) {
		p.names, p.Versions = b.Names, b.Versions
		c.names.Store(nil)
	}
	// The gateway counts its lease from earlier, so it is stale once this time has passed.
	// Every lease counts, even one that the gateway will not accept.
	p.Lease = now.Add(c.Cfg.Lease + LeaseSlack)
	p.boot, p.Live, p.selfStale, p.emergencies, p.Seen = b.Boot, b.Live, b.Stale, b.Emergencies, now
	p.Forgotten, p.Probing = b.Forgotten, b.Probing
	p.escaped = b.Escaped[:min(len(b.Escaped), maxPointLists)]
	p.pinMismatches = b.PinMismatches[:min(len(b.PinMismatches), order.MaxPinMismatches)]
	p.noteStages(&b)
	lease.ModeRecorded = p.noteModeChanges(s, &b)
	lease.SharesJobs = slices.Contains(b.Features, order.FeatureSharedJobs)
	lease.StoresRequests = c.Deliveries != nil && slices.Contains(b.Features, order.FeatureRecordDelivery)
	p.noteWaiting(&b)
	p.noteFailovers(&b)
	if b.Knows != nil && b.Knows.Failover {
		lease.Retries = s.Failovers.Retries
	}
	lease.Unwatched = p.reported(c.Unwatched.Load())
	if !slices.Contains(b.Features, order.FeatureProbes) {
		p.Probing = nil
	}
	p.upstreamsDown = b.UpstreamsDown
	p.notice = strings.ToValidUTF8(b.Notice[:min(len(b.Notice), maxNotice)], "")
	p.Lists, p.Detectors, p.Trusts = b.Lists, b.Detectors, b.Trusts
	p.Reviewers = b.Reviewers[:min(len(b.Reviewers), len(b.Detectors))]
	c.noteHits(s, p, &b, now)
	c.noteLapses(s, &b, now)
	p.started = b.Started
	p.spread = b.SpreadSessions
	p.Knows, p.Unpriced, p.Monitors = b.Knows, b.Unpriced, b.Monitors[:min(len(b.Monitors), maxMonitors)]
	c.noteKey(p.pseudonymKey())
	p.unchecked = b.UncheckedCalls
	if len(p.unchecked.Request) > maxNotice {
		p.unchecked.Request = ""
	}
	p.Output = b.Output
	if p.Output != nil && len(p.Output.Models) > order.MaxModelOutputs {
		p.Output = nil
	}
	c.takeServed(p, b.Served, now)
	p.PromptChanges = slicesx.Map(b.PromptChanges[:min(len(b.PromptChanges), order.MaxPromptChanges)], change.DescribePrompt)
	p.Revision = max(p.Revision, b.Revision) // an acknowledgement may have arrived first
	if b.Error != "" || p.Refused <= p.Revision {
		p.Err = b.Error
	}
	ahead := b.Revision > s.Revision || b.Revision == s.Revision && b.Head != s.Head
	if ahead && !p.Diverged {
		// It keeps its orders, which may be stricter. An operator has to look at it.
		c.Sound("a gateway has a newer policy than the control plane, so either the audit log was rolled back or the gateway follows another control plane",
			"gateway", b.Gateway, "its_revision", b.Revision, "revision", s.Revision)
	}
	if ahead {
		p.Err = "the gateway's policy (revision " + strconv.FormatUint(b.Revision, 10) + ") is ahead of the control plane's (revision " + strconv.FormatUint(s.Revision, 10) + "), or comes from a different audit log"
	}
	p.Diverged = ahead
	p.foreign = !s.Restored.Has(order.Position{Revision: b.Revision, Head: b.Head})
	p.Heard = p.Heard || !ahead && len(b.Forgotten) == 0 && s.Restored.Has(order.Position{Revision: b.Revision, Head: b.Head})
	if !ahead {
		c.enforced(s, p, b.Revision, now, b.Cuts)
	}
	c.show(s, p, now)
	if !p.Known || len(p.draftRecordingChange(s, now)) > 0 {
		c.WakeBackground()
	}
	return lease
}

func (p *Point) same(d entry.PointBody) bool {
	return p.Name == d.Name && p.Version == d.Version && slices.Equal(p.Features, d.Features) && slices.Equal(p.Models, d.Models) && p.Setup.Equal(d.Setup) &&
		p.Abilities.Same(d.Abilities) && p.RecordStore == d.RecordStore
}

// ack applies what a gateway reports about a revision.
func (c *Service) ack(a order.Ack) {
	c.Update(func(s *state.State) { c.recordAck(s, a) })
}

// recordAck does the work of ack. Call it inside Update.
func (c *Service) recordAck(s *state.State, a order.Ack) {
	p := c.Points[a.Gateway]
	if p == nil || p.boot != a.Boot || a.Revision > s.Revision {
		return // its heartbeat comes first and has more details
	}
	now := c.Cfg.Now()
	switch a.Phase {
	case order.PhaseAccepted:
		c.accepted(p, a.Revision, now)
	case order.PhaseEnforcing, order.PhaseLimited:
		if a.Phase == order.PhaseLimited && !order.Limited(p.Endpoints) {
			return // It has just lost capabilities, and the heartbeat that says which is on its way.
		}
		p.Revision = max(p.Revision, a.Revision)
		if p.Revision >= p.Refused && !p.Diverged {
			p.Refused, p.Err = 0, ""
		}
		c.enforced(s, p, a.Revision, now, map[uint64]int{a.Revision: a.Cut})
	case order.PhaseRefused:
		if c.cannotRead(s, p) {
			c.Log.Info("an older gateway cannot read a policy update, so it gets a full policy with substitute corrections that it supports", "gateway", a.Gateway, "revision", s.Revision)
			return
		}
		p.Refused, p.Err = max(p.Refused, a.Revision), a.Error
		c.Log.Error("a gateway rejected a policy update", "gateway", a.Gateway, "revision", a.Revision, "error", a.Error)
	default:
		return
	}
	c.Hub.Send(core.Message{Name: "ack", Data: AckEvent{now.UTC().Round(0), "ack", a}})
	c.show(s, p, now)
}

type AckEvent struct {
	At   time.Time `json:"at"`
	Type string    `json:"type"`
	order.Ack
}

// show notifies watchers if a gateway has changed.
func (c *Service) show(s *state.State, p *Point, now time.Time) {
	st := p.State(now, s.Revision)
	if st == p.shown && p.Revision == p.shownAt {
		return
	}
	p.shown, p.shownAt = st, p.Revision
	c.Hub.Send(core.Message{Name: "point", Data: pointEvent{now.UTC().Round(0), "point", c.pointView(s, p, now)}})
}

type pointEvent struct {
	At   time.Time `json:"at"`
	Type string    `json:"type"`
	api.Point
}

func (c *Service) pointView(s *state.State, p *Point, now time.Time) api.Point {
	v := api.Point{
		Name: p.Gateway, State: p.State(now, s.Revision), Revision: p.Revision, Lease: core.UTC(p.Lease), Live: p.Live, Stale: p.selfStale,
		Version: p.Version, Features: p.Features, Models: p.Models, Boot: p.boot, LastSeen: core.UTC(p.Seen), Foreign: p.foreign, Error: p.Trouble(now),
		Duplicate: p.isDuplicate(now), Transcripts: p.RecordsTranscripts(s),
	}
	if trouble := c.newerKey(s, p); trouble != "" {
		v.Error, v.RefusesKey = trouble, true
	}
	v.Credential, v.CredentialExpires = c.CredentialOf(s, p.Gateway)
	if p.Seen.IsZero() {
		v.Credential = c.RecallCredential(s, p.Gateway)
	}
	if p.Unrecorded && p.Seen.IsZero() && s.Join.Credentials[p.Gateway] == nil {
		v.Credential = "unknown"
	}
	if v.Vouched, v.SplitView = c.audit.WitnessOf(p.Gateway); v.Error == "" {
		v.Error = v.SplitView // must be visible in every list of gateways
	}
	v.UpstreamsDown = v.Error == "" && p.upstreamsDown
	v.Overload = p.overload
	v.Error = cmp.Or(v.Error, p.notice, c.keyNotice(p), stageNotice(s, p))
	c.describeAbilities(s, p, &v)
	if now.Sub(p.Seen) < time.Hour { // The report covers an hour.
		v.UncheckedCalls = p.unchecked
		v.SpreadSessions = c.countSpread(p, now)
	}
	v.StandIns = standIns(s, p)
	v.Emergencies = slicesx.Filter(p.emergencies, func(id string) bool { return !s.Adopted[id] })
	return v
}

// newerKey returns the trouble of a gateway that trusts only keys which a restored ledger has never
// had, so that no succession leads it to the current one; else "". The caller holds mu.
func (c *Service) newerKey(s *state.State, p *Point) string {
	if s.Restored.Reserved.IsZero() || len(p.Trusts) == 0 || slices.Contains(p.Trusts, c.OrderKey().ID()) ||
		slices.ContainsFunc(s.Signing.Links, func(l signing.Link) bool { return slices.Contains(p.Trusts, l.From.ID()) }) {
		return ""
	}
	return "the gateway rejects this control plane's signing key, so it gets no policy updates or stops. " +
		"It trusts key " + api.Short(p.Trusts[0]) + ", which is not in the restored backup. " +
		"If that key is lost, see docs/operations/backups.md. " +
		"If the key was rotated after the backup, copy keys/NAME from the old data folder into this one, and repeat the rotation: andon gateways signing-keys rotate --to file:NAME"
}
