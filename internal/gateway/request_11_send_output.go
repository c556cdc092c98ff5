package gateway

import (
	"cmp"
	"net/http"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/output"
	"andon/internal/wire"
	"andon/order"
)

// This file counts every attempt at an upstream in the gateway's output totals, whether or not its response reaches the
// caller. The control plane treats tokens that are missing here as traffic that bypasses Andon.

// outputAttempt is the current attempt in the output totals.
type outputAttempt struct {
	counter *output.Counter // nil: no attempt is open
	status  int             // of the upstream's response; 0: none has arrived
	model   *catalog.Model
	seconds []secondOutput
}

// secondOutput is the part of an attempt that belongs to another model, such as an advisor.
type secondOutput struct {
	key     output.Key
	counter *output.Counter
	tokens  int64
}

// openSecond returns the part of another model, which counts as running from the first call on.
func (a *outputAttempt) openSecond(totals *output.Totals, key output.Key) *secondOutput {
	for i := range a.seconds {
		if a.seconds[i].key == key {
			return &a.seconds[i]
		}
	}
	a.seconds = append(a.seconds, secondOutput{key: key, counter: totals.Begin(key)})
	return &a.seconds[len(a.seconds)-1]
}

// endSeconds counts the steps of other models under those models, and returns their tokens. steps may be nil.
func (a *outputAttempt) endSeconds(totals *output.Totals, steps *[]wire.Step) (tokens int64) {
	if steps != nil {
		for _, step := range *steps {
			if step.Model != "" {
				second := a.openSecond(totals, a.model.FindSecondOutputKey(step.Model))
				second.tokens = wire.Sum(second.tokens, step.Output)
			}
		}
	}
	for _, second := range a.seconds {
		if second.tokens == 0 {
			second.counter.Cancel()
			continue
		}
		second.counter.End(second.tokens, 0)
		tokens = wire.Sum(tokens, second.tokens)
	}
	a.seconds = nil
	return tokens
}

// countsInOutput reports whether the request makes a model work now. Batches are left out, as in providers' reports.
func (x *exchange) countsInOutput() bool {
	switch x.rt.Op {
	case wire.OpBatch, wire.OpFineTune, wire.OpCountTokens:
		return false
	}
	return x.runsModel() || x.unknown.isUnread()
}

// beginOutput opens an attempt. A probe's sandbox has no totals, because it reaches no upstream.
func (x *exchange) beginOutput(c *call) {
	if x.g.output == nil || c.model.Upstream == "" || !x.countsInOutput() {
		return
	}
	attempt := &x.provider.output
	*attempt = outputAttempt{counter: x.g.output.Begin(c.model.OutputKey()), model: c.model}
	for _, named := range x.limits.pricing.named { // The provider may use them at any time during the attempt.
		attempt.openSecond(x.g.output, named.OutputKey())
	}
}

// endOutput adds the tokens of the open attempt, if there is one.
func (x *exchange) endOutput() {
	counter := x.provider.output.counter
	if counter == nil {
		return
	}
	x.provider.output.counter = nil
	reported := x.tally.usage.Output
	estimated := x.tally.outputTokens() - reported
	if reported == 0 && estimated == 0 && x.hasUnseenOutput() {
		estimated = x.guessUnseenOutput()
	}
	reported -= x.provider.output.endSeconds(x.g.output, x.tally.usage.Steps)
	counter.End(reported, estimated)
}

// hasUnseenOutput reports whether the upstream may have generated tokens for an attempt in which the gateway saw none.
func (x *exchange) hasUnseenOutput() bool {
	if !x.call.sent || x.tally.unused || x.provider.output.status >= http.StatusBadRequest {
		return false
	}
	if x.unknown.isUnread() {
		return x.r.Method == http.MethodPost
	}
	if x.rt.Op == wire.OpRun {
		return true
	}
	isUnfinished := x.outcome.result != resultOK || x.job.isRunning()
	return x.generates() && isUnfinished && !x.outcome.fault.IsFailure()
}

// guessUnseenOutput returns the request's maximum of output tokens, within reason. Because the guess counts as an
// estimate, many such requests make the comparison unknown.
func (x *exchange) guessUnseenOutput() int64 {
	return min(cmp.Or(x.env.MaxTokens, unboundedAsks), smallBound)
}

// countCheckedOutput counts a request that another proxy sends to the upstream after a check.
func (x *exchange) countCheckedOutput(c *call) {
	if x.g.output != nil && c.model.Upstream != "" {
		x.g.output.Begin(c.model.OutputKey()).End(0, x.guessUnseenOutput())
	}
}

// reportOutput returns the output totals for a heartbeat. A background response counts as running until it has ended at
// its provider.
func (g *Gateway) reportOutput() *order.OutputTotals {
	k := g.catalog()
	jobs := map[output.Key]int64{}
	for _, running := range g.jobs.ListGenerating() {
		if standIn := running.StandIn; standIn != nil {
			jobs[output.Key{Upstream: running.Upstream, Model: standIn.Model}]++
			continue
		}
		for _, fact := range running.Facts {
			if m := cmp.Or(k.ByName[fact.Derivative], k.ByName[fact.Model]); m != nil {
				jobs[output.Key{Upstream: running.Upstream, Model: m.Name}]++
			}
		}
	}
	return g.output.Report(k.ListOutputs(), jobs)
}
