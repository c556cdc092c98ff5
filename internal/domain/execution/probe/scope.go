package probe

import (
	"cmp"
	"net/netip"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/field"
)

// matchers decide which requests a correction and its parts apply to. Probes use only requests for which the result
// is effect.All or effect.None.
type matchers struct {
	scope       *effect.Matcher   // scope matches the correction without its stages.
	models      *effect.Matcher   // models matches only the models and versions.
	share       *effect.Matcher   // share matches only the share.
	stages      []*effect.Matcher // Each matches everyone except the callers of one stage.
	stageShares []*effect.Matcher // Each matches everyone except the share of one stage.

	standIn *target // standIn is a model in the scope. It is set only for hooks, whose checks may name no model.
}

func newMatchers(c *correction.Correction, lists correction.Lists) (m matchers, err error) {
	compile := func(part correction.Correction) *effect.Matcher {
		part.ID = c.ID // The ID determines who is in a share.
		one, failed := effect.NewMatcher(&part, lists)
		err = cmp.Or(err, failed)
		return one
	}
	whole := *c
	whole.Returned = nil
	m.scope = compile(whole)
	m.models = compile(effect.BlockModelsOf(c))
	m.share = compile(correction.Correction{Share: c.Share})
	for _, stage := range c.Returned {
		m.stages = append(m.stages, compile(correction.Correction{Returned: []correction.Clause{stage}}))
		stage.Scope = correction.Scope{All: true}
		stage.Names = nil
		m.stageShares = append(m.stageShares, compile(correction.Correction{Returned: []correction.Clause{stage}}))
	}
	return m, err
}

// isRestricted reports whether the correction applies to the request's caller and model, whatever else the request
// asks for.
func (m *matchers) isRestricted(q *correction.Request) bool {
	return m.isInScope(q) && m.isInNoStage(q)
}

// isInScope reports whether the request is in the correction's scope. A check without a model is, if the scope
// includes unknown models and the model is all that is uncertain.
func (m *matchers) isInScope(q *correction.Request) bool {
	extent := m.scope.Applies(q)
	if extent == effect.Some && q.ModelUnknown && m.standIn != nil {
		named := *q
		named.ModelUnknown = false
		m.standIn.describeModel(&named)
		extent = m.scope.Applies(&named)
	}
	return extent == effect.All
}

func (m *matchers) isInNoStage(q *correction.Request) bool {
	return !slices.ContainsFunc(m.stages, func(stage *effect.Matcher) bool { return stage.Applies(q) != effect.All })
}

// isRestored reports whether the request is in the correction's scope, and stage i has restored its access.
func (m *matchers) isRestored(i int, q *correction.Request) bool {
	return m.isInScope(q) && m.stages[i].Applies(q) == effect.None
}

// isInStageShare reports whether the request's caller is in the share of stage i.
func (m *matchers) isInStageShare(i int, q *correction.Request) bool {
	return m.stageShares[i].Applies(q) == effect.None
}

// isInShare reports whether the request's caller is in the correction's share.
func (m *matchers) isInShare(q *correction.Request) bool { return m.share.Applies(q) != effect.None }

// parsePrefix parses an IP address or a prefix from a scope.
func parsePrefix(text string) netip.Prefix {
	p, _ := field.ParsePrefix(text) // The correction has already been validated.
	return p
}

func firstOrEmpty(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// evaluatePolicy returns a policy's decision for a request. The result is valid until the next call.
func (p *planner) evaluatePolicy(policy *correction.Policy, q *correction.Request) *correction.Verdict {
	policy.Decide(q, correction.At(p.world.Now), &p.verdict)
	return &p.verdict
}

// emptyList is a named list of a dimension, without entries.
type emptyList string

func (l emptyList) Dimension() string     { return string(l) }
func (emptyList) Has(string) bool         { return false }
func (emptyList) HasPairs() bool          { return false }
func (emptyList) HasAddr(netip.Addr) bool { return false }
