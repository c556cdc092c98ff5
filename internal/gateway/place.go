package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/ruleset"
)

// place holds the models that were passed over for a call, after a stop, a filter's match, a
// limit or a pin. The filters on those models still apply: they concern what callers of these
// models write and receive, whichever model answers.
type place struct {
	of       []*catalog.Model         // the models that were passed over, in order
	sent     []*correction.Correction // filters that have sent the prompt to another model
	released []*correction.Correction // filters for which a person has let the prompt pass
	past     []*correction.Correction // filters that do not check the prompt again
	refused  *reason                  // why the models in of did not answer; nil: a pin required another version
	failed   *catalog.Model           // the first of them that a failover has left; nil: there was none
}

// take adds a model that is passed over.
func (p *place) take(m *catalog.Model) { p.of = append(p.of, m) }

// leave resets the place for a call that is decided from the start. What a person has released
// stays.
func (p *place) leave() {
	p.of = p.of[:0]
	p.sent = p.sent[:0]
	p.refused = nil
	p.failed = nil
}

// filters adds the filters on the models that were passed over to v. It returns the filters
// that v had before.
func (p *place) filters(rl *ruleset.Ruleset, now correction.Span, req *correction.Request, v *correction.Verdict) (own []*correction.Rule) {
	if len(p.of) == 0 {
		return v.Filters
	}
	own = slices.Clone(v.Filters)
	var of correction.Verdict
	for _, m := range p.of {
		q := *req
		m.Describe(&q)
		rl.Policy.Decide(&q, now, &of)
		v.Join(&correction.Verdict{Filters: of.Filters, Temperature: -1})
	}
	return own
}

// inherit adds these filters to the verdict on a request, and lists in p.past which of them do
// not have to check the prompt again: those that a person has released, and those that have
// sent the prompt here, unless they also apply to this model.
func (p *place) inherit(rl *ruleset.Ruleset, now correction.Span, req *correction.Request, v *correction.Verdict) {
	if len(p.of)+len(p.released) == 0 {
		return
	}
	own := p.filters(rl, now, req, v)
	p.past = append(p.past[:0], p.released...)
	for _, c := range p.sent {
		if !slices.ContainsFunc(own, func(r *correction.Rule) bool { return r.Correction == c }) {
			p.past = append(p.past, c)
		}
	}
}
