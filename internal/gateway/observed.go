package gateway

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/probing"
	"andon/internal/gateway/record"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/trait"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
	"andon/signaltype"
)

// signalStage collects what becomes a signal about a call (see package observe), and shows the call to
// the monitors that sample it.
type signalStage struct {
	x       *exchange
	drawn   bool            // monitors have had their draw
	sample  *monitor.Sample // nil: no monitor scores its answer
	refused string          // the category of the provider's refusal; "": there was none
	trials  []shadowFilter
	session observe.Session // noted early, since a long stream frees its request
	prompt  *trait.Prompt   // likewise

	mu      sync.Mutex  // a realtime session has two goroutines
	matched []string    // the filters whose match was reported
	last    *filter.Hit // the last of these matches
}

// shadowFilter is a filter in shadow mode that looks at the answer.
type shadowFilter struct {
	rule *correction.Rule
	filter.Trial
}

// newCollector returns the collector of signals; nil if there is no control plane to send them to.
func (g *Gateway) newCollector() *observe.Collector {
	if g.cfg.Bus == nil {
		return nil
	}
	return observe.New(observe.Config{Gateway: g.cfg.Name, Boot: g.boot, Dir: filepath.Join(g.cfg.Data, "signals"), Log: g.log,
		Pseudonym: func(user string) string { return g.pseudo.Of(correction.FoldUser(user)) }})
}

// sessionID returns the id of the call's session, or of what it continues; "" if the caller has sent none.
func (ss *signalStage) sessionID() string { return first(ss.x.call.req.Sessions) }

// signal reports an observation about the call.
func (ss *signalStage) signal(s order.GatewaySignal) {
	x := ss.x
	q := &x.call.req
	s.Model, s.Org, s.Key, s.Session, s.Request = q.Model, q.Org, q.Key, ss.sessionID(), x.id
	x.g.observed.AddFor(first(q.Users), s)
}

// reportMatch reports a filter's match: once for a call, and in a realtime session each time.
func (ss *signalStage) reportMatch(r *correction.Rule, hit *filter.Hit) {
	x := ss.x
	if x.g.observed == nil && x.probe == nil || r == nil || r.Filter() == nil || !hit.Matched() {
		return
	}
	if x.probe != nil {
		x.tellProbe(r.Correction.ID + probing.Matched)
	}
	id := r.Correction.ID
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if known := slices.Contains(ss.matched, id); hit == ss.last || known && !x.rt.Upgrade {
		return
	}
	ss.matched, ss.last = merged(ss.matched, []string{id}), hit
	if r.Correction.Mode == correction.Shadow && ss.countsMatches() {
		x.limits.recordShadows(x.call, []string{id})
	}
	data := map[string]string{"mode": string(cmp.Or(r.Correction.Mode, correction.Enforce)), "direction": "output", "action": r.Filter().Action}
	if hit.Input {
		data["direction"] = "input"
	}
	s := order.GatewaySignal{Type: signaltype.FilterMatched, Source: "filter:" + id, Data: data}
	if hit.Cause == filter.Score {
		s.Score = &hit.Score
	}
	ss.signal(s)
}

// reportRedaction reports the match of a filter that has redacted a text, if the decision is about one.
func (x *exchange) reportRedaction(d *order.Decision, id string) {
	r := ruleOf(&x.verdict, id)
	if r == nil && x.answer.verdict != nil {
		r = ruleOf(x.answer.verdict, id)
	}
	if r != nil && r.Filter() != nil && r.Filter().Action == "redact" && (d.Action == order.ActionClamped || slices.Contains(x.prompt.redacted, id)) {
		x.signals.reportMatch(r, &filter.Hit{Cause: filter.Pattern, Input: !slices.Contains(x.answer.redacted, id)})
	}
}

// observeRequest notes the session of a call that is admitted. It runs the patterns of filters in
// shadow mode on the request, and notes those for the answer. Their classifiers are not asked, since
// the call would have to wait.
func (ss *signalStage) observeRequest(c *call, rl *ruleset.Ruleset) {
	x := ss.x
	if x.g.observed == nil && x.probe == nil {
		return
	}
	if c.offersTools() && x.rt.Op == wire.OpGenerate {
		ss.session = observe.Session{ID: x.sessions.own, Continues: strings.Clone(first(x.env.Session)), Conversation: x.sessions.conversationHash(c), Begins: len(x.env.Session) == 0 && !x.env.Prior}
	}
	ss.trials = nil
	for _, r := range x.verdict.Shadow {
		if !ss.canTry(rl, r) {
			continue
		}
		guard := rl.GuardOf(r.Correction)
		if r.Filter().Direction != "output" && !x.env.Form && x.rt.Body != wire.BodyAny && guard.Finds(x.wr, x.rt, true, x.body) {
			ss.reportMatch(r, &filter.Hit{Cause: filter.Pattern, Input: true})
		} else if r.Filter().Direction != "input" {
			ss.trials = append(ss.trials, shadowFilter{r, filter.Trial{Guard: guard}})
		}
	}
}

// canTry reports whether a correction in shadow mode has a filter that can be tried on this call.
func (ss *signalStage) canTry(rl *ruleset.Ruleset, r *correction.Rule) bool {
	return !ss.x.rt.Upgrade && rl.HasLocalFilter(r.Correction)
}

// countsMatches reports whether filters in shadow mode count only the calls that they match. Otherwise they count
// every call in their scope, like a filter that cannot be tried.
func (ss *signalStage) countsMatches() bool { return ss.x.g.observed != nil && ss.x.probe == nil }

// observeAnswer looks at a whole answer or error, or at an event of a realtime session.
func (ss *signalStage) observeAnswer(status int, data []byte) {
	ss.tryAnswer(data)
	ss.x.judgeResponse(status, "", data)
}

// tryAnswer runs the filters in shadow mode on a whole answer.
func (ss *signalStage) tryAnswer(data []byte) {
	for i := range ss.trials {
		if t := &ss.trials[i]; t.Guard.Finds(ss.x.wr, ss.x.rt, false, data) {
			ss.reportMatch(t.rule, &filter.Hit{Cause: filter.Pattern})
		}
	}
}

func (ss *signalStage) tryEvent(event []byte) {
	for i := range ss.trials {
		if t := &ss.trials[i]; t.Event(ss.x.wr, ss.x.rt, event) {
			ss.reportMatch(t.rule, &filter.Hit{Cause: filter.Pattern})
		}
	}
}

// outcomeNames has the outcomes as traffic.calls names them.
var outcomeNames = [...]string{record.Served: "served", record.Fallback: "fallback", record.Refused: "refused", record.Limited: "limited", record.Cut: "cut", record.Broken: "broken", record.Failed: "failed"}

// observeEnd reports a call that has ended, if it was decided.
func (ss *signalStage) observeEnd(c *call) {
	x := ss.x
	if x.g.observed == nil || c.asked == nil {
		return
	}
	if cause := x.outcome.failure; cause != "" && c.model != nil {
		ss.signal(order.GatewaySignal{Type: signaltype.UpstreamFailing, Source: "provider:" + c.model.Upstream, Data: map[string]string{"cause": cause}})
	}
	x.restoration.end(c)
	output := x.tally.outputTokens()
	ended := observe.Call{Model: c.req.Model, Org: c.req.Org, Key: c.req.Key, User: first(c.req.Users), Outcome: outcomeNames[x.outcome.class], Request: x.id,
		ToolCalls: x.tally.toolCalls(), Session: ss.session}
	if x.outcome.isRefusal() {
		ended.Model = c.asked.CountsAs // not the last fallback that was tried
	}
	if x.rt.Op != wire.OpCountTokens && !x.rt.Answers {
		prompt := x.estimateInput(c)
		ended.Tokens = cmp.Or(x.tally.usage.Input, prompt) + output
		ended.Spend = x.cost(x.tariff(c.model), prompt)
	}
	if id := x.tally.parsed.ID; id != "" && wires.KeepsAnswers(x.rt) {
		ended.Session.Answer = "response:" + id
	}
	x.g.observed.Ended(&ended)
}
