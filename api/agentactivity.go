package api

import (
	"math"
	"slices"
	"strconv"

	"andon/internal/lib/words"
	"andon/order"
)

// HasOnlyChecks reports whether Andon knows the session only from its hooks. Its steps and spend are then unknown.
func (a *Agent) HasOnlyChecks() bool {
	return a.Steps == 0 && (a.Checks > 0 || len(a.Tools) > 0)
}

// HasOnlyTokens reports whether the session has used tokens, but no price is known for any of its steps.
func (a *Agent) HasOnlyTokens() bool { return a.Spend == 0 && a.Unpriced > 0 && a.Tokens > 0 }

// ListRules names the rules that the session's calls have matched, or their sets if an early release recorded them.
func (a *Agent) ListRules() []string {
	var names order.MatchNames
	for _, rule := range a.Rules {
		names.Add([]string{rule.Name}, nil)
	}
	for _, tool := range a.Tools {
		names.Add(tool.Rules, tool.Patterns)
	}
	return names
}

// HasPassedCalls reports whether Andon has let a call pass that matched a rule.
func (a *Agent) HasPassedCalls() bool {
	return slices.ContainsFunc(a.Rules, func(r order.RuleTotal) bool { return r.CountPassed() > 0 })
}

// CanCap reports whether a cap would affect the session. Hooks cannot apply one.
func (a *Agent) CanCap() bool { return a.Steps > 0 && !a.Stopped }

// CapAgentReason is the reason that Andon suggests for capping an agent session.
const CapAgentReason = "cap an agent session"

// SuggestCaps returns values for session_steps and session_spend that leave the session a little room to finish.
// spend is "" unless all of its steps have a price.
func (a *Agent) SuggestCaps() (steps, spend string) {
	const moreSteps, moreDollars = 50, 5
	steps = strconv.FormatInt(a.Steps+moreSteps, 10)
	if a.Spend > 0 && a.Unpriced == 0 {
		spend = strconv.FormatFloat(math.Ceil(a.Spend)+moreDollars, 'f', 0, 64)
	}
	return steps, spend
}

// CapAction returns the action that caps the steps and the spend of the session.
func (a *Agent) CapAction() *Action {
	steps, spend := a.SuggestCaps()
	action := words.ApplyCorrection.New().Operand("command", "clamp").Operand("cap", "session_steps="+steps)
	if spend != "" {
		action = action.Operand("cap", "session_spend="+spend)
	}
	return a.selectSession(action).Flag("reason", CapAgentReason)
}

// CountRequests returns how many requests the entries of a timeline stand for.
func CountRequests(timeline []order.RecordedRequest) (count int64) {
	for i := range timeline {
		count += max(timeline[i].Folded, 1)
	}
	return count
}

// DescribeRepeats says how often an agent made the same calls in a row, such as "the same call, 310 times". It
// returns "" for fewer than two times.
func DescribeRepeats(calls int, times int64) string {
	switch {
	case times < 2:
		return ""
	case calls > 1:
		return "the same calls, " + words.Number(times) + " times"
	}
	return "the same call, " + words.Number(times) + " times"
}
