package gateway

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/hold"
	"andon/internal/gateway/ruleset"
	"andon/internal/lib/bus"
	"andon/internal/wire"
	"andon/order"
)

const holdAgain = 2 * time.Second // how often a waiting call is announced

// holdGrace is how long a call still waits after its filter has ended. The command that lifted the filter may also
// have allowed the call, and that decision travels separately from the order.
const holdGrace = 2 * time.Second

// listenHolds receives people's decisions on waiting calls. A decision may let a call pass: so
// it must be signed, and counts once, for a call that waits here. The control plane repeats it
// until it has the call's last report.
func (g *Gateway) listenHolds(b Bus) error {
	_, err := b.Subscribe(order.SubjectRelease, func(m bus.Msg) {
		r, err := order.OpenRelease(m.Data, g.agent.Trust())
		if err != nil {
			g.log.Warn("ignored an invalid message to allow or reject a held request", "error", err)
			return
		}
		if !g.pauses.IsEmpty() {
			g.pauses.Wake() // It may be about a paused session.
		}
		if r.Gateway != g.cfg.Name {
			return
		}
		if lastReport := g.holds.Settle(r.Hold, r.Let); lastReport != nil {
			b.Publish(order.SubjectHold, lastReport)
		}
	})
	return err
}

// holding reports whether a filter is still in force: not lifted and not expired.
func (g *Gateway) holding(c *correction.Correction) bool {
	c = g.current.Load().FindFiltering(c)
	return c != nil && !g.hasExpired(c)
}

// hasExpired reports whether a correction has expired, even by the earliest time that it can be now.
func (g *Gateway) hasExpired(c *correction.Correction) bool {
	now, _ := g.clock.Span()
	return !c.ExpiresAt.IsZero() && now.Early >= c.ExpiresAt.UnixNano()
}

// filterApplies reports whether a filter applies to the call under a policy: its percentage or its
// lists may have changed.
func (x *exchange) filterApplies(rl *ruleset.Ruleset, c *call, id string) bool {
	q := c.req
	now, _ := x.g.clock.Span()
	var v correction.Verdict
	rl.Policy.Decide(&q, now, &v)
	x.place.filters(rl, now, &q, &v)
	if c.hook != nil {
		c.hook.narrow(c, rl, now, &v)
	}
	return !v.Allowed() || slices.ContainsFunc(v.Filters, func(r *correction.Rule) bool { return r.Correction.ID == id })
}

// awaitOperator blocks until the call's hold has ended, and reports whether an operator has allowed the call. Nothing
// else lets it pass: it is refused if there is no decision in time, if there is no way to ask for one, or if its
// filter ends or no longer applies.
func (x *exchange) awaitOperator(c *call, rule *correction.Rule, direction string, shown hold.Shown) (allowed bool) {
	if x.hook != nil {
		return x.hook.awaitOperator(c, rule, direction, shown)
	}
	h := x.openHold(c, rule, direction, shown)
	if h == nil {
		return false
	}
	defer h.close()
	x.awaitHold(x.r.Context(), c, h)
	if h.outcome == order.HoldAllowed && c.state.Load() != running {
		h.outcome = order.HoldAbandoned
	}
	return h.outcome == order.HoldAllowed
}

// openHold is a hold that operators can decide. It can outlive its request.
type openHold struct {
	*hold.Call
	g       *Gateway
	by      *correction.Correction
	report  order.Hold
	caller  hold.Caller // of a tool call
	outcome string      // how the hold has ended, such as order.HoldAllowed; "" while it is open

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
		Since: now, Until: now.Add(rule.Filter().HoldTime()), Tool: shown.Tool, Arguments: shown.Arguments, Rules: shown.Rules, Command: shown.Command,
		Model: strings.Clone(c.req.Model), Org: strings.Clone(c.req.Org), Key: strings.Clone(c.req.Key), User: g.userOf(c)}
	if c.req.ModelUnknown {
		held.Model = unknownModelName
	}
	held.Session = cmp.Or(x.sessions.recorded, x.sessions.own)
	if correction.IsDerivedSession(held.Session) { // The operator may want to stop it in its first step.
		g.lineage.Note(order.SessionLink{Org: held.Org, ID: held.Session, Key: held.Key, Model: held.Model}, now)
	}
	held.Excerpt, held.MatchFrom, held.MatchTo = shown.Excerpt()
	x.countHit(held.Correction, held.User, now.UTC()) // The filter has acted, whatever the operator decides.
	return &openHold{Call: w, g: g, by: rule.Correction, report: held}
}

func (h *openHold) announce() {
	h.report.LocksOut = h.g.heldCallers.IsNearLockout(h.caller) // The caller's other holds can change this.
	if data, err := follow.Encode(h.report); err == nil {
		h.g.cfg.Bus.Publish(order.SubjectHold, data)
	}
}

// close ends the hold and reports its outcome, which also confirms a decision.
func (h *openHold) close() {
	last := order.Hold{ID: h.ID, Gateway: h.report.Gateway, RequestID: h.report.RequestID, Correction: h.report.Correction, Direction: h.report.Direction,
		Since: h.report.Since, Until: h.report.Since, ClientGone: h.report.ClientGone, Outcome: cmp.Or(h.outcome, order.HoldAbandoned)}
	data, err := follow.Encode(last)
	h.g.holds.Leave(h.Call, data)
	if err == nil {
		h.g.cfg.Bus.Publish(order.SubjectHold, data)
	}
}

// awaitHold waits for as long as ctx and the request last. If they end first, the hold stays open.
func (x *exchange) awaitHold(ctx context.Context, c *call, h *openHold) {
	g, id := x.g, h.by.ID
	if x.hook != nil && x.probe == nil {
		endHold := g.conduct.NoteHold(x.describeStep(c))
		defer endHold()
	}
	ctx, stop := c.wait(ctx)
	defer stop()
	defer x.yieldWhileHeld(c)()
	// If it is not reached, the filter applies to another model that the request names. The active
	// policy may be newer than the one that the call was decided under.
	reached := x.filterApplies(g.current.Load(), c, id) || x.under != nil && x.filterApplies(x.under, c, id)
	h.await(ctx.Done(), func() bool {
		return !g.holding(h.by) || reached && !x.filterApplies(g.current.Load(), c, id)
	})
	x.noteDisconnect(c)
}

// await waits until the hold has an outcome, or until abandoned is closed.
func (h *openHold) await(abandoned <-chan struct{}, hasFilterEnded func() bool) {
	timeout := time.NewTimer(time.Until(h.report.Until))
	defer timeout.Stop()
	again := time.NewTicker(holdAgain)
	defer again.Stop()
	var grace <-chan time.Time
	h.announce()
	for h.outcome == "" {
		if h.superseded != nil && h.superseded() {
			h.outcome = order.HoldAbandoned
			return
		}
		if grace == nil && hasFilterEnded() {
			grace = time.After(holdGrace)
			h.announce() // The control plane answers at once, usually with a rejection.
		}
		select {
		case let := <-h.Decided:
			h.g.heldCallers.Record(h.caller, let, time.Now())
			h.outcome = order.HoldRejected
			if let {
				h.outcome = order.HoldAllowed
			}
		case <-h.Changed:
		case <-again.C:
			h.announce()
		case <-grace:
			h.outcome = order.HoldFilterEnded
		case <-timeout.C:
			h.g.heldCallers.Record(h.caller, false, time.Now())
			h.outcome = order.HoldTimedOut
		case <-abandoned:
			return
		}
	}
}

// releaseKeys returns the keys under which releases for this session are stored; none if the
// caller is unknown. The first message identifies a session only if the session has begun: a
// call without earlier turns begins a new one, even if the text is the same.
func (x *exchange) releaseKeys(c *call, by *correction.Correction, begun bool) (names []uint64) {
	switch {
	case !c.verified():
		return nil
	case x.rt.Upgrade: // the connection is the session
		return []uint64{x.sessions.claimHash(c, by.ID+"\x00call", x.id)}
	}
	for _, id := range x.sessions.claims {
		names = append(names, x.sessions.claimHash(c, by.ID, id))
	}
	if first := x.hashFirstMessage(c); begun && first != 0 {
		names = append(names, x.sessions.claimHash(c, by.ID+"\x00first", strconv.FormatUint(first, 16)))
	}
	return names
}

// isReleased reports whether the filter matches nothing in a request but texts that a person has
// let pass in this session.
func (ps *promptStage) isReleased(c *call, rl *ruleset.Ruleset, rule *correction.Rule, body []byte) bool {
	x := ps.x
	known := x.g.releases.Texts(x.releaseKeys(c, rule.Correction, x.env.Prior))
	if len(known) == 0 {
		return false
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	alone := rl.GuardOf(rule.Correction)
	return alone.InputBut(ctx, x.wr, x.rt, body, x.g.sessions.seed, func(sum uint64) bool {
		return slices.ContainsFunc(known, func(texts map[uint64]struct{}) bool { _, ok := texts[sum]; return ok })
	}) == nil
}

// hashFirstMessage returns a hash of the conversation's first message, or 0 if it has none.
func (x *exchange) hashFirstMessage(c *call) uint64 {
	if len(x.env.First) == 0 {
		return x.answer.firstMessage
	}
	return x.sessions.claimHash(c, "", string(x.env.First))
}

// rememberRelease stores that a person has let these texts pass a filter.
func (x *exchange) rememberRelease(c *call, by *correction.Correction, texts *filter.Texts) {
	x.g.releases.Add(x.releaseKeys(c, by, true), texts.Sums())
}

// texts returns the texts of a request.
func (ps *promptStage) texts(body []byte) *filter.Texts {
	x := ps.x
	t := filter.NewTexts(x.g.sessions.seed, x.wr, x.rt)
	t.Input(body)
	return t
}

// looksBack reports whether a filter that holds calls will check the answer's texts again, as
// part of the next request.
func looksBack(v *correction.Verdict, rt wire.Route) bool {
	return !rt.Upgrade && slices.ContainsFunc(v.Filters, func(r *correction.Rule) bool {
		f := r.Filter()
		return f.Action == "hold" && f.Direction == "both"
	})
}
