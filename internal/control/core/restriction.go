package core

import (
	"cmp"
	"slices"

	"andon/internal/control/state"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// maxCountedList is the longest list whose users a notice counts. A longer one probably has other customers' users too.
const maxCountedList = 100

// NewRestriction returns a correction with what notices and customers' pages need to say whom it restricts.
func NewRestriction(s *state.State, r *state.Record) *thread.Restriction {
	x := &thread.Restriction{Correction: r.Correction, Changed: r.Changed, Ended: r.EndRecorded(), With: r.With}
	if len(r.History) > 1 && r.Level() == 2 && hasBeenHardStop(s, r) { // Its callers' running requests did not finish.
		x.Params.Level = "L3"
	}
	if len(r.Covers) > 0 { // Customers know the names that they request, and may never have heard of what is behind them.
		x.Scope = r.WidenScope()
		x.Scope.Versions = nil
		x.Covers = nil
	}
	x.TakenOut = len(s.AppliedTo(r).Users) - len(r.Scope.Users)
	for _, name := range r.Scope.Lists {
		if l := s.Lists[name]; l != nil {
			x.Listed = append(x.Listed, l.Dimension)
			if len(r.Scope.Lists) == 1 && (!x.Ended || l.Since.Before(r.Changed)) {
				x.UsersByOrg = l.Body.UsersByOrg
			}
		}
	}
	if size := s.MeasureList(&r.Correction); size.Dimension == "users" && size.Entries <= maxCountedList {
		x.ListedUsers = int(cmp.Or(size.InScope, size.Entries))
	}
	x.Undoes = findUndoneChange(s, r)
	owners := slicesx.Union(slicesx.Map(r.Scope.Keys, s.OrgOfKey))
	x.OneOrg = len(owners) == 1 && !slices.Contains(owners, "")
	return x
}

// findUndoneChange returns what a rollback's incident has saved about its change, or nil.
func findUndoneChange(s *state.State, r *state.Record) *incident.Finding {
	if r.RollsBack == "" {
		return nil
	}
	findings := s.Book().ListFindings(nil, s.Book().IncidentOf(r.ID))
	return slicesx.FindPointer(findings, func(f *incident.Finding) bool { return f.Source == r.RollsBack })
}
