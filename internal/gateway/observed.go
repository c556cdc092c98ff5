package gateway

import (
	"cmp"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/probing"
	"andon/internal/gateway/record"
	"andon/internal/gateway/trait"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
	"andon/signaltype"
)

// observed is what a call has shown so far that becomes a signal; see package observe.
type observed struct {
	call    *call
	failed  string // why it failed at the provider; "": it has not
	refused string // the category of the provider's refusal; "": there was none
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
func (g observer) newCollector() *observe.Collector {
	if g.cfg.Bus == nil {
		return nil
	}
	return observe.New(observe.Config{Gateway: g.cfg.Name, Boot: g.boot, Dir: filepath.Join(g.cfg.Data, "signals"), Log: g.log,
		Pseudonym: func(user string) string { return g.pseudo.Of(correction.FoldUser(user)) }})
}

// sessionID returns the id of the call's session, or of what it continues; "" if the caller has sent none.
func (x signalStage) sessionID() string { return first(x.observed.call.req.Sessions) }

// signal reports an observation about the call.
func (x signalStage) signal(s order.GatewaySignal) {
	q := &x.observed.call.req
	s.Model, s.Org, s.Key, s.Session, s.Request = q.Model, q.Org, q.Key, x.sessionID(), x.id
	x.g.observed.AddFor(first(q.Users), s)
}

// matched reports a filter's match: once for a call, and in a realtime session each time.
func (x signalStage) matched(r *correction.Rule, hit *filter.Hit) {
	if x.g.observed == nil && x.probe == nil || r == nil || r.Filter() == nil || !hit.Matched() {
		return
	}
	if x.probe != nil {
		x.probed().found(r.Correction.ID + probing.Matched)
	}
	id, seen := r.Correction.ID, &x.observed
	seen.mu.Lock()
	defer seen.mu.Unlock()
	if known := slices.Contains(seen.matched, id); hit == seen.last || known && !x.rt.Upgrade {
		return
	}
	seen.matched, seen.last = merged(seen.matched, []string{id}), hit
	data := map[string]string{"mode": string(cmp.Or(r.Correction.Mode, correction.Enforce)), "direction": "output", "action": r.Filter().Action}
	if hit.Input {
		data["direction"] = "input"
	}
	s := order.GatewaySignal{Type: signaltype.FilterMatched, Source: "filter:" + id, Data: data}
	if hit.Cause == filter.Score {
		s.Score = &hit.Score
	}
	x.signal(s)
}

// observe reports the match of a filter that has redacted a text, if the decision is about one.
func (g observer) observe(x *exchange, d *order.Decision, id string) {
	r := ruleOf(&x.verdict, id)
	if r == nil && x.answer.verdict != nil {
		r = ruleOf(x.answer.verdict, id)
	}
	if r != nil && r.Filter() != nil && r.Filter().Action == "redact" && (d.Action == order.ActionClamped || slices.Contains(x.redacted, id)) {
		x.signals().matched(r, &filter.Hit{Cause: filter.Pattern, Input: !slices.Contains(x.answer.redacted, id)})
	}
}

// observeRequest notes the session of a call that is admitted. It runs the patterns of filters in
// shadow mode on the request, and notes those for the answer. Their classifiers are not asked, since
// the call would have to wait.
func (x signalStage) observeRequest(c *call, rl *ruleset) {
	if x.g.observed == nil && x.probe == nil {
		return
	}
	if x.limits().calls(c) && x.rt.Op == wire.OpGenerate {
		x.observed.session = observe.Session{ID: x.ownSession, Continues: strings.Clone(first(x.env.Session)), Conversation: x.agents().session(c), Begins: len(x.env.Session) == 0 && !x.env.Prior}
	}
	x.observed.trials = nil
	for _, r := range x.verdict.Shadow {
		sc := rl.screens.rules[r.Correction]
		if x.rt.Upgrade || sc == nil || sc.err != nil || sc.rule.Set == nil {
			continue
		}
		guard := rl.screens.guard([]*screen{sc})
		if sc.filter.Direction != "output" && !x.env.Form && x.rt.Body != wire.BodyAny && guard.Finds(x.wr, x.rt, true, x.body) {
			x.matched(r, &filter.Hit{Cause: filter.Pattern, Input: true})
		} else if sc.filter.Direction != "input" {
			x.observed.trials = append(x.observed.trials, shadowFilter{r, filter.Trial{Guard: guard}})
		}
	}
}

// observeAnswer looks at a whole answer or error, or at an event of a realtime session.
func (x signalStage) observeAnswer(data []byte) {
	for i := range x.observed.trials {
		if t := &x.observed.trials[i]; t.Guard.Finds(x.wr, x.rt, false, data) {
			x.matched(t.rule, &filter.Hit{Cause: filter.Pattern})
		}
	}
	if x.g.observed != nil && x.wr.Troubled(data) {
		x.troubled(data)
	}
}

// observeEvent looks at one whole event of a stream. Only a notable one can be a refusal or an error.
func (x signalStage) observeEvent(framer *wire.Framer, event []byte, notable bool) {
	x.tryEvent(event)
	if notable && x.g.observed != nil && x.wr.Troubled(event) {
		if data, ok := framer.Data(event, x.scratch[:0]); ok {
			x.troubled(data)
		}
	}
}

func (x signalStage) tryEvent(event []byte) {
	for i := range x.observed.trials {
		if t := &x.observed.trials[i]; t.Event(x.wr, x.rt, event) {
			x.matched(t.rule, &filter.Hit{Cause: filter.Pattern})
		}
	}
}

// troubled reports a provider's refusal, and notes its failure.
func (x signalStage) troubled(data []byte) {
	if x.rt.Answers { // it happened when the stored answer was made
		return
	}
	t := x.wr.Trouble(x.rt, data)
	if t.Failed {
		x.observed.failed = "error_event"
	}
	if t.Refusal != "" && (x.observed.refused == "" || x.rt.Upgrade) {
		x.observed.refused = t.Refusal
		x.signal(order.GatewaySignal{Type: signaltype.ProviderRefused, Source: "provider:" + x.observed.call.model.Upstream, Data: map[string]string{"category": t.Refusal}})
	}
}

// upstreamFailed counts a call that its provider did not answer properly.
func (x signalStage) upstreamFailed(*call) {
	x.g.metrics.upstreamErrors.Inc()
	x.observed.failed = "broke_off"
}

// outcomeNames has the outcomes as traffic.calls names them.
var outcomeNames = [...]string{record.Served: "served", record.Fallback: "fallback", record.Refused: "refused", record.Limited: "limited", record.Cut: "cut", record.Broken: "broken", record.Failed: "failed"}

// observeEnd reports a call that has ended, if it was decided.
func (x signalStage) observeEnd(c *call) {
	if x.g.observed == nil || c.asked == nil {
		return
	}
	x.tryEvent(nil)
	outcome, cause := x.outcome(c), x.observed.failed
	if status := x.told.status; x.told.code == "" && c.refusedAs == "" && (status >= http.StatusInternalServerError || status == http.StatusTooManyRequests) {
		cause = strconv.Itoa(status)
	} else if cause != "" {
		cause = cmp.Or(strings.TrimPrefix(x.told.code, "upstream_"), cause)
	}
	if cause != "" && c.model != nil {
		outcome = record.Failed
		x.signal(order.GatewaySignal{Type: signaltype.UpstreamFailing, Source: "provider:" + c.model.Upstream, Data: map[string]string{"cause": cause}})
	}
	x.returned().end(c, outcome)
	output := max(x.usage.Output, min(x.counted, 1<<31))
	ended := observe.Call{Model: c.req.Model, Org: c.req.Org, Key: c.req.Key, User: first(c.req.Users), Outcome: outcomeNames[outcome], Request: x.id,
		ToolCalls: max(x.acct.outcome.ToolCalls, x.usage.Tools), Session: x.observed.session}
	if c.refusedAs != "" {
		ended.Model = c.asked.as // not the last fallback that was tried
	}
	if x.rt.Op != wire.OpCountTokens && !x.rt.Answers {
		if ended.Tokens = x.usage.Input + output; c.model != nil && c.model.price != nil {
			ended.Spend = c.model.price.of(x.usage.Input, output)
		}
	}
	if id := x.acct.outcome.ID; id != "" && wires.KeepsAnswers(x.rt) {
		ended.Session.Answer = "response:" + id
	}
	x.g.observed.Ended(&ended)
}
