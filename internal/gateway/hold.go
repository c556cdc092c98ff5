package gateway

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/gateway/hold"
	"andon/internal/lib/bus"
	"andon/order"
)

const (
	holdFor   = 2 * time.Minute // how long a call waits for a decision; then it is refused
	holdAgain = 2 * time.Second // how often a waiting call is announced
)

// verdictOnHold is how a call's wait for a person ends.
type verdictOnHold int

const (
	holdRefused  verdictOnHold = iota // by a person, or because time ran out; or the call was ended
	holdReleased                      // by a person
	holdLapsed                        // the correction that held the call was lifted, has expired, or no longer reaches it: the call is decided again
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
// applies. The call is refused if there is no decision within holdFor, or no way to ask for
// one.
func (x *exchange) awaitOperator(c *call, rule *correction.Rule, direction string, shown hold.Shown) verdictOnHold {
	g := x.g
	if g.cfg.Bus == nil {
		return holdRefused
	}
	w := g.holds.Enter(x.id)
	if w == nil {
		return holdRefused
	}
	defer g.holds.Leave(w)
	now := time.Now()
	held := order.Hold{ID: w.ID, Gateway: g.cfg.Name, RequestID: x.id, Correction: rule.Correction.ID, Direction: direction,
		Since: now, Until: now.Add(holdFor), Model: c.req.Model, Org: c.req.Org, Key: c.req.Key, User: g.userOf(c)}
	held.Excerpt, held.MatchFrom, held.MatchTo = shown.Excerpt()
	data, err := encode(held)
	if err != nil {
		return holdRefused
	}
	decided := false
	defer func() {
		if decided {
			return // the control plane knows already
		}
		held.Until, held.Excerpt, held.MatchFrom, held.MatchTo = held.Since, "", 0, 0
		if data, err := encode(held); err == nil {
			g.cfg.Bus.Publish(order.SubjectHold, data)
		}
	}()
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	end := time.NewTimer(holdFor)
	defer end.Stop()
	again := time.NewTicker(holdAgain)
	defer again.Stop()
	g.cfg.Bus.Publish(order.SubjectHold, data)
	// If it is not reached, the filter applies to another model that the request names. The active
	// policy may be newer than the one that the call was decided under.
	reached := x.filterApplies(g.current.Load(), c, rule.Correction.ID) || x.under != nil && x.filterApplies(x.under, c, rule.Correction.ID)
	for {
		if c.state.Load() == running && (!g.holding(rule.Correction) || reached && !x.filterApplies(g.current.Load(), c, rule.Correction.ID)) {
			return holdLapsed
		}
		select {
		case let := <-w.Decided:
			if decided = true; let && c.state.Load() == running {
				return holdReleased
			}
			return holdRefused
		case <-w.Changed:
		case <-again.C:
			g.cfg.Bus.Publish(order.SubjectHold, data)
		case <-end.C:
			return holdRefused
		case <-ctx.Done():
			if x.r.Context().Err() != nil {
				c.depart()
			}
			return holdRefused
		}
	}
}
