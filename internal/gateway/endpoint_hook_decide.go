package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire/hook"
)

// decide replaces exchange.decide for a check, which no other model or version can serve. It returns why the check is
// refused, or nil.
func (s *hookStage) decide(c *call, rl *ruleset.Ruleset) *reason {
	x, v := s.x, &s.x.verdict
	now, mono := x.g.clock.Span()
	if !x.g.admits(rl, c.caller, now) {
		return &keyGone
	}
	x.under = rl
	rl.Policy.Decide(&c.req, now, v)
	mayContinue := !v.NoneNew && !slices.ContainsFunc(v.Refused, isStop)
	s.skippedReviews = s.listSkippedReviews(v)
	s.narrow(c, rl, now, v)
	s.endsRun = slices.ContainsFunc(v.Refused, refusesEveryStep)
	if !v.Allowed() {
		return &reason{ruleset: rl, refused: slices.Clone(v.Refused)}
	}
	if x.g.isStale(mono) && c.failsClosed() {
		return staleReason(rl)
	}
	if mayContinue {
		s.rememberSession(c)
	}
	if len(v.Shadow) == 0 {
		return nil
	}
	x.limits.shadow(c, rl)
	if !s.isModelCall() {
		x.signals.observeRequest(c, rl)
	}
	return nil
}

// isStop reports whether a rule is a stop that applies to checks, which a failover does not.
func isStop(r *correction.Rule) bool { return r.Correction.Kind == correction.Stop && !r.IsFailover() }

func refusesEveryStep(r *correction.Rule) bool {
	return isStop(r) || r.Correction.Kind == correction.Access
}

// narrow reduces the policy's verdict on a call to the rules that act on this check. A sweep may call it.
func (s *hookStage) narrow(c *call, rl *ruleset.Ruleset, now correction.Span, v *correction.Verdict) {
	s.channel.RemoveSkipped(v)
	if len(s.check.users) > 0 {
		effect.SpareByEitherID(rl.Policy, &c.req, now, v)
	}
	if s.check.name == hook.Codex && len(s.check.Calls) > 0 {
		matchCodexTool(s.check.Calls[0].Name, rl, v)
	}
	if s.check.precedesModelCall && !c.req.ModelUnknown { // The user may have left the session's last model because it is stopped.
		v.Refused = slices.DeleteFunc(v.Refused, func(r *correction.Rule) bool { return len(r.Correction.Scope.Models) > 0 })
	}
	v.Guards = v.Guards[:0] // The disabled tools that the check calls are among the refusals.
	v.Filters = slices.DeleteFunc(v.Filters, s.skipsFilter)
	v.Shadow = slices.DeleteFunc(v.Shadow, s.skipsFilter)
	if s.isModelCall() { // The checks of prompts and tool calls already count for all other corrections.
		v.Shadow = slices.DeleteFunc(v.Shadow, func(r *correction.Rule) bool {
			return len(r.Correction.Scope.Models) == 0 || !refusesEveryStep(r)
		})
	}
	if !s.channel.Precheck {
		return
	}
	if slices.ContainsFunc(v.Refused, refusesEveryStep) && s.isServedByProxy(c, rl, now) {
		v.Refused = slices.DeleteFunc(v.Refused, refusesEveryStep)
	}
	v.Shadow = slices.DeleteFunc(v.Shadow, func(r *correction.Rule) bool {
		isModelReplaced := len(r.Correction.Scope.Models) > 0 && c.model.FallbackFor(r) != ""
		return refusesEveryStep(r) && isModelReplaced
	})
}

// skipsFilter reports whether a rule is a filter for something that the check does not have. A session filter
// needs prompts too, for its later reviews.
func (s *hookStage) skipsFilter(r *correction.Rule) bool {
	if r.Filter() == nil || isSessionFilter(r) && !s.isModelCall() {
		return false
	}
	does := s.channel.FindCheckEffect(r.Correction)
	checksPrompt := does.FiltersPrompt && len(s.check.Prompts) > 0
	checksCalls := does.FiltersCalls && len(s.check.Calls) > 0
	return !checksPrompt && !checksCalls
}

// isServedByProxy reports whether a fallback would serve the agent's requests to the model.
func (s *hookStage) isServedByProxy(c *call, rl *ruleset.Ruleset, now correction.Span) bool {
	world := effect.World{Policy: rl.Policy, Models: c.model.Catalog.Evaluated, Now: now}
	route := effect.NewRoute(c.model.Facts(), s.channel.Constraints())
	trial := effect.Trial{Request: c.req}
	// The proxy removes disabled tools from a request instead of refusing it.
	trial.Request.Optional = c.req.Features | correction.SingleTools
	trial.Request.OptionalTools = c.req.Tools
	return world.Serves(&route, &trial)
}

// matchCodexTool lets corrections disable and keep a tool under the name that the proxy or an MCP server shows, which
// Codex changes in its checks.
func matchCodexTool(called string, rl *ruleset.Ruleset, v *correction.Verdict) {
	names := hook.ListCodexNames(called)
	for _, r := range v.Guards {
		guards, _ := rl.Guards(&correction.Verdict{Guards: []*correction.Rule{r}}, false)
		isDisabled := func(name string) bool { return guards.Main.CheckScriptTool(name) != nil }
		if slices.ContainsFunc(names, isDisabled) && !slices.Contains(v.Refused, r) {
			v.Refused = append(v.Refused, r)
		}
	}
	isCalled := func(kept string) bool { return slices.Contains(names, correction.NameInScript(kept)) }
	v.Refused = slices.DeleteFunc(v.Refused, func(r *correction.Rule) bool { return slices.ContainsFunc(r.KeptTools(), isCalled) })
}
