package sessions

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// Family describes the sessions with one ID, and all that they have started.
type Family struct {
	Orgs      []string             // sorted: those that use the ID
	Subagents []correction.Session // the nearest first
	Called    []correction.Session // the sessions and subagents that have made requests themselves
	First     time.Time            // when the first of them was reported; zero: none was

	Parents map[correction.Session][]string // the IDs of the sessions that have started each subagent
}

// FindFamily returns the family of a session. If org is empty, it looks in all organizations.
func (c *Service) FindFamily(org, id string) (family Family) {
	scope := correction.Scope{Sessions: []string{id}}
	if org != "" {
		scope.Orgs = []string{org}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	family.Parents = map[correction.Session][]string{}
	roots := c.graph.named(&scope)
	for i, n := range slices.Concat(roots, descendants(roots)) {
		session := correction.Session{Org: n.Org, ID: n.ID}
		if i < len(roots) {
			family.Orgs = append(family.Orgs, n.Org)
		} else if !n.response {
			family.Subagents = append(family.Subagents, session)
			family.Parents[session] = slicesx.Map(n.parents, func(parent *node) string { return parent.ID })
		}
		if n.called && !n.response {
			family.Called = append(family.Called, session)
		}
		family.First = timex.EarlierNonZero(family.First, n.first)
	}
	slices.Sort(family.Orgs)
	return family
}
