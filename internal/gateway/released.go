package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/wire"
)

// sessionNames returns the keys under which releases for this session are stored; none if the
// caller is unknown. The first message identifies a session only if the session has begun: a
// call without earlier turns begins a new one, even if the text is the same.
func (x filterStage) sessionNames(c *call, by *correction.Correction, begun bool) (names []uint64) {
	switch {
	case !c.verified():
		return nil
	case x.rt.Upgrade: // the connection is the session
		return []uint64{x.agents().claimed(c, by.ID+"\x00call", x.id)}
	}
	for _, id := range x.claims {
		names = append(names, x.agents().claimed(c, by.ID, id))
	}
	if first := x.env.First; begun && len(first) > 0 {
		names = append(names, x.agents().claimed(c, by.ID+"\x00first", string(first)))
	}
	return names
}

// released reports whether the filter matches nothing in a request but texts that a person has
// let pass in this session.
func (x filterStage) released(c *call, rl *ruleset, rule *correction.Rule, body []byte) bool {
	known := x.g.releases.Texts(x.sessionNames(c, rule.Correction, x.env.Prior))
	if len(known) == 0 {
		return false
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	alone := rl.screens.guard([]*screen{rl.screens.rules[rule.Correction]})
	return alone.InputBut(ctx, x.wr, x.rt, body, x.g.sessions.seed, func(sum uint64) bool {
		return slices.ContainsFunc(known, func(texts map[uint64]struct{}) bool { _, ok := texts[sum]; return ok })
	}) == nil
}

// letPass stores that a person has let these texts pass a filter.
func (x filterStage) letPass(c *call, by *correction.Correction, texts *filter.Texts) {
	x.g.releases.Add(x.sessionNames(c, by, true), texts.Sums())
}

// request returns the texts of a request.
func (x filterStage) request(body []byte) *filter.Texts {
	t := filter.NewTexts(x.g.sessions.seed, x.wr, x.rt)
	t.Input(body)
	return t
}

// looksBack reports whether a filter that holds calls will check the answer's texts again, as
// part of the next request.
func looksBack(v *correction.Verdict, rt wire.Route) bool {
	return !rt.Upgrade && slices.ContainsFunc(v.Filters, func(r *correction.Rule) bool {
		f := r.Filter()
		return f.Action == "hold" && f.Direction == "both"
	})
}
