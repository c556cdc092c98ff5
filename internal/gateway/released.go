package gateway

import (
	"slices"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
)

// releaseKeys returns the keys under which releases for this session are stored; none if the
// caller is unknown. The first message identifies a session only if the session has begun: a
// call without earlier turns begins a new one, even if the text is the same.
func (x *exchange) releaseKeys(c *call, by *correction.Correction, begun bool) (names []uint64) {
	switch {
	case !c.verified():
		return nil
	case x.rt.Upgrade: // the connection is the session
		return []uint64{x.sessions.claimHash(c, by.ID+"\x00call", x.id)}
	}
	for _, id := range x.sessions.claims {
		names = append(names, x.sessions.claimHash(c, by.ID, id))
	}
	if first := x.env.First; begun && len(first) > 0 {
		names = append(names, x.sessions.claimHash(c, by.ID+"\x00first", string(first)))
	}
	return names
}

// isReleased reports whether the filter matches nothing in a request but texts that a person has
// let pass in this session.
func (ps *promptStage) isReleased(c *call, rl *ruleset.Ruleset, rule *correction.Rule, body []byte) bool {
	x := ps.x
	known := x.g.releases.Texts(x.releaseKeys(c, rule.Correction, x.env.Prior))
	if len(known) == 0 {
		return false
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	alone := rl.GuardOf(rule.Correction)
	return alone.InputBut(ctx, x.wr, x.rt, body, x.g.sessions.seed, func(sum uint64) bool {
		return slices.ContainsFunc(known, func(texts map[uint64]struct{}) bool { _, ok := texts[sum]; return ok })
	}) == nil
}

// rememberRelease stores that a person has let these texts pass a filter.
func (x *exchange) rememberRelease(c *call, by *correction.Correction, texts *filter.Texts) {
	x.g.releases.Add(x.releaseKeys(c, by, true), texts.Sums())
}

// texts returns the texts of a request.
func (ps *promptStage) texts(body []byte) *filter.Texts {
	x := ps.x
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
