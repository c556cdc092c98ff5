package record

import (
	"slices"

	"andon/correction"
)

// A call that was refused when it was recorded may be served now, if the correction that
// refused it was lifted. So a preview asks the corrections in force.

// mostInForce is the largest number of corrections in force for which recorded refusals are
// decided again. If there are more, a call that was refused counts as refused.
const mostInForce = 4096

// inForce returns the policy in force, in a form that can decide recorded calls: users and
// addresses are pseudonyms, and expressions that need real ones count as true. It leaves out
// the correction with the id but, which the preview is about. It returns nil if there is no
// policy or it cannot be compiled.
func (r *Recorder) inForce(b Beside, lists correction.Lists, but string) *correction.Policy {
	if b.Policy == nil || b.Policy.Len() > mostInForce {
		return nil
	}
	var all []correction.Correction
	var names []string
	seen := &plan{}
	b.Policy.Each(func(rule *correction.Rule) bool {
		c := *rule.Correction
		if c.Mode == correction.Shadow || but != "" && c.ID == but {
			return true
		}
		allowOnly := c.Action() == correction.ActionAllowOnly
		mask := func(s *correction.Scope, reaches bool) (correction.Scope, bool) {
			p := &plan{}
			m, _ := r.mask(s, lists, p, reaches)
			if p.users || p.addr {
				m.When = ""
			}
			names = append(names, s.Lists...)
			return m, !p.users && !p.addr
		}
		c.Scope, _ = mask(&c.Scope, !allowOnly)
		whole(&c.Scope)
		c.Except = c.Except.MapAlternatives(func(s correction.Scope) (correction.Scope, bool) { return mask(&s, false) })
		c.Returned = r.maskClauses(&c, &plan{})
		all = append(all, c)
		return true
	})
	p, err := compile(r.withLists(lists, names, seen), all...)
	if err != nil {
		return nil
	}
	return p
}

// RestrictedOutcomes are the outcomes of calls that were restricted when they were recorded.
var RestrictedOutcomes = []Outcome{Refused, Limited, Cut}

// already reports whether the corrections in force refuse a call that was refused, limited or
// ended when it was recorded. If a filter or a limit applies to it, it counts as refused,
// since it is unknown which of them acted then. If the previewed correction is itself in
// force, already reports for every call whether other corrections refuse it now, or else may.
func (w *worker) already(p *profile, x *row) (refused, may bool) {
	if !w.p.itself && !slices.Contains(RestrictedOutcomes, x.outcome) {
		return false, false
	}
	inForce := w.p.inForce()
	if inForce == nil {
		return !w.p.itself, w.p.itself
	}
	w.req = p.req
	w.req.Origins = w.p.origins
	x.fill(&w.req, w.users[:])
	v := &w.verdict
	inForce.Decide(&w.req, w.p.now, v)
	if w.p.itself {
		return !v.Allowed(), v.Allowed() && len(v.Limits)+len(v.Filters)+len(v.Sessions)+len(v.Guards) > 0
	}
	return !v.Allowed() || len(v.Limits)+len(v.Filters)+len(v.Sessions)+len(v.Strips)+len(v.Guards)+len(v.Pins) > 0, false
}
