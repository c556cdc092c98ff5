package gateway

import (
	"context"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/hold"
	"andon/internal/lib/bus"
	"andon/order"
)

const holdAgain = 2 * time.Second // how often a waiting call is announced

// verdictOnHold is how a call's wait for a person ends.
type verdictOnHold int

const (
	holdRefused   verdictOnHold = iota // by a person, or because time ran out; or the call was ended
	holdReleased                       // by a person
	holdLapsed                         // the correction that held the call was lifted, has expired, or no longer reaches it: the call is decided again
	holdAbandoned                      // the request has ended or cannot wait longer; only await and awaitHold return this
)

// listenHolds receives people's decisions on waiting calls. A decision may let a call pass: so
// it must be signed, and counts once, for a call that waits here.
func (g *Gateway) listenHolds(b Bus) error {
	_, err := b.Subscribe(order.SubjectRelease, func(m bus.Msg) {
		r, err := order.OpenRelease(m.Data, g.agent.Trust())
		if err != nil {
			g.log.Warn("ignored an invalid message to allow or reject a held request", "error", err)
			return
		}
		if r.Gateway == g.cfg.Name {
			g.holds.Settle(r.Hold, r.Let)
		}
	})
	return err
}

// holding reports whether a filter is still in force: not lifted and not expired.
func (g *Gateway) holding(c *correction.Correction) bool {
	rules := g.current.Load().screens.rules
	if rules[c] == nil { // after a full state or an extension, the same correction has another pointer
		id := c.ID
		c = nil
		for other := range rules {
			if other.ID == id {
				c = other
				break
			}
		}
	}
	now, _ := g.clock.Span()
	return c != nil && (c.ExpiresAt.IsZero() || now.Early < c.ExpiresAt.UnixNano())
}

// filterApplies reports whether a filter applies to the call under a policy: its percentage or its
// lists may have changed.
func (x *exchange) filterApplies(rl *ruleset, c *call, id string) bool {
	q := c.req
	now, _ := x.g.clock.Span()
	var v correction.Verdict
	rl.policy.Decide(&q, now, &v)
	x.place.filters(rl, now, &q, &v)
	return !v.Allowed() || slices.ContainsFunc(v.Filters, func(r *correction.Rule) bool { return r.Correction.ID == id })
}

// awaitOperator blocks until a person has decided on the call, or the filter that holds it no longer
// applies. The call is refused if there is no decision in time, or no way to ask for one.
func (x *exchange) awaitOperator(c *call, rule *correction.Rule, direction string, shown hold.Shown) verdictOnHold {
	h := x.openHold(c, rule, direction, shown)
	if h == nil {
		return holdRefused
	}
	defer h.close()
	if end := x.awaitHold(x.r.Context(), c, h); end != holdAbandoned {
		return end
	}
	return holdRefused
}

// openHold is a hold that operators can decide. It can outlive its request.
type openHold struct {
	*hold.Call
	g       *Gateway
	by      *correction.Correction
	report  order.Hold
	caller  hold.Caller // of a tool call
	decided bool

	superseded func() bool // reports that another correction has made the decision pointless; may be nil
}

// openHold returns nil if no operator can be asked.
func (x *exchange) openHold(c *call, rule *correction.Rule, direction string, shown hold.Shown) *openHold {
	g := x.g
	if g.cfg.Bus == nil {
		return nil
	}
	w := g.holds.Enter(x.id, len(shown.Arguments))
	if w == nil {
		return nil
	}
	now := time.Now()
	held := order.Hold{ID: w.ID, Gateway: g.cfg.Name, RequestID: strings.Clone(x.id), Correction: rule.Correction.ID, Direction: direction,
		Since: now, Until: now.Add(rule.Filter().HoldTime()), Tool: shown.Tool, Arguments: shown.Arguments,
		Model: strings.Clone(c.req.Model), Org: strings.Clone(c.req.Org), Key: strings.Clone(c.req.Key), User: g.userOf(c)}
	held.Excerpt, held.MatchFrom, held.MatchTo = shown.Excerpt()
	return &openHold{Call: w, g: g, by: rule.Correction, report: held}
}

func (h *openHold) announce() {
	if data, err := encode(h.report); err == nil {
		h.g.cfg.Bus.Publish(order.SubjectHold, data)
	}
}

func (h *openHold) close() {
	if r := &h.report; !h.decided { // Otherwise the control plane knows already.
		r.Until, r.Excerpt, r.Arguments, r.MatchFrom, r.MatchTo = r.Since, "", "", 0, 0
		h.announce()
	}
	h.g.holds.Leave(h.Call)
}

// awaitHold waits for as long as ctx and the request last.
func (x *exchange) awaitHold(ctx context.Context, c *call, h *openHold) verdictOnHold {
	g, id := x.g, h.by.ID
	ctx, stop := c.wait(ctx)
	defer stop()
	// If it is not reached, the filter applies to another model that the request names. The active
	// policy may be newer than the one that the call was decided under.
	reached := x.filterApplies(g.current.Load(), c, id) || x.under != nil && x.filterApplies(x.under, c, id)
	end := h.await(ctx.Done(), func() bool {
		return c.state.Load() == running && (!g.holding(h.by) || reached && !x.filterApplies(g.current.Load(), c, id) || h.superseded != nil && h.superseded())
	})
	if x.noteDisconnect(c); end == holdReleased && c.state.Load() != running {
		return holdAbandoned
	}
	return end
}

func (h *openHold) await(abandoned <-chan struct{}, hasLapsed func() bool) verdictOnHold {
	end := time.NewTimer(time.Until(h.report.Until))
	defer end.Stop()
	again := time.NewTicker(holdAgain)
	defer again.Stop()
	for h.announce(); !hasLapsed(); {
		select {
		case let := <-h.Decided:
			h.g.heldCallers.Record(h.caller, let, time.Now())
			if h.decided = true; let {
				return holdReleased
			}
			return holdRefused
		case <-h.Changed:
		case <-again.C:
			h.announce()
		case <-end.C:
			h.g.heldCallers.Record(h.caller, false, time.Now())
			return holdRefused
		case <-abandoned:
			return holdAbandoned
		}
	}
	return holdLapsed
}
