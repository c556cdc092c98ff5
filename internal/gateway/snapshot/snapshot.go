// Package snapshot collects a gateway's part of the evidence about a correction: its state and its activity when the
// correction became active.
//
// Guarantees:
//   - No request and no order waits for a snapshot. It is collected on demand, from what each sweep has left in a History.
//   - A snapshot can contain system prompts, so only a fresh request that the control plane has signed for this gateway
//     gets one.
//   - It has no credentials, and only pseudonyms of end users and addresses.
//   - It fits into the size that was asked for, and lists everything that it lacks, with the reason.
package snapshot

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"andon/internal/domain/explain"
	"andon/internal/domain/limit"
	"andon/internal/domain/record"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/bus"
	"andon/order"
)

// Gateway is the gateway of which snapshots are taken.
type Gateway interface {
	Catalog() *catalog.Catalog
	Ruleset() *ruleset.Ruleset // nil: it has no policy yet
	CountRunning() Flight
}

// Collector takes the snapshots of one gateway. All its fields are required, except Recorder.
type Collector struct {
	Name          string // of the gateway
	Boot          string // identifies this process of the gateway
	Version       string // of the program
	StoresPrompts bool
	IsRecording   bool // the gateway records transcripts

	Gateway    Gateway
	Agent      *follow.Agent
	History    *History
	Decisions  *explain.Log
	Limits     *limit.Limiter
	Recorder   *record.Recorder
	Pseudonyms *record.Pseudonyms
	Log        *slog.Logger
}

// promptReserve is the part of a snapshot's size, in bytes, that system prompts leave free.
const promptReserve = 64 << 10

// Respond answers a request of the control plane for a snapshot. It does not answer an invalid one.
func (c *Collector) Respond(m bus.Msg) {
	ask, err := order.OpenSnapshotAsk(m.Data, c.Agent.Trust())
	if err != nil || ask.Gateway != c.Name || !c.IsFresh(ask.At) {
		c.Log.Warn("refused an invalid request to collect incident evidence", "error", err, "for", refusal.Printable(ask.Gateway), "asked_at", ask.At)
		return
	}
	data, err := encodeWithin(c.collect(&ask), ask.Bytes)
	if err != nil || len(data) > ask.Bytes {
		c.Log.Error("cannot encode the evidence snapshot within its size limit", "bytes", len(data), "allowed", ask.Bytes, "error", err)
		return
	}
	if err := m.Respond(data); err != nil {
		c.Log.Error("cannot send the evidence snapshot to the control plane", "bytes", len(data), "error", err)
	}
}

// IsFresh reports whether a signed question is recent enough to be answered.
func (c *Collector) IsFresh(asked time.Time) bool {
	now, _ := c.Agent.Clock.Span()
	at := asked.UnixNano()
	return at >= now.Early-int64(order.SnapshotFresh) && at <= now.Late+int64(order.SnapshotFresh)
}

// encodeWithin leaves out the texts of system prompts if they have needed more escaping than estimated.
func encodeWithin(s *order.Snapshot, maxBytes int) ([]byte, error) {
	data, err := follow.Encode(s)
	if err != nil || len(data) <= maxBytes {
		return data, err
	}
	for _, model := range s.Prompts {
		for i := range model.Prompts {
			if prompt := &model.Prompts[i]; prompt.Text != "" {
				prompt.Text = ""
				prompt.Why = "the text did not fit into the gateway's evidence snapshot"
			}
		}
	}
	return follow.Encode(s)
}

// draft is a snapshot that is being collected.
type draft struct {
	*Collector
	ask     *order.SnapshotAsk
	catalog *catalog.Catalog
	out     *order.Snapshot
}

func (c *Collector) collect(ask *order.SnapshotAsk) *order.Snapshot {
	mono := c.Agent.Clock.Mono()
	out := &order.Snapshot{
		Gateway: c.Name,
		Boot:    c.Boot,
		Version: c.Version,
		At:      time.Now().UTC(),
		Stale:   c.Agent.Lease.Over(mono),
		LeaseMS: c.Agent.Lease.Left(mono).Milliseconds(),
		Missing: []order.SnapshotGap{},
	}
	d := &draft{Collector: c, ask: ask, catalog: c.Gateway.Catalog(), out: out}
	policy, until := d.choosePolicy()
	out.Limits = []order.SnapshotLimit{}
	if policy != nil {
		d.addRuling(policy)
		d.addLimits(policy, c.Limits.Now(mono))
	}
	d.addModels()
	d.addDetectors()
	out.InFlight = d.describeFlight(c.Gateway.CountRunning().listRows())
	out.Decisions = c.Decisions.ListUntil(until, min(ask.Refusals, order.MaxSnapshotRefusals), d.isWanted)
	d.addRates(until)
	if ask.Prompts {
		d.addPrompts()
	}
	d.addTrouble()
	return out
}

func (d *draft) noteMissing(what, why string) {
	d.out.Missing = append(d.out.Missing, order.SnapshotGap{What: what, Why: why})
}

// isWanted reports whether the request asks for a model by this name.
func (d *draft) isWanted(name string) bool {
	return len(d.ask.Models) == 0 || slices.Contains(d.ask.Models, name)
}

func (d *draft) wantsModel(m *catalog.Model) bool {
	return d.isWanted(m.CountsAs) || d.isWanted(m.Name)
}

// choosePolicy notes the active revision. It returns the policy to describe, which may be nil, and the time until which
// that was active. If the request names a revision, that is the policy before it.
func (d *draft) choosePolicy() (_ *policyView, until time.Time) {
	active := d.Gateway.Ruleset()
	if active == nil {
		d.noteMissing("ruling", "this gateway has not received a valid policy yet")
	} else {
		d.out.Revision = active.Revision
		d.out.Head = active.Head
		d.out.Lists = d.Agent.ListsHeld(active.Lists)
	}
	if d.ask.Revision == 0 {
		return newPolicyView(active), d.out.At
	}
	if captured, ok := d.History.find(d.ask.Revision); ok {
		d.addCapture(&captured)
		return captured.before, captured.at.Add(-time.Nanosecond) // The sweep itself belongs to the next policy.
	}
	if active != nil && active.Revision < d.ask.Revision {
		d.noteMissing("captured", "the policy update has not reached this gateway yet, so the snapshot shows the current state")
	} else {
		d.noteMissing("captured", "this gateway no longer has its state from before the policy update, or it started after the update")
	}
	return newPolicyView(active), d.out.At
}

func (d *draft) addCapture(c *capture) {
	d.out.Captured = &order.Captured{At: c.at.UTC(), Revision: c.revision, Stale: c.isStale, InFlight: d.describeFlight(c.flight)}
	if c.before == nil {
		d.noteMissing("ruling", "this gateway had no policy before the requested revision")
		return
	}
	d.out.Captured.Before = c.before.revision
	d.out.Captured.Emergency = c.emergencies > c.before.emergencies
}

// addRates adds how the requests of the last hour have ended, by minute.
func (d *draft) addRates(until time.Time) {
	if d.Recorder == nil {
		d.noteMissing("rates", "this gateway does not record requests (gateway.record.requests is 0)")
		return
	}
	for _, rate := range d.Recorder.Rates(until.Add(-time.Hour), d.isWanted) {
		minute := order.SnapshotRate{Minute: rate.Minute, Outcomes: map[string]int64{}}
		for outcome, n := range rate.Outcomes {
			if n > 0 {
				minute.Outcomes[record.OutcomeNames[outcome]] = n
			}
		}
		d.out.Rates = append(d.out.Rates, minute)
	}
}

// addPrompts fills the room that the other parts have left with system prompts.
func (d *draft) addPrompts() {
	if !d.StoresPrompts {
		d.noteMissing("system_prompts", "this gateway does not store system prompts (gateway.system_prompts is off)")
		return
	}
	rest, err := follow.Encode(d.out)
	if err != nil {
		d.noteMissing("system_prompts", "the gateway cannot compute how much space is left for system prompts: "+err.Error())
		return
	}
	room := d.ask.Bytes - len(rest) - promptReserve
	var pseudonymize func([]string) []string
	if d.IsRecording {
		pseudonymize = d.Pseudonyms.OfUsers
	}
	for _, m := range d.catalog.Models {
		if d.wantsModel(m) {
			d.out.Prompts = append(d.out.Prompts, m.Prompts.Report(m.Name, &room, pseudonymize))
		}
	}
}

func (d *draft) addTrouble() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	trouble, err := d.Agent.Trouble(ctx)
	d.out.Trouble = trouble
	if err != nil {
		d.noteMissing("trouble", "the gateway was too busy to report its errors")
	}
}
