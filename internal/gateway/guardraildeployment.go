package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/ruleset"
)

// Andon's hook sends a check before each call to one of LiteLLM's deployments. If that is the first check of a request,
// it counts like any other. Otherwise the request has been counted and recorded already. The call can still be refused,
// but it passes only the filters and limits that the request has not met yet, such as those of a fallback model.

// admitRepeated replaces filters and limits for another call of a request that an earlier check has allowed.
func (s *guardrailStage) admitRepeated(c *call, rl *ruleset.Ruleset) (*reason, string) {
	x := s.x
	passed := s.findPassedRules(c, rl)
	if !s.check.Unreadable { // Otherwise the filters have seen only a part of the input.
		x.verdict.Filters = removeRules(x.verdict.Filters, passed.Filters)
	}
	x.verdict.Limits = removeRules(x.verdict.Limits, passed.Limits)
	return x.admitCall(c, rl)
}

// findPassedRules returns the rules that apply to the request with the models for which it has been allowed.
// The hook lists these models, so the result does not depend on which gateway has answered the earlier checks.
func (s *guardrailStage) findPassedRules(c *call, rl *ruleset.Ruleset) (passed correction.Verdict) {
	k := s.x.catalog
	names := s.check.AllowedModels
	models := k.FindAll(names)
	if slices.Contains(names, "") { // A check without a model is decided for all of them.
		models = slices.Clone(k.Models)
	}
	if first := k.Resolve(names[0]); first != nil {
		models = append(models, first)
	} else {
		models = append(models, k.NewUnconfigured("", nil))
	}
	now, _ := s.x.g.clock.Span()
	var verdict correction.Verdict
	for _, m := range models {
		request := c.req
		m.Describe(&request)
		rl.Policy.Decide(&request, now, &verdict)
		passed.Join(&verdict)
	}
	return passed
}

func removeRules(rules, removed []*correction.Rule) []*correction.Rule {
	return slices.DeleteFunc(rules, func(r *correction.Rule) bool {
		return slices.ContainsFunc(removed, func(other *correction.Rule) bool { return other.Correction.ID == r.Correction.ID })
	})
}
