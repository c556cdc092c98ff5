package gateway

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/record"
	"andon/internal/domain/spend"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/probing"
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
	checks  []*shadowCheck  // those that wait for the response
	tried   []string        // the filters in shadow mode that have counted the call as checked or unchecked
	session observe.Session // noted early, since a stream releases its request
	prompt  *trait.Prompt   // likewise

	firstFailed string // the first model that failed the call, or that a failover skipped

	mu      sync.Mutex  // a realtime session has two goroutines
	matched []string    // the filters whose match was reported
	last    *filter.Hit // the last of these matches
	counted []ruleMatch
}

// ruleMatch is a built-in rule that has matched for a filter.
type ruleMatch struct{ correction, rule string }

// shadowFilter is a filter in shadow mode that looks at the answer.
type shadowFilter struct {
	rule *correction.Rule
	filter.Trial
}

// sessionID returns the id of the call's session, or of what it continues; "" if the caller has sent none.
func (ss *signalStage) sessionID() string { return findSentSession(&ss.x.call.req) }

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
	if r == nil || r.Filter() == nil || !hit.Matched() {
		return
	}
	ss.countRules(r.Correction.ID, hit)
	if x.g.observed == nil && x.probe == nil {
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
	ss.signal(describeMatch(order.GatewaySignal{}, r, hit))
}

// describeMatch completes a signal about a call to one about a filter's match.
func describeMatch(s order.GatewaySignal, r *correction.Rule, hit *filter.Hit) order.GatewaySignal {
	data := map[string]string{"mode": string(cmp.Or(r.Correction.Mode, correction.Enforce)), "direction": "output", "action": r.Filter().Action}
	if hit.Input {
		data["direction"] = "input"
	}
	s.Type = signaltype.FilterMatched
	s.Source = "filter:" + r.Correction.ID
	s.Data = data
	if hit.Cause == filter.Score {
		s.Score = &hit.Score
	}
	return s
}

// countRules counts the request once for each built-in rule of a filter that it has matched.
func (ss *signalStage) countRules(id string, hit *filter.Hit) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, name := range hit.ListRules() {
		match := ruleMatch{id, name}
		if !slices.Contains(ss.counted, match) {
			ss.counted = append(ss.counted, match)
			ss.x.g.hits.AddRule(id, name, time.Now().UTC())
		}
	}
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
// shadow mode on the request, and notes those for the answer. Their classifiers are asked in the
// background, so that the call does not wait.
func (ss *signalStage) observeRequest(c *call, rl *ruleset.Ruleset) {
	x := ss.x
	if x.g.observed == nil && x.probe == nil {
		return
	}
	if c.offersTools() && x.rt.Op == wire.OpGenerate {
		ss.session = ss.describeSession(c)
	}
	ss.trials = nil
	for _, r := range x.verdict.Shadow {
		if !ss.canTry(rl, r) {
			if ss.countsMatches() && r.Filter() != nil && !isSessionFilter(r) {
				ss.tryClassifier(c, rl, r)
			}
			continue
		}
		guard := rl.GuardOf(r.Correction)
		if r.Filter().Direction != "output" && x.hasReadableBody() && guard.Finds(x.wr, x.rt, true, x.body) {
			ss.reportMatch(r, &filter.Hit{Cause: filter.Pattern, Input: true})
		} else if r.Filter().Direction != "input" {
			ss.trials = append(ss.trials, shadowFilter{r, filter.Trial{Guard: guard.With(&x.answer.commands)}})
		}
	}
}

// canTry reports whether a correction in shadow mode has a filter that can be tried on this call without a classifier.
func (ss *signalStage) canTry(rl *ruleset.Ruleset, r *correction.Rule) bool {
	x := ss.x
	return !x.rt.Upgrade && rl.HasLocalFilter(r.Correction) && (r.Filter().Direction != "input" || x.hasReadableBody() || !ss.countsMatches())
}

// countsMatches reports whether filters in shadow mode count only the calls that they match. Otherwise they count
// every call in their scope.
func (ss *signalStage) countsMatches() bool { return ss.x.g.observed != nil && ss.x.probe == nil }

// observeAnswer looks at a whole answer or error, or at an event of a realtime session.
func (ss *signalStage) observeAnswer(status int, data []byte) {
	ss.tryAnswer(data)
	ss.x.judgeResponse(status, "", data)
}

// tryAnswer runs the filters in shadow mode on a whole answer.
func (ss *signalStage) tryAnswer(data []byte) {
	for i := range ss.trials {
		t := &ss.trials[i]
		ss.reportMatch(t.rule, t.Guard.FindInAnswer(ss.x.wr, ss.x.rt, data))
	}
	for _, check := range ss.checks {
		check.sample.Answer(data)
	}
}

func (ss *signalStage) tryEvent(event []byte) {
	for i := range ss.trials {
		if t := &ss.trials[i]; t.Event(ss.x.wr, ss.x.rt, event) {
			ss.reportMatch(t.rule, t.Match())
		}
	}
}

// outcomeNames has the outcomes as traffic.calls names them.
var outcomeNames = [...]string{record.Served: "served", record.Fallback: "fallback", record.Refused: "refused", record.Limited: "limited", record.Cut: "cut", record.Broken: "broken", record.Failed: "failed"}

// observeEnd reports a call that has ended, if it was decided or asked for an unlisted model.
func (ss *signalStage) observeEnd(c *call) {
	x := ss.x
	x.countUnintendedRefusal(c)
	if x.g.observed == nil {
		return
	}
	if c.asked == nil {
		x.reportUnlistedModel(c)
		x.reportUnread(c)
		return
	}
	if cause := x.outcome.failure; cause != "" && c.model != nil && !x.failover.hasSentOriginalError() {
		ss.reportFailure(c, cause)
	}
	x.restoration.end(c)
	ended := observe.Call{Model: c.req.Model, Org: c.req.Org, Key: c.req.Key, User: first(c.req.Users), Outcome: outcomeNames[x.outcome.class], Request: x.id,
		ToolCalls: x.tally.toolCalls(), Session: ss.session, Facts: x.describeResult(c)}
	ended.Wait, ended.Pause = x.measureTiming(c)
	if x.outcome.isRefusal() {
		ended.Model = c.asked.CountsAs // not the last fallback that was tried
		if ended.Facts.Move.From != ended.Model {
			ended.Entry = ended.Facts.Move.From
		}
		if root := c.asked.Root; ended.Facts.Refusal.Intent == outcomes.Unintended && root != nil && root.Name != ended.Model {
			ended.Entry = root.Name // They are compared with the other requests for that entry, not for its base.
		}
	} else {
		ended.Entry = c.findEntry()
	}
	ended.Charge = x.charge(c)
	if id := x.tally.parsed.ID; id != "" && wires.KeepsAnswers(x.rt) {
		ended.Session.Answer = "response:" + id
	}
	ended.Marks = x.marks
	x.describeModels(c, &ended)
	if ended.Model == "" && x.job.hasKnownBatch() {
		x.reportBatch(&ended)
		return
	}
	x.g.observed.Ended(&ended)
}

// reportBatch reports the start of a batch once for each model that its requests ask for, so that the usage table
// lists its caller. The signals have no model of their own, because they show nothing about a model's health.
func (x *exchange) reportBatch(ended *observe.Call) {
	var reported []outcomes.Models
	for i := range x.job.facts {
		f := &x.job.facts[i]
		ended.Models = outcomes.Models{AskedModel: f.Model, AskedDerivative: f.Derivative, AskedVersion: f.Version}
		if slices.Contains(reported, ended.Models) {
			continue
		}
		reported = append(reported, ended.Models)
		ended.Charge = spend.Charge{}
		if x.outcome.class == record.Served {
			ended.Charge = x.estimateBatch(ended.Models)
		}
		x.g.observed.Ended(ended)
	}
}

// estimateBatch returns what spend limits count for a batch's requests to one model, because its real usage never
// passes the gateway.
func (x *exchange) estimateBatch(asked outcomes.Models) spend.Charge {
	tariff := x.g.findTariff(asked.AskedModel, asked.AskedDerivative, asked.AskedVersion)
	charge := spend.Charge{IsBilled: true, IsEstimated: true, IsPriced: tariff.IsKnown()}
	for i := range x.job.facts {
		f := &x.job.facts[i]
		if f.Model != asked.AskedModel || f.Derivative != asked.AskedDerivative || f.Version != asked.AskedVersion {
			continue
		}
		charge.Input += f.Input
		charge.Output += f.Output
		charge.Dollars += float64(tariff.CountBatch(f.Input, f.Output, f.Context)) / 1e6
	}
	return charge
}

// describeModels adds the versions to a request that has ended, and the requested model if another one got it.
func (x *exchange) describeModels(c *call, ended *observe.Call) {
	models := &ended.Models
	if x.outcome.isRefusal() {
		models.Derivative = c.asked.Derivative
		models.Version = c.asked.Version
		return
	}
	models.Derivative = c.req.Derivative
	models.Version = c.req.Version
	_, named := wire.SplitResponseID(x.providerID)
	copy(ended.ServedVersion[:], named)
	if ended.Model != c.asked.CountsAs {
		models.AskedModel = c.asked.CountsAs
		models.AskedDerivative = c.asked.Derivative
		models.AskedVersion = c.asked.Version
	}
}

// readsAnswer reports whether the answer has to be passed to tapAnswer or tapEvent. For most calls it does not.
func (ss *signalStage) readsAnswer() bool {
	return ss.x.sessions.awaitsID || ss.sample != nil || ss.x.restoration.checked || len(ss.checks) > 0
}

func (g *Gateway) pseudonymize(user string) string { return g.pseudo.Of(correction.FoldUser(user)) }

// tapPrompt passes on a call that is about to be sent to its provider, and lets monitors draw it. They get
// the requests that filters on prompts check, which include embeddings and reranking.
func (ss *signalStage) tapPrompt(c *call) {
	x := ss.x
	if len(x.verdict.Returned) > 0 || x.restoration.staged.Load() != nil {
		x.restoration.send(c)
	}
	if ss.drawn || len(x.catalog.Monitors) == 0 || !c.req.Brings || x.rt.Upgrade || x.env.Form || x.rt.Body == wire.BodyAny {
		return
	}
	ss.drawn = true
	q := &c.req
	r := monitor.Request{ID: x.id, Model: q.Model, Org: q.Org, Key: q.Key, User: first(q.Users), Session: findSentSession(q), Wire: x.wr, Route: x.rt}
	for _, m := range x.catalog.Monitors {
		m.OfferPrompt(&r, x.body)
	}
	drawn := monitor.Draw(x.catalog.Monitors, q.Model)
	if drawn == nil {
		return
	}
	about := order.GatewaySignal{Model: q.Model, Org: q.Org, Key: q.Key, User: x.g.pseudonymize(r.User), Session: findSentSession(q), Request: x.id}
	s := monitor.NewSample(drawn, about, x.wr, x.rt)
	s.Prompt(x.body)
	if q.Generates && s.Answers() {
		s.NoteRequest(x.body)
		ss.sample = s
	}
}

// tapAnswer passes on a whole answer.
func (ss *signalStage) tapAnswer(c *call, body []byte) {
	x := ss.x
	if x.sessions.awaitsID {
		x.sessions.noteResponse(c, body)
	}
	if ss.sample != nil {
		ss.sample.Answer(body)
	}
	if x.restoration.checked {
		x.restoration.staged.Load().Answer(body)
	}
}

// tapEvent passes on an event of a stream.
func (ss *signalStage) tapEvent(c *call, framer *wire.Framer, event []byte) {
	x := ss.x
	data, ok := framer.Data(event, x.scratch[:0])
	if ok && x.sessions.awaitsID {
		x.sessions.noteResponse(c, data)
	}
	if ok && ss.sample != nil {
		ss.sample.Event(data)
	}
	for _, check := range ss.checks {
		if ok {
			check.sample.Event(data)
		}
	}
	if x.restoration.checked {
		x.restoration.staged.Load().Event(event, data, ok)
	}
}

// noteTraits passes a call that has ended to the store of traits.
func (ss *signalStage) noteTraits(c *call, r *record.Call) {
	if ss.x.probe != nil {
		return // an evaluation repeats the prompts of callers, and is not related to them
	}
	t := trait.Call{ID: ss.x.id, Request: &c.req, Model: r.Request.Model, End: r.At.Add(r.Took), Took: r.Took, Category: ss.refused, NotServed: r.Outcome == record.Failed, Prompt: ss.prompt}
	t.Marks = r.Marks
	ss.mu.Lock()
	t.Filters = ss.matched
	ss.mu.Unlock()
	if r.Outcome == record.Refused || r.Outcome == record.Limited || r.Outcome == record.Cut {
		t.NotServed, t.StoppedBy = true, r.Corrections
	}
	ss.x.g.traits.Add(t, ss.promptBody(c))
}

// promptBody returns the body of a call if it has a prompt for the store of traits, and otherwise an empty one.
func (ss *signalStage) promptBody(c *call) trait.Body {
	x := ss.x
	if x.probe != nil || !c.req.Generates || x.env.Form || x.rt.Op == wire.OpBatch {
		return trait.Body{}
	}
	if s := x.hook; s != nil && (len(s.check.Prompts) == 0 || s.channel.Precheck) { // After a precheck, the proxy sees the prompt.
		return trait.Body{}
	}
	return trait.Body{JSON: x.body, Outline: x.env.Outline}
}

// notePrompt passes the prompt to the store of traits before the call ends, since its body is freed.
func (ss *signalStage) notePrompt(c *call) {
	if body := ss.promptBody(c); body.JSON != nil {
		ss.mu.Lock()
		flagged := len(ss.matched) > 0
		ss.mu.Unlock()
		ss.prompt = ss.x.g.traits.Ahead(body, flagged)
	}
}
