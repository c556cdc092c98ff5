package effect

import (
	"slices"

	"andon/correction"
)

// Matcher tells whether a correction applies to single requests, whatever it then does to them. A real policy
// decides that. It is not safe for concurrent use.
type Matcher struct {
	asWritten *correction.Policy
	direct    *correction.Policy // Without linked accounts and without callers whose values are unknown.
	exempt    []string           // The organizations and API keys that have acknowledged a prohibited use.
	verdict   correction.Verdict

	isOfOneEntry bool // The correction does not follow origins.
}

// NewMatcher returns a matcher for a correction's scope, exceptions, share and stages. It ignores the
// correction's mode and schedule.
func NewMatcher(c *correction.Correction, lists correction.Lists) (*Matcher, error) {
	block := *blockOf(repaired(c.Scope))
	block.ID, block.Except, block.Share, block.Reached, block.Links = c.ID, c.Except, c.Share, c.Reached, c.Links
	if c.Kind == correction.Access {
		block.Params = c.Params
	}
	block.Fallback = c.Fallback
	if c.Kind == correction.Stop { // Only a stop covers further names, and spares the model's own fallback.
		block.Kind = correction.Stop
		block.Params = correction.Params{Level: "L3"}
		block.Covers = c.Covers
	}
	for _, stage := range c.Returned {
		stage.Cap = nil
		block.Returned = append(block.Returned, stage)
	}
	m := &Matcher{exempt: c.Acknowledged, isOfOneEntry: isOfOneEntry(c)}
	var err error
	if m.asWritten, err = correction.CompileWith([]correction.Correction{block}, lists); err != nil {
		return nil, err
	}
	block.Scope.Unknown, block.Params.Linked, block.Links = "", nil, nil
	m.direct, err = correction.CompileWith([]correction.Correction{block}, lists)
	return m, err
}

// Applies returns All if the correction applies to a request, and None if it does not. It returns Some if it
// applies only because of a linked account, an unknown value, or an exception that the caller merely claims.
func (m *Matcher) Applies(q *correction.Request) Extent {
	if slices.Contains(m.exempt, q.Org) || slices.Contains(m.exempt, "key:"+q.Key) || !m.refuses(m.asWritten, q) {
		return None
	}
	verified := *q
	verified.ClaimedUsers, verified.ClaimedUses, verified.ClaimedTools = 0, 0, false
	if m.refuses(m.direct, &verified) {
		return All
	}
	return Some
}

func (m *Matcher) refuses(p *correction.Policy, q *correction.Request) bool {
	if m.isOfOneEntry && q.Origins != nil {
		q = new(*q)
		q.Origins = nil
	}
	p.Decide(q, correction.Span{}, &m.verdict)
	return !m.verdict.Allowed()
}

// Exempts reports whether an exception is certain to exempt a request of which only some values are known.
// Alternatives with an expression or a named list do not count.
func Exempts(except *correction.Scope, q *correction.Request) bool {
	block := blockOf(correction.Scope{All: true})
	block.ID = "exception"
	block.Except = except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return s, s.When == "" && len(s.Lists) == 0 })
	m, err := NewMatcher(block, nil)
	return err == nil && m.Applies(q) == None
}

// ExemptsModel reports whether a correction exempts every request for a model.
func ExemptsModel(c *correction.Correction, m *Model) bool {
	if c.Except == nil {
		return false
	}
	var q correction.Request
	m.Describe(&q)
	return Exempts(c.Except, &q)
}

// BlockModelsOf returns a block of all callers on the models that a correction covers.
func BlockModelsOf(c *correction.Correction) correction.Correction {
	return correction.Correction{
		Kind: c.Kind, Fallback: c.Fallback, Params: correction.Params{Pin: c.Params.Pin, Cause: c.Params.Cause, Mode: "block"}, // These decide about origins.
		Scope: correction.Scope{Models: c.Scope.Models, Versions: c.Scope.Versions, Unknown: c.Scope.Unknown, OnlyNamed: c.Scope.OnlyNamed},
	}
}
