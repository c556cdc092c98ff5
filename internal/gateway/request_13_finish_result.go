package gateway

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/record"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/job"
	"andon/internal/gateway/observe"
	"andon/internal/gateway/refusal"
	"andon/internal/lib/words"
	"andon/internal/wire"
	"andon/internal/wire/fault"
	"andon/internal/wire/wires"
	"andon/order"
	"andon/signaltype"
)

// This file decides what the caller of a request got. The control plane adds these results up, and judges outages and
// failovers by them.

// move says that a request has left its model for a fallback, or that a failover has kept it from its model.
type move struct {
	outcomes.Move // Scans of running calls read it, so it changes only between rounds.

	lacksPrice bool           // The fallback has no price.
	failure    outcomes.Error // how the fallback has failed, if the caller got the first model's error instead
	isRejected bool           // That failure was a rejection.
}

// noteMove notes why the call turns to a fallback, whether or not that can take it.
func (r *rounds) noteMove(fallback *catalog.Model, why *reason) {
	c := r.c
	var by []string
	for _, rule := range why.refused {
		if rule.IsFailover() && r.model.FallbackFor(rule) == fallback.Name {
			by = append(by, rule.Correction.ID)
		}
	}
	switch {
	case why.upstream():
		by = append(by, outcomes.ByGateway)
	case by == nil:
		by = append(by, outcomes.ByCorrection)
	}
	if c.move == nil {
		c.move = new(move)
	}
	c.move.From = r.asked.Name
	c.move.To = fallback.Name
	c.move.By = strings.Join(merged(strings.Fields(c.move.By), by), " ")
	c.move.lacksPrice = fallback.EffectivePrice == nil
}

// describeResult returns the facts of a request that has ended.
func (x *exchange) describeResult(c *call) outcomes.Facts {
	facts := outcomes.Facts{
		Result:     x.decideResult(c),
		Route:      x.describeRoute(c),
		Streamed:   c.isStreamed(),
		TokenLimit: x.provider.tokenLimit,
		Trouble:    x.outcome.trouble,
		Lane:       x.findLane(),
	}
	facts.IsPolicyRefusal = facts.Result == outcomes.Rejected && x.outcome.fault == fault.Blocked
	if x.outcome.fault == fault.Limited && !x.ownKey(c) { // Each of the keys that callers pass through has its own quota.
		facts.Lane = outcomes.OwnKey
	}
	facts.Refusal = x.describeRefusal(c, facts.Result)
	switch facts.Result {
	case outcomes.Failed, outcomes.Rejected, outcomes.Refused:
		facts.Error = x.describeError(c, x.outcome.status)
	case outcomes.Waiting:
		if x.outcome.code == shuttingDown.code { // Only the control plane knows whether this wait was unusual.
			facts.Error = x.describeError(c, x.outcome.status)
		}
	}
	if !x.countsAsMoved(c, facts.Result) {
		return facts
	}
	facts.Move = c.move.Move
	if facts.Result == outcomes.Failed && c.move.failure != (outcomes.Error{}) {
		facts.Error = c.move.failure
		if c.move.isRejected {
			facts.Result = outcomes.Rejected
		}
	}
	return facts
}

// decideResult returns what the caller got. The outcome must have been classified.
func (x *exchange) decideResult(c *call) outcomes.Result {
	o := &x.outcome
	isMissing := o.fault == fault.NotFound || o.fault == fault.Withdrawn
	hasWaitedLong := hasLasted(c.measureWait(), outcomes.MinWait) && !x.g.wasFrozenWithin(c.measureWait())
	switch {
	case o.code == shuttingDown.code && hasWaitedLong: // The shutdown has only ended the wait.
		return outcomes.Waiting
	case o.code == answerStalled.code:
		return outcomes.Failed
	case o.isRefusal(), o.result == resultRejected, o.result == resultCut:
		return outcomes.Refused
	case o.isRejectedByProvider(), isMissing && x.classifyFailure(c) == signaltype.FaultRequest:
		return outcomes.Rejected
	case o.failure != "", o.result == resultCrashed:
		return outcomes.Failed
	case o.result != resultClientGone, o.hasResponded() && !c.isWaiting():
		return outcomes.Served
	case hasWaitedLong:
		return outcomes.Waiting
	}
	return outcomes.Abandoned
}

// hasLasted rounds a wait, because a caller's timeout starts a moment before the gateway's clock.
func hasLasted(wait, least time.Duration) bool { return wait.Round(time.Second) >= least }

// findTrouble returns what has gone wrong with a request without any error. The outcome must have been classified.
func (x *exchange) findTrouble(c *call) outcomes.Trouble {
	o := &x.outcome
	hasEndedQuietly := o.result == resultClientGone && o.failure == ""
	hasBeenEnded := o.code == shuttingDown.code || o.result == resultCut || o.result == resultRefused
	switch {
	case (o.result == resultOK || hasEndedQuietly) && x.isEmpty():
		return outcomes.Empty
	case c.lane.Load() == nil, !hasEndedQuietly && !hasBeenEnded, x.g.wasFrozenWithin(c.measureSilence()):
	case hasEndedQuietly && hasLasted(c.measureSilence(), outcomes.MinStall):
		return outcomes.Stalled
	case hasBeenEnded && hasLasted(c.measureSilence(), outcomes.MinWait): // Ending a request does not undo its stall.
		return outcomes.Stalled
	}
	return ""
}

// owesOutput reports whether a successful response must have content. One that starts a job only confirms that.
func (x *exchange) owesOutput() bool {
	return x.generates() && !x.job.detached && x.job.kind != job.Background && x.unknown == nil
}

// isEmpty reports whether the current attempt has ended normally, without the content that it owes.
func (x *exchange) isEmpty() bool {
	o := &x.outcome
	return o.output == fault.OutputMissing && o.fault == fault.None && o.failure == "" && x.owesOutput()
}

// findLane returns what sets a request's results apart from those of other callers, or "".
func (x *exchange) findLane() outcomes.Lane {
	switch tier := x.limits.pricing.asked.Tier; {
	case tier == order.TierFlex, tier == order.TierBatch:
		return outcomes.BestEffort
	case x.env.HasProviderKey:
		return outcomes.OwnKey
	}
	return ""
}

// measureTiming returns how long a request that has ended has waited for its first content, and after that.
func (x *exchange) measureTiming(c *call) (wait, pause time.Duration) {
	wait = cmp.Or(c.measureWait(), x.provider.waited)
	if x.outcome.trouble == outcomes.Stalled {
		return wait, c.measurePause()
	}
	return wait, x.provider.longestPause
}

// describeRoute returns the request's route, or zero if the request shows nothing about a model's health.
func (x *exchange) describeRoute(c *call) outcomes.Route {
	if x.unknown != nil || !x.runsModel() || !x.showsHealth() {
		return outcomes.Route{}
	}
	route := outcomes.Route{API: x.rt.API, Wire: c.api(), OwnFormat: wires.HasOwnFormat(x.wr, x.rt)}
	switch {
	case x.rt.Op == wire.OpGenerate:
		route.Task = outcomes.Generate
	case x.rt.Op == wire.OpEmbed:
		route.Task = outcomes.Embed
	case substitutes(x.rt):
		route.Task = outcomes.Media
	}
	return route
}

// describeError returns why the current attempt was not served.
func (x *exchange) describeError(c *call, status int) outcomes.Error {
	o := &x.outcome
	if o.code != "" || o.detail == nil {
		return outcomes.Error{Status: status, Code: o.code}
	}
	e := outcomes.Error{Status: status, Code: o.detail.Code, Option: o.detail.Option}
	isRejection := o.fault == fault.Invalid || o.fault == fault.NotFound
	if isRejection && x.isChosenByOperator(c) {
		e.Digest = o.detail.Digest
	}
	return e
}

// usesOperatorsAccount reports whether the caller has sent no provider key of its own, in a header or in the body.
func (x *exchange) usesOperatorsAccount(c *call) bool { return x.ownKey(c) && !x.env.HasProviderKey }

// countsAsMoved reports whether a result says anything about the failover that has moved the request.
func (x *exchange) countsAsMoved(c *call, result outcomes.Result) bool {
	switch {
	case c.move == nil:
		return false
	case result == outcomes.Served:
		return c.model.Name != c.move.From
	case result == outcomes.Refused:
		return len(x.outcome.corrections) > 0 && !x.isRefusedAtAskedModel(c)
	}
	return true
}

// isRefusedAtAskedModel reports whether a correction that has refused a moved request would also have done so without
// any failover.
func (x *exchange) isRefusedAtAskedModel(c *call) bool {
	request := c.req
	c.asked.Describe(&request)
	request.Excepted = []string{correction.EveryFailover}
	now, _ := x.g.clock.Span()
	var v correction.Verdict
	x.g.current.Load().Policy.Decide(&request, now, &v)
	hasLostPrice := c.move.lacksPrice && c.asked.EffectivePrice != nil
	hasRefused := func(r *correction.Rule) bool {
		return slices.Contains(x.outcome.corrections, r.Correction.ID) && !(hasLostPrice && r.Correction.IsSpendLimit())
	}
	return slices.ContainsFunc(slices.Concat(v.Refused, v.Limits, v.Filters, v.Sessions, v.Guards, v.Strips), hasRefused)
}

// maxUnlistedName keeps one long name from widening every row of a list of requests.
const maxUnlistedName = 80

// noteUnlistedModel marks a request that p refuses because the configuration lacks its model, so that it is recorded
// and counted.
func (x *exchange) noteUnlistedModel(p *wire.Problem) {
	if x.unknown == nil && x.probe == nil && p.Code == "model_not_found" && x.env.Model != "" && x.findModel(x.env.Model) == nil {
		x.noteUnknown(record.UnknownModel, words.Shorten(refusal.Printable(x.env.Model), maxUnlistedName))
	}
}

// reportUnlistedModel counts a request that noteUnlistedModel has marked.
func (x *exchange) reportUnlistedModel(c *call) {
	if x.unknown == nil || x.unknown.code != record.UnknownModel {
		return
	}
	facts := outcomes.Facts{Result: outcomes.Refused, Error: outcomes.Error{Status: x.outcome.status, Code: outcomes.CodeUnlisted}}
	x.g.observed.Ended(&observe.Call{Model: x.unknown.name, Org: c.req.Org, Key: c.req.Key, Outcome: outcomeNames[record.Refused], Facts: facts})
}
