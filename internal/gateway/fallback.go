package gateway

import (
	"slices"
	"sync/atomic"

	"andon/correction"
)

// slots limits how many calls a model serves as a fallback, so that the traffic of a stopped
// model does not overload it.
type slots struct {
	limit int64
	taken *atomic.Int64 // shared with the same model of later catalogs
}

// take takes a slot and reports whether there was one. A nil slots has no limit.
func (s *slots) take() bool {
	if s == nil {
		return true
	}
	if s.taken.Add(1) > s.limit {
		s.taken.Add(-1)
		return false
	}
	return true
}

func (s *slots) free() {
	if s != nil {
		s.taken.Add(-1)
	}
}

// offered returns the model that a refusal or a cut names to the caller: the first in the chain of
// fallbacks that no correction refuses for this call; "" if there is none. t may be nil.
func (c *call) offered(why *reason, now correction.Span, t *trial) string {
	m := c.model
	if m == nil || why.alone || why.ruleset == nil || !substitutes(c.route) {
		return ""
	}
	next := (&correction.Verdict{Refused: why.refused}).Fallback(m.Fallback)
	for range maxHops {
		if m = m.catalog.models[next]; m == nil || m.same(c.model) || !m.serves(c.wire.Name()) {
			break
		}
		if t == nil {
			t = new(trial)
		}
		t.req = c.req
		t.req.Live = false
		m.describe(&t.req)
		if why.ruleset.policy.Decide(&t.req, now, &t.verdict); t.verdict.Allowed() {
			return m.Name
		}
		next = t.verdict.Fallback(m.Fallback)
	}
	return ""
}

// refusedAsAsked returns the rules that end a call which a fallback serves, since they refuse the
// model that it asked for and permit no fallback; nil if there are none. A correction that lets
// running calls go on does so here, too.
func (c *call) refusedAsAsked(policy *correction.Policy, now correction.Span, t *trial) []*correction.Rule {
	if c.asked == nil || c.model.same(c.asked) || !c.lacksFallback(policy, now, false, t) || !c.lacksFallback(policy, now, true, t) {
		return nil
	}
	return slices.Clone(t.verdict.Refused)
}

// lacksFallback reports whether a model on the way from the one that the call asked for to the one
// that serves it is refused without a fallback. t then has that verdict.
func (c *call) lacksFallback(policy *correction.Policy, now correction.Span, live bool, t *trial) bool {
	q, v, m := &t.req, &t.verdict, c.asked
	*q = c.req
	q.Live = live
	for range maxHops {
		m.describe(q)
		if policy.Decide(q, now, v); v.Allowed() {
			return false
		}
		next := v.Fallback(m.Fallback)
		if next == "" {
			return true
		}
		if m = c.asked.catalog.models[next]; m == nil || m.same(c.model) {
			return false
		}
	}
	return false
}
