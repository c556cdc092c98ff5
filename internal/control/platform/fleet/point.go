package fleet

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/control/state/signing"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// Heartbeat applies a heartbeat and returns a new lease for the current revision. The gateway
// checks whether it has that revision.
func (c *Service) Heartbeat(b order.Beat) order.Lease {
	return core.UpdateValue(c.Core, func(s *state.State) order.Lease { return c.renewLease(s, b) })
}

// renewLease does the work of Heartbeat. Call it inside Update.
func (c *Service) renewLease(s *state.State, b order.Beat) order.Lease {
	now := c.Cfg.Now()
	lease := order.Lease{
		Gateway: b.Gateway, Nonce: b.Nonce, Revision: s.Revision, Head: s.Head,
		At: now.UTC().Round(0), TTL: correction.Duration(c.Cfg.Lease), Protocol: stateProtocol(b.Protocol),
	}
	if b.Mode == order.ModeObserve {
		lease.Mode = b.Mode
	}
	if b.IsNew {
		lease.Withheld = c.ExplainWithheld()
	}
	p := c.registry.RecordHeartbeat(s, &b, now)
	if p == nil {
		return lease
	}
	lease.ModeRecorded = p.FindRecordedMode(s)
	lease.SharesJobs = true
	lease.KeepsRawIDs = lease.Protocol != 0 && !s.Fleet.SealsIDs && len(c.registry.ListOlder(order.SealedIDsProtocol)) > 0
	lease.StoresRequests = c.registry.StoresRequests() && p.RecordsRequests()
	lease.Unwatched = selectReportedStages(p, c.above.ListUnwatchedStages())
	if b.Knows != nil && b.Knows.Failover {
		lease.Retries = s.Failovers.Retries
	}
	lease.Outages = listOutagesFor(s, &b)
	c.noteHits(s, p, &b, now)
	c.noteLapses(s, &b, now)
	c.takeServed(p, now)
	if !p.Diverged {
		c.enforced(s, p, b.Revision, now, b.Cuts)
	}
	c.show(s, p, now)
	return lease
}

// ack applies what a gateway reports about a revision.
func (c *Service) ack(a order.Ack) {
	c.Update(func(s *state.State) { c.recordAck(s, a) })
}

// recordAck does the work of ack. Call it inside Update.
func (c *Service) recordAck(s *state.State, a order.Ack) {
	p := c.registry.Points[a.Gateway]
	if p == nil || p.Boot() != a.Boot || a.Revision > s.Revision {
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

// shownState is what watchers last heard about a gateway.
type shownState struct {
	state    string
	revision uint64
}

// show notifies watchers if a gateway has changed.
func (c *Service) show(s *state.State, p *registry.Point, now time.Time) {
	current := shownState{state: p.State(now, s.Revision), revision: p.Revision}
	if c.shown[p.Gateway] == current {
		return
	}
	c.shown[p.Gateway] = current
	c.Hub.Send(core.Message{Name: "point", Data: pointEvent{now.UTC().Round(0), "point", c.pointView(s, p, now)}})
}

type pointEvent struct {
	At   time.Time `json:"at"`
	Type string    `json:"type"`
	api.Point
}

func (c *Service) pointView(s *state.State, p *registry.Point, now time.Time) api.Point {
	v := api.Point{
		Name: p.Gateway, State: p.State(now, s.Revision), Revision: p.Revision, Lease: core.UTC(p.Lease), Live: p.Live, Stale: p.LacksLease,
		Version: p.Version, Protocol: p.Protocol, IsOlder: p.IsOlder(), Models: p.Models, Boot: p.Boot(), LastSeen: core.UTC(p.Seen), Foreign: p.Foreign, Error: p.Trouble(now),
		Duplicate: p.IsDuplicate(now), Transcripts: p.RecordsTranscripts(s),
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
	v.Vouched, v.SplitView = c.audit.WitnessOf(p.Gateway)
	v.UpstreamsDown = v.Error == "" && v.SplitView == "" && p.UpstreamsDown
	v.Overload = p.Overload
	if v.Error == "" { // A split view must be visible in every list of gateways, and can last long, so it hides no notice.
		v.Error = words.Join("; ", cmp.Or(p.Notice, c.keyNotice(p), stageNotice(s, p)), v.SplitView)
	}
	c.describeAbilities(s, p, &v)
	if now.Sub(p.Seen) < time.Hour { // The report covers an hour.
		v.UncheckedCalls = p.UncheckedCalls
		v.SpreadSessions = c.countSpread(p, now)
	}
	v.Emergencies = slicesx.Filter(p.Emergencies, func(id string) bool { return !s.Adopted[id] })
	return v
}

// newerKey returns the trouble of a gateway that trusts only keys which a restored ledger has never
// had, so that no succession leads it to the current one; else "". The caller holds mu.
func (c *Service) newerKey(s *state.State, p *registry.Point) string {
	if s.Restored.Reserved.IsZero() || len(p.Trusts) == 0 || slices.Contains(p.Trusts, c.above.OrderKey().ID()) ||
		slices.ContainsFunc(s.Signing.Links, func(l signing.Link) bool { return slices.Contains(p.Trusts, l.From.ID()) }) {
		return ""
	}
	return "the gateway rejects this control plane's signing key, so it gets no policy updates or stops. " +
		"It trusts key " + api.Short(p.Trusts[0]) + ", which is not in the restored backup. " +
		"If that key is lost, see docs/operations/backups.md. " +
		"If the key was rotated after the backup, copy keys/NAME from the old data folder into this one, and repeat the rotation: andon gateways signing-keys rotate --to file:NAME"
}
