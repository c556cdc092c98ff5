package gateway

import (
	"cmp"
	"net/http"
	"slices"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
)

// This file decides whether an operator has intended a refusal. It lists what is intended and what is the caller's own
// mistake, so that any other refusal counts as Andon's failure, including one that is added later.

// describeRefusal returns why Andon has refused or ended a request. It is zero for any other result.
func (x *exchange) describeRefusal(c *call, result outcomes.Result) outcomes.Refusal {
	if result != outcomes.Refused {
		return outcomes.Refusal{}
	}
	why := c.explained.Load()
	switch {
	case why == nil && x.outcome.status < http.StatusInternalServerError, why != nil && why.isMistake:
		return outcomes.Refusal{}
	case why == nil:
		return outcomes.Refusal{Intent: outcomes.Unintended, Cause: x.outcome.code}
	case len(why.refused) == 0:
		return outcomes.Refusal{Intent: outcomes.Unintended, Cause: why.code}
	}
	refusal := outcomes.Refusal{Intent: outcomes.Unintended, Cause: x.findRefusalCause(why), Correction: why.refused[0].Correction.ID}
	switch refusal.Cause {
	case outcomes.CauseCorrection, outcomes.CauseFilterMatch, outcomes.CauseLimitUsed:
		refusal.Intent = outcomes.Intended
	}
	return refusal
}

// findRefusalCause returns why a correction has refused a request.
func (x *exchange) findRefusalCause(why *reason) string {
	rule := why.refused[0]
	lacksList := func(r *correction.Rule) bool { return why.ruleset.Lists.LacksAny(r.Correction) }
	isSound := func(r *correction.Rule) bool { return !lacksList(r) }
	switch {
	case why.ruleset != nil && !slices.ContainsFunc(why.refused, isSound):
		return outcomes.CauseListMissing
	case why.cause != "" || why.code != "": // A correction that does what it says needs no error code of its own.
		return cmp.Or(why.cause, why.code)
	case rule.Filter() == nil || isSessionFilter(rule) || why.swept:
		return outcomes.CauseCorrection
	case x.hasMatched(rule.Correction.ID):
		return outcomes.CauseFilterMatch
	}
	return outcomes.CauseCannotCheck
}

// hasMatched reports whether a filter has matched the request or its response.
func (x *exchange) hasMatched(id string) bool {
	x.signals.mu.Lock()
	defer x.signals.mu.Unlock()
	return slices.Contains(x.signals.matched, id) || slices.Contains(x.prompt.redacted, id) || slices.Contains(x.answer.redacted, id)
}
