package gateway

import (
	"math"
	"testing"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/order"
)

func TestOutputBound_CountsOutputUnderASpendLimit(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, tc := range map[string]struct {
		change func(x *exchange)
		want   bool
	}{
		"an ordinary request":      {func(*exchange) {}, true},
		"a probe":                  {func(x *exchange) { x.probe = new(order.Probe) }, false},
		"it cannot be changed":     {func(x *exchange) { x.call.can.Rewrite = false }, false},
		"the output costs nothing": {func(x *exchange) { x.call.model.EffectivePrice.OutputPerM = 0 }, false},
	} {
		x := r.chat(`,"stream":true`, spendLimit)
		r.admit(x)
		tc.change(x)
		before := sumCounted(x)
		x.limits.holdUntilUsage()
		r.check(name, sumCounted(x) > before, tc.want)
	}
	x := r.chat(`,"stream":true`, limitPerHour("output_tokens", 100_000))
	r.admit(x)
	x.limits.holdUntilUsage()
	r.check("a limit on tokens holds no more", sumCounted(x), int64(unboundedAsks))
}

func TestOutputBound_LimitsTheResponse(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	const stream = `,"stream":true`
	tokens := func(n int64) string { return limitPerHour("output_tokens", n) }
	dollars := func(amount string) string {
		return correctAll("rate", `"metric":"spend","amount":"`+amount+`","window":"1h"`, "")
	}
	for name, tc := range map[string]struct {
		members     string
		kind        string
		corrections []string
		maximum     int64  // that is written into the request
		endedBy     string // the limit that withholds a longer response
	}{
		"a plain response":          {"", "", []string{tokens(1000)}, 1000, "c-1"},
		"beyond its reservation":    {`,"max_tokens":900`, "", []string{tokens(1000)}, 0, "c-1"},
		"a stream gets all":         {stream, "", []string{tokens(2000)}, 2000, "c-1"},
		"the smaller of two limits": {stream, "", []string{tokens(2000), tokens(1500)}, 1500, "c-2"},
		"the first of equal limits": {stream, "", []string{tokens(2000), tokens(2000)}, 2000, "c-1"},
		"a background response":     {stream, job.Background, []string{tokens(20_000)}, 10_000, ""},
		"spend, in a stream":        {stream, "", []string{dollars("1")}, 99_995, "c-1"},
		"spend, plenty":             {stream, "", []string{dollars("2")}, 0, ""},
		"spend, in a plain one":     {"", "", []string{dollars("1")}, 49_998, ""},
		"spend, in the background":  {"", job.Background, []string{dollars("1")}, 99_996, ""},
	} {
		x := r.chat(tc.members, tc.corrections...)
		x.job.kind = tc.kind
		r.admit(x)
		r.check(name, x.verdict.OutputTokens, tc.maximum)
		endedBy := ""
		if rule := x.limits.outputLeft.rule; rule != nil {
			endedBy = rule.Correction.ID
		}
		r.check(name+": ended by", endedBy, tc.endedBy)
	}
}

func TestOutputBound_LowersTheMaximum(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, tc := range map[string]struct {
		asked, clamp, allowed int64
		addsLarge             bool
		want                  [3]int64 // the maximum, the corrections that set it, and the large maximum
	}{
		"it asks for what is allowed": {100, 0, 100, false, [3]int64{}},
		"it asks for more":            {101, 0, 100, false, [3]int64{100, 1, 0}},
		"it asks for far more":        {9000, 0, 8000, false, [3]int64{8000, 1, 0}},
		"a clamp is as low":           {0, 100, 100, false, [3]int64{100, 0, 0}},
		"a clamp is higher":           {0, 101, 100, false, [3]int64{100, 1, 0}},
		"a small maximum is added":    {0, 0, smallBound - 1, false, [3]int64{smallBound - 1, 1, 0}},
		"a large one is not":          {0, 0, smallBound, false, [3]int64{}},
		"unless money is at stake":    {0, 0, smallBound, true, [3]int64{smallBound, 1, smallBound}},
		"more than a model returns":   {0, 0, longestOutput, true, [3]int64{}},
	} {
		x := r.chat("")
		x.env.MaxTokens = tc.asked
		x.verdict.OutputTokens = tc.clamp
		x.limits.lowerMaximum(nil, tc.allowed, tc.addsLarge)
		r.check(name, [3]int64{x.verdict.OutputTokens, int64(len(x.verdict.Clamps)), x.limits.largeMaximum}, tc.want)
	}
	for name, tc := range map[string]struct {
		change func(x *exchange)
		want   int64
	}{
		"no field for it":           {func(x *exchange) { x.env = wire.Envelope{} }, 0},
		"a field without a limit":   {func(x *exchange) { x.env = wire.Envelope{MaxAt: []wire.Region{{}}} }, 9000},
		"a field that is null":      {func(x *exchange) { x.env = wire.Envelope{MaxNull: wire.Region{End: 1}} }, 9000},
		"a completion":              {func(x *exchange) { x.rt.API = openai.Completions }, 0},
		"one that asks for all":     {func(x *exchange) { x.rt.API, x.env.Boundless = openai.Completions, true }, 9000},
		"it cannot be sent again":   {func(x *exchange) { x.call.can.Resend = false }, 0},
		"the model has refused":     {func(x *exchange) { x.limits.capRetry = &capRetry{model: x.call.model, tokens: 5000} }, 5000},
		"another model has refused": {func(x *exchange) { x.limits.capRetry = &capRetry{tokens: 5000} }, 9000},
	} {
		x := r.chat("")
		tc.change(x)
		r.check(name, x.limits.chooseLargeMaximum(9000), tc.want)
	}
}

func TestOutputBound_RetriesOnlyForTheMaximumThatItAdded(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	const none, tooMany = -1, "at most 8192 tokens"
	nothing := func(*exchange) {}
	for name, tc := range map[string]struct {
		status  int
		message string
		change  func(x *exchange)
		want    int64 // the maximum of the next attempt
	}{
		"a named cap":                 {400, tooMany, nothing, 8192},
		"a named cap, with 422":       {422, tooMany, nothing, 8192},
		"no number":                   {400, "too many tokens", nothing, smallBound},
		"the context":                 {400, "context of 8192 tokens", nothing, 0},
		"a budget":                    {400, "budget of 8192", nothing, smallBound},
		"a quota":                     {429, "too large: 8192 tokens", nothing, smallBound},
		"a rate limit":                {429, tooMany, nothing, none},
		"another error":               {400, "bad request", nothing, none},
		"a bad key":                   {401, tooMany, nothing, none},
		"a server error":              {500, tooMany, nothing, none},
		"the field's other name":      {400, "use max_completion_tokens", nothing, none},
		"which was tried":             {400, "use max_completion_tokens", func(x *exchange) { x.rewrite.rebounded = true }, smallBound},
		"no maximum was added":        {400, tooMany, func(x *exchange) { x.rewrite.change.OutputTokens, x.limits.largeMaximum = 0, 0 }, none},
		"a clamp has set the maximum": {400, tooMany, func(x *exchange) { x.limits.largeMaximum = 0 }, none},
		"the model has run":           {400, tooMany, func(x *exchange) { x.tally.unused = false }, none},
		"the second attempt":          {400, tooMany, func(x *exchange) { x.limits.capRetry = &capRetry{model: x.call.model} }, none},
		"after another model's":       {400, tooMany, func(x *exchange) { x.limits.capRetry = new(capRetry) }, 8192},
	} {
		x := r.chat("")
		x.rewrite.change.OutputTokens = 20_000
		x.limits.largeMaximum = 20_000
		x.tally.unused = true
		tc.change(x)
		got := int64(none)
		if x.limits.retriesWithSmallerMaximum(tc.status, []byte(tc.message)) {
			got = x.limits.capRetry.tokens
		}
		r.check(name, got, tc.want)
	}
	for name, tc := range map[string]struct {
		change func(x *exchange)
		want   int64
	}{
		"a cap that was accepted":  {nothing, 8192},
		"a guess":                  {func(x *exchange) { x.limits.capRetry.named = false }, longestOutput},
		"no usage":                 {func(x *exchange) { x.tally.usage = wire.Usage{} }, longestOutput},
		"another model has served": {func(x *exchange) { x.call.model = new(catalog.Model) }, longestOutput},
	} {
		x := r.chat("")
		model := x.call.model
		x.limits.capRetry = &capRetry{model: model, tokens: 8192, named: true}
		x.tally.usage.Output = 1
		tc.change(x)
		x.limits.rememberOutputCap()
		x.call.model = model
		r.check(name, x.limits.findOutputCap(), tc.want)
	}
}

func TestOutputBound_ExtendsOnlyTheLimitsOnOutput(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, first := range map[string]string{"requests": limitPerHour("requests", 5), "spend, for a plain response": spendLimit} {
		x := r.chat(`,"max_tokens":10`, first, limitPerHour("output_tokens", 1000))
		r.admit(x)
		before := sumCounted(x)
		var length wire.Length
		length.AddBody(x.wr, x.rt, []byte(`{"usage":{"prompt_tokens":1,"completion_tokens":500}}`))
		r.check(name+": withheld by", findRefuser(x.limits.coverOutput(&length)), "")
		r.check(name, sumCounted(x), before)
		r.check(name+": covered", x.limits.covered >= 500 && x.limits.covered < math.MaxInt64, true)
	}
}

func TestTokenLimit_IsTheSmallerOfAClampAndARateLimit(t *testing.T) {
	t.Parallel()
	r := newStageRig(t)
	for name, tc := range map[string]struct {
		change func(x *exchange)
		left   int64
		tokens int64
		rule   string
	}{
		"the clamp is smaller": {func(*exchange) {}, 101, 100, "c-2"},
		"both are equal":       {func(*exchange) {}, 100, 100, "c-1"},
		"several choices":      {func(x *exchange) { x.env.Choices = 5 }, 9000, 500, "c-2"},
		"which are clamped":    {func(x *exchange) { x.env.Choices, x.verdict.Choices = 5, 2 }, 9000, 200, "c-2"},
		"with an advisor":      {func(x *exchange) { x.env.Advice = 1 }, 9000, 100 + wire.MinThinking, "c-2"},
		"an embedding":         {func(x *exchange) { x.rt.Op = wire.OpEmbed }, 9000, 9000, "c-1"},
	} {
		x := r.chat("", limitPerHour("output_tokens", 9000), correctAll("capability", `"clamp":{"output_tokens":100}`, ""))
		x.limits.outputLeft = tokenLimit{tc.left, x.verdict.Limits[0]}
		tc.change(x)
		got := x.rewrite.tokenLimit()
		r.check(name, got.tokens, tc.tokens)
		r.check(name+": set by", got.rule.Correction.ID, tc.rule)
	}
	for atLeast, want := range map[int64]int64{10: 10, 11: 30} {
		x := r.chat(`,"n":3`)
		x.tally.usage.Output = 10
		x.correctUsage(atLeast)
		r.check("the usage of three choices", x.tally.usage.Output, want)
	}
}
