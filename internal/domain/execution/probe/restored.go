package probe

import (
	"cmp"
	"iter"
	"slices"
	"strconv"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
)

// chooseCallerForStage changes the subject's user, key or organization so that fits is true. It changes the field by
// which stage i selects its share, and uses only values that the correction and the stage allow. It returns s
// unchanged if it finds no such value.
func (p *planner) chooseCallerForStage(s subject, i int, fits func(*correction.Request) bool) subject {
	clause := &p.correction.Returned[i]
	if clause.Share == 0 || clause.Share >= 1 || p.gateway.Knows.Identity == "open" {
		return s
	}
	next := s
	value := &next.User
	listed := func(s *correction.Scope) []string { return s.Users }
	switch clause.By {
	case correction.ByKey:
		value = &next.Key
		listed = func(s *correction.Scope) []string { return s.Keys }
	case correction.ByOrg:
		value = &next.Org
		listed = func(s *correction.Scope) []string { return s.Orgs }
	}
	var among []string
	if slices.Contains(listed(&clause.Scope), *value) {
		among = listed(&clause.Scope)
	} else if p.correction.Action() != correction.ActionAllowOnly {
		among = listed(&p.correction.Scope)
	}
	for n := 0; n <= len(among) || among == nil && n < maxUsers && p.budget > 0; n++ {
		switch {
		case n == 0:
		case among != nil:
			*value = among[n-1]
		default:
			*value = placeholder + "-" + strconv.Itoa(n)
			if n%256 == 0 {
				p.budget--
			}
		}
		if q := (correction.Request{
			Org:   next.Org,
			Key:   next.Key,
			Users: []string{next.User},
		}); fits(&q) && p.isInShare(&q) {
			return next
		}
	}
	return s
}

// keepOutsideStages changes each subject, where possible, so that it is outside the share of every restoration stage.
func (p *planner) keepOutsideStages(all iter.Seq[subject]) iter.Seq[subject] {
	partial := func(clause correction.Clause) bool { return clause.Share > 0 && clause.Share < 1 }
	if !slices.ContainsFunc(p.correction.Returned, partial) {
		return all
	}
	outside := func(q *correction.Request) bool {
		for i, clause := range p.correction.Returned {
			if partial(clause) && p.isInStageShare(i, q) {
				return false
			}
		}
		return true
	}
	return func(yield func(subject) bool) {
		for s := range all {
			for i := range p.correction.Returned {
				s = p.chooseCallerForStage(s, i, outside)
			}
			if !yield(s) {
				return
			}
		}
	}
}

// sortRestrictedFirst returns the correction's scope with the values that no stage has restored at the front, because
// only the first few values are tried.
func (p *planner) sortRestrictedFirst() *correction.Scope {
	s := p.correction.Scope
	const ordered = correction.DimOrgs | correction.DimUsers | correction.DimKeys |
		correction.DimSurfaces | correction.DimTiers | correction.DimCountries
	for d := range ordered.Each() {
		returned := map[string]bool{}
		for _, clause := range p.correction.Returned {
			callers := p.findStageCallers(&clause)
			for _, v := range *callers.Values(d) {
				returned[v] = true
			}
		}
		if values := s.Values(d); len(returned) > 0 && len(*values) > 0 {
			first := slices.DeleteFunc(slices.Clone(*values), func(v string) bool { return returned[v] })
			*values = append(first, slices.DeleteFunc(slices.Clone(*values), func(v string) bool {
				return !returned[v]
			})...)
		}
	}
	return &s
}

// findStageCallers returns the scope of a stage, with the users of the correction that it returns by name.
func (p *planner) findStageCallers(clause *correction.Clause) *correction.Scope {
	callers := clause.Scope
	if len(clause.Names) == 0 {
		return &callers
	}
	own := p.correction.Scope.Users
	callers.Users = slices.DeleteFunc(slices.Clone(clause.Names), func(user string) bool { return len(own) > 0 && !slices.Contains(own, user) })
	return &callers
}

// buildRestoredChecks returns the checks for a caller whose access the newest stage has restored. The restricted
// request must be served, but refused beyond the stage's rate limit. It returns nil if it finds no such caller.
func (p *planner) buildRestoredChecks(wire string, t *trial) []Check {
	i := len(p.correction.Returned) - 1
	if i < 0 {
		return nil
	}
	clause := &p.correction.Returned[i]
	inside := func(q *correction.Request) bool { return p.isInStageShare(i, q) }
	callers := p.findStageCallers(clause)
	subjects := func(yield func(subject) bool) {
		for s := range p.listCandidates(wire) {
			for n := range maxValues {
				for s := range generateVariants(clause.Scope.When, s.enterScope(callers, n, true)) {
					if !yield(p.chooseCallerForStage(s, i, inside)) {
						return
					}
				}
			}
		}
	}
	req, ok := p.findRequest(wire, subjects, t.change, func(q *correction.Request) bool { return p.isRestored(i, q) })
	if !ok || p.measureMasking(&req.parsed) == refusedByOther {
		return nil
	}
	shadow := p.correction.Mode == correction.Shadow
	if req.parsed.Features&correction.Realtime != 0 && !shadow &&
		(!clause.Proven || clause.Cap != nil && clause.Cap.Metric != "requests") {
		// The request would open a session that the gateway could neither end nor count.
		want := Want{Correction: p.correction.ID, Unproven: !clause.Proven}
		return []Check{{wire, "access restored, in a session that bypasses the gateway", []call.Call{req.call}, want}}
	}
	want := Want{
		Correction: p.correction.ID,
		Neighbour:  true,
		Returned:   true,
		Unproven:   !clause.Proven,
		Shadow:     shadow,
		Filter:     t.want.Filter,
		Arrives:    t.want.Withheld,
		Shared:     p.measureMasking(&req.parsed) > 0,
	}
	calls := t.buildCalls(&req)
	served := calls[len(calls)-1] // Only one request is sent, because a second may exceed the stage's rate limit.
	if p.correction.Kind == correction.Rate {
		served.Run = ""
		served.Used = map[string]int64{cmp.Or(p.correction.Counter, p.correction.ID): p.correction.Params.Maximum()}
	}
	if clause.Cap == nil || shadow || p.hook != "" { // A hook's check counts toward no limit.
		return []Check{{wire, "access restored", []call.Call{served}, want}}
	}
	if isBatch(served.Path) {
		if p.correction.Kind == correction.Rate { // Its refusal would look like that of the stage's limit.
			return nil
		}
		want.Counted = true
		return []Check{{wire, "access restored", []call.Call{served}, want}}
	}
	if clause.Cap.Metric == "output_tokens" || clause.Cap.Metric == "total_tokens" { // The limit may shorten the response.
		want.Counted = true
		want.Arrives = ""
	}
	all := []Check{{wire, "access restored", []call.Call{served}, want}}
	if clause.Cap.Metric != "tool_calls" && req.parsed.Generates && !req.parsed.Continues {
		beyond := served
		beyond.Used = map[string]int64{clause.Counter(): clause.Cap.Limit}
		wantRefusal := Want{Correction: p.correction.ID, Unproven: want.Unproven, Shared: want.Shared}
		all = append(all, Check{wire, "over the stage's rate limit", []call.Call{beyond}, wantRefusal})
	}
	return all
}
