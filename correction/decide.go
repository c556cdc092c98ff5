package correction

import (
	"math"
	"math/bits"
	"slices"
)

// Decide writes the policy's verdict on r into v, which it resets first. The true time lies
// within now. v refers to the policy's rules, not to r. Decide allocates only to grow v's
// slices, to evaluate when expressions, and for pseudonyms while the policy names some.
func (p *Policy) Decide(r *Request, now Span, v *Verdict) {
	v.reset()
	var s search
	s.policy, s.query, s.now, s.v = p, newQuery(r), now, v
	if p.pseudonym != nil {
		s.aliases = r.Aliases(p.pseudonym)
		s.pseudonym = p.pseudonym
	}
	s.judgeRules()
	if r.Origins != nil {
		s.judgeOrigins()
	}
	v.settle()
}

// judgeRules judges all rules that may reach the query.
func (s *search) judgeRules() {
	p := s.policy
	p.base.lookEverywhere(&s.query, s.now, s.v)
	if len(p.recent.rules) > 0 {
		p.recent.lookEverywhere(&s.query, s.now, s.v)
	}
	for left := p.base.ix.dims | p.recent.ix.dims; left != 0; left &= left - 1 {
		s.lookUp(dim(bits.TrailingZeros16(left)))
	}
}

// lookEverywhere judges the rules that are not found by a text: those that apply to every
// request, and those under a prefix that covers the address.
func (l *layer) lookEverywhere(q *query, now Span, v *Verdict) {
	for _, i := range l.ix.always {
		l.rules[i].judge(q, now, v)
	}
	t := l.ix.ip6
	if q.ip.Is4() {
		t = l.ix.ip4
	}
	if t == nil || !q.ip.IsValid() {
		return
	}
	for i := t.find(newIPKey(q.ip)); i >= 0; i = l.ix.nodes[i].up {
		l.judgeAll(l.ix.nodes[i].posting, q, now, v)
	}
}

// search is the state of one Decide call.
type search struct {
	query
	policy *Policy
	now    Span
	v      *Verdict

	baseDone, recentDone seen // postings judged in the current dimension
}

// tables holds the tables of one dimension, one for each layer.
type tables struct{ base, recent *textTable }

// lookUp judges the rules that are indexed under the request's values of dimension d.
func (s *search) lookUp(d dim) {
	in := tables{&s.policy.base.ix.texts[d], &s.policy.recent.ix.texts[d]}
	s.baseDone.n, s.recentDone.n = 0, 0
	if !d.multi() {
		s.lookUpText(in, s.one(d))
		if (d == dimModel || d == dimVersion) && (s.r.Derivative != "" || s.r.BaseVersion != "" || s.r.Former != nil) {
			s.lookUpOtherNames(in, d)
		}
		return
	}
	for _, value := range s.several(d) {
		if d == dimNode {
			s.lookUpNodes(in, value)
		} else {
			s.lookUpText(in, value)
		}
	}
	if d == dimUser {
		for _, value := range s.aliases {
			s.lookUpText(in, value)
		}
	}
}

// lookUpOtherNames judges the rules that are indexed under other names by which a scope can
// mean a derivative.
func (s *search) lookUpOtherNames(in tables, d dim) {
	if d == dimModel {
		s.lookUpText(in, s.r.Derivative)
	} else {
		s.lookUpText(in, withoutCheckpoint(s.r.Version))
	}
	s.lookUpText(in, s.r.BaseVersion)
	if former := s.r.Former; former != nil {
		s.lookUpText(in, former.Model)
		s.lookUpText(in, former.Version)
		s.lookUpText(in, former.BaseVersion)
	}
}

// lookUpText judges the rules that are indexed under one value.
func (s *search) lookUpText(in tables, value string) {
	base, recent := in.base.hasLength(len(value)), in.recent.hasLength(len(value))
	if value == "" || !base && !recent {
		return
	}
	h := hash(value)
	if base && in.base.may(h) {
		if place := in.base.find(h, value); place != 0 {
			if at := in.base.at(place); s.baseDone.add(at) {
				s.policy.base.judgeAll(at, &s.query, s.now, s.v)
			}
		}
	}
	if recent && in.recent.may(h) {
		if place := in.recent.find(h, value); place != 0 {
			if at := in.recent.at(place); s.recentDone.add(at) {
				s.policy.recent.judgeAll(at, &s.query, s.now, s.v)
			}
		}
	}
}

// lookUpNodes looks up a use case and each of its parents. The text comes from the caller, so
// it reads no more of it than a valid node can have.
func (s *search) lookUpNodes(in tables, use string) {
	depth := 0
	for end := range min(len(use), MaxValueBytes+1) {
		if use[end] == '/' {
			s.lookUpText(in, use[:end])
			if depth++; depth == MaxUseCaseDepth {
				return
			}
		}
	}
	if len(use) <= MaxValueBytes {
		s.lookUpText(in, use)
	}
}

// seen remembers the first postings that a request's values led to. A request may repeat a
// value a thousand times ("function", for each of its tools); its rules are judged once.
type seen struct {
	n        int
	postings [16]posting
}

// add reports whether the posting is new, as far as s remembers.
func (s *seen) add(l posting) bool {
	for _, have := range s.postings[:s.n] {
		if have == l {
			return false
		}
	}
	if s.n < len(s.postings) {
		s.postings[s.n] = l
		s.n++
	}
	return true
}

func (l *layer) judgeAll(at posting, q *query, now Span, v *Verdict) {
	if at&isList == 0 {
		l.rules[at].judge(q, now, v)
		return
	}
	for _, i := range l.ix.lists[at&^isList] {
		l.rules[i].judge(q, now, v)
	}
}

// judge applies one rule. It checks cheap conditions first and expressions last.
func (r *Rule) judge(q *query, now Span, v *Verdict) {
	if now.Late < r.start || now.Early >= r.end {
		return
	}
	if q.r.Excepted != nil && r.Correction.isExcepted(q.r.Excepted) {
		return
	}
	if q.own != nil && !r.followsOrigin(q) {
		return
	}
	d := r.detail
	waits := false // the rule has a deadline that has not passed yet
	switch r.act {
	case actRefuse:
	case actRefuseNew:
		if q.r.Live {
			return
		}
	case actFreeze:
		if q.r.Live || q.r.Features&FineTuneCreate == 0 {
			return
		}
	case actDrain:
		waits = q.r.Live && now.Late < d.due
	case actLimit:
		if q.r.Live {
			return
		}
	case actFilter:
		if !q.r.Generates && !(q.r.Brings && d.effect.filter.Direction != "output") {
			return
		}
	case actDisable:
		if !d.effect.mayDisable(q.r) {
			return
		}
	case actClamp:
		if !d.effect.clamps(q.r) {
			return
		}
	case actPin:
		if q.r.Features&FineTuneServe != 0 && !slices.Contains(r.Correction.Scope.Models, q.r.Derivative) {
			return // a fine-tune is no version of the model, and has its own
		}
	case actInstruct:
		if !r.Correction.Params.Instruct.affects(q.r) {
			return
		}
	case actAcknowledge:
		if d.effect.hasAcknowledged(q.r) {
			return
		}
		waits = now.Late < d.due
	}
	if d != nil && (!d.reaches(r.Correction, q) || d.returned != nil && d.returned.giveBack(r, q, v)) {
		return
	}
	switch {
	case r.act == actRefuseNew && q.r.Continues:
		v.NoneNew = v.NoneNew || !r.shadow
	case r.act >= actDisable:
		r.apply(q.r, waits, v)
	case r.shadow:
		if !waits {
			v.Shadow = append(v.Shadow, r)
		}
	case !waits:
		v.Refused = append(v.Refused, r)
	case v.Drain == 0 || d.due < v.Drain:
		v.Drain = d.due
	}
}

// reaches reports whether the request meets the conditions that the index has not checked, is
// in the share, and is not spared.
func (d *detail) reaches(c *Correction, q *query) bool {
	for i := range d.reach {
		if !d.reach[i].any(q) {
			return false
		}
	}
	if d.targets != nil && !d.isTarget(c, q) {
		return false
	}
	if d.onlyNamed && !c.Scope.namesEntryOf(q.r) {
		return false
	}
	if d.linked != nil && !d.linked.reaches(q) || d.sessions != nil && !d.sessions.reach(q.r) {
		return false
	}
	if d.share != math.MaxUint64 && !inShare(c.ID, d.share, q) {
		return false
	}
	if d.listed != nil && d.listed.holds(q) {
		return false
	}
	if d.except != nil && d.except.spares(q, false) {
		return false
	}
	if q.r.Former != nil {
		q = q.underFormerName(c)
	}
	if d.when != nil && !d.when.reaches(q) {
		return false
	}
	return d.except == nil || !d.except.spares(q, true)
}
