package gateway

import (
	"cmp"
	"time"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/wire"
)

// userOf returns the pseudonym of a call's first user without its "~", the same for all
// spellings of the name; "" if it has no user.
func (g *Gateway) userOf(c *call) string {
	return g.pseudo.User(correction.FoldUser(first(c.req.Users)))
}

// reportRequest records a request that has ended, if it was decided or is part of the report, and passes it to telemetry in any case.
func (x *exchange) reportRequest(c *call) {
	x.reportAssumedRates(c.model)
	recorded, exported := (c.asked != nil || x.unknown != nil || x.isRefusedUnread(c) || x.hasFormerKey) && x.g.recorder != nil, x.g.cfg.Telemetry.On()
	if !recorded && !exported {
		return
	}
	r := x.summarize(c)
	if recorded {
		x.addToRecord(&r)
	}
	if recorded && !r.IsOnlyCounted {
		x.signals.noteTraits(c, &r)
	}
	if exported {
		x.exportRequest(c, &r)
	}
}

// summarize returns the facts of a request that has ended, for the record, its span and the access log.
func (x *exchange) summarize(c *call) record.Call {
	now := time.Now()
	used := x.completeUsage()
	r := record.Call{Request: c.req, At: c.began, Took: now.Sub(c.began), Outcome: x.outcome.class,
		ID: x.id, TraceID: x.trace.id, Status: x.outcome.status, Corrections: x.outcome.corrections, Shadows: x.outcome.shadows,
		Input: x.tally.usage.Input, Output: x.tally.outputTokens(), Cached: x.tally.usage.Cached, CacheWrite: x.tally.usage.CacheWrite,
		Basis: x.tariff(nil).Basis, Billing: record.NewBilling(&used, x.tariff(c.model).Asked), ProviderID: record.NewProviderID(x.providerID),
		ToolCalls: x.tally.toolCalls(), Unused: x.tally.unused, Counts: x.rt.Op == wire.OpCountTokens, Channel: record.PackChannel(c.channel())}
	r.Form = record.FindForm(&x.rt, c.req.Features, x.env.StrictTools)
	r.SystemPrompt = x.systemPrompt
	r.Marks = x.marks
	r.Trouble = string(x.outcome.trouble)
	r.Session = cmp.Or(x.sessions.recorded, x.sessions.own)
	if len(r.Corrections) == 0 || x.outcome.code == shuttingDown.code || x.outcome.code == noRoom.code || x.outcome.isProviderFailure() {
		r.Code = x.cause()
	}
	if x.timing.Sent > 0 {
		r.Added = x.timing.Sent - x.received
	}
	if u := x.unknown; u != nil {
		r.Code, r.Name = u.code, u.name
	}
	if x.isRefusedUnread(c) || x.hasFormerKey && r.Name == "" {
		r.Name = unknownModelName
	}
	r.IsOnlyCounted = x.hasFormerKey && !x.recordsFormerKey
	if c.asked == nil {
		return r
	}
	r.Name = cmp.Or(r.Name, c.asked.Name)
	c.asked.Describe(&r.Request)
	if m := c.model; m != nil && (!m.IsSame(c.asked) || m.Version != c.asked.Version) {
		r.Served, r.ServedVersion, r.ServedDerivative = m.CountsAs, m.Version, m.Derivative
	}
	for _, o := range c.others {
		r.Others = append(r.Others, o.CountsAs, o.Version)
		if o.Derivative != "" && r.OtherDerivatives == nil {
			r.OtherDerivatives = make([]string, len(c.others))
		}
	}
	for i := range r.OtherDerivatives {
		r.OtherDerivatives[i] = c.others[i].Derivative
	}
	return r
}
