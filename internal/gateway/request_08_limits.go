package gateway

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/spend"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
)

// limitStage holds what a call has reserved under rate corrections.
type limitStage struct {
	x            *exchange
	rules        []*correction.Rule // the rate rules that apply to the call
	grants       []grant
	shadowGrants []grant      // under limits in shadow mode
	outputLeft   tokenLimit   // what the limits on tokens leave for the response
	covered      int64        // the output tokens that all grants have reserved; see coverOutput
	tariff       spend.Tariff // of the model for which the grants were taken
	pricing      pricing
	failed       bool      // the provider has failed, although the outcome does not say so yet
	patience     int64     // monotonic time until which the call waits in a queue; 0: it has not waited
	reservedAt   int64     // the limiter's time at which the grants were taken
	largeMaximum int64     // the maximum that chooseLargeMaximum has added to the request; 0: none
	capRetry     *capRetry // nil: no provider has refused such a maximum
}

func (l *limitStage) emptied() limitStage {
	clear(l.grants[:cap(l.grants)])
	return limitStage{grants: l.grants[:0]}
}

// grant is what a call has reserved under one rate correction.
type grant struct {
	limit.Grant
	rule  *correction.Rule
	input int64 // estimated input tokens, for answers that report no usage
}

const (
	bytesPerToken = 4    // of text: an estimate until usage is reported
	unboundedAsks = 1024 // output tokens reserved for a call that sets no maximum
	longestQueue  = 30 * time.Second
	longestShare  = 400 * time.Millisecond
	longestDue    = time.Second // a step of a window of a minute, the longest that clients wait for
	firstLook     = 5 * time.Millisecond
	nextLook      = 100 * time.Millisecond // for what running calls have reserved
)

// admit counts the call in its sessions, and reserves what it may use under the rate
// corrections of the verdict. It returns why the call is refused, and the name of the model
// that may serve instead.
//
// Both are also empty if the call was ended while it waited (see its state), or if a new order
// came into force: then the call has to be decided again, since the limit may be gone.
//
// If several gateways share a limit and this one has used its part of the current round, a
// call that would fit waits for the next round: some milliseconds, and at most longestShare,
// whatever happens on the bus. A caller that returns when it was told to also waits, if its
// count expires a little later.
func (l *limitStage) admit(c *call, rl *ruleset.Ruleset) (*reason, string) {
	x := l.x
	x.noteOptions(c)
	if why, fallback := x.sessions.enter(c, rl); why != nil {
		return why, fallback
	}
	l.rules, l.outputLeft, l.tariff = x.verdict.Limits, tokenLimit{}, x.tariff(c.model)
	l.failed = false
	l.largeMaximum = 0
	if len(x.verdict.Limits) == 0 {
		return nil, ""
	}
	for _, r := range x.verdict.Limits {
		if why := l.checkSpend(rl, r); why != nil {
			x.release()
			c.retryAfter = 0
			return why, c.model.FallbackFor(r)
		}
	}
	var share int64
	looksLeft := x.allowedHeldLooks()
	last, waited := false, false
	for {
		mono := x.g.clock.Mono()
		rule, no := l.reserve(c, mono, last)
		if rule == nil {
			l.reservedAt = x.g.limits.Now(mono)
			l.reserveHiddenCosts(l.reservedAt)
			l.boundAnswer(l.reservedAt)
			return nil, ""
		}
		if why := l.refuseLargePrompt(rl, rule); why != nil {
			x.release()
			c.retryAfter = 0 // waiting does not help
			return why, c.model.FallbackFor(rule)
		}
		wait := no.Wait
		queues, places := rule.Correction.Params.OnExceed == "queue", rule.Correction.Params.Metric == "concurrent"
		switch {
		case no.Share && !last:
			if share == 0 {
				share = mono + int64(longestShare)
			}
			last = mono+int64(wait) >= share
		case no.Due && wait <= longestDue && !waited:
			waited = true
		case no.Held && !queues && rule.Correction.IsSpendLimit() && looksLeft > 0:
			looksLeft--
			wait = heldLookEvery
		case !queues:
			return l.limited(c, rl, rule, no)
		default:
			if l.patience == 0 {
				l.patience = mono + int64(longestQueue)
			}
			if mono+int64(wait) > l.patience && !places || mono >= l.patience {
				x.release()
				return l.limited(c, rl, rule, no)
			}
			if places {
				wait = firstLook // a running call may end at any moment
			} else if no.Held {
				wait = nextLook
			}
			share, last = 0, false
		}
		ctx, stop := c.wait(x.r.Context())
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-ctx.Done():
		case <-rl.Replaced():
		}
		t.Stop()
		stop()
		if x.r.Context().Err() != nil {
			c.depart()
		}
		if c.state.Load() != running || x.g.current.Load() != rl {
			return nil, ""
		}
	}
}

func (l *limitStage) limited(c *call, rl *ruleset.Ruleset, rule *correction.Rule, no limit.Denial) (*reason, string) {
	c.retryAfter = no.RetryAfter()
	l.x.restoration.join(c, &l.x.verdict)
	// Beyond the cap of a stop, the model's own fallback answers.
	detail := held(rule, no)
	if input := l.promptNeeds(rule); input > 0 && detail == "" {
		detail = refusal.Detail(rule.Correction) + " This request has about " + strconv.FormatInt(input, 10) + " input tokens."
	}
	return &reason{ruleset: rl, refused: []*correction.Rule{rule}, detail: detail, cause: findLimitCause(no)}, c.model.FallbackFor(rule)
}

// findLimitCause tells a limit that is used up from one whose rest is only reserved.
func findLimitCause(no limit.Denial) string {
	if no.Held || no.Share {
		return outcomes.CauseCorrection
	}
	return outcomes.CauseLimitUsed
}

// promptNeeds returns how much of a limit has to be left for the request's prompt.
func (l *limitStage) promptNeeds(r *correction.Rule) int64 {
	if l.x.probe != nil {
		return 0 // a probe tests the last token of a limit, whatever the size of its prompt
	}
	return limit.PromptNeeds(r.Correction.Params.Metric, l.x.env.InputTokens(len(l.x.body)))
}

// refuseLargePrompt returns why a prompt is refused that is larger than the whole limit, or nil.
func (l *limitStage) refuseLargePrompt(rl *ruleset.Ruleset, r *correction.Rule) *reason {
	params, input := &r.Correction.Params, l.promptNeeds(r)
	if input <= params.Maximum() {
		return nil
	}
	return &reason{ruleset: rl, refused: []*correction.Rule{r}, code: "andon_prompt_too_large", cause: outcomes.CauseCorrection,
		detail: "This request has about " + strconv.FormatInt(input, 10) + " input tokens, which is more than the whole " +
			refusal.Limit(params) + ". Send a shorter prompt."}
}

// held explains a refusal under a limit that is not used up: its rest is reserved for running calls,
// or for other gateways. It returns "" if the limit is used up, or if running calls are what it counts.
func held(rule *correction.Rule, no limit.Denial) string {
	p := &rule.Correction.Params
	switch {
	case no.Share, no.Held && p.Window > 0 && !tokens(p.Metric): // Only tokens and spend are reserved by running requests.
		return "The rest of the " + refusal.Limit(p) + " is currently reserved for requests at other gateways."
	case no.Held && p.Window > 0:
		return "The rest of the " + refusal.Limit(p) + " is reserved for requests that are still running. Send this request again when one of them has finished."
	}
	return ""
}

// reserve reserves under all limits or under none. Of the limits that the call exceeds, it
// returns the one that has capacity last, and when; a nil rule means success.
func (l *limitStage) reserve(c *call, mono int64, last bool) (*correction.Rule, limit.Denial) {
	x := l.x
	now := x.g.limits.Now(mono)
	for i, r := range x.verdict.Limits {
		if l.spares(r) {
			continue
		}
		buckets, ask, in := l.ask(r, &c.req)
		ask.Last = last && !r.Correction.IsSpendLimit() // Spend never settles for a smaller reservation.
		ask.Grows = r.Correction.IsSpendLimit() && c.can.Rewrite
		grants, no, ok := x.g.takeAll(l.grants, buckets, now, ask, r, in)
		if !ok {
			l.grants = freeAll(l.grants, now)
			if no.Share {
				return r, no
			}
			return l.longest(c, now, r, no, x.verdict.Limits[i+1:])
		}
		l.grants = grants
	}
	return nil, limit.Denial{}
}

// longest returns the limit that the call has to wait for the longest: first, which has denied it, or
// one of the others.
func (l *limitStage) longest(c *call, now int64, first *correction.Rule, no limit.Denial, others []*correction.Rule) (*correction.Rule, limit.Denial) {
	for _, r := range others {
		buckets, ask, _ := l.ask(r, &c.req)
		if ask.Each || l.spares(r) {
			continue
		}
		for _, b := range buckets {
			_, more := l.x.g.limits.Look(b.key, b.spec, now, ask.Needs())
			if more = l.x.g.capWait(more, r); more.Wait > no.Wait {
				first, no = r, no.And(more)
			}
		}
	}
	return first, no
}

// spares reports whether a call uses nothing of what a rate rule counts, such as one that
// counts tokens or uploads a file.
func (l *limitStage) spares(r *correction.Rule) bool {
	if r.Correction.IsSpendLimit() {
		return l.x.tariff(l.x.call.model).IsFree()
	}
	switch l.x.rt.Op {
	case wire.OpCountTokens, wire.OpFile, wire.OpListModels, wire.OpGetModel, wire.OpFineTune, wire.OpAccount:
		return tokens(r.Correction.Params.Metric)
	}
	return l.x.fetchesOutput() && tokens(r.Correction.Params.Metric)
}

func (g *grant) metric() string { return g.rule.Correction.Params.Metric }

// tokens reports whether a metric is settled from the usage of the answer.
func tokens(metric string) bool {
	switch metric {
	case "input_tokens", "uncached_input_tokens", "output_tokens", "total_tokens", "tool_calls", correction.MetricSpend:
		return true
	}
	return false
}

// ask returns the buckets in which a call counts under a rate rule, what to
// reserve, and the estimated input tokens.
func (l *limitStage) ask(r *correction.Rule, q *correction.Request) ([]bucket, limit.Ask, int64) {
	x := l.x
	p := &r.Correction.Params
	in, n := l.estimateWith(p.Metric, l.guessOutput())
	a := limit.Ask{N: n, Least: l.promptNeeds(r), AtMost: tokens(p.Metric), Each: distinct(p.Metric)}
	if r.Correction.IsSpendLimit() {
		a = l.askSpend()
		in += l.pricing.stored.tokens
	}
	buckets := x.listBuckets(r, q)
	if x.rt.Op == wire.OpCountTokens && !a.Each {
		for i := range buckets {
			buckets[i].key.Value += limit.TokenCounting
		}
	}
	if x.probe != nil {
		for i := range buckets {
			buckets[i].spec.Limit = max(0, p.Maximum()-x.probe.Used[r.Counter()])
		}
	}
	return buckets, a, in
}

// estimate returns what a call is expected to count: its input tokens, and the value for the
// metric.
func (l *limitStage) estimate(metric string) (input, n int64) {
	return l.estimateWith(metric, unboundedAsks)
}

// estimateWith is estimate with the output tokens to assume if the call sets no maximum.
func (l *limitStage) estimateWith(metric string, output int64) (input, n int64) {
	x := l.x
	input = x.env.InputTokens(len(x.body))
	if x.env.MaxTokens > 0 {
		output = x.env.MaxTokens
	}
	if x.verdict.OutputTokens > 0 {
		output = min(output, x.verdict.OutputTokens)
	}
	output = min(output, 1<<40) * min(answerCount(&x.env, 0), 1<<10) // the bound applies to each choice
	if x.rt.Op != wire.OpGenerate {
		output = 0
	}
	switch metric {
	case "input_tokens", "uncached_input_tokens":
		return input, input // how much the provider has cached is unknown
	case "output_tokens":
		return input, output
	case "total_tokens":
		return input, input + output
	case "tool_calls":
		if !x.env.HasTools && !x.env.Stored {
			return input, 0 // it offers none
		}
	}
	return input, 1
}

// settle replaces the reservations by what the call has used.
func (l *limitStage) settle() {
	if len(l.grants) == 0 {
		return
	}
	now := l.x.g.limits.Now(l.x.g.clock.Mono())
	for i := range l.grants {
		l.settleGrant(&l.grants[i], now)
	}
	l.rememberOutputCap()
	l.grants = l.grants[:0]
}

// settleTokens is settle for the limits that count usage. The other reservations stay.
func (l *limitStage) settleTokens() {
	now := l.x.g.limits.Now(l.x.g.clock.Mono())
	l.grants = slices.DeleteFunc(l.grants, func(g grant) bool {
		if tokens(g.metric()) {
			l.settleGrant(&g, now)
		}
		return tokens(g.metric())
	})
}

// release returns the reservations unused.
func (l *limitStage) release() {
	if len(l.grants) > 0 {
		l.grants = freeAll(l.grants, l.x.g.limits.Now(l.x.g.clock.Mono()))
	}
}

// freeAll returns reservations unused, and empties the list.
func freeAll(grants []grant, now int64) []grant {
	for i := range grants {
		grants[i].Free(now)
	}
	return grants[:0]
}

// settle replaces the reservation by what was used, under a limit on anything but spend.
func (g *grant) settle(now int64, u wire.Usage, toolCalls int64) {
	switch metric := g.metric(); {
	case metric == "concurrent":
		g.Free(now)
	case tokens(metric):
		g.Settle(now, countUsage(metric, u, g.input, toolCalls))
	}
}

// countUsage returns what a call counts under a limit on tokens or tool calls. Tool calls count when they begin in
// the answer, or as the provider reports those that it has run. An answer that exceeds its limit on tool calls is
// not ended, since the client has them already: the next call is refused.
func countUsage(metric string, u wire.Usage, estimatedInput, toolCalls int64) int64 {
	input := cmp.Or(u.Input, estimatedInput)
	switch metric {
	case "input_tokens":
		return input
	case "uncached_input_tokens":
		return max(0, input-u.Cached)
	case "output_tokens":
		return u.Output
	case "total_tokens":
		return wire.Sum(input, u.Output)
	}
	return max(toolCalls, u.Tools)
}

// metered reports whether the usage of this call's answer counts for a correction.
func (l *limitStage) metered() bool {
	if len(l.x.sessions.work) > 0 {
		return true
	}
	for i := range l.grants {
		if tokens(l.grants[i].metric()) {
			return true
		}
	}
	return false
}

// tallies reports whether the usage of this call's answer is read: if it counts for a
// correction, if calls are recorded, since previews of limits replay them, and if they become signals or telemetry.
func (l *limitStage) tallies(metered bool) bool {
	return metered || l.x.g.recorder != nil || l.x.g.observed != nil || len(l.shadowGrants) > 0 || l.x.g.cfg.Telemetry.On()
}

// offersTools reports whether the answer may call tools.
func (c *call) offersTools() bool { return c.req.Features&correction.Tools != 0 }
