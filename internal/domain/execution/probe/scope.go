package probe

import (
	"cmp"
	"net/netip"
	"slices"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/field"
)

// matchers tell whom a correction and its parts apply to. Probes are only made of requests for which the answer is
// effect.All or effect.None.
type matchers struct {
	scope  *effect.Matcher   // the correction without its stages
	models *effect.Matcher   // only its models and versions
	share  *effect.Matcher   // only its share
	stages []*effect.Matcher // for each stage, everyone but its callers
	draws  []*effect.Matcher // for each stage, everyone but its share
}

func newMatchers(c *correction.Correction, lists correction.Lists) (m matchers, err error) {
	matcher := func(part correction.Correction) *effect.Matcher {
		part.ID = c.ID // Shares are drawn by the id.
		one, failed := effect.NewMatcher(&part, lists)
		err = cmp.Or(err, failed)
		return one
	}
	whole := *c
	whole.Returned = nil
	m.scope = matcher(whole)
	m.models = matcher(correction.Correction{Scope: correction.Scope{Models: c.Scope.Models, Versions: c.Scope.Versions, Unknown: c.Scope.Unknown}})
	m.share = matcher(correction.Correction{Share: c.Share})
	for _, stage := range c.Returned {
		m.stages = append(m.stages, matcher(correction.Correction{Returned: []correction.Clause{stage}}))
		stage.Scope = correction.Scope{All: true}
		m.draws = append(m.draws, matcher(correction.Correction{Returned: []correction.Clause{stage}}))
	}
	return m, err
}

// isRestricted reports whether the correction is meant for the request's caller and model, whatever else it asks for.
func (m *matchers) isRestricted(q *correction.Request) bool {
	return m.scope.Applies(q) == effect.All && m.isInNoStage(q)
}

func (m *matchers) isInNoStage(q *correction.Request) bool {
	return !slices.ContainsFunc(m.stages, func(stage *effect.Matcher) bool { return stage.Applies(q) != effect.All })
}

// isGivenBack reports whether the correction would apply to the request but for its i-th stage.
func (m *matchers) isGivenBack(i int, q *correction.Request) bool {
	return m.scope.Applies(q) == effect.All && m.stages[i].Applies(q) == effect.None
}

// inDraw reports whether the request's subject is in the share of the i-th stage.
func (m *matchers) inDraw(i int, q *correction.Request) bool {
	return m.draws[i].Applies(q) == effect.None
}

// inShare reports whether the request's subject is in the correction's share.
func (m *matchers) inShare(q *correction.Request) bool { return m.share.Applies(q) != effect.None }

// prefix parses an address or a prefix of a scope.
func prefix(text string) netip.Prefix {
	p, _ := field.ParsePrefix(text) // the correction was validated
	return p
}

func first(values []string) string {
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// decide returns a verdict that is valid until the next call.
func (p *planner) decide(policy *correction.Policy, q *correction.Request) *correction.Verdict {
	policy.Decide(q, correction.At(p.w.Now), &p.verdict)
	return &p.verdict
}

// emptyList is a named list of a dimension, without entries.
type emptyList string

func (l emptyList) Dimension() string     { return string(l) }
func (emptyList) Has(string) bool         { return false }
func (emptyList) HasAddr(netip.Addr) bool { return false }
