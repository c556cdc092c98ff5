package gateway

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"andon/correction"
	"andon/internal/gateway/pause"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire/step"
	"andon/internal/wire/wires"
	"andon/order"
)

// A session filter's match can pause an agent session. This file makes the session's requests wait, and package pause
// keeps the pauses.

// openPauses reads the stored pauses. Without a control plane no operator can be asked, so nothing is paused.
func (g *Gateway) openPauses() {
	if g.cfg.Bus == nil || g.cfg.Observes() {
		return
	}
	g.pauses = pause.Open(pause.Config{
		Name:  g.cfg.Name,
		Data:  g.cfg.Data,
		Bus:   g.cfg.Bus,
		Log:   g.log,
		Trust: g.agent.Trust,
		Revision: func() uint64 {
			if rl := g.current.Load(); rl != nil {
				return rl.Revision
			}
			return 0
		},
		CanPause:  func() bool { return g.current.Load().CanPause() },
		IsInForce: func(id string) bool { return g.findPausingRule(id) != nil },
	})
	g.pauses.OnAllow = func(history string) { g.reviewer().Allow(history) }
}

// loadPauses runs before a gateway serves under its first policy. If it fails, see refuseUntilPausesLoad.
func (g *Gateway) loadPauses(rl *ruleset.Ruleset) {
	if g.pauses == nil {
		return
	}
	if !rl.CanPause() {
		g.pauses.MarkLoaded()
		return
	}
	err := g.pauses.Sync(context.Background())
	switch {
	case err == nil:
	case g.pauses.IsLoaded():
		g.log.Warn("cannot load the paused agent sessions from the control plane, so this gateway knows only those on its disk and those that other gateways send", "error", err)
	default:
		g.log.Error("cannot load the paused agent sessions, so requests in the scope of a filter that pauses sessions are refused until the control plane answers", "error", err)
	}
}

// refuseUntilPausesLoad returns why a request is refused by a gateway that cannot tell whether its session is paused.
// It returns nil unless a filter that pauses sessions would review the response.
func (x *exchange) refuseUntilPausesLoad(c *call, rl *ruleset.Ruleset) *reason {
	if x.g.pauses.IsLoaded() || x.probe != nil || !x.mayCallTools(c) {
		return nil
	}
	for _, rule := range x.verdict.Filters {
		if rl.FindPausing(rule.Correction.ID) != nil {
			return &reason{ruleset: rl, refused: []*correction.Rule{rule}, code: codeReviewFailed, varies: true,
				detail: "This gateway has not yet loaded which agent sessions are paused. Send the request again."}
		}
	}
	return nil
}

// findPausingRule returns the filter with this ID if it pauses sessions and has not expired, or nil.
func (g *Gateway) findPausingRule(id string) *correction.Rule {
	rule := g.current.Load().FindPausing(id)
	if rule == nil || g.hasExpired(rule.Correction) {
		return nil
	}
	return rule
}

// findSessionID returns the name under which the request's session is paused. It is never empty: a session without an
// ID is known by its caller and its first message, and a check without one only by its caller.
func (x *exchange) findSessionID(c *call) string {
	if id := cmp.Or(x.sessions.recorded, x.sessions.own); id != "" {
		return id
	}
	if x.answer.review != nil {
		return x.answer.review.session // A stream that has begun no longer has its first message.
	}
	return x.g.deriveSessionID(&c.req, x.hashOpening())
}

// hashOpening returns the hash of the session's first message. LiteLLM's check of a response lacks that message. If the
// gateway does not remember it either, the call is a session of its own, so that the caller's other sessions continue.
func (x *exchange) hashOpening() uint64 {
	s := x.guardrail
	switch {
	case x.hook != nil:
		return 0
	case s == nil || !s.check.IsResponse():
		opening, _ := x.env.HashOpening()
		return opening
	case s.earlier != nil && s.earlier.opening != 0:
		return s.earlier.opening
	}
	return xxhash.Sum64String(s.check.CallID)
}

// deriveSessionID returns the ID of a session whose client sends none. opening is the hash of its first message.
func (g *Gateway) deriveSessionID(q *correction.Request, opening uint64) string {
	user := correction.FoldUser(first(q.Users))
	name := "session\x00" + q.Org + "\x00" + q.Key + "\x00" + user + "\x00" + strconv.FormatUint(opening, 16)
	return correction.DeriveSessionID(g.pseudo.Number(name))
}

// asText returns a name as it arrives at other gateways, because JSON has only valid UTF-8.
func asText(name string) string { return strings.ToValidUTF8(name, "\uFFFD") }

// newPauseMatch copies what a pause needs of the request, so that a review can use it after the request has ended.
func (x *exchange) newPauseMatch(c *call, rule *correction.Rule) pause.Match {
	own := func(name string) string { return strings.Clone(asText(name)) }
	mark := order.Pause{Gateway: x.g.cfg.Name, RequestID: own(x.id), Correction: rule.Correction.ID,
		Org: own(c.req.Org), Session: own(x.findSessionID(c)), Key: own(c.req.Key), Model: own(shorten(c.req.Model, maxPausedModel))}
	if c.req.ModelUnknown {
		mark.Model = unknownModelName
	}
	if correction.IsDerivedSession(mark.Session) { // Its page has to exist, even in its first step.
		x.g.lineage.Note(order.SessionLink{Org: mark.Org, ID: mark.Session, Key: mark.Key, Model: mark.Model}, c.began)
	}
	return pause.Match{Pause: mark, HoldFor: rule.Filter().HoldTime(), Users: x.g.pseudo.OfUsers(c.req.Users)}
}

// findPause returns the pause of the request's session, or of a session that started it. It returns nil if there is none.
func (x *exchange) findPause(c *call) *pause.Pause {
	if x.g.pauses.IsEmpty() || x.probe != nil || x.hook.isModelCall() {
		return nil
	}
	org := asText(c.req.Org)
	if p := x.g.pauses.Find(org, asText(x.findSessionID(c))); p != nil {
		return p
	}
	for _, id := range c.req.Sessions {
		if p := x.g.pauses.Find(org, asText(id)); p != nil {
			return p
		}
	}
	return nil
}

// awaitResumption keeps the request of a paused session from its provider, whichever model it asks for. It returns why
// the request is refused, or nil if its session is not paused any more or the call was ended.
func (x *exchange) awaitResumption(c *call, rl *ruleset.Ruleset) *reason {
	for c.state.Load() == running {
		p := x.findPause(c)
		if p == nil {
			return nil
		}
		rule := x.g.findPausingRule(p.Correction)
		if rule == nil {
			continue // The filter has just ended.
		}
		x.g.pauses.OfferSteps(p, x.g.pseudo.OfUsers(c.req.Users), x.readRecentSteps)
		ctx, cancel := context.WithCancel(x.r.Context())
		if x.hook != nil {
			cancel()
			ctx, cancel = x.hook.limitWait(c)
		}
		stopKeepAlives := x.beginPauseKeepAlives(c)
		outcome, detail := x.waitForPause(ctx, c, p)
		stopKeepAlives()
		cancel()
		if outcome == pause.Refused && c.state.Load() == running {
			return &reason{ruleset: rl, refused: []*correction.Rule{rule}, detail: detail}
		}
	}
	return nil
}

func (x *exchange) waitForPause(ctx context.Context, c *call, p *pause.Pause) (pause.Outcome, string) {
	ctx, stop := c.wait(ctx)
	defer stop()
	defer x.noteDisconnect(c)
	defer x.yieldWhileHeld(c)()
	return x.g.pauses.Wait(ctx, p)
}

// awaitPause keeps a response with tool calls from its agent until the session's pause is decided. showsCalls says
// whether the hold shows the calls of this response. For pause.Refused, it also returns what to tell the agent.
func (a *answerStage) awaitPause(c *call, p *pause.Pause, showsCalls bool) (outcome pause.Outcome, detail string) {
	x := a.x
	x.recordPausedResponse(c, a.review.steps)
	if r := &a.relay; r.x != nil {
		if wires.TakesHoldKeepAlives(x.wr) {
			r.send(nil, &r.framer) // SDKs expect the opening events before any other.
		}
		defer x.beginHoldKeepAlives(c)()
	}
	ctx := x.r.Context()
	if x.hook != nil {
		var cancel context.CancelFunc
		ctx, cancel = x.hook.limitWait(c)
		defer cancel()
	}
	outcome, detail = x.waitForPause(ctx, c, p)
	switch {
	case c.state.Load() != running:
		return pause.Refused, detail
	case outcome == pause.Allowed && !showsCalls:
		return pause.Resumed, detail
	}
	return outcome, detail
}

const (
	maxPausedModel  = 128  // bytes of a model's name
	maxOfferedSteps = 50   // see readRecentSteps
	maxOfferedText  = 4096 // bytes of each of them
)

// readRecentSteps returns the request's latest steps, without the model's own words.
func (x *exchange) readRecentSteps() (shown []order.HoldStep) {
	request, _ := step.ReadRequest(x.body) // Without steps, the hold says that they were lost.
	if x.hook != nil {
		request.Steps = step.ReadCheck(&x.hook.check.Check)
	}
	steps := slices.DeleteFunc(request.Steps, func(s step.Step) bool {
		return s.Kind == step.System || s.Kind == step.Text || s.Kind == step.Reasoning
	})
	for _, s := range steps[max(len(steps)-maxOfferedSteps, 0):] {
		shown = append(shown, order.HoldStep{Kind: string(s.Kind), Tool: strings.Clone(s.Tool), Text: strings.Clone(shorten(s.Text, maxOfferedText))})
	}
	return shown
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}
