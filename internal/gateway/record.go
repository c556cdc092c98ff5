package gateway

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/record"
	"andon/internal/wire"
	"andon/order"
)

// startRecord sets up the pseudonyms and the recording of calls.
func (g *Gateway) startRecord() {
	g.pseudo = g.newPseudonyms()
	if g.cfg.Record.Requests > 0 {
		g.recorder = record.New(record.Config{Requests: g.cfg.Record.Requests, Keep: g.cfg.Record.Keep, Disk: int64(g.cfg.Record.Disk),
			Dir: filepath.Join(g.cfg.Data, "record"), Log: g.log, Boot: g.boot, Tariff: g.findTariff}, g.pseudo)
		g.traits = g.newTraits()
	}
}

// newPseudonyms returns the installation's pseudonyms, or the gateway's own if it has no shared
// secret.
func (g *Gateway) newPseudonyms() *record.Pseudonyms {
	if g.cfg.Pseudonyms != nil {
		return g.cfg.Pseudonyms
	}
	secret := []byte(cmp.Or(g.cfg.PseudonymKey, g.cfg.SharedSecret))
	if len(secret) == 0 {
		var err error
		if secret, err = record.LoadSecret(filepath.Join(g.cfg.Data, "pseudonym.key")); err != nil {
			g.log.Error("cannot use the stored pseudonym key, so users are recorded under different pseudonyms until the gateway restarts", "error", err)
		}
	}
	return Pseudonyms(secret, g.cfg.Trust)
}

// Pseudonyms returns the pseudonyms of a gateway that has this secret and trusts these keys.
func Pseudonyms(secret []byte, trust order.Trust) *record.Pseudonyms {
	var keys []string
	for _, k := range trust.Control {
		keys = append(keys, k.String())
	}
	slices.Sort(keys)
	return record.NewPseudonyms(secret, []byte(strings.Join(keys, "\n")))
}

// userOf returns the pseudonym of a call's first user without its "~", the same for all
// spellings of the name; "" if it has no user.
func (g *Gateway) userOf(c *call) string {
	return g.pseudo.User(correction.FoldUser(first(c.req.Users)))
}

// merged returns the ids in a, then those that only b has.
func merged(a, b []string) []string {
	for _, id := range b {
		if !slices.Contains(a, id) {
			a = append(slices.Clip(a), id)
		}
	}
	return a
}

// noteProviderID looks for the provider's ID in a response, or in a part of one.
func (x *exchange) noteProviderID(data []byte) {
	if len(x.providerID) == 0 && x.g.recorder != nil && x.generates() {
		x.providerID = wire.AppendResponseID(x.providerID, x.rt, data)
	}
}

// noteProviderID looks for the provider's ID in the first events of a stream.
func (r *relay) noteProviderID(event []byte) {
	const firstEvents = 32 // Pings may come before the ID.
	if x := r.x; len(x.providerID) == 0 && x.g.recorder != nil && x.tally.events < firstEvents {
		if data, ok := r.framer.Data(event, x.scratch[:0]); ok {
			x.noteProviderID(data)
		}
	}
}

// reportRequest records a request that has ended, if it was decided or is part of the report, and passes it to telemetry in any case.
func (x *exchange) reportRequest(c *call) {
	x.reportAssumedRates(c.model)
	recorded, exported := (c.asked != nil || x.unknown != nil) && x.g.recorder != nil, x.g.cfg.Telemetry.On()
	if !recorded && !exported {
		return
	}
	r := x.summarize(c)
	if recorded {
		x.g.recorder.Add(&r)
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
	if len(r.Corrections) == 0 || x.outcome.code == shuttingDown.code || x.outcome.isProviderFailure() {
		r.Code = x.cause()
	}
	if x.timing.Sent > 0 {
		r.Added = x.timing.Sent - x.received
	}
	if u := x.unknown; u != nil {
		r.Code, r.Name = u.code, u.name
	}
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
