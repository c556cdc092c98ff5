package probe

import (
	"cmp"
	"iter"
	"slices"
	"strconv"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
)

// redrawn returns the subject with another user, key or org, whichever clause i draws by, so that fits is true.
// It keeps to the values that the correction and the clause list. If there is none, it returns s.
func (p *planner) redrawn(s subject, i int, fits func(*correction.Request) bool) subject {
	cl := &p.c.Returned[i]
	if cl.Share == 0 || cl.Share >= 1 || p.g.Knows.Identity == "open" {
		return s
	}
	next := s
	value, listed := &next.User, func(s *correction.Scope) []string { return s.Users }
	switch cl.By {
	case correction.ByKey:
		value, listed = &next.Key, func(s *correction.Scope) []string { return s.Keys }
	case correction.ByOrg:
		value, listed = &next.Org, func(s *correction.Scope) []string { return s.Orgs }
	}
	var among []string
	if slices.Contains(listed(&cl.Scope), *value) {
		among = listed(&cl.Scope)
	} else if p.c.Action() != correction.ActionAllowOnly {
		among = listed(&p.c.Scope)
	}
	for n := 0; n <= len(among) || among == nil && n < mostUsers && p.budget > 0; n++ {
		switch {
		case n == 0:
		case among != nil:
			*value = among[n-1]
		default:
			if *value = madeUp + "-" + strconv.Itoa(n); n%256 == 0 {
				p.budget--
			}
		}
		if q := (correction.Request{Org: next.Org, Key: next.Key, Users: []string{next.User}}); fits(&q) && p.inShare(&q) {
			return next
		}
	}
	return s
}

// stillRestricted returns the subjects, each with a name that is in the share of no clause, if there is one.
func (p *planner) stillRestricted(all iter.Seq[subject]) iter.Seq[subject] {
	partial := func(cl correction.Clause) bool { return cl.Share > 0 && cl.Share < 1 }
	if !slices.ContainsFunc(p.c.Returned, partial) {
		return all
	}
	outside := func(q *correction.Request) bool {
		for i, cl := range p.c.Returned {
			if partial(cl) && p.inDraw(i, q) {
				return false
			}
		}
		return true
	}
	return func(yield func(subject) bool) {
		for s := range all {
			for i := range p.c.Returned {
				s = p.redrawn(s, i, outside)
			}
			if !yield(s) {
				return
			}
		}
	}
}

// unreturnedFirst returns the correction's scope with the values that no clause lists at the front, since only
// the first few are tried.
func (p *planner) unreturnedFirst() *correction.Scope {
	s := p.c.Scope
	const ordered = correction.DimOrgs | correction.DimUsers | correction.DimKeys |
		correction.DimSurfaces | correction.DimTiers | correction.DimCountries
	for d := range ordered.Each() {
		returned := map[string]bool{}
		for _, cl := range p.c.Returned {
			for _, v := range *cl.Scope.Values(d) {
				returned[v] = true
			}
		}
		if values := s.Values(d); len(returned) > 0 && len(*values) > 0 {
			first := slices.DeleteFunc(slices.Clone(*values), func(v string) bool { return returned[v] })
			*values = append(first, slices.DeleteFunc(slices.Clone(*values), func(v string) bool { return !returned[v] })...)
		}
	}
	return &s
}

// returnedChecks returns the checks of a caller whom the newest clause gives back: the restricted call must be
// served, and refused beyond the cap. It returns none if no such caller can be made.
func (p *planner) returnedChecks(wire string, t *trial) []Check {
	i := len(p.c.Returned) - 1
	if i < 0 {
		return nil
	}
	cl := &p.c.Returned[i]
	inside := func(q *correction.Request) bool { return p.inDraw(i, q) }
	subjects := func(yield func(subject) bool) {
		for s := range p.candidates(wire) {
			for n := range mostValues {
				for s := range variants(cl.Scope.When, s.enter(&cl.Scope, n, true)) {
					if !yield(p.redrawn(s, i, inside)) {
						return
					}
				}
			}
		}
	}
	m, ok := p.find(wire, subjects, t.change, func(q *correction.Request) bool { return p.isGivenBack(i, q) })
	if !ok || p.hidden(&m.q) == refused {
		return nil
	}
	shadow := p.c.Mode == correction.Shadow
	if m.q.Features&correction.Realtime != 0 && !shadow && (!cl.Proven || cl.Cap != nil && cl.Cap.Metric != "requests") {
		// The call asks for a session that could neither be ended nor counted.
		return []Check{{wire, "access restored, in a session that bypasses the gateway", []call.Call{m.call}, Want{Correction: p.c.ID, Unproven: !cl.Proven}}}
	}
	want := Want{Correction: p.c.ID, Neighbour: true, Returned: true, Unproven: !cl.Proven, Shadow: shadow, Filter: t.want.Filter,
		Arrives: t.want.Withheld, Shared: p.hidden(&m.q) > 0}
	calls := t.callsOf(&m)
	served := calls[len(calls)-1] // one call, since a second one may exceed the cap
	if p.c.Kind == correction.Rate {
		served.Run, served.Used = "", map[string]int64{cmp.Or(p.c.Counter, p.c.ID): p.c.Params.Maximum()}
	}
	if cl.Cap == nil || shadow {
		return []Check{{wire, "access restored", []call.Call{served}, want}}
	}
	if cl.Cap.Metric == "output_tokens" || cl.Cap.Metric == "total_tokens" { // it may bound the answer
		want.Counted, want.Arrives = true, ""
	}
	all := []Check{{wire, "access restored", []call.Call{served}, want}}
	if cl.Cap.Metric != "tool_calls" && m.q.Generates && !m.q.Continues {
		beyond := served
		beyond.Used = map[string]int64{cl.Counter(): cl.Cap.Limit}
		all = append(all, Check{wire, "over the stage's rate limit", []call.Call{beyond}, Want{Correction: p.c.ID, Unproven: want.Unproven, Shared: want.Shared}})
	}
	return all
}
