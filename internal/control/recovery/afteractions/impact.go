package afteractions

import (
	"slices"

	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// addImpact adds the harms, the organizations, the end users, the filings, the times and the hypotheses.
func (g *gatherer) addImpact() {
	if g.correction != nil {
		g.Users = sortUsers(listUsersOf(g.s, g.correction))
	}
	if g.incident == nil {
		return
	}
	g.Harms = slices.Clone(g.incident.Harm)
	g.Users = ListUsers(g.s, g.incident)
	for _, id := range g.parts {
		g.Orgs = slicesx.Union(g.Orgs, g.s.Book().Incident(id).Subject.Orgs)
	}
	if filings := g.s.FilingsOf(g.id); !g.s.HiddenFrom(g.op, filings.ID) {
		g.Filings = filings.List(g.Now)
		g.Times = filings.ListTimes()
	}
	g.Found = g.s.Book().ListFindings(&g.reader, g.incident.ID)
	g.Hypotheses = g.incident.ListConfirmedHypotheses()
}

// ListUsers returns the end users whom an incident, its signals or its corrections name, the longest ID first.
func ListUsers(s *state.State, root *incident.Incident) (users []string) {
	book := s.Book()
	for _, in := range book.Family(root.ID) {
		users = append(users, in.Subject.Users...)
		for _, id := range in.Cases {
			for _, signal := range book.Case(id).Signals {
				users = append(users, book.Signal(signal).Subject.Users...)
			}
		}
		for _, link := range in.Corrections {
			if r := s.Correction(link.ID); r != nil {
				users = append(users, listUsersOf(s, r)...)
			}
		}
	}
	return sortUsers(users)
}

// sortUsers puts longer IDs first, so that hiding one ID does not leave the rest of another that contains it.
func sortUsers(users []string) []string {
	users = slicesx.Union(users)
	slices.SortStableFunc(users, func(a, b string) int { return len(b) - len(a) })
	return users
}

func listUsersOf(s *state.State, r *state.Record) []string {
	applied := correction.Correction{Scope: s.AppliedTo(r)}
	return slices.Concat(effect.ListNamedUsers(&applied), effect.ListNamedUsers(&r.Correction))
}
