package registry

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// These limits bound what gateways can make the control plane store.
const (
	maxPointLists = 4096
	maxNotice     = 400 // bytes
)

// ReadHeartbeat returns the heartbeat in a message, if it is valid and its sender may speak for the gateway.
func (c *Service) ReadHeartbeat(m bus.Msg) (b order.Beat, ok bool) {
	if err := json.Unmarshal(m.Data, &b); err != nil { // unknown fields of a newer gateway are ignored
		c.Log.Warn("ignored a gateway heartbeat that cannot be parsed", "error", err)
		return b, false
	}
	b.Reveal()
	if api.CheckLine("gateway", b.Gateway, core.MaxPointName) != nil || b.Gateway == "" || len(b.Models)+len(b.Emergencies)+len(b.Lists)+len(b.Detectors)+len(b.Versions)+len(b.Trusts) > maxPointLists || !areValidEndpoints(b.Endpoints) || !areValidIssuers(b.Issuers) {
		c.Log.Warn("ignored a gateway heartbeat that exceeds the size limits", "name_bytes", len(b.Gateway))
		return b, false
	}
	if !c.Speaks(m, order.SubjectBeat, b.Gateway) {
		c.listRefusedSender(m, b.Gateway)
		return b, false
	}
	if n := countNames(b.Names); n > order.MaxModelNames+maxPointLists {
		if c.Complaints.First("names of models at " + b.Gateway) {
			c.Log.Warn("a gateway has too many model aliases to store, so corrections must use the primary model names", "gateway", b.Gateway, "names", n)
		}
		b.Names = nil
	}
	return b, true
}

// areValidIssuers reports whether the issuers of a heartbeat are small enough for the ledger.
func areValidIssuers(issuers []order.Issuer) bool {
	isBadName := func(name string) bool { return api.CheckLine("name", name, correction.MaxValueBytes) != nil }
	isBad := func(i order.Issuer) bool {
		return len(i.Orgs) > order.MaxIssuerOrgs || len(i.Attributes) > order.MaxIssuerAttributes ||
			isBadName(i.Name) || slices.ContainsFunc(i.Orgs, isBadName) || slices.ContainsFunc(i.Attributes, isBadName)
	}
	return len(issuers) <= order.MaxIssuers && !slices.ContainsFunc(issuers, isBad)
}

// listRefusedSender lists a forgotten gateway whose heartbeat has come over an external bus. The embedded bus reports
// such a gateway when it connects, but external servers do not check its credential.
func (c *Service) listRefusedSender(m bus.Msg, name string) {
	j := c.Cfg.Joining
	if j != nil && j.HasExternalBus && order.Speaker(m.Subject, order.SubjectBeat) == name {
		c.ListReturned(name)
	}
}

// RecordHeartbeat stores what a gateway has reported, and counts it as having a new lease. It returns nil if the gateway
// is new and no more can be listed. The caller holds mu for writing.
func (c *Service) RecordHeartbeat(s *state.State, b *order.Beat, now time.Time) *Point {
	p := c.Points[b.Gateway]
	if p == nil {
		if len(c.Points) >= core.MaxPoints {
			c.Log.Error("cannot track another gateway, because the limit on gateways is reached", "gateway", b.Gateway)
			return nil
		}
		p = &Point{Gateway: b.Gateway}
		c.Add(p)
	}
	hasNewProcess := p.boot != b.Boot
	if hasNewProcess {
		c.noteNewProcess(p, b.Boot, now)
	}
	c.noteDescription(p, b, now)
	if !p.Known || hasNewProcess {
		p.Group = p.nameGroup(s)
	}
	// The gateway counts its lease from earlier, so it is stale once this time has passed.
	// Every lease counts, even one that the gateway will not accept.
	p.Lease = now.Add(c.Cfg.Lease + LeaseSlack)
	p.Seen = now
	c.NoteGatewayClock(b.Clock)
	p.noteReports(b)
	c.noteKey(p.PseudonymKey())
	c.notePolicy(s, p, b)
	if !p.Known || len(p.draftRecordingChange(s, now)) > 0 {
		c.WakeBackground()
	}
	return p
}

// noteNewProcess notes that another process reports under a gateway's name.
func (c *Service) noteNewProcess(p *Point, boot string, now time.Time) {
	if p.boot != "" {
		if boot == p.formerBoot { // Two processes alternate, so this is no restart.
			p.Twins = now
			c.Sound("two processes use the same gateway name, so the control plane can track only one of them", "gateway", p.Gateway)
		} else {
			c.Log.Info("a gateway has restarted", "gateway", p.Gateway)
		}
		p.formerBoot = p.boot
		p.Revision = 0
	}
	p.boot = boot
	p.bootSeen = now
}

// noteDescription stores a gateway's release, settings and models.
func (c *Service) noteDescription(p *Point, b *order.Beat, now time.Time) {
	described := entry.PointBody{Name: b.Gateway, Version: b.Version, Protocol: b.Protocol, Models: b.Models, Setup: change.ReadSetup(b), Abilities: readAbilities(b)}
	described.Issuers = b.Issuers
	described.RecordStore = p.readRecordStore(b, now)
	if !p.same(described) {
		p.PointBody = described
		p.Known = false
		c.names.Store(nil)
	}
	if !sameNames(p.names, b.Names) || !maps.EqualFunc(p.Versions, b.Versions, slices.Equal) {
		p.names = b.Names
		p.Versions = b.Versions
		c.names.Store(nil)
	}
}

// noteReports stores the parts of a heartbeat that only replace the last ones, within their limits.
func (p *Point) noteReports(b *order.Beat) {
	p.started = b.Started
	p.crashes = b.Crashes
	p.Live = b.Live
	p.LacksLease = b.Stale
	p.Overload = b.Overload
	p.Notice = strings.ToValidUTF8(b.Notice[:min(len(b.Notice), maxNotice)], "")
	p.UpstreamsDown = b.UpstreamsDown
	p.HasBadKeyFile = b.HasBadKeyFile
	p.HasFailingTask = b.HasFailingTask
	p.ClockAhead = time.Duration(b.ClockAheadSeconds) * time.Second
	p.DeletesHeld = b.DeletesHeld
	p.LacksIssuerKeys = b.LacksIssuerKeys
	p.Emergencies = b.Emergencies
	p.Forgotten = b.Forgotten
	p.Escaped = keepFirst(b.Escaped, maxPointLists)
	p.Trusts = b.Trusts
	p.Lists = b.Lists
	p.Detectors = b.Detectors
	p.Reviewers = keepFirst(b.Reviewers, len(b.Detectors))
	p.Monitors = keepFirst(b.Monitors, maxMonitors)
	p.Knows = b.Knows
	p.Unpriced = b.Unpriced
	p.SpreadSessions = b.SpreadSessions
	p.Hits = b.Hits
	p.PinMismatches = keepFirst(b.PinMismatches, order.MaxPinMismatches)
	p.Served = keepFirst(b.Served, order.MaxServedVersions)
	p.PromptChanges = slicesx.Map(keepFirst(b.PromptChanges, order.MaxPromptChanges), change.DescribePrompt)
	p.Probing = b.Probing
	p.UncheckedCalls = b.UncheckedCalls
	if len(p.UncheckedCalls.Request) > maxNotice {
		p.UncheckedCalls.Request = ""
	}
	p.Output = b.Output
	if p.Output != nil && len(p.Output.Models) > order.MaxModelOutputs {
		p.Output = nil
	}
	p.noteStages(b)
	p.noteModeChanges(b)
	p.noteWaiting(b)
	p.noteFailovers(b)
}

// keepFirst returns at most limit items.
func keepFirst[T any](items []T, limit int) []T { return items[:min(len(items), limit)] }

// notePolicy compares the policy that a gateway enforces with the ledger.
func (c *Service) notePolicy(s *state.State, p *Point, b *order.Beat) {
	p.Revision = max(p.Revision, b.Revision) // An acknowledgement may have arrived first.
	if b.Error != "" || p.Refused <= p.Revision {
		p.Err = b.Error
	}
	isAhead := b.Revision > s.Revision || b.Revision == s.Revision && b.Head != s.Head
	if isAhead && !p.Diverged {
		// It keeps its orders, which may be stricter. An operator has to look at it.
		c.Sound("a gateway has a newer policy than the control plane, so either the audit log was rolled back or the gateway follows another control plane",
			"gateway", b.Gateway, "its_revision", b.Revision, "revision", s.Revision)
	}
	if isAhead {
		p.Err = fmt.Sprintf("the gateway's policy (revision %d) is ahead of the control plane's (revision %d), or comes from a different audit log", b.Revision, s.Revision)
	}
	p.Diverged = isAhead
	p.Foreign = !s.Restored.Has(order.Position{Revision: b.Revision, Head: b.Head})
	p.Heard = p.Heard || !isAhead && len(b.Forgotten) == 0 && !p.Foreign
}

// noteWaiting stores the valid waiting requests of a heartbeat.
func (p *Point) noteWaiting(b *order.Beat) {
	p.Waiting = slicesx.Filter(b.Waiting[:min(len(b.Waiting), order.MaxWaiting)], func(w order.Waiting) bool {
		return w.Count > 0 && slices.Contains(b.Models, w.Model)
	})
}

// noteFailovers stores the valid failovers of a heartbeat.
func (p *Point) noteFailovers(b *order.Beat) {
	p.Failovers = slicesx.Filter(b.Failovers[:min(len(b.Failovers), order.MaxFailovers)], func(f order.Failover) bool {
		return slices.Contains(b.Models, f.Model) && slices.Contains(b.Models, f.Fallback) &&
			(f.Cause == order.CauseWithdrawn || f.Cause == order.CauseFailing)
	})
}

// nameGroup returns a name that ephemeral gateways share if they have the same models, upstreams and endpoints, as the
// pods of one deployment do. Other gateways belong to no group.
func (p *Point) nameGroup(s *state.State) string {
	if !s.Join.Credentials[p.Gateway].Ephemeral() {
		return ""
	}
	settings, err := json.Marshal([]any{p.Models, p.Setup, p.Observes, p.Endpoints}, json.Deterministic(true))
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(settings)
	return hex.EncodeToString(sum[:8])
}
