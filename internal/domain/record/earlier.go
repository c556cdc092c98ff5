package record

import (
	"strings"

	"andon/correction"
)

// Rows of the first release (row.call is 0) do not say which users and use cases the caller only
// claimed, whether it asked for reasoning in words, or which version a name stands for.

const unknownEarlier = "requests that Andon 0.1 recorded, because they do not show whether a user or use case was verified, " +
	"whether a reasoning effort was requested, or which version a fine-tune or a name such as -latest refers to"

// judge returns the effect on a call. It is undecided if it depends on what the row lacks.
func (w *worker) judge(p *profile, x *row) impact {
	if w.p.excludes(p) {
		return none
	}
	w.channel = w.p.channelOf(p)
	var most impact
	least := refused
	if x.call == 0 {
		for _, base := range w.p.basesOf(&p.req) {
			q := w.request(p, x)
			q.ClaimedUsers, q.ClaimedUses, q.BaseVersion = len(q.Users), len(q.UseCases), base
			q.Effort = q.Effort || q.Features&correction.ReasoningEffort != 0
			e := w.judgeRequest(q, p, x)
			least, most = min(least, e), max(most, e)
		}
	}
	e := w.judgeRequest(w.request(p, x), p, x) // last, since the replay of a limit uses its verdict
	if least, most = min(least, e), max(most, e); least == most || most <= undecided {
		return most
	}
	w.earlier = true
	return undecided
}

// request returns the request of a call. It is valid until the next use.
func (w *worker) request(p *profile, x *row) *correction.Request {
	w.req = p.req
	w.req.Origins = w.p.origins
	w.req.ModelUnknown = p.hook != "" && p.req.Model == ""
	x.fill(&w.req, w.users[:])
	return &w.req
}

var noBase = []string{""}

// basesOf returns the values of BaseVersion that a call of the first release may have had, as far as
// they matter to the correction.
func (p *plan) basesOf(q *correction.Request) []string {
	switch {
	case q.BaseVersion != "":
		return []string{q.BaseVersion}
	case len(p.c.Scope.Versions) == 0:
		return noBase
	case q.Derivative != "" || strings.HasSuffix(q.Version, "-latest"):
		return p.c.Scope.Versions
	case q.Version == "":
		return []string{correction.Latest(q.Model)}
	}
	return noBase
}
