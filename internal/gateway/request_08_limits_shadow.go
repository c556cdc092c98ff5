package gateway

import (
	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/gateway/autonomy"
	"andon/internal/gateway/ruleset"
)

// shadow counts what corrections in shadow mode would have done. A limit in shadow mode is
// counted like a real one, but refuses nothing.
func (l *limitStage) shadow(c *call, rl *ruleset.Ruleset) {
	x := l.x
	now := x.g.limits.Now(x.g.clock.Mono())
	var ids []string
	for _, r := range x.verdict.Shadow {
		if autonomy.OnlySessions(r) {
			continue // see enter
		}
		if x.signals.countsMatches() && r.Filter() != nil {
			continue // see observeRequest
		}
		if r.Correction.Kind == correction.Rate && l.checkSpend(rl, r) == nil {
			if l.spares(r) {
				continue
			}
			buckets, ask, in := l.ask(r, &c.req)
			ask.Last = true
			ok := false
			if l.shadowGrants, _, ok = x.g.takeAll(l.shadowGrants, buckets, now, ask, r, in); ok {
				continue
			}
			if r.Correction.IsBudget() && !ask.Each {
				l.countBeyondBudget(buckets, now, r, in)
			}
		}
		ids = append(ids, r.Correction.ID)
	}
	l.recordShadows(c, ids)
}

// countBeyondBudget counts a request that a budget in shadow mode would refuse, so that its gauge shows the excess.
func (l *limitStage) countBeyondBudget(buckets []bucket, now int64, r *correction.Rule, input int64) {
	before := len(l.shadowGrants)
	l.shadowGrants, _, _ = l.x.g.takeAll(l.shadowGrants, buckets, now, limit.Ask{}, r, input) // Nothing always fits.
	if tokens(r.Correction.Params.Metric) {
		return
	}
	for i := before; i < len(l.shadowGrants); i++ {
		l.shadowGrants[i].Settle(now, 1)
	}
}

// forgetShadows returns what shadow limits have reserved for a call that is decided again.
func (l *limitStage) forgetShadows() {
	now := l.x.g.limits.Now(l.x.g.clock.Mono())
	l.shadowGrants = freeAll(l.shadowGrants, now)
}

// settleShadows settles what shadow limits have reserved for a call that has ended.
func (l *limitStage) settleShadows() {
	x := l.x
	if len(l.shadowGrants) == 0 {
		return
	}
	now := x.g.limits.Now(x.g.clock.Mono())
	for i := range l.shadowGrants {
		if g := &l.shadowGrants[i]; tokens(g.metric()) && (x.tally.unused || x.outcome.isRefusal()) {
			g.Free(now)
		} else {
			l.settleGrant(g, now)
		}
	}
}

// recordShadows records that the shadow corrections with these ids would have refused or changed
// the call.
func (l *limitStage) recordShadows(c *call, ids []string) {
	x := l.x
	if len(ids) > 0 {
		x.g.metrics.shadow.Add(float64(len(ids)))
		x.recordDecision(c, "shadow", ids)
	}
}
